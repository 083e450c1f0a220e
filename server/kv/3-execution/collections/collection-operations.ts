/**
 * Executes the operations on collections (2-commands/command/collection-operation.ts). A change of
 * an element also changes the head, so conditions, watches and history see one change of the key.
 *
 * - An operation that cannot be executed changes nothing and returns the reason.
 * - A collection without elements does not exist.
 * - A field that is overwritten loses its deadline, and one that is added to keeps it.
 */

import { type ByteRange, pooledRangeOf, rangeOf, textOf } from "../../1-store/bytes/byte-range.ts";
import type { StoredRecord } from "../../1-store/records/record-store.ts";
import type {
  AddToElementOperation,
  ElementOf,
  ElementsOperation,
  Permission,
  RankOperation,
  SetElementsOperation,
  TakeOperation,
} from "../../2-commands/command/collection-operation.ts";
import type { Element, OperationResult, Refused } from "../../2-commands/results/result.ts";
import { describe } from "../formats/described.ts";
import { keysOfElement, scoreOf, valueOfElement } from "../formats/element.ts";
import { isLongName, keyByName, keyByScore } from "../formats/element-key.ts";
import { type ChangingHead, type Head, newHead, recordsPerElement } from "../formats/head.ts";
import { type Allowance, ELEMENT_ANSWER_BYTES } from "../limits/allowance.ts";
import type { Moment } from "../limits/moment.ts";
import { keptElement, keptValue } from "../limits/result-room.ts";
import type { Collections, KeyStores } from "./collections.ts";
import { findEarliest, setDeadline } from "./field-deadlines.ts";
import {
  countPicked,
  effortOf,
  isDropped,
  isOnceEach,
  orderIn,
  rankOf,
  visitPicked,
  weightOf,
} from "./picked.ts";
import { sumOf } from "./sum.ts";

const NO_TEXT = rangeOf("");
const ALWAYS: Permission = { when: "always", than: "any" };
const TOO_LARGE: Refused = { kind: "refused", reason: "too-large", at: 0 };
const TOO_MANY: Refused = { kind: "refused", reason: "too-many-keys", at: 0 };

export class CollectionOperations {
  readonly #keys: KeyStores;
  readonly #collections: Collections;
  readonly #allowance: Allowance;

  constructor(keys: KeyStores, allowance: Allowance) {
    this.#keys = keys;
    this.#collections = keys.collections;
    this.#allowance = allowance;
  }

  // ---- Reads -----------------------------------------------------------------------------------

  describe(key: ByteRange): OperationResult {
    const head = this.#collections.find(key);
    const record = this.#keys.records.find(key) ?? head;
    const described = record === undefined ? undefined : describe(record, head);
    return { kind: "described", record: described };
  }

