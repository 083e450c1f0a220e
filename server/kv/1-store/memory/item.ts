/**
 * One version of a record, or a deletion, in a chunk (little-endian):
 *
 *      0  type of the value or cause of the deletion 1   flags 1
 *      2  length of the key 2   length of the value 4
 *      8  the low 32 bits of revision, create revision, version and time
 *     24  their high 16 bits
 *     32  position of the previous version 4   of the next version 4   slot of the key 4
 *     44  lanes of its hash 4 + 4   principal 4
 *     56  lease 8   expiry 8, if the flags say so
 *         the key, then the value, then up to seven bytes to the next multiple of eight
 *
 * A value that would take much of a chunk has a separate buffer, or a tree of pieces, that belongs
 * to the chunk.
 *
 * - Only the links of an item ever change.
 * - An `Item` object is a view that must be used at once and not be kept.
 */

import { assert } from "../../../../raft/index.ts";
import { type Int64, int64At, setInt64 } from "../../../../storage/index.ts";
import { type ByteRange, copyRange, textOf, wholeOf } from "../bytes/byte-range.ts";
import { copyWords, knownWordsOf } from "../bytes/words.ts";
import { assertIntact } from "../hashes/version-hash.ts";
import { PiecedValue } from "../pieces/pieced-value.ts";
import { SharedValue } from "../pieces/shared-value.ts";
import type { ByteString, DeletionCause, KvRecord, ValueType } from "../records/record.ts";
import { deletionCauseOf, isDeletionCode, valueTypeOf } from "../records/record-codec.ts";
import type { KeyedRecord, RecordNumbers, StoredRecord } from "../records/record-store.ts";
import { type Chunk, type Chunks, positionOf, UNIT_BYTES } from "./chunk.ts";
import type { TreeOfItem } from "./replaced-pieces.ts";

const FLAGS = 1;
const KEY_LENGTH = 2;
const VALUE_LENGTH = 4;
/** The offsets of the low 32 bits. The high 16 bits follow at HIGH_BITS, in the same order. */
const REVISION = 8;
const CREATE_REVISION = 12;
const VERSION = 16;
const TIME = 20;
const HIGH_BITS = 24;
const PREVIOUS = 32;
const NEXT = 36;
const SLOT = 40;
const LANE_A = 44;
const LANE_B = 48;
const PRINCIPAL = 52;
const HEADER_BYTES = 56;
const LEASE = 56;
const EXPIRES_AT = 64;
const DEADLINE_BYTES = 16;
/** Beyond this length, native code copies faster. */
const WORDWISE_BYTES_MAX = 256;
const TWO_32 = 2 ** 32;
const TWO_48 = 2 ** 48;

const IS_DEAD = 1;
const IS_DELETION = 2;
const IS_LONG = 4;
const HAS_DEADLINE = 8;
/** The high bits of the flags contain the distance to the last milestone. */
const DISTANCE_SHIFT = 4;
const OTHER_FLAGS = 2 ** DISTANCE_SHIFT - 1;

export class Item implements StoredRecord {
  readonly chunk: Chunk;
  readonly offset: number;

  constructor(chunk: Chunk, offset: number) {
    this.chunk = chunk;
    this.offset = offset;
  }

  get position(): number {
    return positionOf(this.chunk, this.offset);
  }

  /** The size in the chunk, including padding. */
  get byteCount(): number {
    return itemBytes(flagsOf(this), this.keyLength, this.valueLength);
  }

  get keyLength(): number {
    return this.chunk.view.getUint16(this.offset + KEY_LENGTH, true);
  }

  get valueLength(): number {
    return this.chunk.view.getUint32(this.offset + VALUE_LENGTH, true);
  }

  /** Whether the item cannot be reached any more. */
  get isDead(): boolean {
    return (flagsOf(this) & IS_DEAD) !== 0;
  }

  /** Whether the value has a separate buffer. */
  get isLong(): boolean {
    return (flagsOf(this) & IS_LONG) !== 0;
  }

