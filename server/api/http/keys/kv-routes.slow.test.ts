import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { errorBodySchema, putResponseSchema, recordSchema } from "../../../../clients/contract.ts";
import { LEADER } from "../testing/fake-gateway.ts";
import {
  errorCode,
  exchange,
  type Fixture,
  request,
  startFixture,
} from "../testing/http-fixture.ts";

let fixture: Fixture;
let port = 0;
before(async () => {
  fixture = await startFixture();
  port = fixture.port;
});
beforeEach(() => {
  fixture.gateway.writeOutcome = undefined;
  fixture.gateway.readOutcome = undefined;
});
after(() => fixture.close());

const JSON_TYPE = "Content-Type: application/json";
const CLOSE = "Host: localhost\r\nConnection: close\r\n";
const FORM_TYPE = "Content-Type: application/x-www-form-urlencoded";

test("what was put is got, with its revisions", async () => {
  const first = await request(port, "PUT /v1/kv/put", [], "one");
  assert.equal(first.status, 200);
  const { revision } = putResponseSchema.parse(JSON.parse(first.body));
  assert.equal(
    first.body,
    `{"key":"put","revision":${revision},"createRevision":${revision},"version":1}\n`,
  );
  await request(port, "PUT /v1/kv/put", [], "two");

  const got = await request(port, "GET /v1/kv/put");
  assert.equal(got.status, 200);
  assert.deepEqual(recordSchema.parse(JSON.parse(got.body)), {
    key: "put",
    value: "two",
    type: "text",
    revision: revision + 1,
    createRevision: revision,
    version: 2,
  });
  assert.equal(got.headers.get("etag"), `"${revision + 1}"`);
  assert.equal(got.headers.get("content-type"), "application/json");
  assert.equal(got.headers.get("cache-control"), "no-store");
  assert.equal(got.headers.get("vary"), "Accept");
  assert.equal(got.headers.get("x-raft-kv-consistency"), "read-index");
});

test("a value comes back as the type it was sent with", async () => {
  const cases: readonly (readonly [string[], string, string, unknown])[] = [
    [[JSON_TYPE], '{"n":1e400,"n":12345678901234567890}', "json", undefined],
    [[JSON_TYPE], "[1]", "json", [1]],
    [["Content-Type: application/ld+json"], "[1]", "json", [1]],
    [["Content-Type: application/yaml"], "a: 1", "text", "a: 1"],
    [[FORM_TYPE], "a=b&c", "text", "a=b&c"],
    [[], "plain", "text", "plain"],
    [[], "", "text", ""],
    [[], "\u00ff\u00fe", "binary", "//4="],
    [["Content-Type: image/png"], "abc", "binary", "YWJj"],
  ];
  for (const [headers, body, type, value] of cases) {
    const put = await request(port, "PUT /v1/kv/typed", headers, body);
    assert.equal(put.status, 200, body);
    const raw = await request(port, "GET /v1/kv/typed?raw");
    assert.equal(raw.body, body);
    assert.equal(raw.headers.get("x-content-type-options"), "nosniff");
    const record = JSON.parse((await request(port, "GET /v1/kv/typed")).body);
    assert.equal(record.type, type, body);
    if (value !== undefined) assert.deepEqual(record.value, value);
  }
});

test("a line of JSON ends, and the length counts that; HEAD claims no other length", async () => {
  const large = "x".repeat(40_000);
  await request(port, "PUT /v1/kv/line/large", [], large);
  await request(port, "PUT /v1/kv/line/small", [], "x");
  const lines = [
    "GET /v1/kv/line/small",
    "GET /v1/kv?prefix=line/s",
    "PUT /v1/kv/line/small?prev=true",
    "DELETE /v1/kv/line/none",
    "GET /v1/kv/line/none",
    "GET /nothing",
    "GET /v1/status",
    "GET /livez",
    "POST /v1/sessions",
  ];
  for (const line of lines) {
    const { body, headers } = await request(port, line);
    assert(body.endsWith("}\n"), `${line}: ${body}`);
    assert.equal(headers.get("content-length"), String(body.length), line);
    if (!line.startsWith("GET")) continue;
    const head = await exchange(port, `${line.replace("GET", "HEAD")} HTTP/1.1\r\n${CLOSE}\r\n`);
    const claimed = /^content-length: (\d+)/imu.exec(head)?.[1] ?? String(body.length);
    assert.equal(claimed, String(body.length), head);
    assert(head.endsWith("\r\n\r\n"), head);
  }
  for (const line of ["GET /v1/kv/line/large", "GET /v1/kv?prefix=line/"]) {
    const answer = await exchange(port, `${line} HTTP/1.1\r\n${CLOSE}\r\n`);
    assert(answer.endsWith("\r\n1\r\n\n\r\n0\r\n\r\n"), answer.slice(-40));
  }
  assert.equal((await request(port, "GET /v1/kv/line/large?raw")).body, large);
});

