/**
 * Fills one node with one kind of data, writes all of it once more, and prints what the node takes.
 * Each member of a cluster holds all data, so one node stands for all.
 */
import { randomInt } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { keyName } from "../../../loadtest/loads/key-space.ts";
import { writeByRedis } from "../../../loadtest/loads/redis-writes.ts";
import { amount, program, text } from "../../../loadtest/options.ts";
import { type Cluster, everybodyReady, withCluster } from "../support/cluster-process.ts";

const MILLION = 1_000_000;
const MIB = 1024 * 1024;
const ELEMENTS_PER_KEY = 100;
const KEYS_AT_ONCE = 20;
const LOOK_MS = 200;
const VALUE = "v".repeat(16);

interface Case {
  readonly name: string;
  readonly count: number;
  readonly engine?: "disk";
  readonly write: (address: string, count: number) => Promise<unknown>;
}

function values(valueBytes: number, keys = Number.POSITIVE_INFINITY): Case["write"] {
  const keyOf = (n: number): string => keyName(n % keys);
  return (address, count) => writeByRedis({ address, count, valueBytes, keyOf });
}

/** Replaces collections. `commands` returns those that fill one key with these elements. */
function collections(commands: (key: string, names: string[]) => string[][]): Case["write"] {
  const names = Array.from({ length: ELEMENTS_PER_KEY }, (_, n) => keyName(n));
  return async (address, count) => {
    const redis = new Redis(`redis://${address}`);
    for (let first = 0; first < count / ELEMENTS_PER_KEY; first += KEYS_AT_ONCE) {
      const keys = Array.from({ length: KEYS_AT_ONCE }, (_, n) => keyName(first + n));
      const all = keys.flatMap((key) => [["del", key], ...commands(key, names)]);
      for (const [error] of (await redis.pipeline(all).exec()) ?? []) if (error) throw error;
    }
    redis.disconnect();
  };
}

const ELEMENTS: Readonly<Record<string, Parameters<typeof collections>[0]>> = {
  "fields of hashes": (key, names) => [["hset", key, ...names.flatMap((name) => [name, VALUE])]],
  "items of lists": (key, names) => [["rpush", key, ...names]],
  "members of sets": (key, names) => [["sadd", key, ...names]],
  "members of sorted sets": (key, names) => [
    ["zadd", key, ...names.flatMap((name, score) => [`${score}`, name])],
  ],
  "entries of streams": (key, names) => names.map(() => ["xadd", key, "*", "value", VALUE]),
};

/** 500,000 elements are 30,000 hashes of 10, 300 lists of 500 and a sorted set of 50,000. */
async function mixture(address: string, count: number): Promise<void> {
  const redis = new Redis(`redis://${address}`);
  const fields = Array.from({ length: 10 }, (_, n) => [`field${n}`, VALUE]).flat();
  const rounds = Math.ceil(count / 5_000);
  for (let round = 0; round < rounds; round += 1) {
    const numbers = (length: number) => Array.from({ length }, (_, n) => round * length + n);
    const pipeline = redis.pipeline();
    for (const n of numbers(300)) pipeline.hset(`hash:${n}`, ...fields);
    for (const n of numbers(3))
      pipeline.del(`list:${n}`).rpush(`list:${n}`, ...Array(500).fill(VALUE));
    pipeline.zadd("sorted", ...numbers(500).flatMap((n) => [randomInt(MILLION), `member:${n}`]));
    for (const [error] of (await pipeline.exec()) ?? []) if (error) throw error;
  }
  redis.disconnect();
}

const CASES: readonly Case[] = [
  { name: "writes to 1,000 keys", count: MILLION / 2, write: values(VALUE.length, 1_000) },
  { name: "keys with 16 bytes", count: MILLION, write: values(VALUE.length) },
  { name: "keys with 4 KiB", count: MILLION / 20, write: values(4_096) },
  { name: "keys with 4 KiB on disk", count: MILLION / 20, write: values(4_096), engine: "disk" },
  ...Object.entries(ELEMENTS).map(([name, commands]) => {
    return { name, count: MILLION / 2, write: collections(commands) };
  }),
  { name: "mixed elements", count: MILLION / 2, write: mixture },
];

export const RUN = program({
  details: `Keys have ${keyName(0).length} bytes, and so have the names of elements. It needs Linux.`,
  options: {
    scale: amount("a factor for the number of keys and elements", 1),
    only: text("TEXT", "only the cases with this in their name, such as: sets"),
  },
  run: async ({ scale, only = "" }) => {
    console.log("in MiB: counted against the limit; most memory; most disk; a backup");
    for (const each of CASES.filter(({ name }) => name.includes(only))) {
      const flags = ["--engine", each.engine ?? "memory", "--state-bytes-max", "4GiB"];
      const count = Math.ceil(each.count * scale);
      await withCluster({ nodes: 1, flags }, async (cluster) => {
        await everybodyReady(cluster);
        const sizes = (await measure(cluster, each, count)).map((bytes) =>
          (bytes / MIB).toFixed(1),
        );
        console.log(`${count} ${each.name}: ${sizes.join("; ")}`);
      });
    }
    return 0;
  },
});

async function measure(cluster: Cluster, { write }: Case, count: number): Promise<number[]> {
  const { redis, directory } = cluster.node(1);
  let memory = 0;
  let disk = 0;
  const look = (): void => {
    memory = Math.max(memory, ownBytes(cluster.process(1).pid));
    disk = Math.max(disk, diskBytes(directory));
  };
  const timer = setInterval(look, LOOK_MS).unref();
  await write(redis, count);
  await write(redis, count);
  clearInterval(timer);
  look();
  const client = new Redis(`redis://${redis}`);
  const counted = Number(/used_memory:(\d+)/u.exec(await client.info("memory"))?.[1]);
  client.disconnect();
  const { ok, status, body } = await fetch(`${cluster.urlOf(1)}/v1/backup`);
  if (!ok || body === null) throw new Error(`no backup: ${status}`);
  let backup = 0;
  for await (const bytes of body) backup += bytes.length;
  return [counted, memory, disk, backup];
}

/** Leaves out mapped files, such as that of the engine, whose pages the kernel can drop. */
function ownBytes(pid: number | undefined): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return 1024 * Number(/^RssAnon:\s+(\d+)/mu.exec(status)?.[1]);
}

function diskBytes(directory: string): number {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
  const files = names.map((name) => statSync(join(directory, name), { throwIfNoEntry: false }));
  return files.reduce((sum, file) => sum + 512 * (file?.blocks ?? 0), 0);
}
