/** A cluster in virtual time with things that expire, and the outages that can strike it. */

import assert from "node:assert/strict";
import type { KvReader, KvResult } from "../../../server/kv/index.ts";
import { calmCluster, nextLeader, runUntil } from "../failover/calm-cluster.ts";
import type { Cluster } from "../simulation/cluster.ts";
import { fork } from "../simulation/environment/chance.ts";
import type { SimulatedNode } from "../simulation/node/node.ts";
import type { StoreWish } from "../simulation/workload/store-wishes.ts";
import { encode } from "../simulation/workload/translation.ts";

export const TTL_MS = 20_000;
export const OUTAGE_MS = 30_000;
export const HOUR_MS = 3_600_000;
export const ETCD_LEASE = 77;
/** What `alive` names while only the key has ended. */
export const LEASES: readonly string[] = ["lease", "etcdLease", "lock", "waiter"];
export const ALL: readonly string[] = [...LEASES, "key"];

export function send(cluster: Cluster, wish: StoreWish, done: (result?: KvResult) => void): void {
  const intent = { ...wish, stamp: undefined };
  const attempt = cluster.ledger.begin(intent, cluster.ledger.seen);
  const command = encode(intent, attempt.id, fork(cluster.seed, `write ${attempt.id}`));
  cluster.submit(nextLeader(cluster), command, true, (outcome) => {
    cluster.ledger.told(attempt, outcome);
    done(outcome.kind === "applied" ? outcome.result : undefined);
  });
}

export function write(cluster: Cluster, wish: StoreWish): KvResult {
  const results: (KvResult | undefined)[] = [];
  send(cluster, wish, (result) => results.push(result));
  runUntil(cluster, () => results.length > 0);
  const [result] = results;
  assert.ok(result !== undefined && result.kind !== "refused", JSON.stringify(result));
  return result;
}

export function put(key: string, ttlMs = TTL_MS): StoreWish {
  const condition = { kind: "none" } as const;
  const expiry = { kind: "ttl", ttlMs } as const;
  const rest = { type: "text", condition, expiry, wantPrevious: false } as const;
  return { kind: "operation", operation: { kind: "put", key, value: "v", ...rest } };
}

/** A cluster with one of everything that a client has to renew. */
export class Holders {
  readonly cluster: Cluster;
  readonly #lease: number | bigint;

  constructor(seed: number, nodes = 3) {
    const cluster = calmCluster(seed, nodes);
    this.cluster = cluster;
    runUntil(cluster, () => (cluster.leader?.process?.machine.featureLevel ?? 0) > 0);
    const request = { kind: "lease-grant", ttlMs: TTL_MS } as const;
    const granted = write(cluster, { kind: "coordination", request });
    assert.ok(granted.kind === "lease");
    this.#lease = granted.lease;
    write(cluster, { kind: "lease", request: { kind: "grant", lease: ETCD_LEASE, ttlMs: TTL_MS } });
    for (const owner of ["holder", "waiter"]) {
      const lock = { name: "lock", owner, ttlMs: TTL_MS, waitMs: TTL_MS - 100 };
      write(cluster, { kind: "coordination", request: { kind: "lock-acquire", ...lock } });
    }
    write(cluster, put("free 1"));
  }

  get followers(): readonly SimulatedNode[] {
    const leader = nextLeader(this.cluster);
    return this.cluster.nodes.filter((node) => node !== leader);
  }

  run(durationMs: number): void {
    this.cluster.scheduler.runFor(durationMs);
  }

  /** Runs the cluster for a time in which these nodes reach no other. */
  cutOff(nodes: readonly SimulatedNode[], durationMs: number, beforeEnd = (): void => {}): void {
    const { network } = this.cluster;
    const links = nodes.flatMap(({ id }) =>
      this.cluster.nodes.flatMap((to) => [[id, to.id] as const, [to.id, id] as const]),
    );
    for (const [from, to] of links) network.cut(from, to);
    this.run(durationMs);
    beforeEnd();
    for (const [from, to] of links) network.mend(from, to);
  }

  kill(nodes: readonly SimulatedNode[], durationMs: number): void {
    for (const node of nodes) node.crash("everything");
    this.run(durationMs);
    for (const node of nodes) node.start();
  }

  /** Asserts that these are alive, and end between these times from now. */
  assertEnds(earliestMs: number, latestMs: number, all = ALL): void {
    nextLeader(this.cluster);
    this.run(earliestMs);
    // A write ends whatever is due.
    write(this.cluster, put("free 2"));
    assert.deepEqual(this.alive(), all, `seed ${this.cluster.seed}: expired early`);
    this.run(latestMs - earliestMs);
    assert.deepEqual(this.alive(), [], `seed ${this.cluster.seed}: expired late`);
  }

  alive(node = nextLeader(this.cluster)): readonly string[] {
    const reader: KvReader | undefined = node.process?.machine.reader;
    assert.ok(reader !== undefined);
    const isAlive = {
      lease: reader.lease(this.#lease) !== undefined,
      etcdLease: reader.lease(ETCD_LEASE) !== undefined,
      lock: reader.lock("lock")?.owner === "holder",
      waiter: reader.lock("lock")?.waiting === 1,
      key: reader.get("free 1") !== undefined,
    };
    return Object.entries(isAlive).flatMap(([name, is]) => (is ? [name] : []));
  }
}

/** Gives the wall clocks of the first nodes these errors, and corrects the other clocks. */
export function setErrors({ cluster }: Holders, ...errorsMs: readonly number[]): void {
  for (const [at, node] of cluster.nodes.entries()) node.wallClockErrorMs = errorsMs[at] ?? 0;
}

export function restart(holders: Holders, durationMs = OUTAGE_MS): void {
  holders.kill(holders.cluster.nodes, durationMs);
}

export function suspend(holders: Holders): void {
  for (const node of holders.cluster.nodes) node.stall(OUTAGE_MS);
  holders.run(OUTAGE_MS);
}

export function hangDisks(holders: Holders, nodes: readonly SimulatedNode[]): void {
  const { cluster } = holders;
  for (const { drive } of nodes) drive.hungUntilMs = cluster.scheduler.nowMs + OUTAGE_MS;
  send(cluster, put("free 3"), () => {});
  holders.run(OUTAGE_MS);
}

export const OUTAGES: Readonly<Record<string, (holders: Holders) => void>> = {
  "the leader and a follower are down": (holders) =>
    holders.kill([nextLeader(holders.cluster), ...holders.followers.slice(1)], OUTAGE_MS),
  "the leader stays, and its followers are down": (holders) =>
    holders.kill(holders.followers, OUTAGE_MS),
  "no node reaches another": (holders) => holders.cutOff(holders.cluster.nodes, OUTAGE_MS),
  "all nodes are suspended": suspend,
  "the disks of the followers hang": (holders) => hangDisks(holders, holders.followers),
  "all disks hang": (holders) => hangDisks(holders, holders.cluster.nodes),
  "the first leader after an outage dies at once": (holders) => {
    holders.cutOff(holders.cluster.nodes, OUTAGE_MS);
    holders.kill([nextLeader(holders.cluster)], 0);
  },
};
