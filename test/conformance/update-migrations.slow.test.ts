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
  await assert.rejects(kv.putJson("put", { ...Object('{"a":1}'), b: 2 }), refusal);
  await kv.putJson("word", "ab");
  assert.deepEqual(await kv.updateJson<unknown>("word", (word) => [...String(word)]), ["a", "b"]);
});

test("The content of a JSON string does not become a value of another type", async () => {
  const kv = openKv(":memory:");
  for (const content of ["12345", "1.10", "true", '{"a":1}']) {
    await kv.putJson("k", content);
    const trimmed = kv.update("k", (entry) => String(entry?.value).trim());
    await assert.rejects(trimmed, { code: "INVALID_ARGUMENT", message: /updateJson/u });
    await kv.update("k", (entry) => JSON.stringify(entry?.value));
    await kv.update("k", (entry) => String(entry?.value), { type: "json" });
    assert.deepEqual((await kv.get("k"))?.value, JSON.parse(content));
  }
  await kv.putJson("k", "pending");
  await kv.update("k", () => '{"done":true}');
  assert.deepEqual((await kv.get("k"))?.value, { done: true });
});

test('With json: "text", an update changes the text of a JSON number', async () => {
  const kv = openKv(":memory:", { client: { json: "text" } });
  await kv.putJson("k", 12);
  await kv.update("k", (entry) => `${entry?.value}3`);
  assert.equal((await kv.get("k"))?.value, "123");
});
