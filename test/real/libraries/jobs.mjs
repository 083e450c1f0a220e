/**
 * What the programs for queues have in common. For each number that they read, they add as many jobs.
 * They print `added ID` when a job is acknowledged, `done ID` whenever they do one, and end when all
 * of them are done, or when nothing was done for a long time. Their arguments are the Redis ports.
 */
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const QUIET_MS = 60_000;
const sentinels = process.argv.slice(2).map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const doneIds = new Set();
let lastMs = Date.now();

/** A job whose worker lost its node is done again after a few seconds, instead of half a minute. */
export const STALLING = { lockDuration: 5_000, stalledInterval: 2_000, maxStalledCount: 1_000 };

/** Returns the options for ioredis. Each user of a queue prefers another node. */
export function connectionOf(first) {
  const nodes = [...sentinels.slice(first), ...sentinels.slice(0, first)];
  return { name: "mymaster", sentinels: nodes, sentinelRetryStrategy: () => 100 };
}

export async function work({ id }) {
  console.log(`done ${id}`);
  doneIds.add(String(id));
  lastMs = Date.now();
}

/** The id makes a repeated call harmless. */
async function addSurely(add, jobId) {
  for (;;) {
    try {
      await add(jobId);
      console.log(`added ${jobId}`);
      return;
    } catch {
      await sleep(50);
    }
  }
}

export async function addJobs(add) {
  let count = 0;
  const adding = [];
  for await (const line of createInterface(process.stdin)) {
    for (let left = Number(line); left > 0; left -= 1) {
      count += 1;
      adding.push(addSurely(add, `job-${count}`));
    }
  }
  await Promise.all(adding);
  lastMs = Date.now();
  while (doneIds.size < count && Date.now() - lastMs < QUIET_MS) await sleep(50);
  // What is not written yet would be missing after the exit.
  process.stdout.write("", () => process.exit());
}
