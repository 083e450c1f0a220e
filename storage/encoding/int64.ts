/**
 * A 64-bit integer that a client chose, such as the id of a lease: a number as long as that is
 * exact, and a bigint beyond. So equal integers are equal with `===` and as keys of a map, and `<`
 * compares both forms.
 */
export type Int64 = number | bigint;

const TWO_32 = 2 ** 32;
/** From this high word on, an integer is above 2^53 - 1. */
const UNSAFE_HIGH = 2 ** 21;

export function int64Of(value: bigint): Int64 {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value;
}

/** Returns the next higher integer. */
export function nextInt64(value: Int64): Int64 {
  return int64Of(BigInt(value) + 1n);
}

/** Reads eight bytes, little-endian. */
export function int64At(view: DataView, offset: number): Int64 {
  const high = view.getUint32(offset + 4, true);
  if (high >= UNSAFE_HIGH) return int64Of(view.getBigInt64(offset, true));
  const low = view.getUint32(offset, true);
  return high === 0 ? low : high * TWO_32 + low;
}

export function setInt64(view: DataView, offset: number, value: Int64): void {
  if (typeof value === "bigint" || value < 0) {
    view.setBigInt64(offset, BigInt(value), true);
    return;
  }
  view.setUint32(offset, value, true);
  view.setUint32(offset + 4, value / TWO_32, true);
}

/**
 * Writes an integer that is not negative so that the bytes sort like the integers. The one after
 * the highest can be written, too, as the end of a range.
 */
export function writeSorted(bytes: Buffer, value: Int64, offset: number): void {
  if (typeof value === "bigint") {
    bytes.writeBigUInt64BE(value, offset);
    return;
  }
  bytes.writeUInt32BE(Math.floor(value / TWO_32), offset);
  bytes.writeUInt32BE(value % TWO_32, offset + 4);
}

export function sortedAt(bytes: Buffer, offset: number): Int64 {
  const high = bytes.readUInt32BE(offset);
  if (high >= UNSAFE_HIGH) return int64Of(bytes.readBigInt64BE(offset));
  return high * TWO_32 + bytes.readUInt32BE(offset + 4);
}
