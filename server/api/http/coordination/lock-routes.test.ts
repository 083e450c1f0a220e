import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { COORDINATION_LIMITS } from "../../../kv/3-execution/limits/coordination-limits.ts";
import {
  errorCode,
  type Fixture,
  openSocket,
  type RawResponse,
  request,
  startFixture,
} from "../testing/http-fixture.ts";

let fixture: Fixture;
before(async () => {
  fixture = await startFixture();
});
after(() => fixture.close());

function call(line: string, body?: object, headers: readonly string[] = []): Promise<RawResponse> {
  const text = body === undefined ? "" : JSON.stringify(body);
  return request(fixture.port, line, headers, text);
}

async function ask(line: string, body?: object): Promise<Readonly<Record<string, unknown>>> {
  return JSON.parse((await call(line, body)).body);
}

function pass(durationMs: number): void {
  const { clusterTime, wallTimeMs } = fixture.gateway.clocks;
  const clocks = { clusterTime: clusterTime + durationMs, wallTimeMs: wallTimeMs + durationMs };
  fixture.gateway.clocks = clocks;
}

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await new Promise((resolve) => setImmediate(resolve));
}

/** Resolves when this many clients are waiting for the lock. */
function untilWaiting(name: string, count: number): Promise<void> {
  return until(() => fixture.gateway.reader.lock(name)?.waiting === count);
}

test("a lock is acquired, looked at, renewed and given back", async () => {
  const acquired = await ask("POST /v1/locks/a%20lock", { owner: "ana", ttlMs: 5_000 });
  const { token } = acquired;
  assert.deepEqual(acquired, { name: "a lock", owner: "ana", token, expiresInMs: 5_000 });
  const taken = await call("POST /v1/locks/a%20lock", { owner: "ben", ttlMs: 5_000 });
  assert.deepEqual([taken.status, errorCode(taken)], [409, "LOCK_HELD"]);
  pass(1_000);
  const seen = await ask("GET /v1/locks/a%20lock");
  assert.deepEqual([seen["owner"], seen["expiresInMs"], seen["waiting"]], ["ana", 4_000, 0]);
  const renewed = await ask("POST /v1/locks/a%20lock/renew", { token });
  assert.deepEqual(renewed, { token, expiresInMs: 5_000 });
  const released = await ask(`DELETE /v1/locks/a%20lock?token=${String(token)}`);
  assert.deepEqual(released, { released: true });
  for (const again of [
    await call("POST /v1/locks/a%20lock/renew", { token }),
    await call(`DELETE /v1/locks/a%20lock?token=${String(token)}`),
  ]) {
    assert.deepEqual([again.status, errorCode(again)], [412, "LOCK_LOST"]);
  }
  assert.equal((await call("GET /v1/locks/a%20lock")).status, 404);
});

test("who waits is answered when it holds the lock, for as long as it asked for", async () => {
  const { token } = await ask("POST /v1/locks/line", { owner: "ana", ttlMs: 60_000 });
  const waiting = ask("POST /v1/locks/line", { owner: "ben", ttlMs: 30_000, waitMs: 60_000 });
  await untilWaiting("line", 1);
  await ask(`DELETE /v1/locks/line?token=${String(token)}`);
  const told = await waiting;
  assert.deepEqual([told["owner"], told["expiresInMs"]], ["ben", 30_000]);
  assert.ok(Number(told["token"]) > Number(token));
});

test("who could not be told in time is not told that it holds the lock", async () => {
  const { gateway } = fixture;
  const { token } = await ask("POST /v1/locks/late", { owner: "ana", ttlMs: 600_000 });
  const waiting = call("POST /v1/locks/late", { owner: "ben", ttlMs: 1_000, waitMs: 60_000 });
  await untilWaiting("late", 1);
  const { submitted } = gateway;
  gateway.isHolding = true;
  const released = call(`DELETE /v1/locks/late?token=${String(token)}`);
  await until(() => gateway.submitted === submitted + 1);
  gateway.release();
  await released;
  await until(() => gateway.submitted === submitted + 2);
  // The claim takes too long after ben's turn for the lock has come.
  pass(COORDINATION_LIMITS.claimMs);
  gateway.isHolding = false;
  gateway.release();
  const answer = await waiting;
  assert.deepEqual([answer.status, errorCode(answer)], [412, "LOCK_LOST"]);
});

test("who hangs up leaves the line", async () => {
  await ask("POST /v1/locks/gone", { owner: "ana", ttlMs: 60_000 });
  const socket = await openSocket(fixture.port);
  const body = JSON.stringify({ owner: "ben", ttlMs: 1_000, waitMs: 60_000 });
  const head = `POST /v1/locks/gone HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}`;
  socket.write(`${head}\r\n\r\n${body}`);
  await untilWaiting("gone", 1);
  socket.destroy();
  await untilWaiting("gone", 0);
});

test("a node that stops sends those who wait to another one, where they keep their place", async () => {
  const { port, gateway, server } = await startFixture();
  const acquire = (owner: string): Promise<RawResponse> => {
    const body = JSON.stringify({ owner, ttlMs: 1_000, waitMs: 60_000 });
    return request(port, "POST /v1/locks/a", [], body);
  };
  await acquire("ana");
  const waiting = acquire("ben");
  await until(() => gateway.reader.lock("a")?.waiting === 1);
  await new Promise<void>((resolve) => server.drain(60_000, resolve));
  assert.equal(errorCode(await waiting), "STOPPING");
  assert.equal(gateway.reader.lock("a")?.waiting, 1);
});

