import assert from "node:assert/strict";
import { test } from "node:test";
import { sizeBytes, sizeText } from "./size.ts";

test("a size is a number of bytes, or a number with a binary unit", () => {
  const sizes = ["0", "65536", "64KiB", "16 MiB", "1.5MiB", "2GiB", "1TiB"].map(sizeBytes);
  assert.deepEqual(sizes, [0, 2 ** 16, 2 ** 16, 2 ** 24, 3 * 2 ** 19, 2 ** 31, 2 ** 40]);
  assert.deepEqual([1_000, 3 * 2 ** 19, 2 ** 31].map(sizeText), ["1000", "1536KiB", "2GiB"]);
});

test("an ambiguous unit, a part of a byte and an inexact number are no sizes", () => {
  for (const text of ["", "MiB", "50MB", "50m", "1.5", "-1", "1e3", "9000TiB", "1constructor"]) {
    assert.equal(sizeBytes(text), undefined, text);
  }
});
