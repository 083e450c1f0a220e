/** Measures a quota that evicts: its hit ratio beside Redis and exact LRU, and the rate of SET. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { count, program } from "../../../loadtest/options.ts";
import { cpuMicrosOf } from "../../../loadtest/processes/cpu-time.ts";
import { SeededRandom } from "../../../raft/index.ts";
import {
  CACHE_LOADS,
  type CacheLoad,
  leadMinOf,
  ratioOfQuota,
} from "../../../server/kv/testing/cache-loads.ts";
import { ratioOf, ratioOfLru } from "../../../server/kv/testing/cache-trace.ts";
import { type Cluster, clientOf, PATIENCE_MS, withCluster } from "../support/cluster-process.ts";
import { RedisServer } from "../support/redis/redis-server.ts";
import { ANY_SPEED, machineLine } from "./this-machine.ts";

const VALUE = "v".repeat(300);
/** So many keys are read together, and those that are missing are then written together. */
const BATCH = 50;
const READS_PER_KEY = 6;
const REAL_LOADS = ["static Zipf", "a window that slides"];
/** An estimate, which the corrections make good. */
const REDIS_ENTRY_BYTES = 400;
const CORRECTIONS = 4;
const FULL_KEYS = 10_000;
const RATE_PART_MIN = 1 / 2;
/** Nodes on a shared machine must not elect while the load takes their time. */
const FLAGS = ["--election-timeout-ms", "3000"];

export const RUN = program({
  details:
    "Fails if a hit ratio is five points below exact LRU, or less than three above it for a " +
    "static load, or if a full quota halves the rate of SET.",
  options: {
    keys: count("keys that are read, of which a tenth fits", 20_000),
    rounds: count("rounds in which the empty and the full quota take turns", 3),
    writes: count("writes of 50 connections in each round", 20_000),
    anySpeed: ANY_SPEED,
  },
  run: async ({ keys, rounds, writes, anySpeed }) => {
    console.log(machineLine());
    const entries = Math.floor(keys / 10);
    const loads = Object.entries(CACHE_LOADS).map(([name, load]) => {
      const trace = load.trace(new SeededRandom(1), entries, READS_PER_KEY * keys);
      return { ...load, name, entries, keys: trace, exact: ratioOfLru(trace, entries) };
    });
    const verdicts = loads.map(compareInProcess);
    await withCluster({ nodes: 3, flags: FLAGS }, async (cluster) => {
      for (const [at, load] of loads.filter(({ name }) => REAL_LOADS.includes(name)).entries()) {
        verdicts.push(await compareHits(cluster, load, 5 + 2 * at));
      }
      verdicts.push((await compareRates(cluster, rounds, writes)) || anySpeed);
    });
    return verdicts.every(Boolean) ? 0 : 1;
  },
});

interface Drawn extends CacheLoad {
  readonly name: string;
  readonly entries: number;
  readonly keys: readonly string[];
  /** The hit ratio of an exact LRU. */
  readonly exact: number;
}

function compareInProcess(load: Drawn): boolean {
  const ratio = ratioOfQuota(load.keys, load.entries, load);
  const [ours, exact] = [ratio, load.exact].map((one) => (100 * one).toFixed(1));
  console.log(`${load.name.padEnd(34)} ${ours} % hits in one process, exact LRU ${exact} %`);
  return ratio >= load.exact + leadMinOf(load);
}

/** Uses the database `firstDb` and the next one. */
async function compareHits(cluster: Cluster, load: Drawn, firstDb: number): Promise<boolean> {
  const { keys: trace, entries, exact } = load;
  console.log(`${load.name}, with real nodes:`);
  const show = (name: string, ratio: number, held: number): void =>
    console.log(`${name.padEnd(34)} ${(100 * ratio).toFixed(1)} % hits with ${held} entries`);
  show("exact LRU", exact, entries);
  for (const policy of ["allkeys-lru", "allkeys-lfu"]) {
    const server = await RedisServer.start();
    const redis = new Redis({ path: server.path });
    await limitTo(redis, entries, policy);
    show(`Redis, ${policy}`, await replay([redis], trace), await redis.dbsize());
    redis.disconnect();
    server.stop();
  }
  const { nodeId } = await cluster.leader(PATIENCE_MS);
  const followers = cluster.nodes.filter(({ id }) => id !== nodeId);
  const kv = clientOf(cluster);
  const ratios: number[] = [];
  for (const [at, nodes] of [cluster.nodes, followers].entries()) {
    const db = firstDb + at;
    await kv.admin.setQuota("", { keysMax: entries, evict: "allkeys" }, { db });
    const clients = nodes.map(({ redis }) => new Redis(`redis://${redis}/${db}`));
    const ratio = await replay(clients, trace);
    show(`raft-kv, reads at ${at === 0 ? "all nodes" : "followers"}`, ratio, entries);
    ratios.push(ratio);
    for (const client of clients) client.disconnect();
  }
  await kv.close();
  return ratios.every((ratio) => ratio >= exact + leadMinOf(load));
}