test("a route that does not exist is told apart from a key that does not", async () => {
  assert.equal(errorCode(await request(port, "GET /x/v1/kv/a")), "NO_SUCH_ROUTE");
  assert.equal(errorCode(await request(port, "GET /v1/kv/absent")), "NOT_FOUND");
});

test("the bytes alone, by ?raw in their own type, by Accept as octets", async () => {
  await request(port, "PUT /v1/kv/raw", [JSON_TYPE], "{}");
  const raw = await request(port, "GET /v1/kv/raw?raw=true");
  assert.equal(raw.headers.get("content-type"), "application/json");
  const octets = await request(port, "GET /v1/kv/raw", ["Accept: application/octet-stream"]);
  assert.equal(octets.headers.get("content-type"), "application/octet-stream");
  assert.equal(octets.body, "{}");
  const json = await request(port, "GET /v1/kv/raw", ["Accept: */*"]);
  assert.equal(json.headers.get("content-type"), "application/json");
});

test("invalid JSON is refused when it is declared as JSON", async () => {
  for (const body of ["{", "NaN", "{} x", "\u00ff", "[".repeat(100_000)]) {
    const response = await request(port, "PUT /v1/kv/json", [JSON_TYPE], body);
    assert.equal(response.status, 400);
    assert.equal(errorCode(response), "BAD_JSON");
  }
  assert.equal((await request(port, "GET /v1/kv/json")).status, 404);
});

test("the mark that editors on Windows put before JSON is no part of the value", async () => {
  await request(port, "PUT /v1/kv/marked", [JSON_TYPE], '\u00ef\u00bb\u00bf{"a":1}');
  assert.equal((await request(port, "GET /v1/kv/marked?raw")).body, '{"a":1}');
  const steps = '\u00ef\u00bb\u00bf{"then":[{"op":"get","key":"marked"}]}';
  assert.equal((await request(port, "POST /v1/txn", [JSON_TYPE], steps)).status, 200);
});

test("conditions decide over writes, and a failed one shows the record", async () => {
  const absent = await request(port, "PUT /v1/kv/cas", ['If-Match: "1"'], "x");
  assert.equal(absent.status, 412);
  assert.equal(errorCode(absent), "CONDITION_FAILED");
  assert.equal(JSON.parse(absent.body).current, null);

  const created = await request(port, "PUT /v1/kv/cas", ["If-None-Match: *"], "x");
  assert.equal(created.status, 200);
  const { revision } = JSON.parse(created.body);
  const again = await request(port, "PUT /v1/kv/cas", ["If-None-Match: *"], "y");
  assert.equal(again.status, 412);
  assert.equal(JSON.parse(again.body).current.revision, revision);

  const swapped = await request(port, "PUT /v1/kv/cas?prev=true", [`If-Match: "${revision}"`], "y");
  assert.equal(swapped.status, 200);
  assert.equal(JSON.parse(swapped.body).previous.value, "x");
  const late = await request(port, "DELETE /v1/kv/cas", [`If-Match: "${revision}"`]);
  assert.equal(late.status, 412);
  const any = await request(port, "PUT /v1/kv/cas", ["If-Match: *"], "z");
  assert.equal(any.status, 200);
});

test("a delete says how many keys went, and what was there", async () => {
  await request(port, "PUT /v1/kv/gone", [], "x");
  const deleted = JSON.parse((await request(port, "DELETE /v1/kv/gone?prev=true")).body);
  assert.equal(deleted.deleted, 1);
  assert.equal(deleted.previous.value, "x");
  const again = JSON.parse((await request(port, "DELETE /v1/kv/gone?prev=true")).body);
  assert.deepEqual(again, { deleted: 0, revision: deleted.revision });
  const missing = await request(port, "GET /v1/kv/gone");
  assert.equal(missing.status, 404);
  assert.equal(missing.headers.get("x-raft-kv-consistency"), "read-index");
  assert.equal(errorCode(missing), "NOT_FOUND");
});

