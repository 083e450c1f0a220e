/** What becomes of a job whose handler throws a DelayedError or an UnrecoverableError. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { afterEach, beforeEach, describe, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import {
  DelayedError,
  type Job,
  KvClient,
  type Queue,
  type Transaction,
  UnrecoverableError,
} from "../../clients/index.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";
import { ObservedClient } from "./observed-client.ts";

let kv: MemoryKv;
let token: string;
beforeEach(() => {
  token = "";
  kv = openKv(":memory:", { client: { token: () => token } });
});
afterEach(() => kv.close());

/** Starts a worker that throws the errors in turn, and then succeeds. */
async function throwing(queue: Queue, errors: readonly unknown[], or?: readonly string[]) {
  const runs: Job<unknown>[] = [];
  const reported: unknown[] = [];
  const backoffs: number[] = [];
  const handler = (job: Job<unknown>, _signal: AbortSignal, txn: Transaction): void => {
    txn.add("commits", 1);
    if (runs.push(job) <= errors.length) throw errors[runs.length - 1];
  };
  const worker = await queue.work(handler, {
    or,
    onError: (error) => reported.push(error),
    backoffMs: (deliveries) => backoffs.push(deliveries) * 1_000,
  });
  return { worker, runs, reported, backoffs };
}

async function deadErrors(queue: Queue): Promise<readonly unknown[]> {
  return (await queue.list("dead")).map(({ failure }) => failure?.error);
}

test("an error that a handler returns counts as thrown", async () => {
  const queue = kv.queue("q");
  await queue.add("job");
  const errors = [new DelayedError("30s"), new Error("busy"), new UnrecoverableError("gone")];
  await queue.work(() => errors.shift(), { onError: () => {} });
  await kv.advance(29_000);
  assert.equal(errors.length, 2);
  await kv.advance(60_000);
  assert.match(String(await deadErrors(queue)), /gone/u);
});

test("a date as the delay of a handler or a backoff is reported, and the job returns", async () => {
  const delayMs = Date.UTC(2030, 0);
  for (const error of [new DelayedError({ delayMs }), new Error("busy")]) {
    const queue = kv.queue(error.name);
    await queue.add("job");
    const errors = [error];
    const reported: unknown[] = [];
    const onError = (one: unknown) => reported.push(one);
    await queue.work(() => errors.shift(), { onError, backoffMs: () => delayMs });
    await kv.advance(60_000);
    assert.match(String(reported.at(-1)), /looks like a date/u);
    assert.equal((await kv.elements(error.name))?.length, 0);
  }
});

test("a handler that returns unfinished work fails its job", async () => {
  const queue = kv.queue("q", { maxDeliveries: 1 });
  const handlers: readonly ((txn: Transaction) => unknown)[] = [
    () => [1, 2].map(async (n) => n),
    () => kv.txn().add("sum", 1),
    () => Promise.all([1, 2].map(() => kv.txn().add("sum", 1))),
    () => () => kv.counter("sum").add(),
    (txn) => txn.add("sum", 1),
    () => Promise.all([1, 2].map(async (n) => n)),
  ];
  await queue.addMany([...handlers.keys()]);
  await queue.work((job, _signal, txn) => handlers[Number(job.value)]?.(txn), { onError() {} });
  await kv.advance(1_000);
  assert.match(
    (await deadErrors(queue)).join("\n"),
    /^.*Promise\.all.*(?:\n.*commit.*){2}\n.*a function.*$/u,
  );
  assert.equal(await kv.counter("sum").get(), 1);
});

