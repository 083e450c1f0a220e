/**
 * Big-endian numbers for heads and the keys of elements, where byte order must be numeric order.
 * Buffer's own methods check their arguments, and take several times as long.
 */
const TWO_32 = 2 ** 32;

export function uint32At(bytes: Buffer, at: number): number {
  const high = ((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16);
  return (high | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0)) >>> 0;
}

export function uint48At(bytes: Buffer, at: number): number {
  const high = ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0);
  const low = uint32At(bytes, at + 2);
  // V8 would box the result of the multiplication.
  return high === 0 ? low : high * TWO_32 + low;
}

export function setUint32(bytes: Buffer, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

export function setUint48(bytes: Buffer, at: number, value: number): void {
  if (value >>> 0 !== value) bytes.writeUIntBE(value, at, 6);
  else {
    bytes[at] = 0;
    bytes[at + 1] = 0;
    setUint32(bytes, at + 2, value);
  }
}
