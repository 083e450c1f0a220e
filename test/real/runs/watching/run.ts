/**
 * Repeatedly kills the leader and the nodes that serve watches, while a single writer writes. Its
 * revisions have no gaps, because there is no other writer. So each watch must receive every
 * revision once, in order, complete, and with the written values.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { KvClient, WatchEvent } from "../../../../clients/index.ts";
import { until } from "../../../../loadtest/processes/until.ts";
import { SeededRandom } from "../../../../raft/index.ts";
import {
  type Cluster,
  clientOf,
  everybodyReady,
  PATIENCE_MS,
  withCluster,
} from "../../support/cluster-process.ts";
import { killAndRestart } from "../../support/outages.ts";
import { pick } from "../chaos/fault.ts";

export interface WatchingOptions {
  readonly kills: number;
  readonly watchers: number;
  readonly seed: number;
  readonly onKill?: (what: string) => void;
}

export interface WatchingReport {
  readonly kills: number;
  readonly revisions: number;
  /** The number of changes over all watches. */
  readonly changes: number;
  /** The number of connections that ended and were continued on another node. */
  readonly connections: number;
}

/** The changes of each revision, with keys and values. */
type Written = Map<number, string>;

const PREFIX = "watched/";
const KEYS = 40;
const KEYS_AT_ONCE = 3;

export function runWatching(options: WatchingOptions): Promise<WatchingReport> {
  return withCluster({ nodes: 3 }, (cluster) => {
    const kv = clientOf(cluster);
    return watch(cluster, kv, options).finally(() => kv.close());
  });
}

async function watch(cluster: Cluster, kv: KvClient, options: WatchingOptions) {
  const { revision: from } = await kv.put("the beginning", "");
  const written: Written = new Map();
  const listeners = Array.from({ length: options.watchers }, () => new Listener(cluster, from));
  const writer = new Writer(kv, written);
  await killAgainAndAgain(cluster, options);
  const last = await writer.end();
  for (const listener of listeners) await listener.reaches(last);
  const changes = listeners.map((listener) => listener.end(written, last));
  return {
    kills: options.kills,
    revisions: written.size,
    changes: changes.reduce((sum, count) => sum + count, 0),
    connections: listeners.reduce((sum, { connections }) => sum + connections, 0),
  };
}

async function killAgainAndAgain(cluster: Cluster, options: WatchingOptions): Promise<void> {
  const random = new SeededRandom(options.seed);
  for (let kill = 1; kill <= options.kills; kill += 1) {
    await everybodyReady(cluster);
    const { nodeId: leader } = await cluster.settled(PATIENCE_MS);
    const followers = cluster.nodes.map(({ id }) => id).filter((id) => id !== leader);
    const victim = kill % 2 === 1 ? leader : pick(random, followers);
    await sleep(random.below(200));
    options.onKill?.(`${kill}: node ${victim}, ${victim === leader ? "the leader" : "a follower"}`);
    await killAndRestart(cluster, [victim], () => sleep(random.below(500)));
  }
}

/** Writes single keys and sometimes several at once, until it is stopped. */
class Writer {
  readonly #kv: KvClient;
  readonly #written: Written;
  readonly #done: Promise<number>;
  #isOver = false;

  constructor(kv: KvClient, written: Written) {
    this.#kv = kv;
    this.#written = written;
    this.#done = this.#write();
  }

  /** Stops the writer. Resolves with the last revision. */
  end(): Promise<number> {
    this.#isOver = true;
    return this.#done;
  }

  async #write(): Promise<number> {
    let last = 0;
    for (let n = 0; !this.#isOver; n += 1) {
      const count = n % 5 === 0 ? KEYS_AT_ONCE : 1;
      const entries = Array.from({ length: count }, (_, each) => {
        return [`${PREFIX}${(n + each) % KEYS}`, `${n}`] as const;
      });
      const { revision } = await this.#kv.batch(entries, { timeoutMs: PATIENCE_MS });
      this.#written.set(revision, describe(entries));
      last = revision;
    }
    return last;
  }
}

function describe(entries: readonly (readonly [string, string])[]): string {
  return entries.map(([key, value]) => `${key}=${value}`).join(" ");
}

/** Has its own client, and so its own connections. */
class Listener {
  readonly #kv: KvClient;
  readonly #controller = new AbortController();
  readonly #heard: (readonly [revision: number, what: string])[] = [];
  readonly #from: number;
  connections = 0;
  #failure: unknown;

  constructor(cluster: Cluster, from: number) {
    this.#from = from;
    this.#kv = clientOf(cluster, (url) => {
      if (url.includes("/v1/watch")) this.connections += 1;
    });
    void this.#listen();
  }

  async #listen(): Promise<void> {
    const { signal } = this.#controller;
    try {
      const events = this.#kv.watch({ prefix: PREFIX, from: this.#from, signal });
      for await (const event of events) this.#hear(event);
    } catch (error) {
      if (!signal.aborted) this.#failure = error;
    }
  }

  #hear(event: WatchEvent): void {
    if (event.kind !== "change") return;
    const entries = event.changes.map((change) => {
      return [String(change.key), change.type === "put" ? String(change.entry.value) : ""] as const;
    });
    this.#heard.push([event.revision, describe(entries)]);
  }

  async reaches(revision: number): Promise<void> {
    const what = `a watcher hears of revision ${revision}`;
    await until({ what, limitMs: PATIENCE_MS }, async () => {
      if (this.#failure !== undefined) throw this.#failure;
      return (this.#heard.at(-1)?.[0] ?? 0) >= revision ? true : undefined;
    });
  }

  /** Returns the number of received changes. Throws if they differ from the written ones. */
  end(written: Written, last: number): number {
    this.#controller.abort();
    void this.#kv.close();
    const heard = this.#heard.values();
    for (let revision = this.#from + 1; revision <= last; revision += 1) {
      const [at, what] = heard.next().value ?? [];
      const wanted = written.get(revision);
      if (at !== revision || what !== wanted) {
        throw new Error(`revision ${revision}: ${wanted}; heard was revision ${at}: ${what}`);
      }
    }
    return this.#heard.length;
  }
}
