/** Queues as streams: beside Redis clients, and in copies. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import type { Job } from "../../clients/index.ts";
import { KvClient } from "../../clients/kv-client.ts";
import { closeAll, exported, imported, numbers, openFirst, post, store } from "./two-protocols.ts";

beforeEach(openFirst);
afterEach(closeAll);

describe("a queue", () => {
  test("gives a delayed job to a Redis worker once, and again after XGROUP SETID", async () => {
    const { kv, gateway, redis } = store;
    await kv.queue("q").add("first");
    await kv.queue("q").add("later", { delay: "1s" });
    gateway.clocks.clusterTime += 1_000;
    const claim = "XAUTOCLAIM q workers me 0 0";
    const read = "XREADGROUP GROUP workers me STREAMS q >";
    for (const line of [claim, read]) assert.doesNotMatch(await redis(line), /later/u);
    assert.match(await redis(claim), /later/u);
    await redis("XGROUP SETID q workers 0");
    assert.match(await redis(read), /first.*later/su);
  });

  test("reports a lost claim as such after a retry", async () => {
    let acks = 0;
    const kv = new KvClient({
      endpoints: `127.0.0.1:${store.port}`,
      fetch: (url, init) =>
        url.includes("/ack") && acks++ === 0
          ? Promise.reject(new TypeError("reset"))
          : fetch(url, init),
    });
    await kv.queue("q").add("a");
    const [job = assert.fail()] = await kv.queue("q").receive();
    await kv.delete("q", { collections: true });
    await assert.rejects(job.acknowledge(), { code: "CLAIM_LOST" });
    await kv.close();
  });

  test("keeps its deadlines from Redis consumers, and in every kind of copy", async () => {
    const { kv, gateway, redis } = store;
    // An import converts dates by the wall clock of its entry, and this gateway's entries have 0.
    gateway.clocks.wallTimeMs = 0;
    const queue = kv.queue("q", { visibility: "1m" });
    for (const job of ["held", "new"]) await queue.add(job);
    await queue.add("later", { delay: "1h" });
    await queue.receive();
    await redis("RESTORE restored 0", (await redis("DUMP q")).replace(/^.*\r\n/u, "").slice(0, -2));
    await redis("COPY q copied");
    const lines = await exported(store);
    await redis("RENAME q renamed");
    await imported(store, lines, { existing: "skip" });
    const names = ["q", "restored", "copied", "renamed"];
    for (const name of names) {
      const { waiting, delayed, claimed } = await kv.queue(name).counts();
      assert.deepEqual([waiting, delayed, claimed], [1, 1, 1], name);
      assert.doesNotMatch(await redis(`XAUTOCLAIM ${name} workers me 0 0`), /value|ERR/u);
      assert.match(
        await redis(`XREADGROUP GROUP workers me NOACK STREAMS ${name} >`),
        /^(?!.*later).*new/su,
      );
    }
    for (const [passedMs, due] of [
      [59_999, []],
      [1, ["held"]],
      [3_540_000, ["later"]],
    ] as const) {
      gateway.clocks.clusterTime += passedMs;
      for (const name of names) {
        const jobs = await kv.queue(name, { visibility: "1d" }).receive({ limit: 9 });
        assert.deepEqual(
          jobs.map(({ value }) => value),
          due,
          name,
        );
      }
    }
  });

  test("gives a job to another worker if it is not acknowledged or renewed in time", async () => {
    const { kv, gateway, redis } = store;
    const queue = kv.queue<{ readonly n: number }>("a/claim", { visibility: "10s" });
    const id = (await queue.add({ n: 1 })) ?? assert.fail();
    assert.deepEqual(await queue.claim(), { id, value: { n: 1 }, deliveries: 1 });
    gateway.clocks.clusterTime += 9_000;
    assert.equal(await queue.renew(id), true);
    gateway.clocks.clusterTime += 9_000;
    assert.equal(await queue.claim(), undefined);
    await queue.add({ n: 2 });
    gateway.clocks.clusterTime += 1_000;
    assert.deepEqual(await queue.claim(), { id, value: { n: 1 }, deliveries: 2 });
    await queue.acknowledge(id);
    assert.equal(await queue.renew(id), false);
    assert.equal(await redis("XLEN a/claim"), ":1\r\n");
  });

  test("serves waiting workers with new jobs and with overdue ones", async () => {
    const queue = store.kv.queue<string>("q");
    const claims = numbers(3).map(() => queue.claim({ wait: "30s" }));
    await Promise.all(["a", "b", "c"].map((job) => queue.add(job)));
    assert.deepEqual(new Set((await Promise.all(claims)).map((job) => job?.value)), new Set("abc"));
    const late = queue.claim({ wait: "30s" });
    assert.equal(await queue.claim({ waitMs: 20 }), undefined);
    store.gateway.clocks.clusterTime += 30_000;
    assert.equal((await late)?.deliveries, 2);
  });

  test("returns the bytes that the client has added", async () => {
    const queue = store.kv.queue("images");
    const bytes = Uint8Array.of(1, 2, 255);
    const view = Uint8Array.of(0, ...bytes, 0).subarray(1, 4);
    for (const job of [bytes, view, Buffer.from(bytes), bytes.buffer]) {
      await queue.add(job);
      assert.deepEqual((await queue.claim())?.value, bytes);
    }
    await assert.rejects(store.kv.putJson("k", bytes.buffer), /JSON cannot hold/u);
    await queue.add([...bytes]);
    assert.deepEqual((await queue.claim())?.value, [...bytes]);
  });

  test("that is empty adds nothing to the log", async () => {
    assert.deepEqual(await post("/v1/queues/q/claim?waitMs=10"), { status: 200, jobs: [] });
    assert.equal(store.gateway.submitted, 0);
  });

  test("adds a job once for an Idempotency-Key", async () => {
    const add = () => post("/v1/queues/q", "job", ["Idempotency-Key: k"]);
    assert.deepEqual(await add(), await add());
    assert.equal(await store.redis("XLEN q"), ":1\r\n");
  });

  test("that was deleted has no job to renew", async () => {
    const queue = store.kv.queue("q");
    const id = (await queue.add(1)) ?? assert.fail();
    assert.equal(await queue.renew(id), false);
    await store.kv.delete("q", { collections: true });
    assert.equal(await queue.renew(id), false);
  });

  test("that has filled its quota before the first claim can be worked off", async () => {
    const { kv } = store;
    await kv.admin.setQuota("q", { bytesMax: 2_000 });
    let answer = await post("/v1/queues/q", "a");
    while (answer.status === 200) answer = await post("/v1/queues/q", "a");
    assert.equal(answer.status, 507);
    assert.equal((await kv.queue("q").claim())?.value, "a");
  });

  test("is shared with Redis clients", async () => {
    const { redis } = store;
    for (const fields of ["value text", "to ann", "value { type json"])
      await redis(`XADD q * ${fields}`);
    const { jobs } = await post("/v1/queues/q/claim?limit=5");
    assert.deepEqual(
      jobs.map(({ value }: { value: unknown }) => value),
      ["text", { to: "ann" }, "{"],
    );
    const { id } = await post("/v1/queues/q", "for redis");
    assert.match(
      await redis("XREADGROUP GROUP workers me STREAMS q >"),
      /value\r\n\$9\r\nfor redis\r\n$/u,
    );
    assert.deepEqual(await post(`/v1/queues/q/ack?id=${id}&id=${jobs[0].id}&id=1-1`), {
      status: 200,
      count: 2,
    });
  });

  test("refuses a misspelled call, a bad id and a key of another type", async () => {
    await store.redis("SET v 1");
    const targets = ["q/clam", "q/ack", "q/ack?id=x", "q/claim?wait=2m", "v/claim", "v/ack?id=1-1"];
    const answers = await Promise.all(targets.map((target) => post(`/v1/queues/${target}`)));
    assert.deepEqual(
      answers.map(({ status }) => status),
      [400, 400, 400, 400, 409, 409],
    );
  });
});

test("XGROUP SETID replays each job without a deadline once, and no job with one", async () => {
  const { gateway, redis } = store;
  const claim = async () =>
    (await post("/v1/queues/q/claim?limit=9")).jobs.map(
      (job: Job<string>) => `${job.value} ${job.deliveries}`,
    );
  for (const job of ["a", "b"]) await post("/v1/queues/q", job);
  await redis("XREADGROUP GROUP workers ann STREAMS q >");
  await redis("XGROUP SETID q workers 0");
  assert.deepEqual([await claim(), await claim()], [["a 1", "b 1"], []]);
  await redis("XGROUP SETID q workers 0");
  assert.deepEqual(await claim(), []);
  gateway.clocks.clusterTime += 30_000;
  assert.deepEqual(await claim(), ["a 2", "b 2"]);
});

test("the counts omit claimed and delayed jobs that a Redis client has deleted", async () => {
  const { kv, redis } = store;
  const queue = kv.queue("q");
  for (const job of ["held", "new"]) await queue.add(job);
  const cancelled = await queue.add("cancelled", { delay: "1h" });
  await queue.add("later", { delay: "1h" });
  await queue.receive();
  for (const [command, expected] of [
    [`XDEL q ${cancelled}`, [1, 1, 1]],
    ["XTRIM q MAXLEN 2", [1, 1, 0]],
    ["XADD q MAXLEN 1 * value last", [1, 0, 0]],
  ] as const) {
    await redis(command);
    const { waiting, delayed, claimed } = await queue.counts();
    assert.deepEqual([waiting, delayed, claimed], expected, command);
  }
});

test("an imported delay of a deleted job hides no other job", async () => {
  const { kv, redis } = store;
  for (const [key, time] of [
    ["ordered", { idleMs: 0, dueInMs: 9_000 }],
    ["unordered", { idleMs: 0 }],
  ] as const) {
    for (const id of [1, 3, 4, 5, 6, 7]) await redis(`XADD ${key} ${id} value ${id}`);
    await redis(`XGROUP CREATE ${key} workers 0`);
    const delayed = { group: "workers", consumer: "http:delayed", deliveries: 0, ...time };
    const pending = [1, 2, 4, 5].map((id) => ({ id: `${id}-0`, ...delayed }));
    const body = JSON.stringify({ type: "stream", pending });
    assert.equal((await post(`/v1/collections/${key}`, body)).status, 200);
    const jobs = await kv.queue(key).receive({ limit: 2 });
    assert.deepEqual(
      jobs.map(({ value }) => value),
      ["3", "6"],
    );
    assert.match(await redis(`XPENDING ${key} workers`), /^\*4\r\n:5\r/u);
    assert.match(await redis(`XINFO GROUPS ${key}`), /lag\r\n:1\r/u);
  }
});
