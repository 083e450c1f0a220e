/**
 * The overlay for the heads of collections. Each change of an element writes the head, and the next
 * operation reads the head again, so a changed head is kept decoded.
 */

import { type ByteRange, pooledRangeOf } from "../../1-store/bytes/byte-range.ts";
import { surplusBytesOf } from "../../1-store/records/key-length.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type {
  RecordNumbers,
  RecordView,
  StoredRecord,
  Written,
} from "../../1-store/records/record-store.ts";
import { Collections } from "../../3-execution/collections/collections.ts";
import { hasEnded } from "../../3-execution/collections/due-search.ts";
import type { GroupPlace } from "../../3-execution/collections/name-groups.ts";
import { type Head, headBytes, writeHead } from "../../3-execution/formats/head.ts";
import type { DraftElements } from "./draft-elements.ts";
import { DraftRecord } from "./draft-record.ts";
import { DraftStore } from "./draft-store.ts";

class DecodedHead extends DraftRecord {
  readonly head: Head;
  readonly #key: ByteString;

  constructor(key: ByteString, head: Head, numbers: RecordNumbers) {
    super(numbers);
    this.#key = key;
    const { kind, id, length, bytes, stream, deadlines } = head;
    this.head = { kind, id, length, bytes, stream, deadlines };
  }

  get key(): ByteRange {
    return pooledRangeOf(this.#key);
  }

  get valueBytes(): ByteRange {
    return writeHead(this.head);
  }

  get valueLength(): number {
    return headBytes(this.head);
  }
}

export class DraftHeads extends DraftStore {
  /** The elements of the state. If they are given, a hash whose fields are all due is due. */
  baseElements: RecordView | undefined;

  protected override isDue(record: StoredRecord, now: number): boolean {
    const elements = this.baseElements;
    return elements === undefined ? super.isDue(record, now) : hasEnded(elements, record, now);
  }

  putHead(key: ByteRange, head: Head, written: Written): StoredRecord {
    this.meterChange(key);
    return this.write(key, written, (numbers, text) => new DecodedHead(text, head, numbers));
  }

  /** A head is written with each change of its elements, so its size does not count. */
  protected override meterChange(key: ByteRange): void {
    this.meter.keyChanged(0, surplusBytesOf(key));
  }
}

export class DraftCollections extends Collections {
  readonly #heads: DraftHeads;
  readonly #elements: DraftElements;
  readonly #base: Collections;

  constructor(heads: DraftHeads, elements: DraftElements, base: Collections) {
    super(heads, elements, base.deadlines);
    this.#heads = heads;
    this.#elements = elements;
    this.#base = base;
  }

  override orderOf(group: GroupPlace): readonly string[] {
    return this.#elements.orderOf(group, this.#base);
  }

  override put(key: ByteRange, head: Head, written: Written): StoredRecord {
    return this.#heads.putHead(key, head, written);
  }

  protected override decode(record: StoredRecord): Head {
    return record instanceof DecodedHead ? record.head : super.decode(record);
  }
}
