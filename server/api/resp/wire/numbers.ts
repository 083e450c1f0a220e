/** Parses the numbers of clients. */
import { type ByteString, parseInteger } from "../../../kv/index.ts";

/** A 64-bit integer in decimal digits. */
export function integer(text: ByteString | undefined): bigint | undefined {
  return text === undefined ? undefined : parseInteger(text);
}

/** The same for positions in a value. Beyond 2^53, all of them are beyond its end. */
export function placeIn(text: ByteString | undefined): number | undefined {
  const value = nearestNumber(text);
  if (value === undefined) return undefined;
  const most = Number.MAX_SAFE_INTEGER;
  return Math.max(-most, Math.min(most, value));
}

/** The same for numbers that must be below 2^53. */
export function safeInteger(text: ByteString | undefined): number | undefined {
  const value = nearestNumber(text);
  return Number.isSafeInteger(value) ? value : undefined;
}

/** Most numbers are short, and need no BigInt. */
function nearestNumber(text: ByteString = ""): number | undefined {
  const value = text.length < 10 ? Number(text) : 0;
  if (String(value | 0) === text) return value;
  return integer(text) === undefined ? undefined : Number(text);
}