  get isDeletion(): boolean {
    return (flagsOf(this) & IS_DELETION) !== 0;
  }

  get type(): ValueType {
    const type = valueTypeOf(this.chunk.view.getUint8(this.offset));
    assert(type !== undefined, "a record in memory has a type");
    return type;
  }

  get cause(): DeletionCause {
    const cause = deletionCauseOf(this.chunk.view.getUint8(this.offset));
    assert(cause !== undefined, "a deletion in memory has a cause");
    return cause;
  }

  get revision(): number {
    return uint48At(this.chunk.view, this.offset, REVISION);
  }

  get createRevision(): number {
    return uint48At(this.chunk.view, this.offset, CREATE_REVISION);
  }

  get version(): number {
    return uint48At(this.chunk.view, this.offset, VERSION);
  }

  get time(): number {
    return uint48At(this.chunk.view, this.offset, TIME);
  }

  get principal(): number {
    return this.chunk.view.getUint32(this.offset + PRINCIPAL, true);
  }

  get lease(): Int64 {
    return this.hasDeadline ? int64At(this.chunk.view, this.offset + LEASE) : 0;
  }

  get expiresAt(): number {
    return this.hasDeadline ? this.chunk.view.getFloat64(this.offset + EXPIRES_AT, true) : 0;
  }

  get key(): ByteRange {
    const from = keyOffsetOf(this);
    return { bytes: this.chunk.bytes, from, to: from + this.keyLength };
  }

  get valueBytes(): ByteRange {
    const { bytes } = this.chunk;
    if (this.isLong) {
      const value = this.chunk.longValueAt(this.offset);
      return "root" in value ? new PiecedValue(value.root) : wholeOf(value);
    }
    const from = keyOffsetOf(this) + this.keyLength;
    return { bytes, from, to: from + this.valueLength };
  }

  /** Undefined unless the value has pieces. */
  get tree(): TreeOfItem | undefined {
    const value = this.isLong ? this.chunk.longValueAt(this.offset) : undefined;
    return value !== undefined && "root" in value ? value : undefined;
  }

  copy(): KvRecord {
    const { valueBytes } = this;
    if (!(valueBytes instanceof PiecedValue)) return this.#copyWith(textOf(valueBytes));
    return this.#copyWith(new SharedValue(valueBytes.root));
  }

  /** Key and value are next to each other, so one call of native code creates both strings. */
  copyWithKey(): KeyedRecord {
    if (this.isLong) return { key: textOf(this.key), record: this.copy() };
    const { bytes, from, to } = this.key;
    const both = textOf({ bytes, from, to: to + this.valueLength });
    return { key: both.slice(0, to - from), record: this.#copyWith(both.slice(to - from)) };
  }

  /** The position of the previous version of this key; 0 if there is none that can be read. */
  get previous(): number {
    return this.chunk.view.getInt32(this.offset + PREVIOUS, true);
  }

  set previous(position: number) {
    this.chunk.view.setInt32(this.offset + PREVIOUS, position, true);
  }

  /** The position of the next version of this key; 0 for none. */
  get next(): number {
    return this.chunk.view.getInt32(this.offset + NEXT, true);
  }

  set next(position: number) {
    this.chunk.view.setInt32(this.offset + NEXT, position, true);
  }

  /** The distance to the last milestone of this key; 0 for a milestone (see milestones.ts). */
  get distance(): number {
    return flagsOf(this) >>> DISTANCE_SHIFT;
  }

  set distance(versions: number) {
    const flags = (flagsOf(this) & OTHER_FLAGS) | (versions << DISTANCE_SHIFT);
    this.chunk.view.setUint8(this.offset + FLAGS, flags);
  }

  get slot(): number {
    return this.chunk.view.getInt32(this.offset + SLOT, true);
  }

  set slot(slot: number) {
    this.chunk.view.setInt32(this.offset + SLOT, slot, true);
  }

  get laneA(): number {
    return this.chunk.view.getInt32(this.offset + LANE_A, true);
  }

  get laneB(): number {
    return this.chunk.view.getInt32(this.offset + LANE_B, true);
  }

  setLanes(a: number, b: number): void {
    this.chunk.view.setInt32(this.offset + LANE_A, a, true);
    this.chunk.view.setInt32(this.offset + LANE_B, b, true);
  }

  /** Marks the item as dead, and frees its long value. */
  die(): void {
    assert(!this.isDead, "a version is let go of once");
    this.chunk.dead += this.byteCount;
    this.chunk.view.setUint8(this.offset + FLAGS, flagsOf(this) | IS_DEAD);
    if (this.isLong) this.chunk.dropLong(this.offset);
  }

  /** Returns the copy that replaces this item. */
  moveTo(chunk: Chunk): Item {
    const { byteCount, offset } = this;
    const { bytes } = this.chunk;
    const moved = new Item(chunk, chunk.extend(byteCount));
    copyRange({ bytes, from: offset, to: offset + byteCount }, chunk.bytes, moved.offset);
    if (this.isLong) chunk.keepLong(moved.offset, this.chunk.longValueAt(offset));
    this.die();
    return moved;
  }

  #copyWith(value: ByteString | SharedValue): KvRecord {
    const { type, revision, createRevision, version, lease, expiresAt, time, principal } = this;
    return { value, type, revision, createRevision, version, lease, expiresAt, time, principal };
  }

