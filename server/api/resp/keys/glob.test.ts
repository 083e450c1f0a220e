import assert from "node:assert/strict";
import { test } from "node:test";
import { matches } from "./glob.ts";

test("a pattern with a long class costs no more for each text", () => {
  const pattern = `*[${"x".repeat(300_000)}c-e]b`;
  const before = process.cpuUsage().user;
  for (let left = 200; left > 0; left -= 1) assert(!matches(pattern, "aaaaaaaaaa"));
  const usedMs = (process.cpuUsage().user - before) / 1_000;
  assert(usedMs < 300, `${usedMs} ms`);
  for (const [text, isMatch] of [
    ["adb", true],
    ["xb", true],
    ["afb", false],
    ["b", false],
  ] as const) {
    assert.equal(matches(pattern, text), isMatch, text);
    assert.equal(matches(pattern.replace("[", "[^"), text), text === "afb", text);
  }
  assert(matches("[^a-c]", "d"));
});
