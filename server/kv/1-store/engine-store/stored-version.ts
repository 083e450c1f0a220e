/**
 * A version in an engine (little-endian):
 *
 *      0  type of the value, or cause of the deletion 1
 *      1  1 if the value is separate, 2 if it has pieces 1
 *      2  1 if the value of the previous version is separate 1
 *      3  1 if the lease is an integer above 2^53 1; all other numbers are doubles
 *      4  lanes of its hash 4 + 4   principal 4
 *     16  place among the changes, revision, create revision, version, time, lease, expiry,
 *         revision of the previous version: 8 each
 *     80  the value, or its length 4 if it is separate, or the row of its root (stored-pieces.ts)
 *
 * A long value is a separate entry, so that writes, counts and key lists do not read values, which
 * may come from a disk.
 */

import { assert } from "../../../../raft/index.ts";
import type { Int64 } from "../../../../storage/index.ts";
import { type ByteRange, copyRange, textOf } from "../bytes/byte-range.ts";
import { COPIED_BYTES_MAX } from "../engines/put-immutable.ts";
import type { PieceNode } from "../pieces/piece-node.ts";
import { PiecedValue } from "../pieces/pieced-value.ts";
import type { DeletionCause, KvRecord, ValueType } from "../records/record.ts";
import { deletionCauseOf, isDeletionCode, valueTypeOf } from "../records/record-codec.ts";
import type { KeyedRecord, RecordNumbers } from "../records/record-store.ts";
import type { Version } from "../records/version.ts";
import { keyOfRecord } from "./entry-keys.ts";
import type { StoredPieces } from "./stored-pieces.ts";

const FORM = 1;
const WAS_APART = 2;
const HAS_LONG_LEASE = 3;
const LANE_A = 4;
const LANE_B = 8;
const PRINCIPAL = 12;
const PLACE = 16;
const REVISION = 24;
const CREATE_REVISION = 32;
const VERSION = 40;
const TIME = 48;
const LEASE = 56;
const EXPIRES_AT = 64;
const PREVIOUS_REVISION = 72;
const HEADER_BYTES = 80;

const APART = 1;
const IN_PIECES = 2;

/** Reads a separate value. */
export type ReadValue = (key: ByteRange, revision: number) => Buffer;

export class StoredVersion implements Version {
  readonly bytes: Buffer;
  /** A Buffer is the encoded key of an entry (entry-keys.ts), which is decoded on first use. */
  #key: ByteRange | Buffer;
  readonly #readValue: ReadValue | undefined;
  readonly #pieces: StoredPieces | undefined;
  /** A snapshot asks for the value twice, to write it and to hash it. */
  #apart: ApartValue | undefined;

  /** `key` is the record's key, or the encoded key of its entry. */
  constructor(
    key: ByteRange | Buffer,
    bytes: Buffer,
    readValue?: ReadValue,
    pieces?: StoredPieces,
  ) {
    this.#key = key;
    this.bytes = bytes;
    this.#readValue = readValue;
    this.#pieces = pieces;
  }

