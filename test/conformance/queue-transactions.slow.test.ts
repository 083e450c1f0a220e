/** Jobs in transactions, through the client and over HTTP, on the store in memory. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import superjson from "superjson";
import { KvClient } from "../../clients/index.ts";
import type { Fetch } from "../../clients/transport/http-try.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

const LOST = { code: "CLAIM_LOST", status: 412 };
let kv: MemoryKv;
let token: string;
beforeEach(() => {
  token = "";
  kv = openKv(":memory:", { client: { token: () => token } });
});
afterEach(() => kv.close());

async function next(queue = "q") {
  return (await kv.queue(queue).receive())[0] ?? assert.fail("no job waits");
}

async function valuesIn(queue = "q"): Promise<readonly unknown[]> {
  return (await kv.queue(queue).receive({ limit: 100 })).map(({ value }) => value);
}

async function call(method: string, path: string, body?: unknown, headers = {}) {
  const init = { method, headers, body: body === undefined ? null : JSON.stringify(body) };
  const answer = await kv.fetch(`http://localhost/v1/${path}`, init);
  return { httpStatus: answer.status, ...Object(await answer.json()) };
}

describe("a transaction", () => {
  test("writes a record and its jobs in one revision", async () => {
    const { results, revision } = await kv
      .txn()
      .put("order", "new")
      .enqueue("q", { order: 1 })
      .enqueue("q", "text")
      .enqueue("q", Uint8Array.of(255))
      .commit();
    const jobs = await kv.queue("q").receive({ limit: 9 });
    assert.equal(revision, 1);
    assert.deepEqual(
      jobs.map(({ id }) => id),
      results.slice(1),
    );
    assert.deepEqual(
      jobs.map(({ value }) => value),
      [{ order: 1 }, "text", Uint8Array.of(255)],
    );
  });

  test("takes a queue object, with the type of its jobs and its serializer", async () => {
    const queue = kv.queue<{ readonly at: Date }>("q", { serializer: superjson });
    const job = { at: new Date(5) };
    const { results } = await kv.txn().enqueue(queue, job, { group: "g" }).commit();
    const [got] = await queue.receive();
    assert.deepEqual([got?.id, got?.value, got?.group], [results[0], job, "g"]);
    // @ts-expect-error The job lacks a field.
    kv.txn().enqueue(queue, {});
  });

  test("refuses a queue of another database or client, and any other object", () => {
    for (const [queue, message] of [
      [kv.database(1).queue("q"), /database 1/u],
      [kv.another().queue("q"), /another client/u],
      [new Set<number>(), /kv.queue/u],
    ] as const)
      assert.throws(() => kv.txn().enqueue(queue, 1), { code: "INVALID_ARGUMENT", message });
  });

  test("that is built in steps can fail, also by its type", async () => {
    const txn = kv.txn().enqueue("q", 1);
    txn.ifExists("absent");
    // @ts-expect-error The type of the variable does not know the condition.
    const succeeded: true = (await txn.commit()).succeeded;
    assert.equal(succeeded, false);
  });

  test("that is refused writes neither the record nor the job", async () => {
    await kv.put("text", "a");
    const noQueue = kv.txn().put("order", "new").enqueue("q", 1).enqueue("text", 2);
    await assert.rejects(noQueue.commit(), { code: "WRONG_TYPE" });
    await assert.rejects(kv.txn().enqueue("q", 1).add("text", 1).commit(), {
      code: "NOT_A_NUMBER",
    });
    assert.deepEqual([await kv.get("order"), await valuesIn()], [undefined, []]);
  });

  test("has the effect of a job once, although the job is delivered twice", async () => {
    await kv.queue("q").add("job");
    const slow = await next();
    await kv.advance(30_000);
    const quick = await next();
    const finish = (receipt: string) => kv.txn().add("n", 1).acknowledge("q", receipt).commit();
    await assert.rejects(finish(slow.receipt), LOST);
    assert.equal((await finish(quick.receipt)).results[1], true);
    await assert.rejects(finish(quick.receipt), LOST);
    assert.deepEqual([(await kv.get("n"))?.value, (await kv.elements("q"))?.length], ["1", 0]);
  });

  test("runs neither branch if a receipt of either branch is lost", async () => {
    await kv.queue("q").add("job");
    const { receipt } = await next();
    const failing = () => kv.txn().ifExists("absent");
    for (const txn of [
      failing().acknowledge("q", "1-1.1").else().put("ran", "1"),
      failing().else().put("ran", "1").acknowledge("q", receipt).acknowledge("q", "1-1.1"),
      kv.txn().put("ran", "1").else().acknowledge("other", receipt),
    ]) {
      await assert.rejects(txn.commit(), LOST);
    }
    assert.deepEqual([await kv.get("ran"), (await kv.queue("q").counts()).claimed], [undefined, 1]);
  });

  test("with a wrong operation on a job is refused with the reason", async () => {
    const job = { op: "enqueue", key: "q", value: 1 };
    const ack = { op: "ack", key: "q", receipt: "1-1.1" };
    for (const [then, reason] of [
      [[{ ...ack, receipt: "1-1" }], /not the job's id/u],
      [[{ op: "ack", key: "q" }], /needs the receipt/u],
      [[ack, { ...ack, receipt: "1-1.2" }], /each job only once/u],
      [[job, { op: "put", key: "q", value: 1 }], /each key only once/u],
      [[{ op: "delete", key: "q" }, ack], /each key only once/u],
      [[job, job, { op: "delete", prefix: "q" }], /each key only once/u],
      [[{ ...job, value: "" }], /cannot be empty/u],
      [[{ ...job, delay: "1s", atMs: 5 }], /one of delay and atMs/u],
      [[{ ...job, at: "2030-01-31T09:00:00" }], /with a time zone/u],
      [[{ ...job, at: "2030-02-30T09:00:00Z" }], /with a time zone/u],
    ] as const) {
      const answer = await call("POST", "txn", { then });
      assert.equal(answer.httpStatus, 400);
      assert.match(JSON.stringify(answer), reason);
    }
  });

  test("that is repeated gets its first answer, which its Idempotency-Key also shows", async () => {
    await kv.queue("q").add("first");
    const ack = { op: "ack", key: "q", receipt: (await next()).receipt };
    const then = [ack, { op: "enqueue", key: "q", value: "second" }];
    const send = () => call("POST", "txn", { then }, { "Idempotency-Key": "k" });
    const { httpStatus, ...first } = await send();
    assert.deepEqual([httpStatus, first.results[0]], [200, { acknowledged: true }]);
    assert.deepEqual(await send(), { httpStatus, ...first });
    assert.deepEqual((await call("GET", "requests/k")).answer, first);
    assert.deepEqual(await valuesIn(), ["second"]);
  });

  test("counts a new queue once in a quota, and the space that an acknowledgement frees", async () => {
    await kv.admin.setQuota("q", { keysMax: 2 });
    await kv.queue("q").addMany(["x".repeat(900), "b", "c"]);
    const { receipt } = await next();
    await kv.admin.setQuota("q", { bytesMax: 1 });
    await assert.rejects(kv.queue("q").addMany(["d"]), { code: "QUOTA_EXCEEDED" });
    await kv.txn().put("q/result", "done").acknowledge("q", receipt).commit();
  });
});

test("a job with a date is due then, and at once if the date has passed", async () => {
  const nowMs = Number((await kv.queue("clock").add(0))?.split("-")[0]);
  const at = new Date(nowMs + 60_000);
  await kv.queue("q").add("add", { at });
  await kv.queue("q").addMany(["addMany"], { at: Number(at) });
  await call("POST", `queues/q?at=${at.toISOString()}`, 1);
  await call("POST", "txn", { then: [{ op: "enqueue", key: "q", value: "txn", at }] });
  await kv.queue("q").add("past", { at: 0 });
  await kv.queue("q").add("far", { at: new Date("9999-12-31") });
  await kv.advance(59_000);
  assert.deepEqual(await valuesIn(), ["past"]);
  await kv.advance(1_000);
  assert.deepEqual(await valuesIn(), ["add", "addMany", "1", "txn"]);
  await assert.rejects(kv.queue("q").add(1, { at: new Date("") }), { code: "INVALID_ARGUMENT" });
  await assert.rejects(kv.queue("q").add(1, { at, delay: "1s" }), { code: "BAD_REQUEST" });
});

test("a job in a transaction may be as large as a value", async () => {
  await kv.admin.changeSettings({ valueBytesMax: 100 });
  assert.equal((await kv.queue("q").addMany(["x".repeat(98)]))?.length, 1);
});

test("a transaction that reaches the last ids of its queue adds all its jobs", async () => {
  const add = [{ id: "18446744073709551615-18446744069414584319", fields: [["value", "x"]] }];
  assert.equal((await call("POST", "collections/q", { type: "stream", add })).httpStatus, 200);
  await kv.queue("q").addMany(["a", "b"]);
  await assert.rejects(kv.queue("q").addMany(["c"]), { outcome: "not_applied" });
  assert.deepEqual(await valuesIn(), ["x", "a", "b"]);
});

test("addMany adds a thousand jobs, and none of a thousand and one", async () => {
  const queue = kv.queue<number>("q");
  const jobs = Array.from({ length: 1_000 }, (_, at) => at);
  assert.equal(new Set(await queue.addMany(jobs, { delay: "1s" })).size, 1_000);
  await assert.rejects(queue.addMany([...jobs, 0]), /at most 1000/u);
  assert.deepEqual(await queue.addMany([]), []);
  assert.equal((await queue.counts()).delayed, 1_000);
});

test("the right add permits new jobs and nothing else", async () => {
  const admin = await kv.admin.createToken({ name: "admin", admin: true });
  const own = await kv.admin.createToken({ name: "form", roles: [{ prefix: "q", may: ["add"] }] });
  await kv.admin.changeSettings({ tokensRequired: true });
  token = own.token;
  const queue = kv.queue("q");
  await queue.add(1);
  await queue.add(2, { delayMs: 1 });
  await queue.addMany([3], { delayMs: 2 });
  for (const forbidden of [
    () => kv.queue("other").add(1),
    () => queue.receive(),
    () => queue.counts(),
    () => queue.acknowledge("1-1"),
    () => kv.elements("q"),
    () => kv.put("q", "replaced"),
    () => kv.delete("q"),
    () => kv.txn().acknowledge("q", "1-1.1").commit(),
    () => kv.txn().ifExists("q").enqueue("q", 4).commit(),
  ]) {
    await assert.rejects(forbidden, { code: "FORBIDDEN" }, String(forbidden));
  }
  token = admin.token;
  await kv.advance(5);
  assert.deepEqual(await valuesIn(), [1, 2, 3]);
});

describe("the adds of one tick", () => {
  /** With a `fault`, each transaction is refused, and the first answer may be lost. */
  function connect(fault?: "refusal" | "lost answer") {
    const paths: string[] = [];
    const fetch: Fetch = async (url, { method, headers, body }) => {
      const { pathname } = new URL(url);
      // The body of a batch names the paths of its calls.
      const named = pathname === "/v1/batch" ? await new Response(body).text() : pathname;
      paths.push(...(named.match(/\/v1\/(?:txn|queues\/q)/gu) ?? []));
      if (fault === undefined || pathname !== "/v1/txn")
        return kv.fetch(`http://localhost${pathname}`, { method, headers, body });
      if (fault === "lost answer" && paths.length === 1)
        throw new TypeError("the node restarts, and the answer is lost");
      const error = {
        code: "QUOTA_EXCEEDED",
        message: "no",
        outcome: "not_applied",
        retryable: false,
      };
      // The headers name the cluster.
      const real = await kv.fetch("http://localhost/v1/kv/absent");
      return Response.json({ error }, { status: 507, headers: real.headers });
    };
    const client = new KvClient({ endpoints: "n1:8001", fetch });
    return { client, queue: client.queue("q"), paths };
  }

  test("share a request, for which close waits", async () => {
    const { client, queue, paths } = connect();
    const ids = Promise.all([queue.add("a"), queue.add({ b: 1 }), queue.add(null)]);
    await client.close();
    await assert.rejects(queue.add("late"), { code: "CLIENT_CLOSED" });
    const jobs = await kv.queue("q").receive({ limit: 9 });
    assert.deepEqual(
      jobs.map(({ id }) => id),
      await ids,
    );
    assert.deepEqual(
      jobs.map(({ value }) => value),
      ["a", { b: 1 }, null],
    );
    assert.deepEqual(paths, ["/v1/txn"]);
  });

  test("do not fail because one of them is refused", async () => {
    await kv.admin.changeSettings({ valueBytesMax: 100 });
    const queue = kv.queue("q");
    const outcomes = await Promise.allSettled(
      ["a", "x".repeat(200), "c"].map((job) => queue.add(job)),
    );
    assert.deepEqual(
      outcomes.map(({ status }) => status),
      ["fulfilled", "rejected", "fulfilled"],
    );
    assert.deepEqual(await valuesIn(), ["a", "c"]);
  });

  test("are sent alone after a refusal, and so are the next ones", async () => {
    const { client, queue, paths } = connect("refusal");
    await Promise.all([queue.add(1), queue.add(2)]);
    await Promise.all([queue.add(3), queue.add(4), client.close()]);
    assert.deepEqual(paths, ["/v1/txn", ...Array(4).fill("/v1/queues/q")]);
    assert.deepEqual(await valuesIn(), [1, 2, 3, 4]);
  });

  test("are not sent alone if their transaction may have been applied", async () => {
    const { client, queue, paths } = connect("lost answer");
    await Promise.all([1, 2].map((job) => assert.rejects(queue.add(job), { outcome: "unknown" })));
    await client.close();
    assert.deepEqual(paths, ["/v1/txn", "/v1/txn"]);
  });
});

