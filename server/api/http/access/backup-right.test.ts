import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { decodeCommand, encodeSystemWrite } from "../../../kv/index.ts";
import { unmetNeed } from "../../access/needs.ts";
import { type Fixture, request, startFixture } from "../testing/http-fixture.ts";

let fixture: Fixture;
before(async () => {
  fixture = await startFixture();
});
after(() => fixture.close());

function create(grant: object) {
  return request(fixture.port, "POST /v1/tokens", [], JSON.stringify({ name: "job", ...grant }));
}

test("a token for backups makes and reports backups, and does nothing else", async () => {
  assert.equal((await create({ backup: true, admin: true })).status, 400);
  const job = JSON.parse((await create({ backup: true })).body);
  const reader = JSON.parse((await create({ roles: [{ prefix: "", may: ["read"] }] })).body);
  assert.equal(job.backup, true);
  await create({ admin: true });
  await request(fixture.port, "PATCH /v1/cluster/settings", [], '{"tokensRequired":true}');
  const statusOf = async ({ token }: { token: string }, line: string, body: string) =>
    (await request(fixture.port, line, [`Authorization: Bearer ${token}`], body)).status;
  for (const [line, body] of [
    ["GET /v1/backup", ""],
    ["PUT /v1/backups?place=a", '{"failure":"no space left"}'],
  ] as const) {
    assert.equal(await statusOf(job, line, body), 200, line);
    assert.equal(await statusOf(reader, line, body), 403, line);
  }
  for (const [line, body] of [
    ["GET /v1/kv/a", ""],
    ["PUT /v1/kv/a", "1"],
    ["DELETE /v1/backups?place=a", ""],
    ["GET /v1/tokens", ""],
    ["POST /v1/tokens", '{"name":"more","admin":true}'],
    ["PATCH /v1/cluster/settings", '{"tokensRequired":false}'],
  ] as const) {
    assert.equal(await statusOf(job, line, body), 403, line);
  }
});

test("every other change of the system space needs an admin", () => {
  const needOf = (...changes: { name: string; value: string | undefined }[]) => {
    const write = { compares: [], changes: changes.map((each) => ({ ...each, ttlMs: 0 })) };
    return unmetNeed(decodeCommand(encodeSystemWrite(write)), () => false);
  };
  const note = { name: "backup/a", value: "{}" };
  const role = { name: "role/a", value: "[]" };
  assert.equal(needOf(note), "backup");
  assert.equal(needOf(role), "admin");
  assert.equal(needOf(note, role), "admin");
  assert.equal(needOf({ ...note, value: undefined }), "admin");
});