test("a handler may return committed transactions, but no lazy queries", async () => {
  const queue = kv.queue("q", { maxDeliveries: 1 });
  const committed = async (): Promise<unknown> => {
    const txn = kv.txn().add("sum", 1);
    await txn.commit();
    return [txn];
  };
  let runs = 0;
  const lazy = { ["then"]: (resolve: (runs: number) => void) => resolve(++runs) };
  await queue.addMany([0, 1]);
  await queue.work(({ value }) => (value === 0 ? committed() : [[lazy]]), { onError() {} });
  await kv.advance(1_000);
  assert.match((await deadErrors(queue)).join("\n"), /^.*Promise\.all.*$/u);
  await kv.lock("l", committed);
  await assert.rejects(
    kv.lock("l", () => [lazy]),
    { message: /Promise\.all/u },
  );
  assert.deepEqual([await kv.counter("sum").get(), runs], [2, 0]);
});

const NESTINGS: readonly ((work: Promise<void>) => unknown)[] = [
  (work) => [[[[work]]]],
  (work) => [Promise.resolve([Promise.resolve([[work]])])],
  (work) => Promise.allSettled([[work]]),
];

test("a lock is held until the promises in its function's result have settled", async () => {
  const enter = () => kv.lock("l", () => undefined, { waitMs: 0 });
  for (const nest of NESTINGS) {
    let resolve = (): void => {};
    const work = new Promise<void>((settle) => {
      resolve = settle;
    });
    const held = kv.lock("l", () => nest(work));
    await kv.advance(1);
    await assert.rejects(enter(), { code: "LOCK_HELD" }, String(nest));
    resolve();
    await held;
    await enter();
  }
  const cycle: unknown[] = [];
  cycle.push(cycle, Promise.resolve(cycle));
  assert.equal(await kv.lock("l", () => cycle), cycle);
});

test("a lock and a handler may return a cache of promises, as Map.set does", async () => {
  const remember = () => new Map().set("never", new Promise(() => {}));
  await kv.lock("l", remember);
  const queue = kv.queue("q", { maxDeliveries: 1 });
  await queue.add(1);
  await queue.work(remember);
  await kv.advance(1_000);
  const { waiting, claimed, dead } = await queue.counts();
  assert.deepEqual([waiting, claimed, dead], [0, 0, 0]);
});

test("a handler fails if its result has promises at any depth", async () => {
  const queue = kv.queue<number>("q", { maxDeliveries: 1 });
  await queue.addMany([...NESTINGS.keys()]);
  await queue.work(({ value }) => NESTINGS[value]?.(Promise.resolve()), { onError() {} });
  await kv.advance(1_000);
  assert.equal((await queue.counts()).dead, NESTINGS.length);
});

test("a worker reports a backoff that is no number", async () => {
  for (const backoff of ["1h", undefined, null, false, "", Promise.resolve(1)]) {
    const queue = kv.queue(`of ${backoff}`, { maxDeliveries: 1 });
    const messages: string[] = [];
    await queue.add(1);
    await queue.work(() => assert.fail("no mail"), {
      backoffMs: Object(() => backoff),
      onError: (error) => messages.push(String(error)),
    });
    await kv.advance(100);
    assert.match(messages.join(), /no mail.*backoffMs must return/u);
  }
});

test("a backoff that has already passed delivers the job again at once", async () => {
  const queue = kv.queue("q", { maxDeliveries: 2 });
  await queue.add(1);
  await queue.work(() => assert.fail("no mail"), { backoffMs: () => -1, onError() {} });
  await kv.advance(100);
  assert.match((await deadErrors(queue)).join(), /no mail/u);
});