  get key(): ByteRange {
    if ("from" in this.#key) return this.#key;
    this.#key = keyOfRecord(this.#key);
    return this.#key;
  }

  /** Returns a copy that stays valid after the next write. */
  toKeep(): StoredVersion {
    return new StoredVersion(this.key, Buffer.from(this.bytes), this.#readValue, this.#pieces);
  }

  get isApart(): boolean {
    return this.bytes[FORM] === APART;
  }

  /** Undefined unless the value has pieces. */
  get root(): PieceNode | undefined {
    if (this.bytes[FORM] !== IN_PIECES) return undefined;
    assert(this.#pieces !== undefined, "the pieces of a value can be read");
    return this.#pieces.rootAt(this.bytes, HEADER_BYTES);
  }

  /** Whether the value of the previous version is separate. */
  get wasApart(): boolean {
    return this.bytes[WAS_APART] === 1;
  }

  /** The size of header and value, even if the value is separate. Pieces count once replaced. */
  get byteCount(): number {
    if (!this.isApart) return this.bytes.length;
    const { from, to } = this.valueBytes;
    return HEADER_BYTES + to - from;
  }

  get isDeletion(): boolean {
    return isDeletionCode(this.#code);
  }

  get type(): ValueType {
    const type = valueTypeOf(this.#code);
    assert(type !== undefined, "a record in an engine has a type");
    return type;
  }

  get cause(): DeletionCause {
    const cause = deletionCauseOf(this.#code);
    assert(cause !== undefined, "a deletion in an engine has a cause");
    return cause;
  }

  /** The position among the changes; 0 for a record of a snapshot. */
  get place(): number {
    return this.bytes.readDoubleLE(PLACE);
  }

  /** The revision of the previous version, which may have been trimmed; 0 for none. */
  get previousRevision(): number {
    return this.bytes.readDoubleLE(PREVIOUS_REVISION);
  }

  get revision(): number {
    return this.bytes.readDoubleLE(REVISION);
  }

  get createRevision(): number {
    return this.bytes.readDoubleLE(CREATE_REVISION);
  }

  get version(): number {
    return this.bytes.readDoubleLE(VERSION);
  }

  get time(): number {
    return this.bytes.readDoubleLE(TIME);
  }

  get principal(): number {
    return this.bytes.readUInt32LE(PRINCIPAL);
  }

  get lease(): Int64 {
    return this.bytes[HAS_LONG_LEASE] === 1
      ? this.bytes.readBigInt64LE(LEASE)
      : this.bytes.readDoubleLE(LEASE);
  }

  get expiresAt(): number {
    return this.bytes.readDoubleLE(EXPIRES_AT);
  }

  get laneA(): number {
    return this.bytes.readInt32LE(LANE_A);
  }

  get laneB(): number {
    return this.bytes.readInt32LE(LANE_B);
  }

  setLanes(a: number, b: number): void {
    this.bytes.writeInt32LE(a, LANE_A);
    this.bytes.writeInt32LE(b, LANE_B);
  }

  get valueBytes(): ByteRange {
    if (this.bytes[FORM] === 0) {
      return { bytes: this.bytes, from: HEADER_BYTES, to: this.bytes.length };
    }
    const { key, revision, root } = this;
    if (root !== undefined) return new PiecedValue(root);
    const read = this.#readValue;
    assert(read !== undefined, "a value that is apart can be read");
    this.#apart ??= new ApartValue(this.bytes.readUInt32LE(HEADER_BYTES), () =>
      read(key, revision),
    );
    return this.#apart;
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

  get #code(): number {
    return this.bytes[0] ?? 0;
  }
}

/** Reads the value only when more than its length is needed. */
class ApartValue implements ByteRange {
  readonly from = 0;
  readonly to: number;
  readonly #read: () => Buffer;
  #bytes: Buffer | undefined;

  constructor(length: number, read: () => Buffer) {
    this.to = length;
    this.#read = read;
  }

  get bytes(): Buffer {
    this.#bytes ??= this.#read();
    return this.#bytes;
  }
}

/** The place of a version among the changes, and the link to the previous version. */
export interface VersionPlaces {
  readonly place: number;
  readonly previousRevision: number;
  readonly wasApart: boolean;
}

/** Returns the entry of a new version without its value. */
export function withoutValue({ bytes }: StoredVersion): Buffer {
  const entry = Buffer.allocUnsafe(HEADER_BYTES + 4);
  bytes.copy(entry, 0, 0, HEADER_BYTES);
  entry[FORM] = APART;
  entry.writeUInt32LE(bytes.length - HEADER_BYTES, HEADER_BYTES);
  return entry;
}

/**
 * `code` is the type of the value, or the cause of the deletion. With `pieces`, `value` is the row
 * of a root. The lanes are set later.
 */
export function newVersion(
  key: ByteRange,
  value: ByteRange,
  code: number,
  numbers: Omit<RecordNumbers, "type">,
  { place, previousRevision, wasApart }: VersionPlaces,
  pieces: StoredPieces | undefined,
): StoredVersion {
  const byteCount = HEADER_BYTES + value.to - value.from;
  const bytes =
    byteCount > COPIED_BYTES_MAX
      ? Buffer.allocUnsafeSlow(byteCount)
      : Buffer.allocUnsafe(byteCount);
  bytes.writeUInt32LE(code, 0);
  if (pieces !== undefined) bytes[FORM] = IN_PIECES;
  bytes[WAS_APART] = wasApart ? 1 : 0;
  bytes.writeUInt32LE(numbers.principal, PRINCIPAL);
  bytes.writeDoubleLE(place, PLACE);
  bytes.writeDoubleLE(numbers.revision, REVISION);
  bytes.writeDoubleLE(numbers.createRevision, CREATE_REVISION);
  bytes.writeDoubleLE(numbers.version, VERSION);
  bytes.writeDoubleLE(numbers.time, TIME);
  if (typeof numbers.lease === "bigint") {
    bytes[HAS_LONG_LEASE] = 1;
    bytes.writeBigInt64LE(numbers.lease, LEASE);
  } else {
    bytes.writeDoubleLE(numbers.lease, LEASE);
  }
  bytes.writeDoubleLE(numbers.expiresAt, EXPIRES_AT);
  bytes.writeDoubleLE(previousRevision, PREVIOUS_REVISION);
  copyRange(value, bytes, HEADER_BYTES);
  return new StoredVersion(key, bytes, undefined, pieces);
}
