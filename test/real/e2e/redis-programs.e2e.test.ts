/**
 * Runs locks, limits and sessions that were made for Redis, as their documentation shows, while the
 * node that they use is killed. Each program says when it works, and at the end what worked again.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { type Cluster, PATIENCE_MS, withCluster } from "../support/cluster-process.ts";
import { inGo, inJava, inPython, type LibraryProgram } from "../support/redis/libraries.ts";

const LIMIT_MS = 12 * PATIENCE_MS;

interface Tried extends LibraryProgram {
  readonly name: string;
  readonly works: readonly string[];
}

const PROGRAMS: readonly Tried[] = [
  {
    name: "redsync, redislock, redis_rate and ulule/limiter",
    works: ["redsync", "redislock", "redis_rate", "limiter"],
    ...inGo("locks"),
  },
  {
    name: "the locks of redis-py, and limits",
    works: ["redis-py", "fixed window", "moving window", "sliding window"],
    ...inPython("locks.py", "redis", "limits"),
  },
  { name: "Redisson", works: ["locks", "maps"], ...inJava("Redissons.java") },
  {
    name: "Redisson with Sentinels",
    works: ["locks", "maps"],
    ...inJava("Redissons.java", "-Dsentinel=true"),
  },
  { name: "Spring Session", works: ["sessions"], ...inJava("Sessions.java") },
];

/** Kills node 1 while the program runs, and returns what it says afterwards. */
async function loseNode(cluster: Cluster, command: readonly string[]): Promise<readonly string[]> {
  const ports = cluster.nodes.map(({ redis }) => redis.split(":")[1] ?? "");
  const [file = "", ...words] = command;
  const child = spawn(file, [...words, ...ports], {
    stdio: ["pipe", "pipe", "inherit"],
    timeout: LIMIT_MS,
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  assert.equal((await lines.next()).value, "works");
  await cluster.end(1, "SIGKILL");
  child.stdin.end();
  const said: string[] = [];
  for await (const line of lines) said.push(line);
  cluster.start(1);
  await cluster.settled(PATIENCE_MS);
  return said;
}

test("locks, limits and sessions go on when a node is killed", async (context) => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    for (const { name, works, command, skip } of PROGRAMS) {
      await context.test(name, { skip }, async () => {
        assert.deepEqual(await loseNode(cluster, command), works);
      });
    }
  });
});
