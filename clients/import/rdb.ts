/**
 * Reads the strings in a Redis snapshot, which comes from `redis-cli --rdb FILE` or a server.
 *
 * - Lists, hashes and other types are errors, because skipped ones might not be noticed in time,
 *   unless the caller wants only the strings.
 * - A key ends at its wall-clock time, as in a Redis that loads the file.
 * - The checksum and whatever follows it come last, so no record is certain before the end.
 */
import { wallTimeMs } from "../clock.ts";
import { crc64 } from "./crc64.ts";
import { passOver } from "./rdb-values.ts";
import {
  invalid,
  type LeftOut,
  ONE_DATABASE,
  type SnapshotSelection,
  STRINGS_ALONE,
  TAKE_SNAPSHOT,
} from "./record.ts";

export interface RedisString {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly ttlMs: number | undefined;
}

const STRING = 0;
const FUNCTION = 0xf5;
const IDLE = 0xf8;
const FREQUENCY = 0xf9;
const AUX = 0xfa;
const SIZES = 0xfb;
const ENDS_AT_MS = 0xfc;
const ENDS_AT_S = 0xfd;
const DATABASE = 0xfe;
const END = 0xff;
/** Value types are at most this number; higher codes have other meanings. */
const TYPE_LAST = 0x7f;
/** The number of keys in each slot of a cluster, since Redis 8. */
const SLOT_SIZES = 0xf4;
/** The type numbers of lists, sets, sorted sets, hashes and streams, in all their encodings. */
const KINDS: ReadonlyMap<string, readonly number[]> = new Map([
  ["list", [1, 10, 14, 18]],
  ["set", [2, 11, 20]],
  ["sorted set", [3, 5, 12, 17]],
  ["hash", [4, 9, 13, 16, 22, 23, 24, 25]],
  ["stream", [15, 19, 21, 26, 27]],
]);

const HEADER_BYTES = 9;
const CHECKSUM_BYTES = 8;
/** Earlier versions of the format have no checksum. */
const CHECKSUM_VERSION = 5;
/** `redis-cli --rdb -` leaves the mark that ended the transfer. Other tools add padding. */
const HARMLESS_END = /^(?:[0-9a-f]{40})?[\s\0]*$/u;
const REST_BYTES_MAX = 1024 * 1024;
/** LZF makes this many bytes of one at most. */
const PACKING_MAX = 88;
const APPEND_ONLY = `so the snapshot in it has old values; ${TAKE_SNAPSHOT}`;
const DAMAGED = "the snapshot is damaged";
const text = new TextDecoder();

/** Returns the strings in a file that begins with REDIS, and why each other key is left out. */
export function* stringsIn(
  file: Uint8Array,
  { stringsOnly = false, database: wanted }: SnapshotSelection,
): Generator<RedisString | LeftOut, void, undefined> {
  const reader = new Reader(file);
  const version = Number(text.decode(reader.take(HEADER_BYTES)).slice("REDIS".length));
  if (!(version > 0)) invalid(DAMAGED);
  let database: number | undefined;
  let endsAtMs: number | undefined;
  let found = false;
  for (let operation = reader.byte(); operation !== END; operation = reader.byte()) {
    if (operation === DATABASE) {
      const next = reader.length();
      if (database !== undefined && wanted === undefined) {
        invalid(`it has keys of the databases ${database} and ${next}, ${ONE_DATABASE}`);
      }
      database = next;
      found ||= next === wanted;
    } else if (operation === ENDS_AT_MS) endsAtMs = reader.whole(8);
    else if (operation === ENDS_AT_S) endsAtMs = reader.whole(4) * 1_000;
    else if (operation > TYPE_LAST) passOverNote(operation, reader);
    else {
      const key = reader.string();
      const ttlMs = endsAtMs === undefined ? undefined : endsAtMs - wallTimeMs();
      endsAtMs = undefined;
      const isExpired = ttlMs !== undefined && ttlMs <= 0;
      const isWanted = wanted === undefined || database === wanted;
      if (operation === STRING) {
        const value = reader.string();
        if (isWanted) yield isExpired ? "expired" : { key, value, ttlMs };
        continue;
      }
      if (isWanted && !isExpired && !stringsOnly) refuseKind(operation, key);
      passOver(operation, reader);
      if (isWanted) yield isExpired ? "expired" : "other";
    }
  }
  if (version >= CHECKSUM_VERSION) checkSum(reader);
  checkRest(reader.unread);
  if (wanted !== undefined && !found) invalid(`it has no keys in database ${wanted}`);
}

