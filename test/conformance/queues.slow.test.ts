/** Queues with receipts through the client, on the store in memory, whose time the tests move. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import type { Queue } from "../../clients/index.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

const LOST = { code: "CLAIM_LOST" };
let kv: MemoryKv;
let token: string;
beforeEach(() => {
  token = "";
  kv = openKv(":memory:", { client: { token: () => token } });
});
afterEach(() => kv.close());

async function next(queue: Queue) {
  return (await queue.receive())[0] ?? assert.fail("no job waits");
}

/** Returns the counts that are not 0. */
async function countsOf(queue: Queue): Promise<object> {
  return Object.fromEntries(Object.entries(await queue.counts()).filter(([, count]) => count));
}

async function post(path: string, headers = {}, body = "") {
  const answer = await kv.fetch(`http://localhost/v1/${path}`, { method: "POST", headers, body });
  return { status: answer.status, ...Object(await answer.json()) };
}

describe("a receipt", () => {
  test("is valid until another worker has the job, whatever that worker's visibility", async () => {
    const slow = kv.queue("q", { visibility: "1h" });
    const quick = kv.queue("q", { visibilityMs: 1 });
    await slow.add("a");
    const first = await next(slow);
    await kv.advance(3_599_999);
    assert.deepEqual([await quick.receive(), await quick.claim()], [[], undefined]);
    await kv.advance(5);
    await first.renew({ visibility: "1s" });
    assert.deepEqual(await countsOf(slow), { claimed: 1 });
    await kv.advance(1_000);
    const second = await next(quick);
    for (const late of [first.acknowledge, first.renew, first.release])
      await assert.rejects(late(), LOST);
    assert.equal(second.deliveries, 2);
    await second.acknowledge();
    assert.deepEqual(await countsOf(slow), {});
  });

  test("does not fit a job with the same id in a queue that was deleted and filled again", async () => {
    const queue = kv.queue("q");
    await queue.add("old");
    const old = await next(queue);
    await kv.delete("q", { collections: true });
    await assert.rejects(old.acknowledge(), LOST);
    await queue.add("new");
    assert.equal((await next(queue)).id, old.id);
    await assert.rejects(old.acknowledge(), LOST);
  });

  test("that is lost is named beside valid ones, also in a repeated answer", async () => {
    await kv.queue("q").add("a");
    const path = `queues/q/ack?receipt=${(await next(kv.queue("q"))).receipt}&receipt=1-1.1`;
    for (const _ of [1, 2]) {
      assert.deepEqual(await post(path, { "Idempotency-Key": "k" }), {
        status: 200,
        count: 1,
        lost: ["1-1.1"],
      });
    }
    assert.equal((await post(path)).status, 412);
  });
});

describe("a queue with receipts", () => {
  test("delivers jobs in the order in which they became due, so a failing one blocks none", async () => {
    const queue = kv.database(3).queue("q");
    await queue.add("bad");
    await queue.add("late", { delay: "2s" });
    await queue.add("soon", { delay: "1s" });
    await queue.add("good");
    await kv.advance(10);
    assert.deepEqual(await countsOf(queue), { waiting: 2, delayed: 2, oldestMs: 10 });
    await (await next(queue)).release();
    await kv.advance(1_989);
    assert.deepEqual(
      (await queue.receive({ limit: 9 })).map(({ value }) => value),
      ["good", "bad", "soon"],
    );
    await kv.advance(1);
    assert.equal((await queue.claim())?.value, "late");
  });

  test("adds a delayed job once for an Idempotency-Key, and not under a lost lock", async () => {
    const add = (headers: object) => post("queues/q%2Frelease?delay=1m", headers, "job");
    assert.deepEqual(await add({ "Idempotency-Key": "k" }), await add({ "Idempotency-Key": "k" }));
    assert.equal((await add({ "If-Lock": "l;1" })).status, 412);
    assert.deepEqual(await countsOf(kv.queue("q/release")), { delayed: 1 });
  });

  test("refuses parameters that would have no effect or no meaning", async () => {
    const paths = [
      "queues/q/ack?receipt=1-1",
      "queues/q/ack?id=1-1&receipt=1-1.1",
      "jobs/q/release",
      "queues/q/renew?id=1-1&visibility=1s",
      "queues/q/claim?deadLetter=q",
      "queues/q/claim?maxDeliveries=0",
      "jobs/q/redrive?deadLetter=q",
    ];
    for (const path of paths) assert.equal((await post(path)).status, 400, path);
    assert.deepEqual(await countsOf(kv.queue("q".repeat(16_384))), {});
  });
});

