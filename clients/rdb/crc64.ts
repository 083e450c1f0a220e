/**
 * The checksum of Redis's snapshots: CRC-64/Jones, reflected. It is computed in two halves of 32
 * bits, because a bigint for each byte would be far slower.
 */
const POLYNOMIAL = 0x95ac9329ac4bc9b5n;

/** Row `n` of 256 has the remainders of a byte that `n` zeros follow, for eight bytes in a step. */
const HIGH = new Int32Array(8 * 256);
const LOW = new Int32Array(8 * 256);
let hasRows = false;

/** Waits for the first checksum, since every command of the command line loads this module. */
function fillRows(): void {
  hasRows = true;
  for (let byte = 0; byte < 256; byte += 1) {
    let rest = BigInt(byte);
    for (let bit = 0; bit < 8; bit += 1) rest = (rest >> 1n) ^ (rest & 1n ? POLYNOMIAL : 0n);
    HIGH[byte] = Number(rest >> 32n);
    LOW[byte] = Number(BigInt.asUintN(32, rest));
  }
  for (let at = 256; at < LOW.length; at += 1) {
    const high = HIGH[at - 256] ?? 0;
    const low = LOW[at - 256] ?? 0;
    LOW[at] = ((low >>> 8) | (high << 24)) ^ (LOW[low & 0xff] ?? 0);
    HIGH[at] = (high >>> 8) ^ (HIGH[low & 0xff] ?? 0);
  }
}

/** V8 would optimize one long loop before it has seen the end, and undo that after each chunk. */
const SLICE_BYTES = 512;

interface Halves {
  high: number;
  low: number;
}

/** `before` is the checksum of the bytes that came before these. */
export function crc64(bytes: Uint8Array, before = 0n): bigint {
  if (!hasRows) fillRows();
  const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const sum = { high: Number(before >> 32n) | 0, low: Number(BigInt.asIntN(32, before)) };
  let at = 0;
  for (; at < bytes.length % 8; at += 1) {
    const index = (sum.low ^ (bytes[at] ?? 0)) & 0xff;
    sum.low = ((sum.low >>> 8) | (sum.high << 24)) ^ (LOW[index] ?? 0);
    sum.high = (sum.high >>> 8) ^ (HIGH[index] ?? 0);
  }
  for (; at < bytes.length; at += SLICE_BYTES)
    addWords(sum, words, at, Math.min(at + SLICE_BYTES, bytes.length));
  return (BigInt(sum.high >>> 0) << 32n) | BigInt(sum.low >>> 0);
}

function addWords(sum: Halves, words: DataView, from: number, to: number): void {
  let { high, low } = sum;
  for (let at = from; at < to; at += 8) {
    const first = low ^ words.getInt32(at, true);
    const second = high ^ words.getInt32(at + 4, true);
    low = remainderOf(LOW, first, 4 * 256) ^ remainderOf(LOW, second, 0);
    high = remainderOf(HIGH, first, 4 * 256) ^ remainderOf(HIGH, second, 0);
  }
  sum.high = high;
  sum.low = low;
}

/** The row of the word's last byte begins at `from`. */
function remainderOf(rows: Int32Array, word: number, from: number): number {
  return (
    (rows[from + 3 * 256 + (word & 0xff)] ?? 0) ^
    (rows[from + 2 * 256 + ((word >>> 8) & 0xff)] ?? 0) ^
    (rows[from + 256 + ((word >>> 16) & 0xff)] ?? 0) ^
    (rows[from + (word >>> 24)] ?? 0)
  );
}