  read(operation: ElementsOperation<ByteRange>, head: Head | undefined): OperationResult {
    const { pick, shows } = operation;
    this.#allowance.compared -= effortOf(operation, head, this.#allowance.limits);
    const length = head?.length ?? 0;
    const items: (Element | undefined)[] = [];
    if (head === undefined) {
      const absent = pick.by === "name" && shows !== "count" ? pick.names.length : 0;
      while (items.length < absent && this.#takeAnswerBytes(undefined)) items.push(undefined);
      return { kind: "elements", length, count: 0, items, isMore: items.length < absent };
    }
    const wanted =
      shows === "count" || pick.by === "random" ? countPicked(this.#collections, head, pick) : 0;
    if (shows === "count") {
      return { kind: "elements", length, count: wanted, items, isMore: false };
    }
    let isMore = false;
    // The meter does not count the element that finds the answer full, so it must not be copied.
    const copied = this.#allowance.answerBytes > 0 ? shows : "nothing";
    visitPicked(this.#collections, head, pick, this.#allowance.limits, copied, (element) => {
      isMore = !this.#takeAnswerBytes(element);
      if (!isMore) items.push(element && keptElement(shownOf(head, element)));
      return !isMore;
    });
    isMore ||= items.length < wanted;
    return { kind: "elements", length, count: countOf(items), items, isMore };
  }

  rank(operation: RankOperation<ByteRange>, head: Head | undefined): OperationResult {
    const { name } = operation;
    this.#allowance.compared -= effortOf(operation, head, this.#allowance.limits);
    const { elements } = this.#collections;
    const record = head === undefined ? undefined : elements.find(keyByName(head.id, name));
    const length = head?.length ?? 0;
    if (head === undefined || record === undefined) {
      return { kind: "elements", length, count: 0, items: [], isMore: false };
    }
    const score = head.kind === "sorted-set" ? scoreOf(record) : 0;
    const count = rankOf(orderIn(this.#collections, head, "rank"), head, operation, score);
    const items = [{ name: textOf(name), value: "", score }];
    return { kind: "elements", length, count, items, isMore: false };
  }

  // ---- Writes ----------------------------------------------------------------------------------

  set(
    operation: SetElementsOperation<ByteRange>,
    found: ChangingHead,
    revision: number,
    moment: Moment,
  ): OperationResult {
    const { key } = operation;
    const isNew = operation.replaces === true;
    if (isNew) this.clear(key, revision, moment);
    const head = isNew ? newHead(operation.of, revision) : found;
    const before = head.length;
    let changed = 0;
    for (const element of operation.elements) {
      const length = head.length;
      if (!this.#put(head, element, operation) || head.length > length) continue;
      changed += 1;
      if (head.deadlines !== undefined) setDeadline(this.#collections, head, element.name, 0);
    }
    this.#allowance.elements -= operation.elements.length * recordsPerElement(head.kind);
    const created = head.length - before;
    if (created + changed > 0) this.#save(key, head, revision, moment);
    return { kind: "changed", length: head.length, created, changed };
  }

  add(
    operation: AddToElementOperation<ByteRange>,
    head: ChangingHead,
    revision: number,
    moment: Moment,
  ): OperationResult {
    const { key, name } = operation;
    const current = head.length === 0 ? undefined : this.#recordOf(head, name);
    const sum = sumOf(operation, current);
    if (typeof sum === "string") return { kind: "refused", reason: sum, at: 0 };
    const element = { name, value: pooledRangeOf(sum.value), score: sum.score };
    const isAllowed = isPermitted(operation, sum.score, current);
    this.#allowance.elements -= 1;
    if (isAllowed && this.#put(head, element, ALWAYS)) this.#save(key, head, revision, moment);
    const { value, score } = sum;
    const items = [isAllowed ? { name: textOf(name), value, score } : undefined];
    const count = isAllowed ? 1 : 0;
    return { kind: "elements", length: head.length, count, items, isMore: false };
  }

  take(
    operation: TakeOperation<ByteRange>,
    head: ChangingHead,
    revision: number,
    moment: Moment,
  ): OperationResult {
    const { key, pick, shows, isWhole } = operation;
    const { elements } = this.#collections;
    const isByName = pick.by === "name";
    const isAnswered = shows !== "count";
    if (head.length === 0) {
      const items = isByName && isAnswered ? pick.names.map(() => undefined) : [];
      return { kind: "elements", length: 0, count: 0, items, isMore: false };
    }
    const wanted = isByName ? pick.names.length : countPicked(this.#collections, head, pick);
    const isEmptied = isDropped(head, pick, wanted, this.#allowance.limits);
    if (isEmptied && !isAnswered) {
      this.#drop(key, revision, moment);
      return { kind: "elements", length: 0, count: wanted, items: [], isMore: false };
    }
    const isOnce = isOnceEach(pick);
    if (isOnce && !isEmptied) elements.expect?.(wanted);
    const found: (Element | undefined)[] = [];
    const allowance = this.#allowance;
    const isAll = isWhole === true || allowance.isWhole;
    const each = weightOf(pick, head, this.#allowance.limits);
    const drawable = pick.by === "random" ? allowance.limits.drawnMax : Number.POSITIVE_INFINITY;
    const removable = Math.min(drawable, Math.max(1, Math.floor(allowance.removable / each)));
    const most = isEmptied ? wanted : removable;
    if (isAll && wanted > most) return TOO_MANY;
    if (isAnswered && wanted > 0 && !allowance.canTell) return TOO_LARGE;
    let isCut = false;
    let nameBytes = 0;
    visitPicked(
      this.#collections,
      head,
      pick,
      this.#allowance.limits,
      isAnswered ? shows : "names",
      (element) => {
        if (!isAnswered && !isByName) {
          nameBytes += element?.name.length ?? 0;
          elements.expectRemoved?.(nameBytes);
        }
        const isLast = found.length === most && !allowance.isWhole;
        isCut = isLast || (isAnswered && !this.#takeAnswerBytes(element, allowance.canTell));
        return !isCut && found.push(isAnswered ? element && keptValue(element) : element) > 0;
      },
    );
    if (isCut && isAll) return TOO_LARGE;
    if (isEmptied && !isCut) {
      this.#drop(key, revision, moment);
      const items = found.map((one) => one && shownOf(head, one));
      return { kind: "elements", length: 0, count: wanted, items, isMore: false };
    }
    if (found.length > removable) found.length = removable;
    const items = found.map((one, at) =>
      one !== undefined && this.#remove(head, one, isOnce, at) ? one : undefined,
    );
    const count = countOf(items);
    // Must agree with `countTaken` in operations/collections.ts.
    allowance.elements -= (isByName ? found.length : count) * each;
    if (count > 0) this.#save(key, head, revision, moment);
    const isMore = isByName ? found.length < pick.names.length : count < wanted;
    // The client sends this step again, with all later steps. Use up the allowance, so that the run
    // ends here and no later step is executed twice.
    if (isMore) allowance.elements = Math.min(allowance.elements, 0);
    const answered = isAnswered ? items.map((one) => one && shownOf(head, one)) : [];
    return { kind: "elements", length: head.length, count, items: answered, isMore };
  }

  /** Returns false if the element stays as it is. */
  #put(head: ChangingHead, element: ElementOf<ByteRange>, permission: Permission): boolean {
    const { kind } = head;
    const collections = this.#collections;
    const isFirst = head.length === 0;
    // An id is taken only by a real change, which also uses up the id's revision.
    const takeId = (): void => {
      if (isFirst) head.id = collections.newId(head.id.revision);
    };
    const isLong = isLongName(element.name);
    if (kind === "hash" && permission.when === "always") {
      takeId();
      const { size } = collections.elements;
      const key = keyByName(head.id, element.name);
      head.bytes += collections.putElement(key, valueOfElement(kind, element), isLong);
      head.length += collections.elements.size - size;
      return true;
    }
    const current = isFirst ? undefined : this.#recordOf(head, element.name);
    if (!isPermitted(permission, element.score, current)) return false;
    const before = current !== undefined && kind === "sorted-set" ? scoreOf(current) : 0;
    if (current === undefined) {
      takeId();
      head.length += 1;
    } else if (kind === "set" || (kind === "sorted-set" && before === element.score)) return false;
    const key = keyByName(head.id, element.name);
    head.bytes += collections.putElement(key, valueOfElement(kind, element), isLong);
    if (kind !== "sorted-set") return true;
    if (current !== undefined) {
      head.bytes -= collections.removeElement(keyByScore(head.id, before, element.name));
    }
    const byScore = keyByScore(head.id, element.score, element.name);
    head.bytes += collections.putElement(byScore, NO_TEXT, isLong);
    return true;
  }

  /** Returns false if the element is already gone. With `isOnce`, it is known to exist. */
  #remove(head: ChangingHead, { name, score }: Element, isOnce: boolean, at: number): boolean {
    const range = pooledRangeOf(name);
    // The first element cannot be a duplicate, so it needs no lookup.
    if (!isOnce && at === 0) this.#collections.elements.chargeFind?.();
    else if (!isOnce && this.#recordOf(head, range) === undefined) return false;
    if (head.deadlines !== undefined) setDeadline(this.#collections, head, range, 0);
    head.length -= 1;
    for (const key of keysOfElement(head, range, score)) {
      head.bytes -= this.#collections.removeElement(key);
    }
    return true;
  }

  #save(key: ByteRange, head: ChangingHead, revision: number, moment: Moment): void {
    const { wallMs: time, author: principal } = moment;
    const collections = this.#collections;
    if (head.deadlines !== undefined) findEarliest(collections, head);
    if (head.length === 0) collections.remove(key, revision, { cause: "write", time, principal });
    else {
      const { expiresAt } = head;
      const written = { type: "binary", revision, lease: 0, expiresAt, time, principal } as const;
      collections.save(key, head, written);
    }
    this.#keys.records.advance(revision);
  }

  /** Removes the key's value or collection. */
  clear(key: ByteRange, revision: number, moment: Moment): void {
    const { records } = this.#keys;
    if (this.#collections.find(key) !== undefined) this.#drop(key, revision, moment);
    if (records.find(key) === undefined) return;
    const { wallMs: time, author: principal } = moment;
    records.remove(key, revision, { cause: "write", time, principal });
  }

  #drop(key: ByteRange, revision: number, { wallMs: time, author: principal }: Moment): void {
    this.#collections.drop(key, revision, { cause: "write", time, principal });
    this.#keys.records.advance(revision);
  }

  #recordOf({ id }: Head, name: ByteRange): StoredRecord | undefined {
    return this.#collections.elements.find(keyByName(id, name));
  }

  /** The last element may exceed the limit, so a command's first read is always answered. */
  #takeAnswerBytes(
    element: Element | undefined,
    hasRoom: boolean = this.#allowance.answerBytes > 0,
  ): boolean {
    const allowance = this.#allowance;
    if (!hasRoom) return false;
    const bytes = element === undefined ? 0 : element.name.length + element.value.length;
    allowance.answerBytes -= ELEMENT_ANSWER_BYTES + bytes;
    return true;
  }
}

function isPermitted(
  { when, than }: Permission,
  score: number,
  current: StoredRecord | undefined,
): boolean {
  if (current === undefined) return when !== "present";
  if (when === "absent") return false;
  if (than === "any") return true;
  const before = scoreOf(current);
  return than === "greater" ? score > before : score < before;
}

/** Hides the name of a list's item, which is only its internal place (place.ts). */
function shownOf({ kind }: Head, element: Element): Element {
  if (kind !== "list") return element;
  return { name: "", value: element.value, score: element.score };
}

function countOf(items: readonly (Element | undefined)[]): number {
  let count = 0;
  for (const item of items) if (item !== undefined) count += 1;
  return count;
}
