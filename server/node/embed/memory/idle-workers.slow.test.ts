import assert from "node:assert/strict";
import { test } from "node:test";
import { type MemoryKv, openKv } from "./memory.ts";
import { MovedClock } from "./moved-clock.ts";

const DAY_MS = 86_400_000;

test("A day beside an idle worker takes few steps, although other queues have jobs", async (t) => {
  const kv = openKv(":memory:");
  const queue = kv.queue("q");
  await kv.queue("q:dead").add("waits");
  await queue.add("later", { delayMs: DAY_MS });
  const handler = t.mock.fn();
  await queue.work(handler);
  const { moveTo } = MovedClock.prototype;
  let steps = 0;
  t.mock.method(MovedClock.prototype, "moveTo", function (this: MovedClock, nowMs: number) {
    steps += 1;
    assert.ok(steps < 200);
    moveTo.call(this, nowMs);
  });
  await kv.advance(DAY_MS - 1);
  assert.equal(handler.mock.callCount(), 0);
  await kv.advance(1);
  assert.equal(handler.mock.callCount(), 1);
  await kv.close();
});

/** Each gives the worker a job within an hour after it has become idle. */
const JOBS: Readonly<
  Record<string, (kv: MemoryKv, idle: () => Promise<void>) => Promise<unknown>>
> = {
  "a new job": (kv, idle) => idle().then(() => kv.database(3).queue("ä").add(1)),
  "a job of another of its queues": (kv, idle) =>
    idle().then(() => kv.database(3).queue("or").add(1)),
  "a new delayed job": (kv, idle) =>
    idle().then(() => kv.database(3).queue("ä").add(1, { delay: "50m" })),
  "a claim that ends": async (kv, idle) => {
    const queue = kv.database(3).queue("ä", { visibility: "50m" });
    await queue.add(1);
    await queue.receive();
    await idle();
  },
  "a claim without a receipt": async (kv, idle) => {
    const queue = kv.database(3).queue("ä");
    await queue.add(1);
    await queue.claim();
    await idle();
  },
};

for (const [name, give] of Object.entries(JOBS)) {
  test(`An idle worker wakes for ${name}`, async (t) => {
    const kv = openKv(":memory:");
    const handler = t.mock.fn();
    await give(kv, async () => {
      await kv
        .database(3)
        .queue("ä")
        .work(handler, { or: ["or"] });
      await kv.advance(25_000);
      assert.equal(handler.mock.callCount(), 0);
    });
    await kv.advance(3_600_000);
    assert.equal(handler.mock.callCount(), 1);
    await kv.close();
  });
}

test("An idle worker takes no job while its client stalls", async (t) => {
  const kv = openKv(":memory:");
  const stalled = kv.another();
  await kv.queue("q").add(1, { delay: "1m" });
  const handlers = [t.mock.fn(), t.mock.fn()] as const;
  await stalled.queue("q").work(handlers[0]);
  await kv.queue("q").work(handlers[1]);
  await kv.advance(25_000);
  await stalled.stall(60_000);
  assert.deepEqual(
    handlers.map(({ mock }) => mock.callCount()),
    [0, 1],
  );
  await Promise.all([kv.close(), stalled.close()]);
});

test("An idle worker learns that its queue was replaced, and can be stopped", async () => {
  const kv = openKv(":memory:");
  const worker = await kv.queue("q").work(() => {});
  await kv.advance(25_000);
  await kv.put("q", "no queue");
  await kv.advance(0);
  assert.equal(Object(worker.lastError()).code, "WRONG_TYPE");
  await kv.delete("q");
  await kv.advance(25_000);
  await worker.stop();
});
