/** Retries at one build. test/releases/retries.e2e.test.ts has those of earlier releases. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { decodeCommand } from "../../../kv/index.ts";
import { request, startFixture } from "../testing/http-fixture.ts";
import { requestFingerprintOf } from "./retries.ts";

const KEY = "Idempotency-Key: once";

async function start(context: TestContext) {
  const fixture = await startFixture();
  context.after(() => fixture.close());
  const submit = context.mock.method(fixture.gateway, "submit");
  /** The fingerprint of the request in each submitted command. */
  const submitted = (): readonly (number | undefined)[] =>
    submit.mock.calls.map(({ arguments: [write] }) => {
      const command = decodeCommand(write.command);
      return "requestFingerprint" in command ? command.requestFingerprint : undefined;
    });
  return { port: fixture.port, submitted };
}

function fingerprintOf(line: string, headers: Record<string, string> = {}, body?: string): number {
  const [method = "", target = ""] = line.split(" ");
  const sent = { method, target, header: (name: string) => headers[name] };
  return requestFingerprintOf(sent, body === undefined ? undefined : Buffer.from(body));
}

test("the fingerprints of requests, which clusters store, never change", () => {
  const headers = { "if-match": '"7"', "if-none-match": "*", "content-type": "text/plain" };
  assert.equal(fingerprintOf("PUT /v1/kv/a?db=1", headers, "value"), 174_486_956_768);
  assert.equal(fingerprintOf("DELETE /v1/kv/a"), 82_681_127_130);
  assert.equal(fingerprintOf("DELETE /v1/kv/a", {}, ""), 82_681_127_130);
});

test("a command has the fingerprint of its request if it can be retried", async (context) => {
  const { port, submitted } = await start(context);
  await request(port, "PUT /v1/kv/a", [KEY], "1");
  await request(port, "PUT /v1/kv/a", ["Session: s;1;1"], "1");
  await request(port, "POST /v1/txn", [KEY], '{"then":[{"op":"delete","key":"a"}]}');
  await request(port, "PUT /v1/kv/a", [], "1");
  const put = fingerprintOf("PUT /v1/kv/a", {}, "1");
  const txn = fingerprintOf("POST /v1/txn", {}, '{"then":[{"op":"delete","key":"a"}]}');
  assert.deepEqual(submitted(), [put, put, txn, undefined]);
});

test("a retry may spell its request differently", async (context) => {
  const { port } = await start(context);
  const body = '{"then":[{"op":"add","key":"a","by":1}]}';
  const reordered = '{ "then": [{ "by": 1, "key": "a", "op": "add" }] }';
  const first = await request(port, "POST /v1/txn", [KEY], body);
  const retry = await request(port, "POST /v1/txn?explain&db=0", [KEY], reordered);
  assert.deepEqual([retry.status, retry.body], [200, first.body]);
});

test("a request that differs in one part is a conflict", async (context) => {
  const { port } = await start(context);
  assert.equal((await request(port, "PUT /v1/kv/a", [KEY], "1")).status, 200);
  for (const [line, headers, body] of [
    ["DELETE /v1/kv/a", [], ""],
    ["PUT /v1/kv/b", [], "1"],
    ["PUT /v1/kv/a?db=1", [], "1"],
    ["PUT /v1/kv/a?ttl=1h", [], "1"],
    ["PUT /v1/kv/a", [], "2"],
    ["PUT /v1/kv/a", ["If-Match: *"], "1"],
    ["PUT /v1/kv/a", ["If-None-Match: *"], "1"],
    ["PUT /v1/kv/a", ["Content-Type: application/json"], "1"],
  ] as const) {
    const { status } = await request(port, line, [KEY, ...headers], body);
    assert.equal(status, 409, `${line} ${headers} ${body}`);
  }
});

test("a conflict is submitted again only if release 0.3.0 had another command", async (context) => {
  const { port, submitted } = await start(context);
  await request(port, "PUT /v1/kv/a", [KEY], "1");
  for (const [body, commands] of [
    ['{"type":"list","add":[{"value":"a"}]}', 1],
    ['{"type":"set","add":[{"name":"a"}]}', 2],
  ] as const) {
    const before = submitted().length;
    assert.equal((await request(port, "POST /v1/collections/c", [KEY], body)).status, 409);
    assert.equal(submitted().length - before, commands);
  }
});
