import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1Of } from "./latin1.ts";

test("bytes of any number and at any place give the same string as in Node.js", () => {
  const bytes = Buffer.from(Array.from({ length: 256 }, (_, at) => (at * 77) % 256));
  for (let length = 0; length < 40; length += 1) {
    for (let at = 0; at + length <= bytes.length; at += 1)
      assert.equal(latin1Of(bytes, at, at + length), bytes.toString("latin1", at, at + length));
  }
});