test("a key lives as long as it was written for, and says how long that is", async () => {
  const { gateway } = fixture;
  const { clusterTime, wallTimeMs } = gateway.clocks;
  await request(port, "PUT /v1/kv/short?ttlMs=500", [], "x");
  gateway.clocks = { clusterTime: clusterTime + 200, wallTimeMs: wallTimeMs + 200 };
  const { ttlMs, expiresAt } = recordSchema.parse(
    JSON.parse((await request(port, "GET /v1/kv/short")).body),
  );
  assert.deepEqual([ttlMs, expiresAt], [300, wallTimeMs + 500]);
  await request(port, "PUT /v1/kv/kept?ttlMs=500", [], "x");
  await request(port, "PUT /v1/kv/kept", [], "a write without a time clears it");
  gateway.clocks = { clusterTime: clusterTime + 900, wallTimeMs: wallTimeMs + 900 };
  await request(port, "PUT /v1/kv/other", [], "any entry brings the time");
  assert.equal((await request(port, "GET /v1/kv/short")).status, 404);
  const kept = recordSchema.parse(JSON.parse((await request(port, "GET /v1/kv/kept")).body));
  assert.equal(kept.ttlMs, undefined);
});

test("a reader that is up to date gets 304 without a body", async () => {
  const { revision } = JSON.parse((await request(port, "PUT /v1/kv/etag", [], "x")).body);
  const same = await request(port, "GET /v1/kv/etag", [`If-None-Match: "${revision}"`]);
  assert.equal(same.status, 304);
  assert.equal(same.body, "");
  assert.equal(same.headers.get("etag"), `"${revision}"`);
  const other = await request(port, "GET /v1/kv/etag", ['If-None-Match: "0"']);
  assert.equal(other.status, 200);
});

test("the record and its bytes alone are told apart, and each leads to the next write", async () => {
  await request(port, "PUT /v1/kv/two", [], "x");
  const asBytes = "Accept: application/octet-stream";
  const record = await request(port, "GET /v1/kv/two");
  const bytes = await request(port, "GET /v1/kv/two", [asBytes]);
  const tags = [record, bytes].map(({ headers }) => headers.get("etag") ?? "");
  assert.notEqual(tags[0], tags[1]);
  const statuses: number[] = [];
  for (const tag of tags) {
    for (const accept of [[], [asBytes]]) {
      const known = [...accept, `If-None-Match: ${tag}`];
      statuses.push((await request(port, "GET /v1/kv/two", known)).status);
    }
  }
  assert.deepEqual(statuses, [304, 200, 200, 304]);
  const write = await request(port, "PUT /v1/kv/two", [`If-Match: ${tags[1]}`], "y");
  assert.equal(write.status, 200);
});

test("a part of a value is refused, as a client sends it that goes on with an upload", async () => {
  await request(port, "PUT /v1/kv/whole", [], "0123456789");
  const rest = await request(port, "PUT /v1/kv/whole", ["Content-Range: bytes 5-9/10"], "56789");
  assert.deepEqual([rest.status, errorCode(rest)], [400, "BAD_REQUEST"]);
  assert.equal((await request(port, "GET /v1/kv/whole?raw")).body, "0123456789");
});

test("HEAD answers as GET does, without the body", async () => {
  await request(port, "PUT /v1/kv/head", [], "x");
  const response = await fetch(`http://127.0.0.1:${port}/v1/kv/head`, { method: "HEAD" });
  assert.equal(response.status, 200);
  assert.match(response.headers.get("etag") ?? "", /^"\d+"$/);
  assert.equal(await response.text(), "");
  const missing = await fetch(`http://127.0.0.1:${port}/v1/kv/none`, { method: "HEAD" });
  assert.equal(missing.status, 404);
  assert.equal(missing.headers.get("x-raft-kv-consistency"), "read-index");
});

test("a read asks the gateway for what the client asked", async () => {
  await request(port, "PUT /v1/kv/read", [], "x");
  await request(port, "GET /v1/kv/read");
  const { gateway } = fixture;
  assert.deepEqual(gateway.lastRead, {
    consistency: "linearizable",
    minRevision: 0,
    forward: true,
  });
  const stale = await request(
    port,
    "GET /v1/kv/read?consistency=stale&minRevision=3&forward=false",
  );
  assert.deepEqual(gateway.lastRead, { consistency: "stale", minRevision: 3, forward: false });
  assert.equal(stale.headers.get("x-raft-kv-consistency"), "stale");
  await request(port, "PUT /v1/kv/read?forward=false", [], "x");
  assert.equal(gateway.lastForward, false);
});

