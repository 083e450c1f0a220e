/**
 * A HyperLogLog as the string that Redis stores. The header has `HYLL`, the encoding, three unused
 * bytes, and a cached count of 8 bytes whose highest bit marks it as stale. Registers follow:
 *
 * - dense: 6 bits each, from the lowest bit of a byte on;
 * - sparse: runs, as `00nnnnnn` or `01nnnnnn nnnnnnnn` for n + 1 zeros, and `1vvvvvnn` for n + 1
 *   registers with the value v + 1.
 */
import type { ByteString } from "../../../kv/index.ts";
import { REGISTER_COUNT, type Registers } from "./registers.ts";

const MAGIC = "HYLL";
const DENSE = 0;
const SPARSE = 1;
const ENCODING_AT = 4;
const COUNT_AT = 8;
const HEADER_BYTES = 16;
const STALE = 0x80;
const DENSE_BYTES = HEADER_BYTES + (REGISTER_COUNT * 6) / 8;
/** The default of `hll-sparse-max-bytes` in Redis. */
const SPARSE_BYTES_MAX = 3_000;
const SHORT_ZEROS_MAX = 64;
const RUN_MAX = 4;
const SPARSE_VALUE_MAX = 32;

export const EMPTY: ByteString = `${MAGIC}\x01${"\0".repeat(11)}\x7f\xff`;

export function isHyperLogLog(value: ByteString): boolean {
  if (value.length < HEADER_BYTES || !value.startsWith(MAGIC)) return false;
  return isDense(value) ? value.length === DENSE_BYTES : value.charCodeAt(ENCODING_AT) === SPARSE;
}

export function isDense(value: ByteString): boolean {
  return value.charCodeAt(ENCODING_AT) === DENSE;
}

export function cachedCount(value: ByteString): bigint | undefined {
  const count = Buffer.from(value.slice(COUNT_AT, HEADER_BYTES), "latin1").readBigInt64LE();
  return count < 0n ? undefined : count;
}

/** Raises a register of a dense value. Returns where its two bytes are, if it was lower. */
export function raiseDense(bytes: Buffer, index: number, rank: number): number | undefined {
  const at = HEADER_BYTES + ((index * 6) >> 3);
  const shift = (index * 6) & 7;
  // The last register has only one byte.
  const length = Math.min(2, DENSE_BYTES - at);
  const both = bytes.readUIntLE(at, length);
  if (rank <= ((both >> shift) & 0x3f)) return undefined;
  bytes.writeUIntLE((both & ~(0x3f << shift)) | (rank << shift), at, length);
  bytes[HEADER_BYTES - 1] = (bytes[HEADER_BYTES - 1] ?? 0) | STALE;
  return at;
}

/** Undefined if the runs of a sparse value do not add up. */
export function decode(value: ByteString): Registers | undefined {
  const registers = new Uint8Array(REGISTER_COUNT);
  const bytes = Buffer.from(value, "latin1");
  let index = 0;
  if (isDense(value)) {
    for (let at = HEADER_BYTES; at < DENSE_BYTES; at += 3) {
      const four = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8) | ((bytes[at + 2] ?? 0) << 16);
      for (let shift = 0; shift < 24; shift += 6) registers[index++] = (four >> shift) & 0x3f;
    }
    return registers;
  }
  for (let at = HEADER_BYTES; at < bytes.length && index <= REGISTER_COUNT; at += 1) {
    const code = bytes[at] ?? 0;
    if (code >= 0x80) {
      for (let left = code & 3; left >= 0; left -= 1) registers[index++] = ((code >> 2) & 0x1f) + 1;
    } else index += 1 + (code < 0x40 ? code : ((code & 0x3f) << 8) | (bytes[++at] ?? 0));
  }
  return index === REGISTER_COUNT ? registers : undefined;
}

/** Returns the value that follows `before`. If it may, it stays sparse as long as it can. */
export function encode(registers: Registers, before: ByteString, mayBeSparse: boolean): ByteString {
  const bytes = Buffer.alloc(DENSE_BYTES);
  bytes.write(before, 0, HEADER_BYTES, "latin1");
  bytes[HEADER_BYTES - 1] = before.charCodeAt(HEADER_BYTES - 1) | STALE;
  const end = mayBeSparse ? writeSparse(registers, bytes) : undefined;
  if (end !== undefined) return bytes.toString("latin1", 0, end);
  bytes[ENCODING_AT] = DENSE;
  for (let at = HEADER_BYTES, index = 0; at < DENSE_BYTES; at += 3) {
    let four = 0;
    for (let shift = 0; shift < 24; shift += 6) four |= (registers[index++] ?? 0) << shift;
    bytes[at] = four;
    bytes[at + 1] = four >> 8;
    bytes[at + 2] = four >> 16;
  }
  return bytes.toString("latin1");
}

/** Returns where the runs end, or undefined if the registers need the dense encoding. */
function writeSparse(registers: Registers, bytes: Buffer): number | undefined {
  let at = HEADER_BYTES;
  for (let index = 0; index < REGISTER_COUNT; ) {
    const value = registers[index] ?? 0;
    const from = index;
    const end = Math.min(REGISTER_COUNT, value === 0 ? REGISTER_COUNT : from + RUN_MAX);
    while (index < end && registers[index] === value) index += 1;
    const more = index - from - 1;
    if (value > 0) bytes[at++] = 0x80 | ((value - 1) << 2) | more;
    else if (more < SHORT_ZEROS_MAX) bytes[at++] = more;
    else at = bytes.writeUInt16BE(0x4000 | more, at);
    if (value > SPARSE_VALUE_MAX || at > SPARSE_BYTES_MAX) return undefined;
  }
  return at;
}
