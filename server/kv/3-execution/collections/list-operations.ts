/**
 * Executes the operations on lists (2-commands/command/list-operation.ts). An item is stored like
 * the field of a hash, with its place as the name (place.ts).
 */

import { assert } from "../../../../raft/index.ts";
import {
  type ByteRange,
  isSameKey,
  lengthOf,
  pooledCopyOf,
  textOf,
} from "../../1-store/bytes/byte-range.ts";
import type { StoredRecord } from "../../1-store/records/record-store.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import type {
  InsertItemOperation,
  ListEnd,
  MoveItemOperation,
  PushOperation,
  RemoveItemsOperation,
  SetItemOperation,
  TrimOperation,
} from "../../2-commands/command/list-operation.ts";
import type { OperationResult, Refused } from "../../2-commands/results/result.ts";
import { keyByName, nameInKey, rangeOfCollection } from "../formats/element-key.ts";
import { type ChangingHead, type Head, newHead } from "../formats/head.ts";
import { FIRST_PLACE, placeBetween, placeBeyond } from "../formats/place.ts";
import type { Allowance } from "../limits/allowance.ts";
import type { Moment } from "../limits/moment.ts";
import { keptElement } from "../limits/result-room.ts";
import type { Collections, KeyStores } from "./collections.ts";
import { itemAt } from "./picked.ts";
import { visitEqual } from "./searching.ts";
import { trimmingOf } from "./trimming.ts";

function refused(reason: Refused["reason"]): Refused {
  return { kind: "refused", reason, at: 0 };
}

export class ListOperations {
  readonly #keys: KeyStores;
  readonly #collections: Collections;
  readonly #allowance: Allowance;
  /** The revision of the current operation. */
  #revision = 0;

  constructor(keys: KeyStores, allowance: Allowance) {
    this.#keys = keys;
    this.#collections = keys.collections;
    this.#allowance = allowance;
  }

  /** Begins an operation on the list that was found, or on a new one. */
  begin(found: ChangingHead | undefined, revision: number): ChangingHead {
    this.#revision = revision;
    return found ?? newHead("list", revision);
  }

  push(
    { key, end, values, onlyExisting }: PushOperation<ByteRange>,
    head: ChangingHead,
    revision: number,
    moment: Moment,
  ): OperationResult {
    const created = head.length === 0 && onlyExisting ? 0 : values.length;
    if (created > 0) {
      this.#append(head, end, values);
      this.#save(key, head, revision, moment);
    }
    return { kind: "changed", length: head.length, created, changed: 0 };
  }

  move(
    { key, from, to, end }: MoveItemOperation<ByteRange>,
    source: ChangingHead,
    revision: number,
    moment: Moment,
  ): OperationResult {
    const outermost = this.#outermost(source, from);
    if (outermost === undefined) {
      return { kind: "elements", length: 0, count: 0, items: [], isMore: false };
    }
    const allowance = this.#allowance;
    if (!allowance.canTell) return refused("too-large");
    const value = pooledCopyOf(outermost.valueBytes);
    allowance.answerBytes -= lengthOf(value);
    allowance.writtenBytes -= lengthOf(value);
    this.#remove(source, pooledCopyOf(nameInKey(outermost.key)));
    if (isSameKey(key, to)) {
      this.#append(source, end, [value]);
      this.#save(key, source, revision, moment);
    } else {
      this.#save(key, source, revision, moment);
      const target = this.#collections.open(to) ?? newHead("list", revision);
      this.#append(target, end, [value]);
      this.#save(to, target, revision, moment);
    }
    const items = [keptElement({ name: "", value: textOf(value), score: 0 })];
    return { kind: "elements", length: source.length, count: 1, items, isMore: false };
  }

