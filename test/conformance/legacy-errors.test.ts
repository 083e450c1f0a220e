/** The setting `legacy-errors`, as an operator meets it after an upgrade. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { hasInheritedErrors } from "../../server/api/access/settings.ts";
import { request } from "../../server/api/http/testing/http-fixture.ts";
import { LEVEL_8, LEVEL_9 } from "../../server/kv/testing/levels.ts";
import { closeAll, openFirstAt, store } from "./two-protocols.ts";

beforeEach(() => openFirstAt(LEVEL_8));
afterEach(closeAll);

async function firstWordOfUnknown(): Promise<string | undefined> {
  store.gateway.writeOutcome = { kind: "unknown", reason: "timeout" };
  const reply = await store.redis("INCR n");
  store.gateway.writeOutcome = undefined;
  return reply.split(" ")[0];
}

for (const [legacyErrors, word] of [
  [null, "-UNCERTAIN"],
  [true, "-ERR"],
] as const) {
  test(`legacyErrors: ${legacyErrors} gives ${word}, and ends the advice of doctor`, async () => {
    const { kv, gateway } = store;
    gateway.raiseLevel(LEVEL_9);
    assert.equal((await kv.admin.settings()).legacyErrors, true);
    assert.equal(hasInheritedErrors(gateway.reader.system), true);
    const changed = await kv.admin.changeSettings({ legacyErrors });
    assert.deepEqual(changed, await kv.admin.settings());
    assert.equal(await firstWordOfUnknown(), word);
    assert.equal(hasInheritedErrors(gateway.reader.system), false);
  });
}

test("the settings of level 10 cannot be turned on while a node may not obey them", async () => {
  store.gateway.raiseLevel(LEVEL_9);
  for (const body of ['{"clock":"wall"}', '{"outages":"redis"}', '{"legacyXinfo":true}']) {
    const answer = await request(store.port, "PATCH /v1/cluster/settings", [], body);
    assert.match(answer.body, /"UPGRADING"/u, body);
  }
});

test("the setting cannot be changed while older nodes may remain", async () => {
  const body = '{"legacyErrors":null}';
  const answer = await request(store.port, "PATCH /v1/cluster/settings", [], body);
  assert.match(answer.body, /"UPGRADING"/u);
});