describe("a DelayedError", () => {
  test("returns the job after its time, with its id and failure, and counts nothing", async () => {
    const queue = kv.queue("q", { maxDeliveries: 2 });
    const id = await queue.add("job");
    const failure = new Error("busy");
    const delay = new DelayedError("30s");
    const { runs, reported, backoffs } = await throwing(queue, [failure, delay, delay, delay]);
    await kv.advance(1_000 + 29_999);
    assert.equal(runs.length, 2);
    assert.equal((await queue.list("delayed"))[0]?.dueInMs, 1);
    assert.equal(await kv.get("commits"), undefined);
    await kv.advance(60_001);
    assert.deepEqual(
      runs.map((job) => [job.id, job.deliveries, job.failure?.error]),
      [[id, 1, undefined], ...Array(4).fill([id, 2, "Error: busy"])],
    );
    assert.deepEqual([reported, backoffs], [[failure], [1]]);
    assert.equal(await kv.counter("commits").get(), 1);
    assert.deepEqual(await deadErrors(queue), []);
  });

  test("does not forgive the failures before and after it", async () => {
    const queue = kv.queue("q", { maxDeliveries: 2 });
    await queue.add("job");
    const errors = [new Error("first"), new DelayedError("1s"), new Error("second")];
    const { runs } = await throwing(queue, errors);
    await kv.advance(60_000);
    assert.deepEqual([runs.length, await deadErrors(queue)], [3, ["Error: second"]]);
  });

  test("takes back one delivery if the answer to its release is lost", async () => {
    const client = new ObservedClient();
    let losses = 0;
    client.beforeAnswer = (url) =>
      url.includes("uncounted") && ++losses === 1 ? Promise.reject(new Error("lost")) : undefined;
    const queue = client.kv.queue("q");
    await client.store.queue("q").add("job");
    await (await client.store.queue("q").receive())[0]?.release();
    const { worker, reported } = await throwing(queue, [new DelayedError("1h")]);
    await client.clock.settle(worker.stop());
    assert.deepEqual([losses, reported], [2, []]);
    assert.equal((await queue.list("delayed"))[0]?.deliveries, 1);
  });

  test("refuses a number without a unit or a name", () => {
    for (const delay of [30, "30", "NaNs", "-1s", "36501d", undefined]) {
      assert.throws(() => Reflect.construct(DelayedError, [delay]), {
        code: "INVALID_ARGUMENT",
        message:
          /^DelayedError takes a time such as 30s, 5m or 1h, or \{ delayMs \}, up to 36500d, not /u,
      });
    }
    assert.equal(new DelayedError("36500d").delayMs, 36_500 * 86_400_000);
  });

  test("is an uncounted release over HTTP, which cannot also be a failure", async () => {
    await kv.queue("q").add("job");
    const [job] = await kv.queue("q").receive();
    const url = `http://kv/v1/jobs/q/release?receipt=${job?.receipt}&uncounted`;
    const statuses: number[] = [];
    for (const more of ["&error=a", "&maxDeliveries=1", "", ""])
      statuses.push((await kv.fetch(url + more, { method: "POST" })).status);
    assert.deepEqual(statuses, [400, 400, 200, 412]);
    assert.equal((await kv.queue("q").receive())[0]?.deliveries, 1);
  });
});

/** The handler throws after `close` was called. Returns what `onError` got. */
async function throwAtClose(error: Error): Promise<readonly unknown[]> {
  const client = new KvClient({ endpoints: kv.endpoints, fetch: kv.fetch });
  const reported: unknown[] = [];
  const closing = new AbortController();
  await client.queue("q").add("job");
  const worker = await client.queue("q", { maxDeliveries: 3 }).work(
    async () => {
      await once(closing.signal, "abort");
      await setImmediate();
      throw error;
    },
    { onError: (thrown) => reported.push(thrown) },
  );
  await Promise.all([client.close(), closing.abort()]);
  await worker.stop();
  return reported;
}

describe("while close waits for the handler,", () => {
  test("a DelayedError still delays the job, and counts nothing", async () => {
    assert.deepEqual(await throwAtClose(new DelayedError("1h")), []);
    const [delayed] = await kv.queue("q").list("delayed");
    assert.deepEqual([delayed?.deliveries, delayed?.dueInMs], [0, 3_600_000]);
  });

  test("an UnrecoverableError still makes a dead letter", async () => {
    const error = new UnrecoverableError("gone");
    assert.deepEqual(await throwAtClose(error), [error]);
    assert.deepEqual(await deadErrors(kv.queue("q")), ["gone"]);
  });

  test("another error is a failure, as before the close", async () => {
    await throwAtClose(new Error("busy"));
    const { waiting, delayed, dead } = await kv.queue("q").counts();
    assert.deepEqual([waiting, delayed, dead], [0, 1, 0]);
  });
});

