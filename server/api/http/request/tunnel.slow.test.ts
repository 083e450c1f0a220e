import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { errorCode, type Fixture, request, startFixture } from "../testing/http-fixture.ts";

let fixture: Fixture;
before(async () => {
  fixture = await startFixture();
});
after(() => fixture.close());

function tunnel(body: string, headers: readonly string[] = [], { port } = fixture) {
  return request(port, "POST /v1/tunnel", headers, body);
}

test("a retry is recognised whether it is tunnelled or not", async () => {
  const headers = ["Idempotency-Key: once"];
  const direct = await request(fixture.port, "PUT /v1/kv/a?ttl=1h", headers, "1");
  const again = await tunnel("PUT /v1/kv/a?ttl=1h\n1", headers);
  assert.deepEqual([again.status, again.body], [200, direct.body]);
  assert.equal(errorCode(await tunnel("PUT /v1/kv/b?ttl=1h\n1", headers)), "REQUEST_CONFLICT");
});

test("a tunnel refuses an invalid line, and what the route within refuses", async () => {
  const cases = [
    ["", "BAD_REQUEST"],
    ["HEAD /v1/kv/a", "BAD_REQUEST"],
    ["GET /v1/kv/a b", "BAD_REQUEST"],
    ["GET http://localhost/v1/kv/a", "BAD_REQUEST"],
    ["POST /v1/tunnel\nGET /v1/kv/a", "BAD_REQUEST"],
    ["PUT /v1/kv/a", "LENGTH_REQUIRED"],
    ["GET /v1/nothing", "NO_SUCH_ROUTE"],
    [`GET /v1/kv/${"k".repeat(16_385)}`, "BAD_KEY"],
    [`PUT /v1/kv/${"%41".repeat(16_385)}\nv`, "BAD_KEY"],
    [`GET /v1/kv?prefix=${"k".repeat(16_385)}`, "BAD_KEY"],
    [`GET /v1/kv?start=${"k".repeat(16_386)}`, "BAD_KEY"],
    [`GET /v1/watch?prefix=${"k".repeat(16_385)}`, "BAD_KEY"],
    [`POST /v1/queues/${"q".repeat(16_384)}/claim?maxDeliveries=1`, "BAD_KEY"],
    [`GET /v1/locks/${"k".repeat(1_025)}`, "BAD_KEY"],
    [`GET /v1/kv/${"k".repeat(256 * 1024)}`, "URL_TOO_LONG"],
    [`PUT /v1/kv/a\n${"v".repeat(32 * 1024 * 1024 + 1)}`, "BODY_TOO_LARGE"],
  ] as const;
  for (const [body, code] of cases) {
    assert.equal(errorCode(await tunnel(body)), code, body.slice(0, 40));
  }
});