describe("the transaction of a handler", () => {
  test("is committed once, by the worker that holds the job", async () => {
    await kv.queue("q").add("job");
    const errors: unknown[] = [];
    let resume = (): void => {};
    const paused = new Promise<void>((resolve) => {
      resume = resolve;
    });
    const slow = kv.another();
    const first = await slow.queue("q").work(
      async (_job, _signal, txn) => {
        txn.add("n", 1);
        await paused;
      },
      { onError: (error) => errors.push(Object(error).code) },
    );
    const acknowledged: number[] = [];
    const second = await kv.queue("q").work((_job, _signal, txn) => txn.add("n", 1), {
      onAcknowledged: ({ deliveries }) => acknowledged.push(deliveries),
    });
    await slow.stall(60_000);
    resume();
    await Promise.all([first.stop(), second.stop()]);
    await slow.close();
    assert.deepEqual([(await kv.get("n"))?.value, acknowledged], ["1", [2]]);
    assert.equal(errors.at(-1), "CLAIM_LOST");
  });

  test("acknowledges the job in either branch", async () => {
    await kv.queue("q").addMany(["a", "b"]);
    const worker = await kv
      .queue<string>("q")
      .work(({ value }, _signal, txn) =>
        txn.ifAbsent("first").put("first", value).else().add("n", 1),
      );
    await kv.advance(1);
    await worker.stop();
    assert.deepEqual([(await kv.get("first"))?.value, (await kv.get("n"))?.value], ["a", "1"]);
    assert.equal((await kv.elements("q"))?.length, 0);
  });

  test("fails its job if it is refused, or if the handler throws or commits", async () => {
    await kv.put("text", "a");
    await kv.queue("q").addMany(["refused", "throws", "commits"]);
    const errors: unknown[] = [];
    const worker = await kv.queue("q", { maxDeliveries: 1 }).work(
      async ({ value }, _signal, txn) => {
        txn.add("n", 1);
        if (value === "throws") assert.fail("handler");
        if (value === "commits") await txn.commit();
        txn.add("text", 1);
      },
      { onError: (error) => errors.push(Object(error).code) },
    );
    await kv.advance(1);
    await worker.stop();
    assert.deepEqual(errors, ["NOT_A_NUMBER", "ERR_ASSERTION", "INVALID_ARGUMENT"]);
    assert.deepEqual([await kv.get("n"), (await kv.queue("q").counts()).dead], [undefined, 3]);
  });
});
