/** A worker runs every job that a claim gave it, over a slow link to the store in memory. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { KvClient, type KvClientOptions } from "../../clients/index.ts";
import { FakeClock } from "../../clients/testing/fake-clock.ts";
import type { Fetch } from "../../clients/transport/http-try.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";

function connect(context: TestContext, options: Partial<KvClientOptions> = {}) {
  const kv = openKv(":memory:");
  context.after(() => kv.close());
  const clock = new FakeClock();
  const link = {
    /** The time that a request needs, and its answer. */
    delayMs: (_path: string, _way: "request" | "answer", _host: string): number => 0,
    paths: [] as string[],
  };
  const fetch: Fetch = async (url, { method, headers, body, signal }) => {
    const { host, pathname, search } = new URL(url);
    const travel = (way: "request" | "answer"): Promise<void> =>
      new Promise((resolve, reject) => {
        signal.throwIfAborted();
        signal.addEventListener("abort", () => reject(signal.reason));
        clock.after(link.delayMs(pathname, way, host), resolve);
      });
    link.paths.push(pathname);
    await travel("request");
    const answer = await kv.fetch(`http://localhost${pathname}${search}`, {
      method,
      headers,
      body,
      signal,
    });
    await travel("answer");
    return answer;
  };
  const client = new KvClient({
    endpoints: ["n1:8001", "n2:8002"],
    clock,
    fetch,
    random: () => 0,
    ...options,
  });
  const queue = client.queue("q", { maxDeliveries: 1 });
  const ran: unknown[] = [];
  const errors: unknown[] = [];
  const pass = (durationMs: number): Promise<void> =>
    clock.settle(new Promise((resolve) => clock.after(durationMs, resolve)));
  const settle = <Result>(call: Promise<Result>): Promise<Result> => clock.settle(call);
  const work = async () => {
    const worker = await settle(
      queue.work(({ value }) => ran.push(value), { onError: (error) => errors.push(error) }),
    );
    return { stop: () => clock.settle(worker.stop()) };
  };
  return { near: kv.queue("q"), queue, settle, link, ran, errors, pass, work };
}

test("a distant worker runs each job at its first delivery", async (context) => {
  const { near, link, ran, errors, pass, work } = connect(context);
  const worker = await work();
  link.delayMs = () => 600;
  const jobs = [0, 1, 2, 3, 4, 5, 6, 7];
  for (const job of jobs) {
    await pass(5_000 + 170 * job);
    await near.add(job);
  }
  await pass(10_000);
  await worker.stop();
  assert.deepEqual([ran, errors], [jobs, []]);
  assert.equal((await near.counts()).claimed, 0);
});

test("a stop at any moment leaves a job done or waiting", async (context) => {
  const outcomes = new Set<string>();
  for (let stopMs = 0; stopMs <= 400; stopMs += 20) {
    const { near, link, ran, errors, pass, work } = connect(context);
    link.delayMs = () => 25;
    const worker = await work();
    await pass(100);
    await near.add("job");
    await pass(stopMs);
    await worker.stop();
    const { waiting, claimed } = await near.counts();
    outcomes.add(
      `${ran.length} ran, ${waiting} waiting, ${claimed} claimed, ${errors.length} errors`,
    );
  }
  assert.deepEqual(
    [...outcomes],
    ["0 ran, 1 waiting, 0 claimed, 0 errors", "1 ran, 0 waiting, 0 claimed, 0 errors"],
  );
});

test("without a session, a slow health check ends no claim", async (context) => {
  const { near, queue, settle, link } = connect(context, { session: false });
  await settle(queue.receive());
  await near.add("job");
  link.delayMs = (_path, way) => (way === "answer" ? 4_000 : 0);
  const [job] = await settle(queue.receive({ wait: "5s" }));
  assert.deepEqual([job?.value, job?.deliveries], ["job", 1]);
});

test("without a session, onError hears of a lost claim", async (context) => {
  const { near, link, errors, pass, work } = connect(context, { session: false });
  const worker = await work();
  let lostAnswers = 1;
  link.delayMs = (path, way) =>
    path.endsWith("/claim") && way === "answer" && lostAnswers-- > 0 ? Infinity : 0;
  await near.add("job");
  await pass(8_000);
  await worker.stop();
  assert.deepEqual(
    errors.map((error) => Object(error).code),
    ["OUTCOME_UNKNOWN"],
  );
});

for (const lost of ["request", "answer"] as const) {
  test(`a worker goes on within 1.5 s if a node hangs before a claim's ${lost}`, async (context) => {
    const { near, link, ran, errors, pass, work } = connect(context);
    const worker = await work();
    let hanging: string | undefined;
    link.delayMs = (path, way, host) => {
      if (path.endsWith("/claim") && way === lost) hanging ??= host;
      return host === hanging ? Infinity : 0;
    };
    await near.add("job");
    await pass(1_500);
    // With `maxDeliveries` of 1, a second delivery would have made the job a dead letter.
    assert.deepEqual([ran, errors], [["job"], []]);
    await worker.stop();
    const { waiting, claimed, dead } = await near.counts();
    assert.deepEqual([waiting, claimed, dead], [0, 0, 0]);
  });
}

test("a claim without receipts gets its job although the first answer is lost", async (context) => {
  const { near, queue, settle, link } = connect(context);
  await near.addMany(["first", "second"]);
  let lostAnswers = 1;
  link.delayMs = (path, way) =>
    path.endsWith("/claim") && way === "answer" && lostAnswers-- > 0 ? Infinity : 0;
  const job = await settle(queue.claim());
  assert.deepEqual([job?.value, job?.deliveries], ["first", 1]);
});

test("one job wakes one of many idle workers", async (context) => {
  const { near, link, ran, pass, work } = connect(context);
  link.delayMs = () => 1;
  for (let workers = 0; workers < 10; workers += 1) await work();
  await pass(100);
  link.paths.length = 0;
  await near.add("job");
  await pass(100);
  assert.deepEqual(ran, ["job"]);
  // The worker claims again after its job.
  assert.equal(link.paths.filter((path) => path.endsWith("/claim")).length, 2);
});

test("the wait of a claim begins with the call", async (context) => {
  const kv = openKv(":memory:");
  context.after(() => kv.close());
  const queue = kv.queue("q");
  const claimed = queue.claim({ wait: "5s" });
  await kv.advance(5_000);
  await queue.add("late");
  assert.equal(await claimed, undefined);
});

test("a job is bytes if the value is, and other typed arrays are refused", async (context) => {
  const { near } = connect(context);
  const bytes = Uint8Array.of(1, 2);
  for (const [value, stored] of [
    [bytes, bytes],
    [Buffer.from(bytes), bytes],
    [bytes.buffer, bytes],
    [new DataView(Uint8Array.of(0, 1, 2, 3).buffer, 1, 2), bytes],
    [
      [1, 2],
      [1, 2],
    ],
  ]) {
    await near.add(value);
    assert.deepEqual((await near.claim())?.value, stored);
  }
  for (const value of [
    Float32Array.of(1.5, 2),
    Int8Array.of(-1),
    Uint8ClampedArray.of(7),
    new Float64Array(),
  ])
    await assert.rejects(near.add(value), { code: "INVALID_ARGUMENT", message: /serializer/u });
});
