/** Updates of values that were stored in another form than the update's function expects. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as z from "zod";
import { openKv } from "../../server/node/embed/memory/memory.ts";

test("An update drops a field that its schema has renamed, and keeps an unknown one", async () => {
  const account = z.object({ credit: z.number() });
  const former = z.object({ balance: z.number() });
  const rename = (stored: unknown) => ({ credit: Object(stored).credit ?? Object(stored).balance });
  const schemas = [
    z.preprocess(rename, account),
    z.union([account, former.transform(({ balance }) => ({ credit: balance }))]),
  ];
  for (const schema of schemas) {
    const kv = openKv(":memory:");
    await kv.putJson("accounts/a", { balance: 100, plan: "pro" });
    const accounts = kv.collection("accounts", schema);
    await accounts.update("a", (old) => old && { credit: old.credit - 100 });
    assert.deepEqual((await kv.get("accounts/a"))?.value, { credit: 0, plan: "pro" });
  }
});

test("An update that spreads a JSON text into its characters is refused", async () => {
  const kv = openKv(":memory:");
  const refusal = { code: "INVALID_ARGUMENT", message: /JSON\.parse/u };
  for (const text of ['{"a":1}', '["a","longer","list"]', "{}"]) {
    await kv.putJson("json", text);
    await kv.put("text", text);
    for (const spread of [
      (value: unknown) => ({ ...Object(value), b: 2 }),
      (value: unknown) => ["b", ...String(value)],
    ]) {
      await assert.rejects(kv.updateJson("json", spread), refusal);
      const ofRecord = kv.update("text", (entry) => JSON.stringify(spread(entry?.value)));
      await assert.rejects(ofRecord, refusal);
    }
    const parsed = await kv.updateJson<unknown>("json", (value) => JSON.parse(String(value)));
    assert.deepEqual(parsed, JSON.parse(text));
  }
  await kv.putJson("word", "ab");
  assert.deepEqual(await kv.updateJson<unknown>("word", (word) => [...String(word)]), ["a", "b"]);
});
