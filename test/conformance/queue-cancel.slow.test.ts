/** Cancelled jobs and stopped workers, on the store in memory, whose time the tests move. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { afterEach, beforeEach, describe, test } from "node:test";
import type { TransactionHandler, WorkOptions } from "../../clients/index.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";
import { ObservedClient } from "./observed-client.ts";

let kv: MemoryKv;
beforeEach(() => {
  kv = openKv(":memory:");
});
afterEach(() => kv.close());

/** Starts a worker on the queue `q`, and returns when its handlers run. */
async function working(handler: TransactionHandler<unknown>, options: WorkOptions = {}) {
  const signals: AbortSignal[] = [];
  const errors: unknown[] = [];
  const worker = await kv.queue("q").work(
    (job, signal, txn) => {
      signals.push(signal);
      return handler(job, signal, txn);
    },
    { ...options, onError: (error) => errors.push(Object(error).code) },
  );
  await kv.advance(0);
  return { worker, signals, errors };
}

async function states(): Promise<string> {
  const { waiting, delayed, claimed } = await kv.queue("q").counts();
  return `${waiting} waiting, ${delayed} delayed, ${claimed} claimed`;
}

const EMPTY = "0 waiting, 0 delayed, 0 claimed";

/** The ways in which a handler ends at its signal. */
const ENDINGS: Readonly<Record<string, (signal: AbortSignal) => unknown>> = {
  returns: () => {},
  "throws the reason": (signal) => signal.throwIfAborted(),
  "throws an error with that cause": ({ reason: cause }) =>
    Promise.reject(new Error("", { cause })),
};

describe("cancel", () => {
  test("it deletes jobs in any state, more than one request can name, and no others", async () => {
    const queue = kv.queue("q");
    const many = (await queue.addMany(Array.from({ length: 250 }, (_, at) => at))) ?? [];
    const delayed = (await queue.add("later", { delay: "1h" })) ?? "";
    await queue.add("kept");
    const [claimed] = await queue.receive();
    assert.equal(await queue.cancel({ ids: [...many, delayed, "1-1"] }), 251);
    await assert.rejects(async () => claimed?.acknowledge(), { code: "CLAIM_LOST" });
    assert.equal(await states(), "1 waiting, 0 delayed, 0 claimed");
    assert.equal(await queue.cancel({ ids: [] }), 0);
    assert.equal(await kv.queue("absent").cancel({ group: "a" }), 0);
  });

  test("it deletes a large group in steps, and spares the jobs that come meanwhile", async () => {
    const client = new ObservedClient();
    const queue = client.store.queue("q");
    for (const _ of [1, 2, 3, 4, 5]) await queue.addMany(Array(1_000).fill(1), { group: "a" });
    await queue.add("other", { group: "b" });
    let steps = 0;
    client.beforeAnswer = (url) =>
      url.includes("/cancel") ? queue.add(++steps, { group: "a" }) : undefined;
    assert.equal(await client.kv.queue("q").cancel({ group: "a" }), 5_000);
    assert.ok(steps > 1);
    const left = (await queue.groups()).map(({ group, waiting }) => `${group} ${waiting}`);
    assert.deepEqual(left, [`a ${steps}`, "b 1"]);
    await client.kv.close();
  });

  for (const [ending, end] of Object.entries(ENDINGS)) {
    for (const ageMs of [0, 350, 61_000]) {
      test(`a handler that ${ending} after ${ageMs} ms ends within a second`, async () => {
        const [id = ""] = (await kv.queue("q").addMany([1, 2])) ?? [];
        const { signals, errors } = await working(
          (_job, signal) => once(signal, "abort").then(() => end(signal)),
          { concurrency: 2 },
        );
        await kv.advance(ageMs);
        await kv.queue("q").cancel({ ids: [id] });
        await kv.advance(700);
        assert.deepEqual(
          [signals.map(({ aborted }) => aborted), errors],
          [[true, false], ["CLAIM_LOST"]],
        );
      });
    }
  }

  test("the signals of 250 handlers in two queues fire", async () => {
    for (const name of ["q", "low"])
      await kv.queue(name).addMany(Array(125).fill(1), { group: "a" });
    const { signals } = await working((_job, signal) => once(signal, "abort"), {
      concurrency: 250,
      or: ["low"],
    });
    for (const name of ["q", "low"]) await kv.queue(name).cancel({ group: "a" });
    await kv.advance(1_000);
    assert.equal(signals.filter(({ aborted }) => aborted).length, 250);
  });

  test("the transaction of a handler that ends before its signal is void, too", async () => {
    await kv.queue("q").add(1, { group: "a" });
    const { errors } = await working(async (_job, _signal, txn) => {
      await kv.queue("q").cancel({ group: "a" });
      txn.put("done", "yes");
    });
    await kv.advance(1_000);
    assert.deepEqual(
      [await kv.get("done"), errors, await states()],
      [undefined, ["CLAIM_LOST"], EMPTY],
    );
  });

  for (const [runMs, checks] of [
    [150, 0],
    [2_100, 20],
  ] as const) {
    test(`five handlers of ${runMs} ms in a row cause ${checks} checks, which may fail`, async () => {
      const client = new ObservedClient({ timeout: "1ms" });
      let asked = 0;
      client.beforeAnswer = (url) => {
        if (!url.includes("/held")) return undefined;
        asked += 1;
        return new Promise(() => {});
      };
      await client.store.queue("q").addMany([1, 2, 3, 4, 5]);
      const done: unknown[] = [];
      const worker = await client.kv.queue("q").work(() => client.sleep(runMs), {
        onAcknowledged: ({ value }) => done.push(value),
        onError: (error) => done.push(error),
      });
      await client.pass(5 * runMs + 100);
      await client.clock.settle(worker.stop());
      assert.deepEqual([done, asked, client.clock.timerCount], [[1, 2, 3, 4, 5], checks, 0]);
      await client.kv.close();
    });
  }
});

