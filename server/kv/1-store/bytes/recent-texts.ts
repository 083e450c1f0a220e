/**
 * A cache for the strings of short names that are used repeatedly, such as the keys of a script.
 * A new string costs a call of native code, and a second one when a Map hashes it.
 *
 * Each name has one slot. A collision only costs a new string, so the hash needs no secret.
 */

import type { ByteString } from "../records/record.ts";
import { equalBytes } from "./equal-bytes.ts";

const SLOT_BITS = 11;
const SLOT_BYTES = 64;
const FNV_PRIME = 0x01000193;
/** Makes the highest bits, which choose the slot, depend on the last hashed byte, too. */
const GOLDEN_RATIO = 0x9e3779b1 | 0;

const texts = Array.from({ length: 2 ** SLOT_BITS }, (): ByteString => "");
/** The bytes of the texts, which compare faster than characters. */
const known = Buffer.alloc(texts.length * SLOT_BYTES);

export function recentText(bytes: Buffer, from: number, to: number): ByteString {
  if (to - from > SLOT_BYTES) return bytes.toString("latin1", from, to);
  const slot = Math.imul(hashOf(bytes, from, to), GOLDEN_RATIO) >>> (32 - SLOT_BITS);
  const shift = slot * SLOT_BYTES - from;
  let at = from + equalBytes(bytes, from, known, shift + from, to - from);
  const recent = texts[slot];
  if (at === to && recent?.length === to - from) return recent;
  for (; at < to; at += 1) known[shift + at] = bytes[at] ?? 0;
  const text = bytes.toString("latin1", from, to);
  texts[slot] = text;
  return text;
}

/**
 * Similar names differ near their end, so the hash samples bytes at doubling distances from the
 * end.
 */
function hashOf(bytes: Buffer, from: number, to: number): number {
  let hash = to - from;
  for (let back = 1; back <= to - from; back *= 2) {
    hash = Math.imul(hash ^ (bytes[to - back] ?? 0), FNV_PRIME);
  }
  return hash;
}
