import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { LIMITS } from "../../../../clients/contract.ts";
import { errorCode, type Fixture, request, startFixture } from "../testing/http-fixture.ts";

let fixture: Fixture;
before(async () => {
  fixture = await startFixture();
});
after(() => fixture.close());

/** Sends a request that may be repeated. */
function keyed(line: string, key: string, body = "", headers: readonly string[] = []) {
  return request(fixture.port, line, [`Idempotency-Key: ${key}`, ...headers], body);
}

async function fateOf(key: string) {
  const { status, body } = await request(fixture.port, `GET /v1/requests/${key}`);
  assert.equal(status, 200, body);
  return JSON.parse(body);
}

const ADD = JSON.stringify({ then: [{ op: "add", key: "counter", by: 2 }] });

test("a repeat gets the same answer byte for byte, and nothing happens twice", async () => {
  const cases = [
    ["PUT /v1/kv/a", "put", "one", []],
    ["PUT /v1/kv/a", "refused", "two", ["If-None-Match: *"]],
    ["POST /v1/txn", "transaction", ADD, []],
    ["DELETE /v1/kv/a", "delete", "", []],
    ["DELETE /v1/kv?prefix=nothing", "range", "", []],
  ] as const;
  for (const [line, key, body, headers] of cases) {
    const first = await keyed(line, key, body, headers);
    const { revision } = fixture.gateway.reader;
    const again = await keyed(line, `"${key}"`, body, headers);
    assert.deepEqual([again.status, again.body], [first.status, first.body], line);
    assert.equal(fixture.gateway.reader.revision, revision, line);
    const keptMs = Number(first.headers.get("x-raft-kv-answer-kept-ms"));
    assert.ok(keptMs >= LIMITS.answersKeptMsDefault && keptMs < LIMITS.answersKeptMsDefault + 1e3);

    const fate = await fateOf(key);
    assert.equal(fate.outcome, first.status === 200 ? "applied" : "not_applied", line);
    assert.deepEqual([fate.status, fate.answer], [first.status, JSON.parse(first.body)], line);
  }
  assert.equal(fixture.gateway.reader.get("counter")?.value, "2");
});

test("the same key with another write is refused", async () => {
  await keyed("PUT /v1/kv/b", "b", "one");
  for (const [line, body] of [
    ["PUT /v1/kv/b", "two"],
    ["PUT /v1/kv/c", "one"],
    ["DELETE /v1/kv/b", ""],
  ] as const) {
    const answer = await keyed(line, "b", body);
    assert.deepEqual([answer.status, errorCode(answer)], [409, "REQUEST_CONFLICT"], line);
  }
});

test("a write that was settled as not applied never is, and the other way round", async () => {
  assert.deepEqual(await fateOf("lost"), { outcome: "unknown" });
  const settled = await request(fixture.port, "POST /v1/requests/lost/settle");
  assert.equal(settled.status, 200);
  assert.equal(JSON.parse(settled.body).outcome, "not_applied");
  assert.equal((await fateOf("lost")).outcome, "not_applied");
  const late = await keyed("PUT /v1/kv/lost", "lost", "x");
  assert.deepEqual([late.status, errorCode(late)], [409, "REQUEST_SETTLED"]);
  assert.equal(fixture.gateway.reader.get("lost"), undefined);

  await keyed("PUT /v1/kv/done", "a/b%41", "x");
  const done = await request(fixture.port, "POST /v1/requests/a%2Fb%2541/settle");
  assert.equal(JSON.parse(done.body).outcome, "applied");
});

test("a key is visible ASCII, and a session needs none", async () => {
  for (const key of ["", '""', "two words", 'a"b', "a\\b", "x".repeat(256)]) {
    const answer = await keyed("PUT /v1/kv/a", key, "x");
    assert.deepEqual([answer.status, errorCode(answer)], [400, "BAD_REQUEST"], key);
  }
  const both = await keyed("PUT /v1/kv/a", "k", "x", ["Session: id;1;1"]);
  assert.deepEqual([both.status, errorCode(both)], [400, "BAD_REQUEST"]);
  for (const line of ["GET /v1/requests/", "POST /v1/requests//settle"]) {
    assert.equal((await request(fixture.port, line)).status, 400, line);
  }
  for (const line of ["POST /v1/requests/k", "GET /v1/requests/k/settle"]) {
    assert.equal((await request(fixture.port, line)).status, 405, line);
  }
});
