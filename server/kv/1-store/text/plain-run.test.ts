import assert from "node:assert/strict";
import { test } from "node:test";
import { plainRunEnd } from "./plain-run.ts";

const LENGTH = 11;

test("a run ends at each byte that is not plain, at any position", () => {
  const text = new Uint8Array(LENGTH);
  const view = new DataView(text.buffer);
  for (let byte = 0; byte < 256; byte += 1) {
    const isPlain = byte >= 0x20 && byte !== 0x22 && byte !== 0x5c;
    for (let at = 0; at < LENGTH; at += 1) {
      // The filler bytes have codes close to those of the special characters, so a wrong bit trick
      // would most likely confuse them.
      for (const others of [0x20, 0x21, 0x23, 0x5b, 0x5d, 0x7f, 0x80, 0xff]) {
        text.fill(others);
        text[at] = byte;
        const found = plainRunEnd(view, 0, LENGTH);
        assert.equal(found, isPlain ? LENGTH : at, `${byte} at ${at} among ${others}`);
      }
    }
  }
});
