import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { SeededRandom } from "../../../../raft/index.ts";
import { rangeOf } from "../bytes/byte-range.ts";
import { checksumOf } from "./record-codec.ts";

test("the checksum of any bytes equals the native CRC-32 of their latin1 string", () => {
  const random = new SeededRandom(11);
  for (let length = 0; length < 300; length += 1) {
    for (const below of [128, 256]) {
      for (let i = 0; i < 8; i += 1) {
        const bytes = Array.from({ length }, () => random.below(below));
        const value = Buffer.from(bytes).toString("latin1");
        assert.equal(checksumOf(rangeOf(value)), crc32(value) | 0, JSON.stringify(value));
      }
    }
  }
});
