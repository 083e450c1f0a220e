import assert from "node:assert/strict";
import { test } from "node:test";
import { inListpack } from "./packed.ts";

/** Returns a listpack with a string of this length, the given size behind it, and the number 0. */
function listpackOf(length: number, size: string): Buffer {
  const parts = ["000000000200f000000000", "78".repeat(length), size, "0001ff"];
  const packed = Buffer.from(parts.join(""), "hex");
  packed.writeUInt32LE(packed.length, 0);
  packed.writeUInt32LE(length, 7);
  return packed;
}

test("the size behind an item is read in the form before Redis 8.8, and in the later one", () => {
  for (const [length, ...sizes] of [
    [122, "7f"],
    [123, "0180"],
    [16_377, "7ffe"],
    [16_378, "00ffff", "7fff"],
    [16_379, "018080"],
    [2_097_146, "00ffffff", "7fffff"],
    [2_097_147, "01808080"],
  ] as const) {
    for (const size of sizes) {
      const [item, ...rest] = inListpack(listpackOf(length, size));
      assert.deepEqual([item?.length, rest], [length, ["0"]], size);
    }
  }
});
