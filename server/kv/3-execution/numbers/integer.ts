/** 64-bit integers in decimal digits, the format of counters. */
import { type ByteRange, textOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";

const MIN = -(2n ** 63n);
const MAX = 2n ** 63n - 1n;
/** The length of -9223372036854775808. */
const LENGTH_MAX = 20;
const DECIMAL = /^(?:0|-?[1-9]\d*)$/;

export function integerOf(value: ByteRange): bigint | undefined {
  return value.to - value.from > LENGTH_MAX ? undefined : parseInteger(textOf(value));
}

/** Returns undefined for other texts, including those with a plus, a leading zero or a space. */
export function parseInteger(text: ByteString): bigint | undefined {
  // Most numbers are short, and BigInt parses a text slowly.
  const short = text.length < 10 ? Number(text) | 0 : 0;
  if (`${short}` === text) return BigInt(short);
  if (text.length > LENGTH_MAX || !DECIMAL.test(text)) return undefined;
  const integer = BigInt(text);
  return isInRange(integer) ? integer : undefined;
}

export function isInRange(integer: bigint): boolean {
  return integer >= MIN && integer <= MAX;
}