  /** Whether the record has an expiry or a lease. */
  get hasDeadline(): boolean {
    return (flagsOf(this) & HAS_DEADLINE) !== 0;
  }
}

/**
 * `flagsOf` and `keyOffsetOf` are plain functions: a private getter calls V8's runtime on each use.
 */
function flagsOf({ chunk, offset }: Item): number {
  return chunk.view.getUint8(offset + FLAGS);
}

function keyOffsetOf(item: Item): number {
  return item.offset + HEADER_BYTES + (item.hasDeadline ? DEADLINE_BYTES : 0);
}

/** The numbers that records and deletions have in common. */
type Times = Omit<RecordNumbers, "type">;

/** Provides the chunk for the next item. */
export interface ItemSpace {
  readonly longValueBytes: number;
  chunkFor(byteCount: number): Chunk;
}

/**
 * `code` is the type of the value, or the cause of the deletion. The caller sets slot, links and
 * lanes.
 */
export function writeItem(
  space: ItemSpace,
  key: ByteRange,
  value: ByteRange,
  code: number,
  times: Times,
): Item {
  const { lease, expiresAt } = times;
  const keyLength = key.to - key.from;
  const valueLength = value.to - value.from;
  let flags = 1 << DISTANCE_SHIFT;
  if (isDeletionCode(code)) flags |= IS_DELETION;
  if (valueLength > space.longValueBytes) flags |= IS_LONG;
  if (lease !== 0 || expiresAt !== 0) flags |= HAS_DEADLINE;
  const byteCount = itemBytes(flags, keyLength, valueLength);
  const chunk = space.chunkFor(byteCount);
  const offset = chunk.extend(byteCount);
  const { view } = chunk;
  view.setUint8(offset + FLAGS, flags);
  view.setUint16(offset + KEY_LENGTH, keyLength, true);
  writeNumbers(view, offset, code, valueLength, times);
  view.setInt32(offset + PREVIOUS, 0, true);
  view.setInt32(offset + NEXT, 0, true);
  let keyOffset = offset + HEADER_BYTES;
  if ((flags & HAS_DEADLINE) !== 0) {
    setInt64(view, offset + LEASE, lease);
    view.setFloat64(offset + EXPIRES_AT, expiresAt, true);
    keyOffset += DEADLINE_BYTES;
  }
  copyInto(chunk, keyOffset, key);
  if ((flags & IS_LONG) === 0) copyInto(chunk, keyOffset + keyLength, value);
  else chunk.keepLong(offset, value instanceof PiecedValue ? { root: value.root } : copyOf(value));
  return new Item(chunk, offset);
}

