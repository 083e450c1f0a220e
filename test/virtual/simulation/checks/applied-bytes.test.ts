import assert from "node:assert/strict";
import { test } from "node:test";
import { encodePut } from "../../../../server/kv/index.ts";
import { commandEntry } from "../../../../server/kv/testing/entries.ts";
import { AppliedBytes } from "./applied-bytes.ts";

test("a change of an applied entry is found, also if another node applies it afterwards", () => {
  const applied = new AppliedBytes();
  const entry = commandEntry(7, 0, encodePut({ key: "k", value: "v", type: "text" }));
  applied.note(1, entry);
  applied.checkAll();
  applied.note(2, entry);
  entry.data.fill(0);
  applied.note(3, entry);
  assert.throws(() => applied.checkAll(), /entry 7 changed after node 2/u);
});