test("parameters that are unknown, repeated, malformed or planned are refused", async () => {
  const targets = [
    "GET /v1/kv/a?x=1",
    "GET /v1/kv/a?prev=true",
    "GET /v1/kv/a?raw=maybe",
    "GET /v1/kv/a?consistency=eventual",
    "GET /v1/kv/a?minRevision=-1",
    "GET /v1/kv/a?minRevision=9007199254740992",
    "GET /v1/kv/a?revision=-3",
    "PUT /v1/kv/a?revision=3",
    "GET /v1/kv/a?raw&raw",
    "PUT /v1/kv/a?ttlMs=0",
    "PUT /v1/kv/a?ttlMs=1125899906842625",
    "DELETE /v1/kv/a?ttlMs=10",
    "PUT /v1/kv/a?consistency=stale",
    "DELETE /v1/kv/a?lease=1",
    "GET /livez?x",
    "GET /v1/status?x",
  ];
  const before = fixture.gateway.submitted;
  for (const target of targets) {
    const response = await request(port, target);
    assert.equal(response.status, 400, target);
    assert.equal(errorCode(response), "BAD_REQUEST", target);
  }
  for (const header of ["Idempotency-Key: x y", "If-Lock: a", "Session: x", "If-Match: 7"]) {
    const response = await request(port, "PUT /v1/kv/a", [header], "x");
    assert.equal(response.status, 400, header);
  }
  assert.equal((await request(port, "GET /v1/kv/a", ['If-Match: "1"'])).status, 400);
  assert.equal(fixture.gateway.submitted, before);
});

test("every refusal of the gateway has its own answer", async () => {
  const refusals = [
    ["no-leader", 503, "NO_LEADER"],
    ["not-leader", 421, "NOT_LEADER"],
    ["overloaded", 503, "OVERLOADED"],
    ["disk-full", 507, "DISK_FULL"],
    ["stopping", 503, "STOPPING"],
    ["starting", 503, "STARTING"],
    ["disputed", 503, "STATE_DISPUTED"],
    ["fenced", 503, "FENCED"],
    ["too-large", 413, "BODY_TOO_LARGE"],
    ["over-quota", 507, "QUOTA_EXCEEDED"],
  ] as const;
  for (const [reason, status, code] of refusals) {
    const leader = reason === "not-leader" ? LEADER : undefined;
    fixture.gateway.writeOutcome = { kind: "not-applied", reason, leader };
    fixture.gateway.readOutcome = { kind: "refused", reason, leader };
    const put = await request(port, "PUT /v1/kv/a", [], "x");
    const get = await request(port, "GET /v1/kv/a");
    const list = await request(port, "GET /v1/kv?consistency=stale");
    for (const response of [put, get, list]) {
      assert.equal(response.status, status, reason);
      const { error } = errorBodySchema.parse(JSON.parse(response.body));
      assert.deepEqual([error.code, error.outcome], [code, "not_applied"]);
      assert.equal(error.leader, leader?.clientAddress);
      assert.equal(response.headers.get("retry-after"), status === 503 ? "1" : undefined);
    }
  }
});

test("a node that does not lead and knows no leader sends nobody to one", async () => {
  const refusal = { reason: "not-leader", leader: undefined } as const;
  fixture.gateway.writeOutcome = { kind: "not-applied", ...refusal };
  fixture.gateway.readOutcome = { kind: "refused", ...refusal };
  const put = await request(port, "PUT /v1/kv/a?forward=false", [], "x");
  const get = await request(port, "GET /v1/kv/a?forward=false");
  assert.deepEqual([put.status, errorCode(put)], [503, "NO_LEADER"]);
  assert.deepEqual([get.status, errorCode(get)], [503, "NO_LEADER"]);
});

test("an unknown outcome is a 504 that does not claim failure", async () => {
  for (const reason of ["timeout", "leadership-lost", "link-lost"] as const) {
    fixture.gateway.writeOutcome = { kind: "unknown", reason };
    const response = await request(port, "DELETE /v1/kv/a");
    assert.equal(response.status, 504);
    const { error } = errorBodySchema.parse(JSON.parse(response.body));
    assert.deepEqual([error.code, error.outcome], ["OUTCOME_UNKNOWN", "unknown"]);
  }
  fixture.gateway.readOutcome = { kind: "refused", reason: "timeout", leader: undefined };
  assert.equal(errorCode(await request(port, "GET /v1/kv/a")), "READ_TIMEOUT");
  fixture.gateway.readOutcome = { kind: "refused", reason: "beyond", leader: undefined };
  const beyond = await request(port, "GET /v1/kv/a?minRevision=99999999");
  assert.equal(beyond.status, 400);
  assert.equal(errorCode(beyond), "UNKNOWN_REVISION");
});

