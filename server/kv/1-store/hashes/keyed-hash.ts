/**
 * The hash for hash tables: HalfSipHash-1-3 (Aumasson and Bernstein, 2012), which Linux uses for
 * its tables, too. Without its eight secret random bytes, nobody can find keys with equal hashes or
 * equal low bits, so users cannot slow down a node with colliding keys.
 *
 * - Hashes leave the process only in the node's own image, and do not affect a table's contents.
 * - A table always uses the secret with which it was created.
 */
import { randomBytes } from "node:crypto";
import type { Random } from "../../../../raft/index.ts";
import type { ByteRange } from "../bytes/byte-range.ts";
import { knownWordsOf } from "../bytes/words.ts";

export interface HashSecret {
  readonly low: number;
  readonly high: number;
}

const drawn = randomBytes(8);
let secret: HashSecret = { low: drawn.readInt32LE(0), high: drawn.readInt32LE(4) };

/** Returns the secret for a new table. */
export function hashSecret(): HashSecret {
  return secret;
}

/** Draws the secret for new tables from `random`, so that a simulated run can be repeated. */
export function drawHashSecret(random: Random): void {
  secret = { low: random.below(2 ** 32) | 0, high: random.below(2 ** 32) | 0 };
}

/** Continues with the secret of an image, so that a key needs one hash for all tables. */
export function adoptHashSecret(low: number, high: number): HashSecret {
  if (low !== secret.low || high !== secret.high) secret = { low: low | 0, high: high | 0 };
  return secret;
}

const CONSTANT_2 = 0x6c796765;
const CONSTANT_3 = 0x74656462;
const CLOSING_ROUNDS = 3;

/** Never returns 0, which marks a free place in a table. */
export function keyedHash({ bytes, from, to }: ByteRange, { low, high }: HashSecret): number {
  let v0 = low;
  let v1 = high;
  let v2 = low ^ CONSTANT_2;
  let v3 = high ^ CONSTANT_3;
  const words = knownWordsOf(bytes);
  const length = to - from;
  const lastAt = to - (length & 3);
  const end = lastAt + 4 * (1 + CLOSING_ROUNDS);
  for (let at = from; at < end; at += 4) {
    let word = 0;
    if (at < lastAt) {
      word =
        words?.getInt32(at, true) ??
        (bytes[at] ?? 0) |
          ((bytes[at + 1] ?? 0) << 8) |
          ((bytes[at + 2] ?? 0) << 16) |
          ((bytes[at + 3] ?? 0) << 24);
    } else if (at === lastAt) {
      word = length << 24;
      if (at < to) word |= bytes[at] ?? 0;
      if (at + 1 < to) word |= (bytes[at + 1] ?? 0) << 8;
      if (at + 2 < to) word |= (bytes[at + 2] ?? 0) << 16;
    } else if (at === lastAt + 4) {
      v2 ^= 0xff;
    }
    v3 ^= word;
    v0 = (v0 + v1) | 0;
    v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
    v0 = (v0 << 16) | (v0 >>> 16);
    v2 = (v2 + v3) | 0;
    v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
    v0 = (v0 + v3) | 0;
    v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
    v2 = (v2 + v1) | 0;
    v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
    v2 = (v2 << 16) | (v2 >>> 16);
    v0 ^= word;
  }
  const hash = v1 ^ v3;
  return hash === 0 ? 1 : hash;
}
