/** Time limits of handlers on the store in memory, where each one that fires takes real time. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

const { setTimeout: setRealTimeout } = globalThis;

let kv: MemoryKv;
beforeEach(() => {
  kv = openKv(":memory:");
});
afterEach(() => kv.close());

describe("at its time limit", () => {
  test("a handler that hangs gets its signal, fails its job, and does not block stop", async () => {
    const queue = kv.queue("q", { maxDeliveries: 1 });
    await queue.addMany(["hangs", "quick"]);
    const signals: AbortSignal[] = [];
    const worker = await queue.work(
      async ({ value }, signal, txn) => {
        signals.push(signal);
        txn.add(`${value}`, 1);
        if (value === "hangs") await new Promise(() => {});
      },
      { timeLimit: "1m" },
    );
    await kv.advance(59_999);
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [false],
    );
    await kv.advance(120_000);
    await worker.stop();
    assert.deepEqual(
      signals.map(({ reason }) => reason?.code),
      ["TIMEOUT", undefined],
    );
    assert.deepEqual([await kv.get("hangs"), (await kv.get("quick"))?.value], [undefined, "1"]);
    assert.equal((await queue.counts()).dead, 1);
  });

  test("a handler that returns on its signal has still failed", async () => {
    const queue = kv.queue("q", { maxDeliveries: 1 });
    await queue.add("job");
    const worker = await queue.work(
      (_job, signal) => new Promise((resolve) => signal.addEventListener("abort", resolve)),
      { timeLimitMs: 10 },
    );
    await kv.advance(10);
    await worker.stop();
    assert.equal((await queue.counts()).dead, 1);
  });
});

for (const hasFakeTimers of [false, true]) {
  test(`Advance waits for a handler's real work, ${hasFakeTimers ? "with" : "without"} fake timers`, async (t) => {
    if (hasFakeTimers) t.mock.timers.enable();
    const queue = kv.queue("q", { maxDeliveries: 1 });
    await queue.add("job");
    await queue.work(
      async (_job, _signal, txn) => {
        await new Promise((resolve) => setRealTimeout(resolve, 300));
        txn.add("sent", 1);
      },
      { timeLimit: "1s" },
    );
    await kv.advance(1_000);
    assert.deepEqual([await kv.counter("sent").get(), (await queue.counts()).dead], [1, 0]);
  });
}

test("Handlers that hang share their real time, also under fake timers", async (t) => {
  t.mock.timers.enable();
  const queue = kv.queue("q", { maxDeliveries: 1 });
  await queue.addMany(Array(100).fill("job"));
  const beganS = process.uptime();
  const options = { timeLimit: "1s", concurrency: 100, onError: () => {} } as const;
  await queue.work(() => new Promise(() => {}), options);
  await kv.advance(1_000);
  const tookS = process.uptime() - beganS;
  assert.ok(tookS >= 3 && tookS < 100, `${tookS} s`);
  assert.equal((await queue.counts()).dead, 100);
});