function copyInto(chunk: Chunk, at: number, source: ByteRange): void {
  const { from, to } = source;
  const words = to - from > WORDWISE_BYTES_MAX ? undefined : knownWordsOf(source.bytes);
  if (words === undefined) copyRange(source, chunk.bytes, at);
  else copyWords(words, from, to, chunk.view, at);
}

function writeNumbers(
  view: DataView,
  offset: number,
  code: number,
  valueLength: number,
  { revision, createRevision, version, time, principal }: Times,
): void {
  view.setUint8(offset, code);
  view.setUint32(offset + VALUE_LENGTH, valueLength, true);
  setUint48(view, offset, REVISION, revision);
  setUint48(view, offset, CREATE_REVISION, createRevision);
  setUint48(view, offset, VERSION, version);
  setUint48(view, offset, TIME, time);
  view.setUint32(offset + PRINCIPAL, principal, true);
}

/** The 16 high bits of each number are stored after all low ones. */
function highOf(field: number): number {
  return HIGH_BITS + ((field - REVISION) >> 1);
}

function uint48At(view: DataView, offset: number, field: number): number {
  const low = view.getUint32(offset + field, true);
  const high = view.getUint16(offset + highOf(field), true);
  return high === 0 ? low : low + high * TWO_32;
}

function isUint48(value: number): boolean {
  return Number.isInteger(value) && value >= 0 && value < TWO_48;
}

function setUint48(view: DataView, offset: number, field: number, value: number): void {
  const low = value >>> 0;
  assert(low === value || isUint48(value), "what an item counts is whole and below 2^48");
  view.setUint32(offset + field, low, true);
  view.setUint16(offset + highOf(field), (value / TWO_32) | 0, true);
}

function copyOf({ bytes, from, to }: ByteRange): Buffer {
  const copy = Buffer.allocUnsafeSlow(to - from);
  bytes.copy(copy, 0, from, to);
  return copy;
}

function itemBytes(flags: number, keyLength: number, valueLength: number): number {
  const deadlineBytes = (flags & HAS_DEADLINE) === 0 ? 0 : DEADLINE_BYTES;
  const besideKey = (flags & IS_LONG) === 0 ? valueLength : 0;
  const byteCount = HEADER_BYTES + deadlineBytes + keyLength + besideKey;
  return (byteCount + UNIT_BYTES - 1) & -UNIT_BYTES;
}

/** Copies a chunk for an image. Living items are hashed again; dead ones lose key and value. */
export function copyItems(chunk: Chunk, copy: Buffer): void {
  chunk.bytes.copy(copy, 0, 0, chunk.used);
  for (let offset = 0; offset < chunk.used; ) {
    const item = new Item(chunk, offset);
    offset += item.byteCount;
    if (!item.isDead) assertIntact(item);
    else for (let at = keyOffsetOf(item); at < offset; at += 1) copy[at] = 0;
  }
}

/** Visits the items of a chunk that are the current record of their key. */
export function visitRecords(chunk: Chunk, visit: (record: Item) => void): void {
  for (let offset = 0; offset < chunk.used; ) {
    const item = new Item(chunk, offset);
    if (!item.isDead && !item.isDeletion && item.next === 0) visit(item);
    offset += item.byteCount;
  }
}

/** Returns all items in no particular order. Throws if a chunk is inconsistent. */
export function* allItems(chunks: Chunks): IterableIterator<Item> {
  for (const chunk of chunks.all) {
    if (chunk === undefined) continue;
    let dead = 0;
    let long = 0;
    let offset = 0;
    while (offset < chunk.used) {
      const item = new Item(chunk, offset);
      yield item;
      offset += item.byteCount;
      if (item.isDead) dead += item.byteCount;
      else if (item.isLong) long += 1;
    }
    assert(offset === chunk.used && dead === chunk.dead, "items stand without a gap");
    assert(long === chunk.longCount, "a long value is kept as long as its item");
  }
}
