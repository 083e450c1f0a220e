/**
 * The systems to measure: this store's clusters and the systems it is compared with. Each starts
 * with an empty directory, which is removed at the end. Each states the guarantee of a response,
 * because a comparison of systems with different guarantees must consider them.
 */
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { Load } from "../loads/load.ts";
import { writeByRedis } from "../loads/redis-writes.ts";
import { type Cluster, createCluster } from "../processes/cluster.ts";
import { whyNoProgram } from "../processes/needs.ts";
import { startSkeleton } from "./helpers.ts";
import { findStore, startEtcd, startRedis, startStore } from "./peers.ts";

export interface SystemSpec {
  readonly kind: "ours" | "build" | "skeleton" | "redis" | "etcd" | "store";
  /** The other fields apply to this store only. Reads use ReadIndex by default. */
  readonly lease?: boolean;
  readonly nodes?: number;
}

/** The process IDs of a cluster's nodes, by their roles in one term. */
export interface Roles {
  readonly term: number;
  readonly leader: number;
  readonly followers: readonly number[];
}

export type Called = "follower" | "all";

export interface System {
  /** Returns the address for requests: that of the leader, if there is one. */
  address(via: Load["via"]): Promise<string>;
  /** Returns the addresses of these nodes as etcd's client takes them; only for this store. */
  etcdEndpoints?(called: Called): Promise<string>;
  /** The index.js of another build's client. */
  readonly client?: string;
  pids(): readonly number[];
  /** Only for this store, whose nodes are limited by their main threads. */
  roles?(): Promise<Roles>;
  /** Writes every key once. */
  fill(keys: number, valueBytes: number): Promise<void>;
  /** Throws if a process died. */
  assertAlive(): void;
  end(): void;
}

export interface Places {
  /** The directory with `etcd` and `benchmark`. */
  readonly etcd: string | undefined;
  /** The directory of a store that speaks the Redis protocol, with a Procfile. */
  readonly store: string | undefined;
  /** The `raft-kv.cjs` of another build of this store. */
  readonly build: string | undefined;
}

/** Shown beside the results. */
const GUARANTEES: Readonly<Record<SystemSpec["kind"], string>> = {
  ours: "fsync on a majority; linearizable",
  build: "fsync on a majority; linearizable",
  skeleton: "fsync on a majority; no elections, no recovery",
  redis: "fsync, one process: not replicated",
  etcd: "fsync on a majority; linearizable",
  store: "what its authors say",
};

export function guaranteeOf({ kind, lease }: SystemSpec): string {
  return lease ? `${GUARANTEES[kind]} while clocks drift little` : GUARANTEES[kind];
}

/** Returns why this machine cannot measure a system, or undefined if it can. */
export function whyMissing({ kind }: SystemSpec, places: Places): string | undefined {
  if (kind === "redis") return whyNoProgram("redis-server");
  if (kind === "etcd") return whyNoProgram("etcd", places.etcd);
  if (kind === "store" && findStore(places.store) === undefined) {
    return "no other store is given (--store DIR, with a Procfile)";
  }
  if (kind === "build" && places.build === undefined) return "it is not given (--beside FILE)";
  return undefined;
}

export async function startSystem(spec: SystemSpec, places: Places): Promise<System> {
  switch (spec.kind) {
    case "ours":
      return await startOurs(spec, SERVER);
    case "build": {
      const script = places.build ?? "";
      return {
        ...(await startOurs(spec, script)),
        client: resolve(script, "../../clients/index.js"),
      };
    }
    case "skeleton":
      return await startSkeleton();
    case "redis":
      return await startRedis();
    case "etcd":
      return await startEtcd(places.etcd);
    case "store":
      return await startStore(places.store ?? "");
  }
}

/** This is long because several systems start at once on few cores. */
const START_LIMIT_MS = 60_000;
export const SERVER = fileURLToPath(new URL("../bin/raft-kv.cjs", import.meta.url));
/** The clock drift that is assumed when reads use the lease. */
const LEASE_FLAGS = ["--lease-drift-bound", "0.1"] as const;

async function startOurs({ lease, nodes = 3 }: SystemSpec, script: string): Promise<System> {
  const cluster = await createCluster({
    script,
    nodes,
    etcd: script === SERVER,
    flags: lease ? LEASE_FLAGS : [],
  });
  cluster.startAll();
  await cluster.settled(START_LIMIT_MS);
  return systemOf(cluster);
}

/** Requests go to the leader, because a follower would forward them. */
export function systemOf(cluster: Cluster): System {
  const address: System["address"] = async (via) => {
    const { client, redis, etcd } = cluster.node((await cluster.leader()).nodeId);
    if (via === "grpc") return etcd;
    return via === "redis" ? redis : client;
  };
  const pids: System["pids"] = () => cluster.running.map(({ id }) => cluster.process(id).pid);
  return {
    address,
    etcdEndpoints: async (called) => {
      const { nodeId } = await cluster.leader();
      const follower = cluster.nodes.filter(({ id }) => id !== nodeId).slice(0, 1);
      return (called === "all" ? cluster.nodes : follower).map(({ etcd }) => etcd).join();
    },
    pids,
    roles: async () => {
      const { term, nodeId } = await cluster.leader();
      const leader = cluster.process(nodeId).pid;
      return { term, leader, followers: pids().filter((pid) => pid !== leader) };
    },
    fill: async (keys, valueBytes) => {
      await writeByRedis({ address: await address("redis"), count: keys, valueBytes });
    },
    assertAlive: () => cluster.assertAlive(),
    end: () => cluster.dispose(),
  };
}