/** Passes over a part of the file that is neither a key nor its expiry. */
function passOverNote(operation: number, reader: Reader): void {
  if (operation === AUX) {
    const [name, value] = [text.decode(reader.string()), text.decode(reader.string())];
    // Since Redis 7, the later writes are in other files, so this one looks complete.
    if (name === "aof-base" && value === "1") {
      invalid(`this is the base of an append-only log of Redis, ${APPEND_ONLY}`);
    }
  } else if (operation === FREQUENCY) reader.take(1);
  else if (operation === IDLE) reader.length();
  else if (operation === FUNCTION) reader.string();
  else if (operation === SIZES || operation === SLOT_SIZES) {
    for (let count = operation === SIZES ? 2 : 3; count > 0; count -= 1) reader.length();
  } else invalid("the snapshot contains data of a module, or of a newer Redis");
}

/** A server with `rdbchecksum no` writes zeros. */
function checkSum(reader: Reader): void {
  const covered = reader.read;
  const stored = reader
    .take(CHECKSUM_BYTES)
    .reduceRight((sum, byte) => sum * 256n + BigInt(byte), 0n);
  if (stored !== 0n && stored !== crc64(covered)) invalid(`${DAMAGED}: its checksum is wrong`);
}

function checkRest(rest: Uint8Array): void {
  const begin = text.decode(rest.subarray(0, REST_BYTES_MAX));
  if (/^(?:\*\d|#TS:)/u.test(begin)) invalid(`this is an append-only log of Redis, ${APPEND_ONLY}`);
  if (rest.length > REST_BYTES_MAX || !HARMLESS_END.test(begin)) {
    invalid("there is other data after the end of the snapshot; import one file at a time");
  }
}

function refuseKind(type: number, key: Uint8Array): never {
  const [kind = "value of a module"] = [...KINDS].find(([, types]) => types.includes(type)) ?? [];
  return invalid(`${text.decode(key)} is a ${kind}, ${STRINGS_ALONE}`);
}

class Reader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get read(): Uint8Array {
    return this.#bytes.subarray(0, this.#at);
  }

  get unread(): Uint8Array {
    return this.#bytes.subarray(this.#at);
  }

  take(length: number): Uint8Array {
    const end = this.#at + length;
    if (end > this.#bytes.length) invalid("the snapshot is incomplete");
    const taken = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return taken;
  }

  byte(): number {
    return this.take(1)[0] ?? 0;
  }

  /** Reads a little-endian integer. */
  whole(length: number): number {
    return this.take(length).reduceRight((sum, byte) => sum * 256 + byte, 0);
  }

  length(): number {
    const [length, isEncoded] = this.#lengthOrEncoding();
    return isEncoded ? invalid(DAMAGED) : length;
  }

  string(): Uint8Array {
    const [length, isEncoded] = this.#lengthOrEncoding();
    if (!isEncoded) return this.take(length);
    if (length <= 2) return this.#digits(2 ** length);
    if (length > 3) return invalid(DAMAGED);
    const [packedLength, fullLength] = [this.length(), this.length()];
    return unpacked(this.take(packedLength), fullLength);
  }

  /** The upper two bits determine the encoding. If both are set, it is a special kind of string. */
  #lengthOrEncoding(): readonly [value: number, isEncoded: boolean] {
    const first = this.byte();
    const low = first & 0x3f;
    if (first < 0x40) return [low, false];
    if (first < 0x80) return [low * 256 + this.byte(), false];
    if (first >= 0xc0) return [low, true];
    if (first > 0x81) invalid(DAMAGED);
    const bytes = this.take(first === 0x81 ? 8 : 4);
    return [bytes.reduce((sum, byte) => sum * 256 + byte, 0), false];
  }

  /** Reads a string that is stored as a signed integer. */
  #digits(length: number): Uint8Array {
    const value = this.whole(length);
    const isNegative = value >= 2 ** (8 * length - 1);
    return new TextEncoder().encode(String(isNegative ? value - 2 ** (8 * length) : value));
  }
}

/** Unpacks LZF: bytes that are copied unchanged, and references to earlier output. */
function unpacked(packed: Uint8Array, length: number): Uint8Array {
  if (length > packed.length * PACKING_MAX) invalid(DAMAGED);
  const full = new Uint8Array(length);
  let [from, to] = [0, 0];
  const next = () => packed[from++] ?? invalid(DAMAGED);
  while (from < packed.length) {
    const control = next();
    if (control < 0x20) {
      if (to + control >= length || from + control >= packed.length) invalid(DAMAGED);
      full.set(packed.subarray(from, from + control + 1), to);
      from += control + 1;
      to += control + 1;
      continue;
    }
    let count = control >> 5;
    if (count === 7) count += next();
    let source = to - ((control & 0x1f) << 8) - next() - 1;
    if (source < 0 || to + count + 2 > length) invalid(DAMAGED);
    // The copied range may overlap the bytes that were just written.
    for (count += 2; count > 0; count -= 1) full[to++] = full[source++] ?? 0;
  }
  return to === length ? full : invalid(DAMAGED);
}
