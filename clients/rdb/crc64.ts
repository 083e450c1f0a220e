/**
 * The checksum of Redis's snapshots: CRC-64/Jones, reflected. It is computed in two halves of 32
 * bits, because a bigint for each byte would be far slower.
 */
const POLYNOMIAL = 0x95ac9329ac4bc9b5n;

const REMAINDERS = Array.from({ length: 256 }, (_, byte) => {
  let rest = BigInt(byte);
  for (let bit = 0; bit < 8; bit += 1) rest = (rest >> 1n) ^ (rest & 1n ? POLYNOMIAL : 0n);
  return rest;
});
const HIGH = Int32Array.from(REMAINDERS, (rest) => Number(rest >> 32n));
const LOW = Int32Array.from(REMAINDERS, (rest) => Number(BigInt.asUintN(32, rest)));

/** `before` is the checksum of the bytes that came before these. */
export function crc64(bytes: Uint8Array, before = 0n): bigint {
  let high = Number(before >> 32n) | 0;
  let low = Number(BigInt.asIntN(32, before));
  for (let at = 0; at < bytes.length; at += 1) {
    const index = (low ^ (bytes[at] ?? 0)) & 0xff;
    low = ((low >>> 8) | (high << 24)) ^ (LOW[index] ?? 0);
    high = (high >>> 8) ^ (HIGH[index] ?? 0);
  }
  return (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0);
}
