import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { timeMainThreads } from "./main-threads.ts";

const OPTIONS = { skip: process.platform === "linux" ? false : "CPU times come from /proc" };

/** Spends as many milliseconds of CPU time as a message says: on the main thread, or on another. */
const SPENDER = `
const { pbkdf2, pbkdf2Sync } = require("node:crypto");
const derive = { main: pbkdf2Sync, other: require("node:util").promisify(pbkdf2) };
const usedMs = (since) => (({ user, system }) => (user + system) / 1000)(process.cpuUsage(since));
process.on("message", async ({ thread, ms }) => {
  const before = process.cpuUsage();
  while (usedMs(before) < ms) await derive[thread]("a", "b", 10000, 32, "sha256");
  process.send("done");
});`;

interface Spender {
  readonly pid: number;
  spend(thread: "main" | "other", ms: number): Promise<void>;
}

async function startSpender(t: TestContext): Promise<Spender> {
  const child = spawn(process.execPath, ["-e", SPENDER], {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  t.after(() => child.kill());
  const spend: Spender["spend"] = async (thread, ms) => {
    child.send({ thread, ms });
    await once(child, "message");
  };
  await spend("main", 100);
  return { pid: child.pid ?? 0, spend };
}

test("the leader's and the busiest follower's main threads are timed", OPTIONS, async (t) => {
  const leader = await startSpender(t);
  const calm = await startSpender(t);
  const busy = await startSpender(t);
  const roles = { term: 1, leader: leader.pid, followers: [calm.pid, busy.pid] };
  const end = await timeMainThreads({ roles: () => Promise.resolve(roles) });
  await leader.spend("main", 100);
  await leader.spend("other", 300);
  await calm.spend("main", 150);
  await busy.spend("main", 300);
  const { leaderMicros = 0, followerMicros = 0 } = await end();
  assert.ok(leaderMicros >= 70_000 && leaderMicros < 200_000, `leader: ${leaderMicros}`);
  assert.ok(followerMicros >= 250_000 && followerMicros < 400_000, `follower: ${followerMicros}`);
});

test("a measurement during which the term changed has no times", OPTIONS, async () => {
  let term = 1;
  const system = { roles: () => Promise.resolve({ term, leader: process.pid, followers: [] }) };
  const withoutElection = await timeMainThreads(system);
  const withElection = await timeMainThreads(system);
  assert.equal(typeof (await withoutElection()).leaderMicros, "number");
  term = 2;
  assert.deepEqual(await withElection(), {});
});
