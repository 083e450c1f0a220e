/**
 * A cell is one record in a page (leaf.ts). Numbers without a size are varints:
 *
 *     length of the whole key | length of the body | the key without the page's prefix | body
 *     body:  flags 1 | revision | [create revision | version] | hash 2 or 8 | value
 *
 * - The first version of a key has neither a create revision nor a version.
 * - A record with a short value keeps only 16 bits of its hash. The hash is computed again when the
 *   record leaves the state's sum, and these bits then detect damage.
 * - Cells move with their hash, and each snapshot checks all records against the state's sum.
 */
import { assert } from "../../../../raft/index.ts";
import {
  type ByteRange,
  copyRange,
  lengthOf,
  newRange,
  textOf,
  wholeOf,
} from "../bytes/byte-range.ts";
import { HashSum, type Summing } from "../hashes/hash-sum.ts";
import { hashParts } from "../hashes/state-hash.ts";
import type { KvRecord, ValueType } from "../records/record.ts";
import { valueTypeCode, valueTypeOf } from "../records/record-codec.ts";
import type { KeyedRecord, RecordNumbers, StoredRecord } from "../records/record-store.ts";
import { varintAt, varintBytes, varintEnd, writeVarint } from "./varint.ts";

const TYPE_BITS = 3;
const HAS_WHOLE_HASH = 4;
/**
 * The high bits of the flags hold the size of the revisions and the version, so that reads can skip
 * them.
 */
const NUMBERS_SHIFT = 3;
const LANE_BYTES = 4;
const CHECK_BYTES = 2;
const SHORT_VALUE_BYTES = 48;
/** A longer value has a buffer of its own, and is not copied with its page. */
const INLINE_VALUE_BYTES = 4_096;

/** Scratch space for hashing one record; its sum is not used. */
const hash = new HashSum();

/** Returns the offset of the key's suffix in the cell at `at`. Both lengths are below 2^14. */
export function suffixAt(page: Buffer, at: number): number {
  const second = at + 1 + ((page[at] ?? 0) >> 7);
  return second + 1 + ((page[second] ?? 0) >> 7);
}

/** `varintAt` for at most two bytes. At the offset of a cell, this is the length of its key. */
export function lengthAt(page: Buffer, at: number): number {
  const low = page[at] ?? 0;
  return low < 0x80 ? low : low - 0x80 + ((page[at + 1] ?? 0) << 7);
}

function bodyBytesAt(page: Buffer, at: number): number {
  return lengthAt(page, at + 1 + ((page[at] ?? 0) >> 7));
}

/** Returns the size that the cell at `at` would have with its whole key. */
export function plainBytesAt(page: Buffer, at: number): number {
  return suffixAt(page, at) - at + lengthAt(page, at) + bodyBytesAt(page, at);
}

function hashIn(page: Buffer, bodyAt: number): number {
  return bodyAt + 1 + ((page[bodyAt] ?? 0) >> NUMBERS_SHIFT);
}

function hasWholeHash(page: Buffer, bodyAt: number): boolean {
  return ((page[bodyAt] ?? 0) & HAS_WHOLE_HASH) !== 0;
}

/** A record that is about to be written. */
export class NewCell {
  readonly key: ByteRange;
  readonly value: ByteRange;
  readonly isLong: boolean;
  /** The size with the whole key. */
  readonly plainBytes: number;
  readonly laneA: number;
  readonly laneB: number;
  readonly #numbers: RecordNumbers;
  readonly #flags: number;
  readonly #bodyBytes: number;

  constructor(key: ByteRange, value: ByteRange, numbers: RecordNumbers) {
    const { type, revision, createRevision, version } = numbers;
    const isFirst = version === 1 && createRevision === revision;
    const isShort = lengthOf(value) <= SHORT_VALUE_BYTES;
    this.key = key;
    this.value = value;
    this.isLong = lengthOf(value) > INLINE_VALUE_BYTES;
    this.#numbers = numbers;
    let numberBytes = varintBytes(revision);
    if (!isFirst) numberBytes += varintBytes(createRevision) + varintBytes(version);
    this.#flags =
      valueTypeCode(type) | (isShort ? 0 : HAS_WHOLE_HASH) | (numberBytes << NUMBERS_SHIFT);
    let body = 1 + numberBytes + (isShort ? CHECK_BYTES : 2 * LANE_BYTES);
    if (!this.isLong) body += lengthOf(value);
    this.#bodyBytes = body;
    this.plainBytes = varintBytes(lengthOf(key)) + varintBytes(body) + lengthOf(key) + body;
    hashParts(hash, key, value, numbers);
    this.laneA = hash.itemA;
    this.laneB = hash.itemB;
  }