test("a session makes a repeat harmless", async () => {
  const opened = await request(port, "POST /v1/sessions");
  assert.equal(opened.status, 201);
  const { id } = JSON.parse(opened.body);
  const stamp = [`Session: ${id};1;1`];
  const first = await request(port, "PUT /v1/kv/once?prev=true", stamp, "x");
  const repeat = await request(port, "PUT /v1/kv/once?prev=true", stamp, "x");
  assert.equal(JSON.parse(first.body).previous, null);
  assert.deepEqual({ ...JSON.parse(repeat.body), previous: null }, JSON.parse(first.body));

  const conflict = await request(port, "PUT /v1/kv/once", stamp, "another");
  assert.equal(conflict.status, 409);
  assert.equal(errorCode(conflict), "SESSION_CONFLICT");
  const closed = await request(port, `DELETE /v1/sessions/${id}`);
  assert.equal(closed.status, 200);
  const late = await request(port, "PUT /v1/kv/once", [`Session: ${id};2;2`], "x");
  assert.equal(late.status, 410);
  assert.equal(errorCode(late), "SESSION_EXPIRED");
});

test("the answer to a repeat says which record it has to omit", async () => {
  const { id } = JSON.parse((await request(port, "POST /v1/sessions")).body);
  const write = async (line: string, headers: string[], body: string) =>
    JSON.parse((await request(port, line, headers, body)).body);
  await write("PUT /v1/kv/doc", [], "1");
  const swap = ["PUT /v1/kv/doc?prev=true", [`Session: ${id};1;1`], "2"] as const;
  assert.equal((await write(swap[0], [...swap[1]], swap[2])).previous.version, 1);
  const repeated = await write(swap[0], [...swap[1]], swap[2]);
  assert.deepEqual([repeated.omitted, repeated.previous], ["previous", undefined]);

  const refused = [`Session: ${id};2;2`, "If-None-Match: *"];
  assert.equal((await write("PUT /v1/kv/doc", refused, "3")).current.version, 2);
  await write("PUT /v1/kv/doc", [], "4");
  const again = await write("PUT /v1/kv/doc", refused, "3");
  assert.deepEqual([again.omitted, again.current], ["current", null]);
  assert.equal(again.error.code, "CONDITION_FAILED");
});

test("a session takes no fields", async () => {
  assert.equal((await request(port, "POST /v1/sessions", [JSON_TYPE], " { } ")).status, 201);
  const bodies = ['{"ttlMs":1}', "[]", "{}{}", "\u00ef\u00bb\u00bf{}", '{"__proto__":1}', "x"];
  for (const body of bodies) {
    const response = await request(port, "POST /v1/sessions", [JSON_TYPE], body);
    assert.equal(response.status, 400, body);
  }
  assert.equal((await request(port, "POST /v1/sessions", [], " ".repeat(2_000))).status, 413);
  assert.equal((await request(port, "DELETE /v1/sessions/")).status, 400);
  assert.equal((await request(port, "DELETE /v1/sessions/a%20b")).status, 400);
});

test("the session table being full is no fault of the client's", async () => {
  fixture.gateway.writeOutcome = { kind: "applied", result: { kind: "sessions-full" } };
  const response = await request(port, "POST /v1/sessions");
  assert.equal(response.status, 429);
  assert.equal(errorCode(response), "SESSIONS_FULL");
});

test("a large raw value arrives as it was read, although it is overwritten meanwhile", async () => {
  const url = `http://127.0.0.1:${port}/v1/kv/large`;
  const value = Buffer.alloc(1_000_000, "\xff123456", "latin1");
  assert.equal((await fetch(url, { method: "PUT", body: value })).status, 200);
  const unread = await fetch(`${url}?raw=true`);
  assert.equal((await fetch(url, { method: "PUT", body: Buffer.alloc(value.length) })).status, 200);
  assert.ok(value.equals(Buffer.from(await unread.arrayBuffer())));
});
