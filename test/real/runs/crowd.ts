/**
 * Opens as many watches at one follower as docs/limits.md allows. Each must get every change once
 * and in order, and may take only so much memory. The delay is only printed, since the clients
 * share the machine with the nodes. The crowd of calls is in crowd/bursts.ts.
 */
import assert from "node:assert/strict";
import { type ClientRequest, get } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { KvClient } from "../../../clients/index.ts";
import { count, one, oneOf, program } from "../../../loadtest/options.ts";
import { residentBytesOf } from "../../../loadtest/processes/cpu-time.ts";
import {
  type Cluster,
  STEADY_LEADER,
  takesBatches,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import { checkBursts, NODE_MIB, P99_MS_MAX } from "./crowd/bursts.ts";
import { quantile } from "./losses/report.ts";
import { ANY_SPEED } from "./this-machine.ts";

const KIB_EACH_MAX = 20;
const OPENED_AT_ONCE = 200;
const WRITTEN_AT_ONCE = 50;
const BETWEEN_ROUNDS_MS = 10;
/** A change is missing if no watcher gets anything for this long. */
const SILENCE_MS = 60_000;
/** A value names its key's number, its round and the time at which it was sent. */
const VALUE = /"value":"(\d+ \d+) ([\d.]+)"/gu;

interface Shape {
  readonly title: string;
  /** The watchers are spread over these keys, and each round writes all of them. */
  readonly keys: number;
  readonly rounds: number;
  readonly queryOf: (key: number) => string;
}

type ShapeOf = (watchers: number) => Shape;

class Crowd {
  /** One for each change that a watcher has got. */
  readonly latenciesMs: number[] = [];
  readonly #requests: ClientRequest[] = [];
  #synced = 0;
  #problem: string | undefined;

  async open(url: string, watchers: number, { keys, queryOf }: Shape): Promise<void> {
    for (let opened = 1; opened <= watchers; opened += 1) {
      this.#watch(`${url}/v1/watch?${queryOf(opened % keys)}`, opened % keys);
      if (opened % OPENED_AT_ONCE === 0 || opened === watchers) {
        await this.#until(`${opened} watches have begun`, () => this.#synced === opened);
      }
    }
  }

  async receive(changes: number): Promise<void> {
    while (this.latenciesMs.length < changes) {
      const { length } = this.latenciesMs;
      const what = `more than ${length} of ${changes} changes arrive`;
      await this.#until(what, () => this.latenciesMs.length > length);
    }
    assert.equal(this.#problem, undefined);
  }

  close(): void {
    for (const request of this.#requests) request.destroy();
  }

  async #until(what: string, holds: () => boolean): Promise<void> {
    await until({ what, limitMs: SILENCE_MS }, () => {
      if (this.#problem !== undefined) throw new Error(this.#problem);
      return holds() || undefined;
    });
  }

  #watch(url: string, key: number): void {
    const fail = (problem: string): void => {
      this.#problem ??= `${url}: ${problem}`;
    };
    let round = 0;
    let unfinished = "";
    const read = (chunk: string): void => {
      const lines = (unfinished + chunk).split("\n");
      unfinished = lines.pop() ?? "";
      if (lines.includes("event: synced")) this.#synced += 1;
      for (const [, change, sentMs] of lines.join().matchAll(VALUE)) {
        if (change !== `${key} ${round}`) fail(`got "${change}" instead of "${key} ${round}"`);
        round += 1;
        this.latenciesMs.push(performance.now() - Number(sentMs));
      }
    };
    const request = get(url, { agent: false }, (response) => {
      response.setEncoding("latin1").on("data", read);
      response.on("close", () => fail(`the watch has ended, with status ${response.statusCode}`));
    });
    this.#requests.push(request.on("error", ({ message }) => fail(message)));
  }
}

async function write(kv: KvClient, { keys, rounds }: Shape): Promise<void> {
  for (let round = 0; round < rounds; round += 1) {
    const writers = Array.from({ length: WRITTEN_AT_ONCE }, async (_, first) => {
      for (let key = first; key < keys; key += WRITTEN_AT_ONCE) {
        const value = `${key} ${round} ${performance.now().toFixed(1)}`;
        await kv.put(`crowd/${key}`, value, { timeout: `${SILENCE_MS}ms` });
      }
    });
    await Promise.all([...writers, sleep(BETWEEN_ROUNDS_MS)]);
  }
}

/** A low `ulimit -n` lowers this limit, which a node logs at its start. */
function connectionsMaxOf(cluster: Cluster, id: number): number {
  const [, connections] = /"connections":(\d+)/u.exec(cluster.process(id).lines.join()) ?? [];
  return Number(connections ?? assert.fail(`node ${id} has not logged its limits`));
}

async function check(cluster: Cluster, wanted: number, shapeOf: ShapeOf): Promise<void> {
  const { nodeId, term } = await cluster.settled();
  const follower = nodeId === 1 ? 2 : 1;
  const watchers = Math.min(wanted, connectionsMaxOf(cluster, follower));
  if (watchers < wanted) console.log(`ulimit -n allows only ${watchers} of ${wanted} watchers`);
  const shape = shapeOf(watchers);
  const residentKib = (): number =>
    (residentBytesOf(cluster.process(follower).pid) ?? assert.fail("needs Linux")) / 1024;
  // The watches take all connections of the follower.
  const kv = new KvClient({ endpoints: cluster.urlOf(nodeId), batch: takesBatches(cluster) });
  const crowd = new Crowd();
  try {
    const beforeKib = residentKib();
    await crowd.open(cluster.urlOf(follower), watchers, shape);
    const kibEach = (residentKib() - beforeKib) / watchers;
    await write(kv, shape);
    await crowd.receive(watchers * shape.rounds);
    const [p50, p99] = [0.5, 0.99].map((share) => quantile(crowd.latenciesMs, share).toFixed(0));
    console.log(`${watchers} watchers, ${shape.title}: ${kibEach.toFixed(1)} KiB each`);
    console.log(`  all ${crowd.latenciesMs.length} changes arrived: p50 ${p50} ms, p99 ${p99} ms`);
    assert.ok(kibEach <= KIB_EACH_MAX, `a watch takes more than ${KIB_EACH_MAX} KiB`);
  } finally {
    crowd.close();
    await kv.close();
  }
  assert.equal((await cluster.settled(SILENCE_MS)).term, term, "there was an election");
}

export const RUN = program({
  details:
    "Ends with code 1 when a watch is refused or ends, misses or repeats a change, or takes more " +
    `than ${KIB_EACH_MAX} KiB, and after an election. The memory needs thousands of watchers.\n\n` +
    `It also does when a call of a burst fails, a node then takes more than ${NODE_MIB} MiB, or ` +
    `another client has a p99 of ${P99_MS_MAX} ms or more.`,
  options: {
    only: one("PART", "watchers or calls (both)", oneOf(["watchers", "calls"])),
    watchers: count("streams on one node", 10_000),
    writes: count("writes that every watcher of the prefix gets", 100),
    calls: count("puts, or gets, that one client begins at once", 100_000),
    anySpeed: ANY_SPEED,
  },
  run: async ({ only, watchers, writes, calls, anySpeed }) => {
    const shapes: readonly ShapeOf[] = [
      (keys) => ({
        title: "each of its own key",
        keys,
        rounds: 2,
        queryOf: (key) => `key=crowd/${key}`,
      }),
      () => ({
        title: "all of one prefix",
        keys: 1,
        rounds: writes,
        queryOf: () => "prefix=crowd/",
      }),
    ];
    // A used node would hold the second crowd in the memory that the first one has freed.
    for (const shape of only === "calls" ? [] : shapes) {
      await withCluster({ nodes: 3, flags: STEADY_LEADER }, (cluster) =>
        check(cluster, watchers, shape),
      );
    }
    if (only !== "watchers") await checkBursts(calls, anySpeed);
    return 0;
  },
});