describe("an UnrecoverableError", () => {
  const GONE = new UnrecoverableError("gone");

  for (const [options, deadQueue] of [
    [{}, "q:dead"],
    [{ maxDeliveries: 5, deadLetter: "graves" }, "graves"],
  ] as const) {
    test(`moves the job to ${deadQueue} at once, with its text`, async () => {
      const queue = kv.queue("q", options);
      const firstId = await queue.add("job");
      const { runs, reported } = await throwing(queue, [GONE]);
      await kv.advance(0);
      const [dead] = await kv.queue(deadQueue).list("waiting");
      const { time: _time, ...failure } = dead?.failure ?? {};
      assert.deepEqual(failure, { firstId, deliveries: 1, error: "gone", queue: "q" });
      await kv.advance(60_000);
      assert.deepEqual([runs.length, reported, await kv.get("commits")], [1, [GONE], undefined]);
    });
  }

  test("moves only its own job, to the dead letters of that job's queue", async () => {
    await kv.queue("low").addMany([1, 2, 3]);
    await throwing(kv.queue("high"), [new Error("busy"), new UnrecoverableError()], ["low"]);
    await kv.advance(60_000);
    assert.deepEqual(await deadErrors(kv.queue("low")), ["UnrecoverableError"]);
    assert.equal(await kv.counter("commits").get(), 2);
  });

  test("leaves the job in its queue while the quota of the dead letters is full", async () => {
    const queue = kv.queue("q");
    await kv.admin.setQuota("q:dead", { bytesMax: 1 });
    await queue.add("job");
    const { runs } = await throwing(queue, [GONE, GONE]);
    await kv.advance(9_000);
    assert.deepEqual([runs.length, (await queue.counts()).delayed], [1, 1]);
    await kv.admin.setQuota("q:dead", null);
    await kv.advance(1_000);
    assert.deepEqual([runs.length, await deadErrors(queue)], [2, ["gone"]]);
  });

  test("leaves the job in its queue if the token may not write the dead letters", async () => {
    const { token: root } = await kv.admin.createToken({ name: "root", admin: true });
    const roles = [{ prefix: "q", may: ["read", "write"] }] as const;
    const narrow = await kv.admin.createToken({ name: "worker", roles });
    token = root;
    await kv.admin.changeSettings({ tokensRequired: true });
    const queue = kv.queue("q", { maxDeliveries: 5, deadLetter: "graves" });
    await queue.add("job");
    const reported: unknown[] = [];
    // A claim needs the same right, so the right ends while the handler runs.
    const handler = (): never => {
      ({ token } = narrow);
      throw GONE;
    };
    const onError = (error: unknown, job?: Job<unknown>) => job && reported.push(error);
    await (await queue.work(handler, { onError })).stop();
    assert.deepEqual(
      reported.map((error) => Object(error).code ?? error),
      [GONE, "FORBIDDEN"],
    );
    token = root;
    const { runs } = await throwing(queue, [GONE]);
    await kv.advance(30_000);
    assert.deepEqual([runs[0]?.deliveries, await deadErrors(queue)], [2, ["gone"]]);
  });
});

test("Other errors of the same names are failures", async () => {
  const names = ["DelayedError", "UnrecoverableError"];
  const errors = names.map((name) => Object.assign(new Error("30s"), { name, delayMs: 30_000 }));
  await kv.queue("q").add("job");
  const { reported, backoffs } = await throwing(kv.queue("q"), errors);
  await kv.advance(3_000);
  assert.deepEqual([reported, backoffs, await kv.counter("commits").get()], [errors, [1, 2], 1]);
});
