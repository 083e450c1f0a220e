/** Parses the numbers of clients. */
import { type ByteString, parseInteger } from "../../../kv/index.ts";

/** A 64-bit integer in decimal digits. */
export function integer(text: ByteString | undefined): bigint | undefined {
  return text === undefined ? undefined : parseInteger(text);
}

/** Parses a position in a value. Rounding beyond 2^53 is harmless: no value is that long. */
export function placeIn(text: ByteString | undefined): number | undefined {
  const value = nearestNumber(text);
  if (value === undefined) return undefined;
  const most = Number.MAX_SAFE_INTEGER;
  return Math.max(-most, Math.min(most, value));
}

/** Parses an integer that must be below 2^53. */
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