  write(page: Buffer, offset: number, prefixLength: number): void {
    const { bytes, from, to } = this.key;
    const { revision, createRevision, version } = this.#numbers;
    let at = writeVarint(page, writeVarint(page, offset, to - from), this.#bodyBytes);
    copyRange({ bytes, from: from + prefixLength, to }, page, at);
    at += to - from - prefixLength;
    page[at] = this.#flags;
    const hashAt = hashIn(page, at);
    at = writeVarint(page, at + 1, revision);
    if (at < hashAt) at = writeVarint(page, writeVarint(page, at, createRevision), version);
    if ((this.#flags & HAS_WHOLE_HASH) === 0) {
      page[at++] = this.laneA;
      page[at++] = this.laneA >>> 8;
    } else at = page.writeInt32LE(this.laneB, page.writeInt32LE(this.laneA, at));
    if (!this.isLong) copyRange(this.value, page, at);
  }
}

/** A record that is read from its page. */
export class Cell implements StoredRecord {
  readonly #page: Buffer;
  readonly #offset: number;
  readonly #prefixLength: number;
  readonly #bodyAt: number;
  readonly #longValue: Buffer | undefined;
  #key: ByteRange | undefined;

  constructor(page: Buffer, offset: number, prefixLength: number, longValue: Buffer | undefined) {
    this.#page = page;
    this.#offset = offset;
    this.#prefixLength = prefixLength;
    this.#bodyAt = suffixAt(page, offset) + lengthAt(page, offset) - prefixLength;
    this.#longValue = longValue;
  }

  get valueBytes(): ByteRange {
    if (this.#longValue !== undefined) return wholeOf(this.#longValue);
    const bytes = this.#page;
    const at = this.#bodyAt;
    const from = hashIn(bytes, at) + (hasWholeHash(bytes, at) ? 2 * LANE_BYTES : CHECK_BYTES);
    return { bytes, from, to: at + bodyBytesAt(bytes, this.#offset) };
  }

  get revision(): number {
    return varintAt(this.#page, this.#bodyAt + 1);
  }

  get createRevision(): number {
    const at = varintEnd(this.#page, this.#bodyAt + 1);
    return at < hashIn(this.#page, this.#bodyAt) ? varintAt(this.#page, at) : this.revision;
  }

  get version(): number {
    const page = this.#page;
    const at = varintEnd(page, this.#bodyAt + 1);
    return at < hashIn(page, this.#bodyAt) ? varintAt(page, varintEnd(page, at)) : 1;
  }

  get lease(): number {
    return 0;
  }

  get expiresAt(): number {
    return 0;
  }

  get time(): number {
    return 0;
  }

  get principal(): number {
    return 0;
  }

  get isDeletion(): boolean {
    return false;
  }

  get type(): ValueType {
    const type = valueTypeOf((this.#page[this.#bodyAt] ?? 0) & TYPE_BITS);
    assert(type !== undefined, "a record in memory has a type");
    return type;
  }

  get key(): ByteRange {
    this.#key ??= keyAt(this.#page, this.#offset, this.#prefixLength);
    return this.#key;
  }

  copy(): KvRecord {
    const value = textOf(this.valueBytes);
    const { type, revision, createRevision, version } = this;
    const { lease, expiresAt, time, principal } = this;
    return { value, type, revision, createRevision, version, lease, expiresAt, time, principal };
  }

  copyWithKey(): KeyedRecord {
    return { key: textOf(this.key), record: this.copy() };
  }

  /**
   * `key` is the record's own key. The caller has it already, which saves joining prefix and
   * suffix.
   */
  subtractFrom(sum: Summing, key: ByteRange): void {
    const page = this.#page;
    const at = hashIn(page, this.#bodyAt);
    if (hasWholeHash(page, this.#bodyAt)) {
      sum.addHashed(-page.readInt32LE(at), -page.readInt32LE(at + LANE_BYTES));
      return;
    }
    hashParts(hash, key, this.valueBytes, this);
    assert((hash.itemA & 0xffff) === page.readUInt16LE(at), "a version is what was written");
    sum.addHashed(-hash.itemA, -hash.itemB);
  }
}

/** Returns the whole key of the cell at `offset`. The prefix is at the end of the page. */
export function keyAt(page: Buffer, offset: number, prefixLength: number): ByteRange {
  const key = newRange(lengthAt(page, offset));
  const { bytes, from, to } = key;
  const end = page.length;
  let put = from;
  for (let at = end - prefixLength; at < end; at += 1) bytes[put++] = page[at] ?? 0;
  for (let at = suffixAt(page, offset); put < to; at += 1) bytes[put++] = page[at] ?? 0;
  return key;
}
