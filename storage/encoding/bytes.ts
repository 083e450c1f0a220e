/**
 * Little-endian integers at fixed positions. Integers of eight bytes must be safe (below 2^53); a
 * larger one is malformed, never rounded.
 */
import { assert } from "../../raft/index.ts";
import { MalformedError } from "../errors.ts";

const TWO_TO_32 = 0x1_0000_0000;
const HIGH_WORD_LIMIT = 0x20_0000;

/** Returns the same memory as a Buffer, without a copy. */
export function asBuffer(bytes: Uint8Array): Buffer {
  if (bytes instanceof Buffer) return bytes;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** DataView compiles to single loads and stores, which matters for ten million integers. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

export function putUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

export function putUint64(bytes: Uint8Array, at: number, value: number): void {
  assert(Number.isSafeInteger(value) && value >= 0, "a stored integer is safe and not negative");
  const high = Math.floor(value / TWO_TO_32);
  putUint32(bytes, at, value - high * TWO_TO_32);
  putUint32(bytes, at + 4, high);
}

/** The caller must have checked that the bytes exist. */
export function getUint8(bytes: Uint8Array, at: number): number {
  return bytes[at] ?? 0;
}

export function getUint16(bytes: Uint8Array, at: number): number {
  return getUint8(bytes, at) | (getUint8(bytes, at + 1) << 8);
}

export function getUint32(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
  return (low | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24)) >>> 0;
}

export function getUint64(bytes: Uint8Array, at: number): number {
  const high = getUint32(bytes, at + 4);
  if (high >= HIGH_WORD_LIMIT) throw new MalformedError("an integer is above 2^53");
  return getUint32(bytes, at) + high * TWO_TO_32;
}
