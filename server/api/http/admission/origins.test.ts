import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { type Fixture, request, startFixture } from "../testing/http-fixture.ts";

const APP = "https://app.example";

let fixture: Fixture;
let port = 0;
before(async () => {
  fixture = await startFixture({ allowedOrigins: [APP], valueBytesMax: 10 });
  port = fixture.port;
});
after(() => fixture.close());

const PREFLIGHT = ["Access-Control-Request-Method: PUT", "Access-Control-Request-Headers: session"];

test("a page of an allowed origin may ask, write and read all that an answer says", async () => {
  const asked = await request(port, "OPTIONS /v1/kv/a", [`Origin: ${APP}`, ...PREFLIGHT]);
  assert.equal(asked.status, 204);
  assert.equal(asked.headers.get("access-control-allow-origin"), APP);
  assert.match(
    asked.headers.get("access-control-allow-methods") ?? "",
    /PUT, POST, PATCH, DELETE/u,
  );
  const sent = asked.headers.get("access-control-allow-headers")?.toLowerCase().split(", ");
  for (const name of [
    "session",
    "idempotency-key",
    "if-match",
    "if-none-match",
    "authorization",
    "last-event-id",
    "traceparent",
  ]) {
    assert(sent?.includes(name), name);
  }
  const answers = [
    await request(port, "PUT /v1/kv/a", [`Origin: ${APP}`], "x"),
    await request(port, "GET /v1/kv/a", [`Origin: ${APP}`]),
    await request(port, "GET /nothing", [`Origin: ${APP}`]),
    // This request is refused before a route is chosen, but the page must be able to read the
    // reason.
    await request(port, "PUT /v1/kv/a", [`Origin: ${APP}`], "more than ten bytes"),
  ];
  assert.deepEqual(
    answers.map(({ status }) => status),
    [200, 200, 404, 413],
  );
  for (const { headers } of answers) {
    assert.equal(headers.get("access-control-allow-origin"), APP);
    assert.match(headers.get("access-control-expose-headers") ?? "", /ETag.*X-Raft-Kv-Revision/u);
    assert.equal(headers.get("vary"), "Accept, Origin");
  }
});

test("a page of any other origin is refused, and an answer without one varies, too", async () => {
  const { submitted } = fixture.gateway;
  for (const origin of [
    "https://evil.example",
    `${APP}.evil.example`,
    "http://app.example",
    "null",
  ]) {
    for (const [line, headers] of [
      ["OPTIONS /v1/kv/a", PREFLIGHT],
      ["PUT /v1/kv/a", []],
    ] as const) {
      const refused = await request(port, line, [`Origin: ${origin}`, ...headers], "x");
      assert.equal(refused.status, 403, origin);
      assert(!refused.headers.has("access-control-allow-origin"), origin);
    }
  }
  assert.equal(fixture.gateway.submitted, submitted);
  const plain = await request(port, "GET /livez");
  assert.equal(plain.headers.get("vary"), "Accept, Origin");
  assert(!plain.headers.has("access-control-allow-origin"));
});