describe("a dead letter", () => {
  test("moves in one revision, by a release or a timeout, and can be moved back", async () => {
    const queue = kv.queue("q", { maxDeliveries: 1 });
    for (const job of ["fails", "hangs"]) await queue.add(job);
    await (await next(queue)).release({ delay: "1h" });
    await next(queue);
    await kv.advance(30_000);
    assert.deepEqual(await queue.receive(), []);
    assert.equal((await kv.elements("q"))?.revision, (await kv.elements("q:dead"))?.revision);
    assert.deepEqual(await countsOf(queue), { dead: 2 });
    assert.equal(await queue.redrive(), 2);
    const jobs = await queue.receive({ limit: 9 });
    assert.deepEqual(
      jobs.map((job) => `${job.value} ${job.deliveries}`),
      ["fails 1", "hangs 1"],
    );
    assert.deepEqual(await countsOf(queue), { claimed: 2 });
  });

  test("stays while the quota of its target is full, and lets other jobs pass", async () => {
    const queue = kv.queue("q", { maxDeliveries: 1, deadLetter: "dead" });
    await kv.admin.setQuota("dead", { bytesMax: 1 });
    await queue.add("bad");
    await (await next(queue)).release();
    await kv.advance(11_000);
    await queue.add("good");
    await (await next(queue)).acknowledge();
    assert.deepEqual(await countsOf(queue), { delayed: 1 });
    await kv.admin.setQuota("dead", null);
    await kv.advance(10_000);
    assert.deepEqual(await queue.receive(), []);
    await kv.admin.setQuota("q", { bytesMax: 1 });
    await assert.rejects(queue.redrive(), { code: "QUOTA_EXCEEDED" });
    assert.deepEqual(await countsOf(queue), { dead: 1 });
  });

  test("moves within a full quota that covers both queues", async () => {
    const queue = kv.queue("q", { maxDeliveries: 1 });
    await queue.add("bad");
    const job = await next(queue);
    await kv.admin.setQuota("q", { bytesMax: 1 });
    await job.release();
    assert.deepEqual(await countsOf(queue), { dead: 1 });
  });

  test("needs rights for its target, which must be a stream", async () => {
    const queue = kv.queue("q", { maxDeliveries: 1, deadLetter: "dead" });
    for (const job of ["a", "b"]) await queue.add(job);
    const job = await next(queue);
    await kv.put("dead", "value");
    await assert.rejects(job.release(), { code: "WRONG_TYPE" });
    await kv.admin.createToken({ name: "admin", admin: true });
    const own = await kv.admin.createToken({
      name: "q",
      roles: [{ prefix: "q", may: ["read", "write"] }],
    });
    await kv.admin.changeSettings({ tokensRequired: true });
    token = own.token;
    for (const call of [() => job.release(), () => queue.receive(), () => queue.counts()]) {
      await assert.rejects(call, { code: "FORBIDDEN" });
    }
    assert.equal(
      (await post("jobs/q/redrive?deadLetter=dead", { Authorization: `Bearer ${token}` })).status,
      403,
    );
    await (await next(kv.queue("q", { maxDeliveries: 1 }))).release();
  });
});

test("overdue jobs can be claimed far beyond a quota", async () => {
  const queue = kv.queue("q");
  for (const job of ["a", "b"]) await queue.add(job);
  await next(queue);
  await kv.admin.setQuota("q", { bytesMax: 1 });
  await assert.rejects(queue.receive(), { code: "QUOTA_EXCEEDED" });
  await kv.advance(30_000);
  assert.equal((await next(queue)).value, "a");
});

