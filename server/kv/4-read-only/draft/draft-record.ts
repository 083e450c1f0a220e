/**
 * A record in an overlay, with its own copy of the key and the value. One command may create
 * 400,000 such records, so they share pooled buffers and equal `RecordNumbers`.
 */

import {
  type ByteRange,
  copyOf,
  copyRange,
  lengthOf,
  RangePool,
  rangeIn,
  textOf,
} from "../../1-store/bytes/byte-range.ts";
import type { PieceNode } from "../../1-store/pieces/piece-node.ts";
import { PiecedValue } from "../../1-store/pieces/pieced-value.ts";
import type { KvRecord } from "../../1-store/records/record.ts";
import type {
  KeyedRecord,
  RecordNumbers,
  StoredRecord,
} from "../../1-store/records/record-store.ts";

const pool = new RangePool();
let lastNumbers: RecordNumbers | undefined;

export abstract class DraftRecord implements StoredRecord {
  readonly #numbers: RecordNumbers;

  constructor(numbers: RecordNumbers) {
    if (lastNumbers === undefined || !areSame(numbers, lastNumbers)) lastNumbers = numbers;
    this.#numbers = lastNumbers;
  }

  abstract get key(): ByteRange;
  abstract get valueBytes(): ByteRange;
  abstract get valueLength(): number;

  get type(): RecordNumbers["type"] {
    return this.#numbers.type;
  }

  get revision(): number {
    return this.#numbers.revision;
  }

  get createRevision(): number {
    return this.#numbers.createRevision;
  }

  get version(): number {
    return this.#numbers.version;
  }

  get lease(): RecordNumbers["lease"] {
    return this.#numbers.lease;
  }

  get expiresAt(): number {
    return this.#numbers.expiresAt;
  }

  get time(): number {
    return this.#numbers.time;
  }

  get principal(): number {
    return this.#numbers.principal;
  }

  copy(): KvRecord {
    const value = textOf(this.valueBytes);
    const { type, revision, createRevision, version, lease, expiresAt } = this;
    const { time, principal } = this;
    return { value, type, revision, createRevision, version, lease, expiresAt, time, principal };
  }

  copyWithKey(): KeyedRecord {
    return { key: textOf(this.key), record: this.copy() };
  }
}

export class CopiedRecord extends DraftRecord {
  readonly #bytes: Buffer;
  readonly #keyAt: number;
  readonly #valueAt: number;
  readonly #end: number;
  readonly #database: number;

  constructor(key: ByteRange, value: ByteRange, numbers: RecordNumbers) {
    super(numbers);
    const { bytes, from, to } = pool.take(lengthOf(key) + lengthOf(value));
    this.#bytes = bytes;
    this.#keyAt = from;
    this.#valueAt = from + lengthOf(key);
    this.#end = to;
    copyRange(key, this.#bytes, this.#keyAt);
    copyRange(value, this.#bytes, this.#valueAt);
    this.#database = key.database ?? 0;
  }

  get key(): ByteRange {
    return rangeIn(this.#database, { bytes: this.#bytes, from: this.#keyAt, to: this.#valueAt });
  }

  get valueBytes(): ByteRange {
    return { bytes: this.#bytes, from: this.#valueAt, to: this.#end };
  }

  get valueLength(): number {
    return this.#end - this.#valueAt;
  }
}

/** Shares the pieces of its value, which never change, with the base store. */
export class PiecedRecord extends DraftRecord {
  readonly key: ByteRange;
  /** The memory of the pieces that the base store lacks, counted like that of a copied value. */
  readonly heldBytes: number;
  readonly #root: PieceNode;

  constructor(key: ByteRange, root: PieceNode, numbers: RecordNumbers, heldBytes: number) {
    super(numbers);
    this.key = copyOf(key);
    this.heldBytes = heldBytes;
    this.#root = root;
  }

  get valueBytes(): ByteRange {
    return new PiecedValue(this.#root);
  }

  get valueLength(): number {
    return this.#root.length;
  }
}

function areSame(one: RecordNumbers, other: RecordNumbers): boolean {
  return (
    one.type === other.type &&
    one.revision === other.revision &&
    one.createRevision === other.createRevision &&
    one.version === other.version &&
    one.lease === other.lease &&
    one.expiresAt === other.expiresAt &&
    one.time === other.time &&
    one.principal === other.principal
  );
}