  set(
    { key, rank, value }: SetItemOperation<ByteRange>,
    head: ChangingHead,
    revision: number,
    moment: Moment,
  ): OperationResult {
    const record = this.#itemAt(head, rank < 0 ? head.length + rank : rank);
    if (record === undefined) return refused("out-of-range");
    const itemKey = pooledCopyOf(record.key);
    head.bytes += value.to - value.from - (record.valueBytes.to - record.valueBytes.from);
    this.#collections.putElement(itemKey, value, false);
    this.#allowance.elements -= 1;
    this.#save(key, head, revision, moment);
    return { kind: "changed", length: head.length, created: 0, changed: 1 };
  }

  insert(
    { key, pivot, value, isBefore }: InsertItemOperation<ByteRange>,
    head: ChangingHead,
    revision: number,
    moment: Moment,
  ): OperationResult {
    let rank = -1;
    const isCompared = this.#visitEqual(head, pivot, false, (_place, at) => {
      rank = at;
      return false;
    });
    if (rank === -1) {
      if (!isCompared) return refused("too-many-keys");
      return { kind: "changed", length: head.length, created: 0, changed: 0 };
    }
    const place = this.#placeAt(head, isBefore ? rank : rank + 1, isBefore);
    if (place === undefined) return refused("no-room");
    this.#put(head, place, value);
    this.#save(key, head, revision, moment);
    return { kind: "changed", length: head.length, created: 1, changed: 0 };
  }

  /** Returns a free place before the item with this rank, or after the last item. */
  #placeAt(head: Head, rank: number, isNearAfter: boolean): ByteRange | undefined {
    const [before, after] = [rank - 1, rank].map((at) => {
      const record = at < 0 ? undefined : this.#itemAt(head, at);
      return record === undefined ? undefined : pooledCopyOf(nameInKey(record.key));
    });
    if (before !== undefined && after !== undefined) {
      return placeBetween(before, after, isNearAfter);
    }
    if (before !== undefined) return placeBeyond(before, true);
    return after === undefined ? FIRST_PLACE : placeBeyond(after, false);
  }

  removeEqual(
    { key, value, count }: RemoveItemsOperation<ByteRange>,
    head: ChangingHead,
    revision: number,
    moment: Moment,
  ): OperationResult {
    const wanted = count === 0 ? Number.POSITIVE_INFINITY : Math.abs(count);
    const most = Math.min(wanted, this.#allowance.removable);
    const places: ByteRange[] = [];
    let isMore = false;
    const isCompared = this.#visitEqual(head, value, count < 0, (place) => {
      isMore = places.length === most;
      if (!isMore) places.push(pooledCopyOf(place));
      return !isMore && places.length < wanted;
    });
    // Only "remove all" is done in parts: a retry with the same count would remove too many.
    const isOver = isCompared || places.length === wanted;
    const isPart = count === 0 && !this.#allowance.isWhole;
    if (isMore ? !isPart : !isOver) return refused("too-many-keys");
    for (const place of places) this.#remove(head, place);
    if (places.length > 0) this.#save(key, head, revision, moment);
    return { kind: "elements", length: head.length, count: places.length, items: [], isMore };
  }

  trim(
    operation: TrimOperation<ByteRange>,
    head: ChangingHead,
    revision: number,
    moment: Moment,
  ): OperationResult {
    const { key } = operation;
    const trimming = trimmingOf(this.#collections, head, operation, this.#allowance.limits);
    if (trimming === undefined) return refused("too-many-keys");
    const { from, to, removed, isMoving } = trimming;
    this.#collections.elements.expect?.(isMoving ? to - from : removed);
    if (isMoving) this.#keepOnly(head, from, to);
    else {
      const places = [...this.#placesAt(head, to, head.length), ...this.#placesAt(head, 0, from)];
      for (const place of places) this.#remove(head, place);
    }
    if (removed > 0) this.#save(key, head, revision, moment);
    return { kind: "elements", length: head.length, count: removed, items: [], isMore: false };
  }

  /**
   * Moves the items with ranks from `from` to `to` (exclusive) to a new collection. The other items
   * become leftovers for later entries to remove, so their number does not matter.
   */
  #keepOnly(head: ChangingHead, from: number, to: number): void {
    const values = this.#keysAt(head, from, to).map((key) => {
      const value = this.#collections.elements.find(key)?.valueBytes;
      assert(value !== undefined, "an item that remains exists");
      this.#allowance.writtenBytes -= value.to - value.from;
      return pooledCopyOf(value);
    });
    this.#collections.leave(head);
    head.length = 0;
    head.bytes = 0;
    this.#append(head, "last", values);
  }

  // ---- Items -----------------------------------------------------------------------------------

  /** Returns copies of the keys with ranks from `from` to `to` (exclusive). */
  #keysAt(head: Head, from: number, to: number): readonly ByteRange[] {
    const start = from < to ? this.#itemAt(head, from) : undefined;
    if (start === undefined) return [];
    const keys: ByteRange[] = [];
    const range = { ...rangeOfCollection(head.id, "name"), start: pooledCopyOf(start.key) };
    this.#collections.elements.scan(range, ({ key }) => {
      keys.push(pooledCopyOf(key));
      return keys.length < to - from;
    });
    return keys;
  }

  #placesAt(head: Head, from: number, to: number): readonly ByteRange[] {
    return this.#keysAt(head, from, to).map(nameInKey);
  }

  /** Visits the items with this value. Returns whether all items were compared. */
  #visitEqual(
    head: Head,
    value: ByteRange,
    reverse: boolean,
    visit: (place: ByteRange, rank: number) => boolean,
  ): boolean {
    const allowance = this.#allowance;
    const most = allowance.comparable;
    const { elements } = this.#collections;
    const compared = visitEqual(elements, head, { value, reverse, most }, visit);
    allowance.compared -= compared;
    return compared === head.length;
  }

  #itemAt(head: Head, rank: number): StoredRecord | undefined {
    return itemAt(this.#collections.elements, head, rank);
  }

  #outermost(head: Head, end: ListEnd): StoredRecord | undefined {
    return this.#itemAt(head, end === "first" ? 0 : head.length - 1);
  }

  #append(head: ChangingHead, end: ListEnd, values: readonly ByteRange[]): void {
    const isBehind = end === "last";
    const outermost = this.#outermost(head, end);
    let place = outermost === undefined ? undefined : pooledCopyOf(nameInKey(outermost.key));
    for (const value of values) {
      place = place === undefined ? FIRST_PLACE : placeBeyond(place, isBehind);
      this.#put(head, place, value);
    }
  }

  #put(head: ChangingHead, place: ByteRange, value: ByteRange): void {
    // A list that was just emptied gets a new id, too: only ids of this revision are surely unused.
    if (head.length === 0) head.id = this.#collections.newId(this.#revision);
    const key = keyByName(head.id, place);
    this.#collections.putElement(key, value, false, true);
    head.length += 1;
    head.bytes += recordBytes(key.to - key.from, value.to - value.from);
    this.#allowance.elements -= 1;
  }

  /** The item must exist. */
  #remove(head: ChangingHead, place: ByteRange): void {
    const key = keyByName(head.id, place);
    this.#collections.elements.chargeFind?.();
    head.length -= 1;
    head.bytes -= this.#collections.removeElement(key);
    this.#allowance.elements -= 1;
  }

  // ---- Heads -----------------------------------------------------------------------------------

  #save(key: ByteRange, head: ChangingHead, revision: number, moment: Moment): void {
    const { wallMs: time, author: principal } = moment;
    const { expiresAt } = head;
    if (head.length > 0) {
      const written = { type: "binary", revision, lease: 0, expiresAt, time, principal } as const;
      this.#collections.save(key, head, written);
    } else if (this.#collections.find(key) !== undefined) {
      this.#collections.remove(key, revision, { cause: "write", time, principal });
    }
    this.#keys.records.advance(revision);
  }
}