describe("stop with a timeout", () => {
  for (const [ending, end] of Object.entries(ENDINGS)) {
    test(`the job of a handler that ${ending} at its signal has not failed`, async () => {
      await kv.queue("q").add(1);
      const { worker, signals, errors } = await working(async (_job, signal, txn) => {
        txn.put("done", "yes");
        await once(signal, "abort").then(() => end(signal));
      });
      const stopped = worker.stop({ timeout: "20s" });
      await kv.advance(19_999);
      assert.equal(signals[0]?.aborted, false);
      await kv.advance(1);
      await stopped;
      const [job] = await kv.queue("q").receive();
      assert.deepEqual([job?.deliveries, job?.failure, errors], [1, undefined, []]);
      assert.equal(await kv.get("done"), undefined);
    });
  }

  test("a handler that ends in time is acknowledged, and its signal never fires", async () => {
    await kv.queue("q").add(1);
    const finish = new EventTarget();
    const { worker, signals } = await working(() => once(finish, "now"));
    const stopped = worker.stop({ timeoutMs: 1_000 });
    finish.dispatchEvent(new Event("now"));
    await stopped;
    await kv.advance(2_000);
    assert.deepEqual([signals[0]?.aborted, await states()], [false, EMPTY]);
  });

  for (const then of ["ends", "hangs", "meets the close"]) {
    test(`a handler that ignores its signal and ${then} keeps its job meanwhile`, async () => {
      const other = kv.another().queue("q");
      await other.add(1);
      const finish = new EventTarget();
      const { worker } = await working(() => once(finish, "now"));
      const stops = [worker.stop(), worker.stop({ timeout: "1s" })];
      await kv.advance(1_000);
      await Promise.all(stops);
      if (then === "meets the close") await kv.close();
      assert.deepEqual(await other.receive(), []);
      if (then === "ends") finish.dispatchEvent(new Event("now"));
      await kv.advance(then === "ends" ? 0 : 30_000);
      assert.equal((await other.receive())[0]?.deliveries, then === "ends" ? 1 : 2);
    });
  }

  test("the timeout also ends the wait for a handler that the close has interrupted", async () => {
    const other = kv.another();
    await kv.queue("q").add(1);
    const { worker } = await working(() => new Promise(() => {}));
    await kv.close();
    let isStopped = false;
    void worker.stop({ timeout: "1s" }).then(() => {
      isStopped = true;
    });
    await other.advance(1_000);
    assert.ok(isStopped);
  });

  test("wrong options stop nothing, and the argument of a listener is no option", async () => {
    const { worker, signals } = await working(() => {});
    const stop = (given: unknown): unknown => Reflect.apply(worker.stop, undefined, [given]);
    for (const wrong of ["5s", 5_000, { timeout: 5 }, { timeOut: "5s" }])
      await assert.rejects(async () => stop(wrong), { name: "InvalidArgumentError" });
    await kv.queue("q").add(1);
    await kv.advance(1_000);
    assert.equal(signals.length, 1);
    await Promise.all([stop("SIGTERM"), stop(new Event("abort"))]);
  });
});
