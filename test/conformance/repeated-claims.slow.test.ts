/** A claim in a session over HTTP, whose first answer the client may never have seen. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { closeAll, numbers, openFirst, post, store } from "./two-protocols.ts";

beforeEach(openFirst);
afterEach(closeAll);

/** Returns a function that sends the attempts of one claim. */
async function claimOf(query: string) {
  const { id } = await post("/v1/sessions");
  const url = `http://127.0.0.1:${store.port}/v1/queues/q/claim?${query}`;
  const request = { method: "POST", headers: { session: `${id};1;1` } };
  return async (attempt: "first" | "repeat") =>
    Object(await (await fetch(`${url}&repeat=${attempt === "repeat"}`, request)).json());
}

for (const query of ["receipts&limit=100", "limit=100", "receipts&limit=100&or=low"]) {
  test(`each attempt of a claim with ${query} gets the same jobs`, async () => {
    const claim = await claimOf(query);
    const queue = store.kv.queue(query.includes("or=") ? "low" : "q");
    // Far more than a session remembers of an answer.
    await queue.addMany(numbers(101).map((number) => number.padEnd(2_000, ".")));
    const first = await claim("first");
    assert.equal(first.jobs.length, 100);
    await store.kv.queue("q").add("urgent");
    assert.deepEqual([await claim("repeat"), await claim("first")], [first, first]);
    assert.equal((await queue.counts()).claimed, 100);
  });
}

test("a first attempt that arrives after its repeat takes no job", async () => {
  const claim = await claimOf("receipts");
  assert.deepEqual((await claim("repeat")).jobs, []);
  await store.kv.queue("q").add("job");
  assert.deepEqual((await claim("first")).jobs, []);
  assert.equal((await store.kv.queue("q").counts()).waiting, 1);
});

test("a repeat starts the visibility timeout again, and omits another worker's job", async () => {
  const claim = await claimOf("receipts&limit=2&visibility=1s");
  const queue = store.kv.queue("q");
  await queue.addMany(["taken over", "kept"]);
  const [, kept] = (await claim("first")).jobs;
  store.gateway.clocks.clusterTime += 1_000;
  assert.equal((await queue.receive())[0]?.value, "taken over");
  assert.deepEqual((await claim("repeat")).jobs, [kept]);
  assert.deepEqual(await queue.receive(), []);
});

test("a claim whose command finds no job goes on with the next queue", async () => {
  const claim = await claimOf("receipts&or=low&maxDeliveries=1");
  await store.kv.queue("q").add("dead");
  await store.kv.queue("q", { visibility: "1s" }).receive();
  await store.kv.queue("low").add("job");
  store.gateway.clocks.clusterTime += 1_000;
  const { jobs } = await claim("first");
  assert.deepEqual([jobs[0]?.value, (await claim("repeat")).jobs], ["job", jobs]);
});

test("a claim that could not be repeated safely is refused", async () => {
  for (const [query, header, code] of [
    ["repeat", "Accept: */*", "BAD_REQUEST"],
    ["or=low", "Session: a;1;1", "BAD_REQUEST"],
    ["receipts", "Idempotency-Key: a", "BAD_REQUEST"],
    ["repeat", "Session: a;1;1", "SESSION_EXPIRED"],
  ] as const) {
    const answer = await post(`/v1/queues/q/claim?${query}`, "", [header]);
    assert.equal(answer.error.code, code, `${query} ${header}`);
  }
});
