/**
 * Large values share their memory between sockets, the log and the store. This run overwrites them
 * while slow clients read them and nodes are killed, and checks every byte that comes back.
 */
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { onOff, path, program } from "../../../loadtest/options.ts";
import { createCluster } from "../../../loadtest/processes/cluster.ts";
import {
  type Cluster,
  type ClusterNode,
  clientOf,
  everybodyReady,
  STEADY_LEADER,
  serverScript,
  until,
} from "../support/cluster-process.ts";
import { killAndRestart } from "../support/outages.ts";
import { Link, TcpProxy } from "../support/proxy/tcp-proxy.ts";
import { CheckedKey } from "./whole-values/checked-key.ts";
import { PROTOCOLS, type Protocol } from "./whole-values/protocols.ts";

/** Around the sizes at which values are shared, cut into pieces, or split between peers. */
const SIZES_KIB = [16, 32, 64, 100, 256, 1_024];
const SLOW_BYTES_PER_SECOND = 4 * 1024 * 1024;
const WRITE_PAUSE_MS = 20;
const RETRY_PAUSE_MS = 1_000;
const ATTEMPTS_MAX = 10;
/** The nodes recover from a damaged message or state, so only their logs show it. */
const HEALED_DAMAGE = /"event":"(protocol-error|state-differs|state-disputed|state-set-aside)"/u;
const PATIENCE = { limitMs: 120_000 };

export const RUN = program({
  details:
    "Each node leads and is killed, and then all at once. Ends with code 1 after a damaged or outdated value, a failed read, or different hashes.",
  options: {
    beside: path("FILE", "raft-kv.cjs of a release, which the first node runs"),
    encrypted: onOff("encrypt the connections between the nodes"),
  },
  run: async ({ beside, encrypted }) => {
    const flags = [...STEADY_LEADER, "--peer-encryption", encrypted ? "on" : "off"];
    const alarms: string[] = [];
    const cluster = await createCluster({
      script: serverScript(),
      nodes: 3,
      etcd: true,
      flags,
      onLine: (_id, line) => {
        if (HEALED_DAMAGE.test(line)) alarms.push(line);
      },
    });
    try {
      if (beside !== undefined) cluster.install(1, resolve(beside));
      cluster.startAll();
      await everybodyReady(cluster, PATIENCE);
      await new Trial(cluster).run();
      assert.deepEqual(alarms, []);
      return 0;
    } finally {
      await cluster.endAll("SIGKILL");
      cluster.dispose();
    }
  },
});

class Trial {
  readonly #cluster: Cluster;
  readonly #writers = PROTOCOLS.map((protocol) => ({
    protocol,
    keys: SIZES_KIB.map((kib) => new CheckedKey(`${protocol.name}-${kib}`, kib * 1024)),
  }));
  readonly #counts = { writes: 0, reads: 0, failed: 0 };

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    const { nodes } = cluster;
    await this.#writeDuring(Promise.resolve(), false);
    for (const node of nodes) {
      const client = clientOf(cluster);
      await client.members.transfer(node.id).finally(() => client.close());
      await cluster.settled(PATIENCE.limitMs);
      const reads = PROTOCOLS.map((protocol) => this.#readSlowly(protocol, node));
      await this.#writeDuring(Promise.all(reads), false);
      await this.#writeDuring(this.#restart([node.id]), true);
      await this.#compareHashes();
    }
    await this.#writeDuring(this.#restart(nodes.map(({ id }) => id)), true);
    for (const node of nodes) {
      for (const protocol of PROTOCOLS) await this.#read(protocol, node[protocol.port], 1);
    }
    await this.#compareHashes();
    const { writes, reads, failed } = this.#counts;
    console.log(`${writes} writes, and ${failed} that failed; ${reads} whole values; equal hashes`);
  }

  /** Writes each key at least once. The nodes take turns, so most writes are forwarded. */
  async #writeDuring(step: Promise<unknown>, mayFail: boolean): Promise<void> {
    let isOver = false;
    const writers = this.#writers.map(async ({ protocol, keys }) => {
      for (let round = 0; round === 0 || !isOver; round += 1) {
        for (const [at, key] of keys.entries()) {
          const node = this.#cluster.node(((round + at) % this.#cluster.nodes.length) + 1);
          await this.#write(protocol, node, key, mayFail);
          await sleep(WRITE_PAUSE_MS);
        }
      }
    });
    const ended = step.finally(() => {
      isOver = true;
    });
    await Promise.all([ended, ...writers]);
  }

  /** Without a kill, a write must succeed, but a busy node may refuse it at first. */
  async #write(
    protocol: Protocol,
    node: ClusterNode,
    key: CheckedKey,
    mayFail: boolean,
  ): Promise<void> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        await key.write((value) => protocol.write(node[protocol.port], key.name, value));
        this.#counts.writes += 1;
        return;
      } catch (error) {
        this.#counts.failed += 1;
        if (mayFail) return;
        console.log(`attempt ${attempt} to write ${key.name} at node ${node.id}: ${error}`);
        if (attempt === ATTEMPTS_MAX) throw error;
        await sleep(RETRY_PAUSE_MS);
      }
    }
  }

  /** Reads each key twice, which is more than the kernel buffers for one connection. */
  async #readSlowly(protocol: Protocol, node: ClusterNode): Promise<void> {
    const link = new Link();
    link.set({ kind: "trickle", bytesPerSecond: SLOW_BYTES_PER_SECOND });
    const target = { host: "127.0.0.1", port: Number(node[protocol.port].split(":")[1]) };
    const proxy = new TcpProxy({ target, linkOf: () => link });
    await this.#read(protocol, `127.0.0.1:${await proxy.listen()}`, 2).finally(() => proxy.close());
  }

  async #read(protocol: Protocol, address: string, times: number): Promise<void> {
    const once = this.#writers.flatMap(({ keys }) => keys);
    const keys = Array.from({ length: times }, () => once).flat();
    const checks = keys.map((key) => key.beginRead());
    const values = await protocol.read(
      address,
      keys.map(({ name }) => name),
    );
    const problems = checks.flatMap((check, at) => check(values[at] ?? Buffer.alloc(0)) ?? []);
    assert.ok(problems.length === 0, `by ${protocol.name}: ${problems.join("; ")}`);
    this.#counts.reads += values.length;
  }

  async #restart(ids: readonly number[]): Promise<void> {
    const cluster = this.#cluster;
    const enough = this.#counts.writes + 2 * SIZES_KIB.length;
    await until({ what: "writes are in progress", ...PATIENCE }, () =>
      this.#counts.writes >= enough ? true : undefined,
    );
    await killAndRestart(cluster, ids);
    await cluster.settled(PATIENCE.limitMs);
    await everybodyReady(cluster, PATIENCE);
  }

  async #compareHashes(): Promise<void> {
    const cluster = this.#cluster;
    const hashes = await until({ what: "all nodes are at one index", ...PATIENCE }, async () => {
      cluster.assertAlive();
      const statuses = await Promise.all(cluster.nodes.map(({ id }) => cluster.status(id)));
      const index = statuses[0]?.hash.index;
      const isSame = index !== undefined && statuses.every((each) => each?.hash.index === index);
      return isSame ? statuses.map((each) => each?.hash.value) : undefined;
    });
    assert.equal(new Set(hashes).size, 1, `the hashes differ: ${hashes}`);
  }
}