/** Redis limits only its memory, so this corrects that limit until the entries fit. */
async function limitTo(redis: Redis, entries: number, policy: string): Promise<void> {
  const fill = Array.from({ length: 3 * entries }, (_, at) => `size:${10_000_000 + at}`);
  let bytes = Number(/used_memory:(\d+)/u.exec(await redis.info("memory"))?.[1]);
  let held = 0;
  for (let round = 0; round < CORRECTIONS; round += 1) {
    bytes += (entries - held) * REDIS_ENTRY_BYTES;
    await redis.config("SET", "maxmemory", bytes, "maxmemory-policy", policy);
    await replay([redis], fill);
    held = await redis.dbsize();
    await redis.flushall();
  }
}

async function replay(clients: readonly Redis[], trace: readonly string[]): Promise<number> {
  const hits: boolean[] = [];
  for (let at = 0; at < trace.length; at += BATCH) {
    const redis = clients[(at / BATCH) % clients.length];
    assert.ok(redis !== undefined);
    const keys = trace.slice(at, at + BATCH);
    const values = await redis.mget(keys);
    hits.push(...values.map((value) => value !== null));
    const missed = keys.filter((_, place) => values[place] === null);
    if (missed.length > 0) await redis.mset(missed.flatMap((key) => [key, VALUE]));
  }
  return ratioOf(hits);
}

async function compareRates(cluster: Cluster, rounds: number, writes: number): Promise<boolean> {
  const kv = clientOf(cluster);
  const quotas = { empty: { db: 3, keysMax: 1e9 }, full: { db: 4, keysMax: FULL_KEYS } };
  for (const { db, keysMax } of Object.values(quotas)) {
    await kv.admin.setQuota("", { keysMax, evict: "allkeys" }, { db });
  }
  await kv.close();
  await measureSets(cluster, quotas.full.db, 50, 2 * FULL_KEYS);
  const medians: number[] = [];
  for (const connections of [50, 1]) {
    const count = connections === 1 ? Math.ceil(writes / 20) : writes;
    const parts: number[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const empty = await measureSets(cluster, quotas.empty.db, connections, count);
      const full = await measureSets(cluster, quotas.full.db, connections, count);
      parts.push(full.rate / empty.rate);
      console.log(`SET, ${connections} connections: empty ${empty.text}, full ${full.text}`);
    }
    const median = parts.toSorted((one, other) => one - other)[Math.floor(rounds / 2)] ?? 0;
    console.log(`SET, ${connections} connections: full has ${median.toFixed(2)} of the rate`);
    medians.push(median);
  }
  return medians.every((median) => median >= RATE_PART_MIN);
}

/** redis-benchmark fails at the first refusal. */
async function measureSets(cluster: Cluster, db: number, connections: number, count: number) {
  const { nodeId } = await cluster.leader(PATIENCE_MS);
  const [host = "", port = ""] = cluster.node(nodeId).redis.split(":");
  const pids = cluster.nodes.map(({ id }) => cluster.process(id).pid);
  const before = cpuMicrosOf(pids) ?? 0;
  const load = `--dbnum ${db} -c ${connections} -n ${count} -r 1000000000 -d 100 -t set --csv`;
  const words = ["-h", host, "-p", port, ...load.split(" ")];
  const { stdout } = await promisify(execFile)("redis-benchmark", words);
  const rate = Number(/^"SET","([\d.]+)"/mu.exec(stdout)?.[1]);
  const micros = ((cpuMicrosOf(pids) ?? 0) - before) / count;
  return { rate, text: `${rate.toFixed(0)}/s (${micros.toFixed(0)} µs of CPU)` };
}
