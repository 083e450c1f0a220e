import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { StallingWorld } from "./stalling-clients.ts";

function start() {
  const world = new StallingWorld();
  const random = new SeededRandom(3);
  const client = () => world.client(() => random.below(2 ** 30) / 2 ** 30);
  const pause = (durationMs: number): Promise<void> =>
    world.clock.settle(new Promise((resolve) => world.clock.after(durationMs, resolve)));
  return { world, client, pause };
}

test("who is elected stays so while it is there, and then the next one is", async () => {
  const { world, client, pause } = start();
  const ana = client();
  const ben = client();
  const first = await world.clock.settle(ana.kv.elect("chief", { owner: "ana", ttlMs: 2_000 }));
  const second = ben.kv.elect("chief", { owner: "ben", ttlMs: 2_000 });
  await pause(60_000);
  assert.equal(world.gateway.reader.lock("chief")?.owner, "ana");
  assert.ok(!first.signal.aborted);
  ana.stall(10_000);
  const { token, release } = await world.clock.settle(second);
  assert.ok(token > first.token);
  assert.ok(first.signal.aborted, "by its own clock, before its timers have fired");
  assert.equal(first.signal.reason.code, "LOCK_LOST");
  await world.clock.settle(release());
  assert.equal(world.gateway.reader.lock("chief"), undefined);
});

test("a lock is believed in from when it was asked for, however late the answer is", async () => {
  const { world, client, pause } = start();
  const slow = client();
  slow.stall(2_900);
  const lock = await world.clock.settle(slow.kv.elect("a", { ttlMs: 30_000 }));
  assert.ok(world.clock.now() >= 2_900);
  // The client is stopped again, so it renews nothing.
  slow.stall(60_000);
  await pause(29_999 - world.clock.now());
  assert.ok(!lock.signal.aborted);
  await pause(2);
  assert.ok(lock.signal.aborted);
});

test("who is cut off is told once its lock or lease is over, and not much later", async () => {
  const { world, client, pause } = start();
  const lonely = client();
  const lock = await world.clock.settle(lonely.kv.elect("a", { ttlMs: 3_000 }));
  const lease = await world.clock.settle(lonely.kv.lease({ ttlMs: 3_000 }));
  // The signals are read only once, as in programs that pass them on.
  const signals = [lock.signal, lease.signal];
  lonely.cutOff();
  await pause(3_002);
  assert.deepEqual(
    signals.map(({ aborted }) => aborted),
    [true, true],
  );
});

test("a lock is given back when its work has ended, or failed", async () => {
  const { world, client } = start();
  const { kv } = client();
  const work = kv.lock("a/b c", async ({ name }) => `done under ${name}`);
  assert.equal(await world.clock.settle(work), "done under a/b c");
  const failure = kv.lock("a/b c", () => {
    throw new Error("failed");
  });
  await assert.rejects(world.clock.settle(failure), /failed/);
  const free = kv.lock("a/b c", () => "free", { waitMs: 0 });
  assert.equal(await world.clock.settle(free), "free");
});

test("who does not wait, or not for long enough, is told that the lock is held", async () => {
  const { world, client } = start();
  const ana = client();
  const ben = client();
  const lock = await world.clock.settle(ana.kv.elect("a", {}));
  const startMs = world.clock.now();
  for (const waitMs of [0, 45_000]) {
    const waiting = ben.kv.elect("a", { waitMs });
    await assert.rejects(world.clock.settle(waiting), { code: "LOCK_HELD" });
  }
  const waitedMs = world.clock.now() - startMs;
  assert.ok(waitedMs >= 45_000 && waitedMs < 46_000, `${waitedMs} ms`);
  assert.ok(!lock.signal.aborted);
});

test("keys live as long as the client whose lease they have", async () => {
  const { world, client, pause } = start();
  const worker = client();
  const lease = await world.clock.settle(worker.kv.lease({ ttlMs: 2_000 }));
  await world.clock.settle(worker.kv.put("worker/1", "here", { lease }));
  await pause(30_000);
  assert.equal(world.gateway.reader.get("worker/1")?.value, "here");
  worker.stall(5_000);
  await pause(3_000);
  assert.equal(world.gateway.reader.get("worker/1"), undefined);
  assert.equal(lease.signal.reason?.code, "NO_SUCH_LEASE");
});
