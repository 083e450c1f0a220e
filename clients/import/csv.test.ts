/** Tests the limit of a cell. read-import.slow.test.ts has the forms of tables. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TableReader } from "./csv.ts";

test("A quote that is never closed is reported before the rest of the file fills the memory", () => {
  const reader = new TableReader({ separator: ",", isSpaced: false }, 10);
  assert.equal([...reader.take('a,0123456789\nb,"01234')].length, 1);
  assert.deepEqual([...reader.take("56789")], []);
  assert.throws(() => [...reader.take("\nc,d")], /line 2: a cell is longer than any value/u);
});
