/**
 * Deletes, copies, renames and sets the expiry of whole collections. These operations change heads;
 * only a copy also writes elements.
 */

import { type ByteRange, copyOf, isSameKey } from "../../1-store/bytes/byte-range.ts";
import { keysToRemove } from "../../1-store/records/keys-to-remove.ts";
import {
  countByScan,
  type KeyRange,
  type RecordView,
  type Removal,
  type StoredRecord,
} from "../../1-store/records/record-store.ts";
import { bytesOfRecord } from "../../1-store/records/version.ts";
import type { CopyOperation } from "../../2-commands/command/operation.ts";
import type { OperationResult } from "../../2-commands/results/result.ts";
import { type CollectionId, keyBehind, rangeOfCollection, withId } from "../formats/element-key.ts";
import { type Head, headIn } from "../formats/head.ts";
import { rangesOfStream } from "../formats/stream-key.ts";
import type { Collections, KeyStores } from "./collections.ts";

/** A copy works in batches: a scan must not write, and a collection may not fit into memory. */
const BATCH_BYTES = 256 * 1024;

/** The fields that every write of a command has. */
interface Stamp {
  readonly revision: number;
  readonly time: number;
  readonly principal: number;
}

export class WholeKeys {
  readonly #keys: KeyStores;
  readonly #collections: Collections;

  constructor(keys: KeyStores) {
    this.#keys = keys;
    this.#collections = keys.collections;
  }

  /** Removes the collection of a key, if it has one. */
  remove(key: ByteRange, revision: number, by: Removal): boolean {
    if (this.#collections.find(key) === undefined) return false;
    this.#collections.drop(key, revision, by);
    this.#keys.records.advance(revision);
    return true;
  }

  /** Returns how many collections were removed, and whether the range has more. */
  removeRange(
    { start, end }: KeyRange,
    { limit, weightMax }: { readonly limit: number; readonly weightMax: number },
    revision: number,
    by: Removal,
  ): { readonly deleted: number; readonly isMore: boolean } {
    const { keys, isMore } = keysToRemove(
      this.#collections.heads,
      { start, end },
      limit,
      weightMax,
    );
    for (const key of keys) this.remove(key, revision, by);
    return { deleted: keys.length, isMore };
  }

  /** Changes when a collection expires. */
  touch(head: StoredRecord, expiresAt: number, stamp: Stamp): void {
    const { heads } = this.#collections;
    const key = copyOf(head.key);
    const value = copyOf(head.valueBytes);
    heads.put(key, value, { type: "binary", lease: 0, expiresAt, isTouch: true, ...stamp });
    this.#keys.records.advance(stamp.revision);
  }

  /** The source must hold a collection, and the caller has checked that `to` may be replaced. */
  copy(
    { kind, key, to }: CopyOperation<ByteRange>,
    source: StoredRecord,
    stamp: Stamp,
    renaming: Removal,
  ): OperationResult {
    const { revision, ...author } = stamp;
    const { expiresAt } = source;
    const { records } = this.#keys;
    const head = headIn(source.valueBytes);
    const by: Removal = { cause: "write", ...author };
    if (isSameKey(key, to)) {
      const { createRevision, version } = source;
      return { kind: "put", revision: records.revision, createRevision, version };
    }
    if (!this.remove(to, revision, by) && records.find(to) !== undefined) {
      records.remove(to, revision, by);
    }
    if (kind === "rename") this.#collections.remove(key, revision, renaming);
    const id = kind === "rename" ? head.id : this.#copyElements(head, revision);
    const written = { revision, lease: 0, expiresAt, ...author };
    const copied = this.#collections.put(to, { ...head, id }, { type: "binary", ...written });
    records.advance(revision);
    const { createRevision, version } = copied;
    return { kind: "put", revision, createRevision, version };
  }

  #copyElements(from: Head, revision: number): CollectionId {
    const { elements } = this.#collections;
    elements.expect?.(from.length);
    const id = this.#collections.newId(revision);
    const ranges = rangesOf(elements, from);
    // Charge for all visits before the first change: the meter's counts are part of the log's
    // meaning.
    if (elements.unmetered !== undefined) for (const range of ranges) countByScan(elements, range);
    for (const range of ranges) {
      let rest: KeyRange | undefined = range;
      while (rest !== undefined) rest = this.#copyBatch(rest, id);
    }
    return id;
  }

  /** Returns the rest of the range, if there is one. */
  #copyBatch(range: KeyRange, id: CollectionId): KeyRange | undefined {
    const { elements } = this.#collections;
    const copies: { readonly key: ByteRange; value: ByteRange; isLong: boolean }[] = [];
    let bytes = 0;
    let rest: KeyRange | undefined;
    (elements.unmetered ?? elements).scan(range, ({ key, valueBytes, type }) => {
      copies.push({ key: withId(key, id), value: copyOf(valueBytes), isLong: type === "text" });
      bytes += bytesOfRecord({ key, valueBytes });
      if (bytes >= BATCH_BYTES) rest = { start: keyBehind(key), end: range.end };
      return rest === undefined;
    });
    for (const { key, value, isLong } of copies) this.#collections.putElement(key, value, isLong);
    return rest;
  }
}

/** Returns the ranges of a collection's records, without the leftovers of a stream's groups. */
function rangesOf(elements: RecordView, head: Head): readonly KeyRange[] {
  return head.stream === undefined
    ? [rangeOfCollection(head.id)]
    : rangesOfStream(elements, head.id, head.stream);
}
