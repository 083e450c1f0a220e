/**
 * Measures the CPU time of a start with many keys, up to the first list in order: after a stop,
 * beside Redis loading its RDB file, and after `kill -9` under full load, beside another build.
 */
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encoded, RedisLine, type Words } from "../loads/redis-line.ts";
import { count, path, program, UsageError } from "../options.ts";
import { type Cluster, createCluster } from "../processes/cluster.ts";
import { cpuMicrosOf } from "../processes/cpu-time.ts";
import { freePorts } from "../processes/free-ports.ts";
import { machineLine } from "../processes/machine.ts";
import { whyNoProgram } from "../processes/needs.ts";
import { findProgram, Program } from "../processes/program.ts";
import { until } from "../processes/until.ts";
import { SERVER } from "../systems/systems.ts";

const VALUE = "0123456789abcdef";
/** A smaller state gets no image. */
const KEYS_MIN = 150_000;
const SENT_TOGETHER = 2_000;
const PATIENCE = { what: "the keys are served", limitMs: 600_000, everyMs: 100 };

/** Scatters the keys, so that their order is not that of the writes. */
function scattered(n: number): string {
  return String(Math.imul(n, 2_654_435_761) >>> 0).padStart(12, "0");
}

function plainWrite(n: number): Words {
  return ["SET", `key:${scattered(n)}`, VALUE];
}

/** A quarter each: plain keys, keys that expire, fields of hashes, members of a sorted set. */
function mixedWrite(n: number): Words {
  if (n % 4 === 0) return plainWrite(n);
  if (n % 4 === 1) return [...plainWrite(n), "EX", 86_400 + (n % 5_000)];
  if (n % 4 === 2) return ["HSET", `hash:${scattered(Math.floor(n / 40))}`, `f${n % 40}`, VALUE];
  return ["ZADD", "ranks", (n * 7_919) % 1_000_003, `member:${scattered(n)}`];
}

const DATA = { plain: plainWrite, mixed: mixedWrite } as const;

export const RUN = program({
  options: {
    keyCount: count("keys and elements", 1_000_000),
    beside: path("FILE", "the raft-kv.cjs of an older build, for the start after kill -9"),
  },
  words: "[plain] [mixed]",
  run: async ({ keyCount, beside }, words) => {
    if (keyCount < KEYS_MIN) throw new UsageError(`--key-count takes at least ${KEYS_MIN}`);
    console.log(machineLine());
    const noRedis = whyNoProgram("redis-server");
    if (noRedis !== undefined) console.log(`Without Redis: ${noRedis}.`);
    for (const [name, write] of Object.entries(DATA)) {
      if (words.length > 0 && !words.includes(name)) continue;
      const fill = (address: string): Promise<void> => fillWith(address, keyCount, write);
      console.log(`${keyCount} ${name} keys:`);
      await measureNode(fill, beside);
    }
    return 0;
  },
});

type Fill = (address: string) => Promise<void>;

async function fillWith(
  address: string,
  total: number,
  write: (n: number) => Words,
): Promise<void> {
  const line = await RedisLine.open(address);
  for (let from = 0; from < total; from += SENT_TOGETHER) {
    const length = Math.min(SENT_TOGETHER, total - from);
    await line.send(encoded(Array.from({ length }, (_, at) => write(from + at))));
  }
  line.close();
}

/** Both builds start from the same directory, which the older one has filled. */
async function measureNode(fill: Fill, beside: string | undefined): Promise<void> {
  const cluster = await createCluster({ script: SERVER, nodes: 1 });
  try {
    cluster.install(1, beside);
    cluster.start(1);
    await cluster.settled();
    await fill(cluster.node(1).redis);
    await cluster.end(1, "SIGKILL");
    const other = beside === undefined ? undefined : await startNode(cluster);
    if (beside !== undefined) await cluster.end(1, "SIGKILL");
    cluster.install(1, undefined);
    report("after kill -9 under load", await startNode(cluster), "the other build", other);
    const image = join(cluster.node(1).directory, "image");
    await until(
      { ...PATIENCE, what: "the node saves an image" },
      () => existsSync(image) || undefined,
    );
    await cluster.end(1, "SIGTERM");
    const rested = await startNode(cluster);
    await cluster.end(1, "SIGKILL");
    report("after a pause or a stop", rested, "Redis", await measureRedis(fill));
    rmSync(image, { force: true });
    report("without the image", await startNode(cluster));
  } finally {
    cluster.dispose();
  }
}

/** Returns the seconds of CPU time until the node has answered a list. */
async function startNode(cluster: Cluster): Promise<number> {
  const { pid } = cluster.start(1);
  await until(PATIENCE, async () => {
    cluster.assertAlive();
    const url = `${cluster.urlOf(1)}/v1/kv?prefix=key:&limit=100`;
    const answer = await fetch(url).catch(() => undefined);
    await answer?.arrayBuffer();
    return answer?.ok === true ? true : undefined;
  });
  return cpuSecondsOf(pid);
}

/** Returns undefined if Redis is not installed. */
async function measureRedis(fill: Fill): Promise<number | undefined> {
  const file = findProgram("redis-server");
  if (file === undefined) return undefined;
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-redis-"));
  const start = async (): Promise<{ readonly redis: Program; readonly address: string }> => {
    const [port = 0] = await freePorts(1);
    const args = ["--bind", "127.0.0.1", "--port", String(port), "--save", ""];
    const redis = new Program({ file, args, directory });
    const address = `127.0.0.1:${port}`;
    await until(PATIENCE, () => {
      redis.assertAlive();
      return redis.hasPrinted("Ready to accept connections") || undefined;
    });
    return { redis, address };
  };
  try {
    const filled = await start();
    await fill(filled.address);
    await fillWith(filled.address, 1, () => ["SAVE"]);
    filled.redis.end();
    const { redis } = await start();
    const seconds = cpuSecondsOf(redis.pid);
    redis.end();
    return seconds;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function cpuSecondsOf(pid: number): number {
  return (cpuMicrosOf([pid]) ?? Number.NaN) / 1e6;
}

function report(when: string, seconds: number, other = "", otherSeconds?: number): void {
  const ratio =
    otherSeconds === undefined
      ? ""
      : `, ${(seconds / otherSeconds).toFixed(2)} times the ${otherSeconds.toFixed(2)} s of ${other}`;
  console.log(`  a start ${when}: ${seconds.toFixed(2)} s of CPU${ratio}`);
}