describe("a worker", () => {
  test("releases a failed job although onError throws", async () => {
    const queue = kv.queue("q");
    await queue.add("bad");
    const worker = await queue.work(() => assert.fail("handler"), {
      onError: () => assert.fail("logger"),
    });
    await worker.stop();
    assert.match(String(worker.lastError()), /logger/u);
    assert.deepEqual(await countsOf(queue), { delayed: 1 });
  });

  test("tells its handlers when the client closes", async () => {
    const signals: AbortSignal[] = [];
    await kv.queue("q").add("a");
    await kv.queue("q").work((_, signal) => new Promise(() => signals.push(signal)));
    await kv.close();
    assert.equal(signals[0]?.reason.code, "CLIENT_CLOSED");
  });

  test("causes no warning beside many other workers of its client", async (t) => {
    const warn = t.mock.method(process, "emitWarning");
    for (let queue = 0; queue < 12; queue += 1) await kv.queue(`q${queue}`).work(() => {});
    assert.equal(warn.mock.callCount(), 0);
  });

  test("retries with back-off until the job is dead", async () => {
    const queue = kv.queue("q", { maxDeliveries: 3 });
    const failed: unknown[] = [];
    const worker = await queue.work(({ deliveries }) => Promise.reject(deliveries), {
      onError: (error) => failed.push(error),
    });
    await queue.add("bad");
    await kv.advance(2_900);
    assert.deepEqual(failed, [1, 2]);
    await kv.advance(1_000);
    await worker.stop();
    assert.equal(worker.lastError(), 3);
    await queue.add("after the stop");
    await kv.advance(1_000);
    assert.deepEqual(
      [failed, await countsOf(queue)],
      [[1, 2, 3], { waiting: 1, dead: 1, oldestMs: 1_000 }],
    );
  });

  test("keeps to its concurrency, renews its claims, and stops after the running jobs", async () => {
    const queue = kv.queue("q", { visibility: "3s" });
    for (const job of [1, 2, 3]) await queue.add(job);
    const ends: (() => void)[] = [];
    const worker = await queue.work(() => new Promise<void>((end) => ends.push(end)), {
      concurrency: 2,
    });
    await kv.advance(5_000);
    const stopped = worker.stop();
    await kv.advance(5_000);
    assert.deepEqual(await countsOf(queue), { waiting: 1, claimed: 2, oldestMs: 10_000 });
    for (const end of ends) end();
    await stopped;
    assert.deepEqual(await countsOf(queue), { waiting: 1, oldestMs: 10_000 });
  });

  test("that has lost a job tells its handler, and acknowledges nothing", async () => {
    const stalled = kv.another();
    const told = [] as unknown[];
    await kv.queue("q").add("a");
    const worker = await stalled
      .queue("q")
      .work((_, signal) => new Promise((end) => signal.addEventListener("abort", end)), {
        onError: (error) => told.push(Object(error).code),
        onAcknowledged: (job) => told.push(job),
      });
    const taken = kv.queue("q").receive({ wait: "1m" });
    await kv.queue("q").counts();
    await stalled.stall(31_000);
    await worker.stop();
    assert.deepEqual(told, ["CLAIM_LOST"]);
    await ((await taken)[0] ?? assert.fail()).acknowledge();
  });

  test("fails at the start with a wrong key, survives one later, and ends with its client", async () => {
    const own = kv.another();
    const told = new Set<unknown>();
    const start = () =>
      own
        .queue("q")
        .work(({ value }) => told.add(value), { onError: (error) => told.add(Object(error).code) });
    await start();
    await kv.put("q", "value");
    await assert.rejects(start(), { code: "WRONG_TYPE" });
    await kv.advance(500);
    await kv.delete("q", { collections: true });
    await kv.queue("q").add("a");
    await kv.advance(1_000);
    await own.close();
    await kv.queue("q").add("b");
    await kv.advance(5_000);
    assert.deepEqual([...told], ["WRONG_TYPE", "a"]);
  });
});
