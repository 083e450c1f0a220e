import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { wholeOf } from "../bytes/byte-range.ts";
import { drawHashSecret, hashSecret, keyedHash } from "./keyed-hash.ts";

/**
 * Test vectors from Linux (lib/test_siphash.c): the `hsiphash` of the first 0, 1, 2 and so on of
 * the bytes 0, 1, 2 and so on.
 */
const VECTORS = [
  0x5814c896, 0xe7e864ca, 0xbc4b0e30, 0x01539939, 0x7e059ea6, 0x88e3d89b, 0xa0080b65, 0x9d38d9d6,
  0x577999b1, 0xc839caed, 0xe4fa32cf, 0x959246ee, 0x6b28096c, 0x66dd9cd6, 0x16658a7c, 0xd0257b04,
];

test("the hash is HalfSipHash-1-3, at any offset of the key in its buffer", () => {
  const secret = { low: 0x03020100, high: 0x07060504 };
  const bytes = Buffer.from(Array.from({ length: 40 }, (_, at) => Math.max(at - 3, 0)));
  for (const [length, expected] of VECTORS.entries()) {
    assert.equal(keyedHash({ bytes, from: 3, to: 3 + length }, secret) >>> 0, expected);
  }
});

test("keys that collide under one secret do not collide under another", () => {
  const random = new SeededRandom(1);
  const keys = Array.from({ length: 30_000 }, (_, n) => wholeOf(Buffer.from(`key ${n}`)));
  drawHashSecret(random);
  const known = hashSecret();
  const chosen = keys.filter((key) => (keyedHash(key, known) & 255) === 7);
  drawHashSecret(random);
  const homes = new Set(chosen.map((key) => keyedHash(key, hashSecret()) & 255));
  assert.ok(chosen.length > 80 && homes.size > 60, `${homes.size} homes of ${chosen.length} keys`);
});
