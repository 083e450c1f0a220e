/**
 * Austin Appleby's MurmurHash64A, with the seed that Redis uses. A number of 64 bits is two words
 * here, since each step with a bigint allocates one.
 */
import type { ByteString } from "../../../kv/index.ts";

/** Both words are signed, as the bit operators leave them. */
export interface Halves {
  high: number;
  low: number;
}

const SEED = 0xadc83b19;
const MULTIPLIER_HIGH = 0xc6a4a793 | 0;
const MULTIPLIER_LOW = 0x5bd1e995;
/** A shift by 47 bits moves the high word by the rest into the low one. */
const SHIFT = 47 - 32;

function multiply(number: Halves): void {
  const { high, low } = number;
  // A product of 16 and 32 bits is exact in a double.
  const below = Math.floor(((low & 0xffff) * MULTIPLIER_LOW) / 0x10000);
  const carry = Math.floor(((low >>> 16) * MULTIPLIER_LOW + below) / 0x10000);
  number.high = (carry + Math.imul(high, MULTIPLIER_LOW) + Math.imul(low, MULTIPLIER_HIGH)) | 0;
  number.low = Math.imul(low, MULTIPLIER_LOW);
}

function mix(number: Halves): void {
  number.low ^= number.high >>> SHIFT;
}

/** Little-endian, with zeros behind the text. */
function wordAt(text: ByteString, from: number): number {
  let word = 0;
  for (let at = Math.min(from + 4, text.length) - 1; at >= from; at -= 1)
    word = (word << 8) | text.charCodeAt(at);
  return word;
}

export function murmurOf(text: ByteString): Halves {
  const { length } = text;
  const hash = { high: 0, low: length };
  multiply(hash);
  hash.low ^= SEED;
  const block = { high: 0, low: 0 };
  for (let at = 0; at < length; at += 8) {
    block.high = wordAt(text, at + 4);
    block.low = wordAt(text, at);
    if (at + 8 <= length) {
      multiply(block);
      mix(block);
      multiply(block);
    }
    hash.high ^= block.high;
    hash.low ^= block.low;
    multiply(hash);
  }
  mix(hash);
  multiply(hash);
  mix(hash);
  return hash;
}
