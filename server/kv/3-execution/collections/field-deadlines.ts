/**
 * The deadlines of the fields of a hash. Each has two records under the hash's id: one by the
 * field's name, and one in the order of time (formats/element-key.ts). The head has their number
 * and the earliest, so a hash without deadlines needs no lookup, and the index of deadlines has
 * one entry for each hash.
 *
 * While an operation runs, the head's `earliest` is only a lower bound.
 */

import { type ByteRange, newRange, pooledCopyOf } from "../../1-store/bytes/byte-range.ts";
import { type KeyRange, nthByScan, type RecordView } from "../../1-store/records/record-store.ts";
import { deadlineOfField, partsOf, scoreBytes } from "../formats/element.ts";
import {
  boundOfScore,
  keyByName,
  keyByScore,
  keyInOrder,
  scoreInKey,
} from "../formats/element-key.ts";
import type { ChangingHead, Head } from "../formats/head.ts";
import type { Collections } from "./collections.ts";

const NOTHING = newRange(0);

/** A deadline of 0 removes the one that the field has. */
export function setDeadline(
  collections: Collections,
  head: ChangingHead,
  name: ByteRange,
  deadline: number,
): void {
  const key = keyByName(head.id, name);
  const before = deadlineOfField(collections.elements, head, { key });
  if (before === deadline) return;
  if (before !== 0) removeDeadline(collections, head, keyByScore(head.id, before, name));
  if (deadline === 0) return;
  const byName = keyInOrder(head.id, "deadline", key);
  head.bytes += collections.putElement(byName, scoreBytes(deadline), false);
  head.bytes += collections.putElement(keyByScore(head.id, deadline, name), NOTHING, false);
  const { count, earliest } = head.deadlines ?? { count: 0, earliest: deadline };
  head.deadlines = { count: count + 1, earliest: Math.min(earliest, deadline) };
}

function removeDeadline(collections: Collections, head: ChangingHead, byTime: ByteRange): void {
  head.bytes -= collections.removeElement(keyInOrder(head.id, "deadline", byTime));
  head.bytes -= collections.removeElement(byTime);
  const { count = 0, earliest = 0 } = head.deadlines ?? {};
  head.deadlines = count > 1 ? { count: count - 1, earliest } : undefined;
}

/** Removes the first fields that are due, and returns their number. */
export function removeDueFields(
  collections: Collections,
  head: ChangingHead,
  now: number,
  countMax: number,
): number {
  const due: ByteRange[] = [];
  collections.elements.scan(dueBy(head, now), ({ key }) => due.push(pooledCopyOf(key)) < countMax);
  for (const byTime of due) {
    removeDeadline(collections, head, byTime);
    head.bytes -= collections.removeElement(keyInOrder(head.id, "name", byTime));
  }
  head.length -= due.length;
  return due.length;
}

/** Returns copies of the names of the first fields that are due. */
export function namesOfDueFields(
  elements: RecordView,
  head: Head,
  now: number,
  countMax: number,
): readonly ByteRange[] {
  const due: ByteRange[] = [];
  elements.scan(dueBy(head, now), ({ key }) => due.push(pooledCopyOf(key)) < countMax);
  return due.flatMap((byTime) => {
    const field = elements.find(keyInOrder(head.id, "name", byTime));
    return field === undefined ? [] : [pooledCopyOf(partsOf(field).name)];
  });
}

/** Whether every field of a hash is due. The number of fields does not affect the cost. */
export function areAllDue(elements: RecordView, head: Head, now: number): boolean {
  if (head.deadlines?.count !== head.length) return false;
  const later = { start: boundOfScore(head.id, now, true), end: dueBy(head, Infinity).end };
  return nthByScan(elements, later, 0) === undefined;
}

/** Makes the head's `earliest` exact. */
export function findEarliest({ elements }: Collections, head: ChangingHead): void {
  const { deadlines } = head;
  const first = deadlines && elements.nth(dueBy(head, Infinity), 0);
  head.deadlines = deadlines && first && { ...deadlines, earliest: scoreInKey(first.key) };
}

/** Begins at the earliest deadline, since an engine may be slow to skip removed records. */
function dueBy({ id, deadlines }: Head, time: number): KeyRange {
  const start = boundOfScore(id, deadlines?.earliest ?? 0, false);
  return { start, end: boundOfScore(id, time, true) };
}
