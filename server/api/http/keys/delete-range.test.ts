import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { LIMITS } from "../../../../clients/contract.ts";
import { encodePut } from "../../../kv/index.ts";
import { errorCode, type Fixture, request, startFixture } from "../testing/http-fixture.ts";

let fixture: Fixture;
before(async () => {
  fixture = await startFixture();
});
after(() => fixture.close());

const VALUE = new Uint8Array(0);

async function fill(...keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    const command = encodePut({ key, value: VALUE, type: "text" });
    await new Promise((resolve) => fixture.gateway.submit({ command, forward: true }, resolve));
  }
}

async function del(query: string) {
  const { status, body } = await request(fixture.port, `DELETE /v1/kv?${query}`);
  assert.equal(status, 200, body);
  return JSON.parse(body);
}

test("a range is deleted in one revision, and what is beside it stays", async () => {
  await fill("a", "b/1", "b/2", "c", "d");
  const { revision } = fixture.gateway.reader;
  assert.deepEqual(await del("prefix=b/"), { deleted: 2, revision: revision + 1, more: false });
  assert.deepEqual(await del("prefix=b/"), { deleted: 0, revision: revision + 1, more: false });
  assert.deepEqual(await del("start=c&end=d"), { deleted: 1, revision: revision + 2, more: false });
  assert.equal(fixture.gateway.reader.keyCount, 2);
  assert.equal((await del("all=true")).deleted, 2);
});

test("many keys go in steps, and the answer says whether there are more", async () => {
  await fill(...Array.from({ length: LIMITS.rangeKeysMax + 1 }, (_, at) => `many/${at}`));
  assert.equal((await del("prefix=many/&limit=1")).more, true);
  const rest = await del("prefix=many/");
  assert.deepEqual([rest.deleted, rest.more], [LIMITS.rangeKeysMax, false]);
});

test("all keys are deleted by who says so, and no range under a condition", async () => {
  await fill("kept");
  const cases: readonly (readonly [string, readonly string[]])[] = [
    ["", []],
    ["?prefix=", []],
    ["?start=", []],
    ["?all=false", []],
    ["?prefix=k&start=a", []],
    ["?prefix=k&limit=2001", []],
    ["?prefix=k&prev=true", []],
    ["?prefix=k", ['If-Match: "1"']],
    ["?prefix=k", ["If-None-Match: *"]],
  ];
  for (const [query, headers] of cases) {
    const response = await request(fixture.port, `DELETE /v1/kv${query}`, headers);
    assert.deepEqual([response.status, errorCode(response)], [400, "BAD_REQUEST"], query);
  }
  assert.equal(fixture.gateway.reader.keyCount, 1);
});
