import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { type Fixture, request, startFixture } from "../testing/http-fixture.ts";

let fixture: Fixture;
before(async () => {
  fixture = await startFixture();
});
after(() => fixture.close());

const ADD = JSON.stringify({ then: [{ op: "add", key: "n", by: 1 }] });

test("answers say what they cost to who asks, refused ones too, and to nobody else", async () => {
  for (const [line, body, part] of [
    ["PUT /v1/kv/a", "x", "leader"],
    ["GET /v1/kv/a", "", "quorum"],
    ["GET /v1/kv?prefix=a", "", "quorum"],
    ["GET /v1/kv/none", "", "quorum"],
    ["DELETE /v1/kv/a", "", "leader"],
    ["DELETE /v1/kv?prefix=a", "", "leader"],
    ["POST /v1/txn", ADD, "leader"],
  ] as const) {
    const silent = await request(fixture.port, line, [], body);
    assert.equal(silent.headers.get("server-timing"), undefined, line);
    const asked = `${line}${line.includes("?") ? "&" : "?"}explain=true`;
    const told = await request(fixture.port, asked, [], body);
    assert.equal(told.status, silent.status, line);
    assert.match(told.headers.get("server-timing") ?? "", new RegExp(`^${part};dur=`, "u"), asked);
  }
});