test("a write under a lock that is lost is refused", async () => {
  const { token } = await ask("POST /v1/locks/w%3Bx", { owner: "ana", ttlMs: 5_000 });
  const held = [`If-Lock: w%3Bx;${String(token)}`];
  assert.equal((await call("PUT /v1/kv/guarded", { n: 1 }, held)).status, 200);
  await ask(`DELETE /v1/locks/w%3Bx?token=${String(token)}`);
  const transaction = { then: [{ op: "put", key: "guarded", value: "x" }] };
  for (const late of [
    await call("PUT /v1/kv/guarded", { n: 2 }, held),
    await call("DELETE /v1/kv/guarded", undefined, held),
    await call("DELETE /v1/kv?prefix=guarded", undefined, held),
    await call("POST /v1/txn", transaction, held),
    await call("POST /v1/txn", { then: [{ op: "get", key: "guarded" }] }, held),
  ]) {
    assert.deepEqual([late.status, errorCode(late)], [412, "LOCK_LOST"]);
  }
  assert.equal((await call("GET /v1/kv/guarded?raw")).body, '{"n":1}');
});

test("a lease is granted, kept alive and revoked, and its keys go with it", async () => {
  const { id } = await ask("POST /v1/leases", { ttlMs: 2_000 });
  const path = `/v1/leases/${String(id)}`;
  await call(`PUT /v1/kv/leased?lease=${String(id)}`, { n: 1 });
  pass(1_500);
  assert.deepEqual(await ask(`POST ${path}/keepalive`), { id, ttlMs: 2_000 });
  pass(1_500);
  const seen = await ask(`GET ${path}`);
  assert.deepEqual(seen, { id, ttlMs: 2_000, expiresInMs: 500, keys: [{ key: "leased" }] });
  assert.equal((await ask("GET /v1/kv/leased"))["lease"], id);
  assert.equal((await ask(`DELETE ${path}`))["deleted"], 1);
  assert.equal((await call("GET /v1/kv/leased")).status, 404);
  assert.equal((await call(`GET ${path}`)).status, 404);
  const gone = await call(`POST ${path}/keepalive`);
  assert.deepEqual([gone.status, errorCode(gone)], [409, "NO_SUCH_LEASE"]);
});

test("what makes no sense is refused by name", async () => {
  const { submitted } = fixture.gateway;
  const owner = "ana";
  const calls: readonly (readonly [string, object | undefined, (readonly string[])?])[] = [
    ["POST /v1/locks/a", undefined],
    ["POST /v1/locks/a", { owner }],
    ["POST /v1/locks/a", { owner: "", ttlMs: 1 }],
    ["POST /v1/locks/a", { owner, ttlMs: 0 }],
    ["POST /v1/locks/a", { owner, ttlMs: 1, wait: 1 }],
    ["POST /v1/locks/a", { owner, ttlMs: 1 }, ["If-Lock: a;1"]],
    ["POST /v1/locks/", { owner, ttlMs: 1 }],
    ["POST /v1/locks/%FF", { owner, ttlMs: 1 }],
    ["POST /v1/locks/a/renew", {}],
    ["DELETE /v1/locks/a", undefined],
    ["POST /v1/leases", {}],
    ["POST /v1/leases/x/keepalive", undefined],
    ["DELETE /v1/leases/0", undefined],
    ["PUT /v1/kv/a?ttlMs=1&lease=1", {}],
    ["PUT /v1/kv/a", {}, ["If-Lock: a"]],
  ];
  for (const [line, body, headers] of calls) {
    assert.equal((await call(line, body, headers)).status, 400, `${line} ${JSON.stringify(body)}`);
  }
  for (const line of ["POST /v1/leases/1", "GET /v1/leases/1/keepalive", "GET /v1/locks/a/renew"]) {
    assert.equal((await call(line, undefined)).status, 405, line);
  }
  assert.equal(fixture.gateway.submitted, submitted);
});

test("times in a body may have a unit", async () => {
  const { id, ttlMs } = await ask("POST /v1/leases", { ttl: "2s" });
  assert.equal(ttlMs, 2_000);
  await ask(`POST /v1/leases/${id}/keepalive`);
  const held = await ask("POST /v1/locks/timed", { owner: "ana", ttl: "1m", wait: "1s" });
  assert.equal(held["expiresInMs"], 60_000);
  for (const [fields, told] of [
    [{ ttl: 30 }, /ttl is a time such as 30s, 5m or 1h; ttlMs takes milliseconds/u],
    [{ ttl: "30" }, /ttl is a time/u],
    [{ ttl: "1s", ttlMs: 1 }, /either ttl or ttlMs/u],
  ] as const) {
    const refused = await call("POST /v1/leases", fields);
    assert.equal(refused.status, 400);
    assert.match(refused.body, told);
  }
});

test("a time in the words of another store is answered with ours", async () => {
  const refused = async (body: object) => {
    const { status, body: text } = await call("POST /v1/leases", body);
    assert.equal(status, 400);
    return JSON.parse(text).error.message;
  };
  const unit = '(milliseconds; or "ttl":"30s")';
  const unknown = `The body has an unknown field, TTL. It may have ttlMs ${unit}.`;
  assert.equal(await refused({ TTL: 30 }), unknown);
  assert.match(await refused({}), /^The field ttlMs is a whole number .* \(milliseconds; or /u);
});
