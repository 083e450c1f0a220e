/**
 * Limits how much of a result this node keeps while it executes a command: the room. A legal result
 * may be larger than a small node's heap, and only the node that answers the client needs it.
 *
 * Beyond the room, a result keeps its shape, but its values and elements are blank. The effect of a
 * command must not depend on those values and elements, so the room may differ between replicas.
 */

import { lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { KvRecord } from "../../1-store/records/record.ts";
import type { KeyedRecord, StoredRecord } from "../../1-store/records/record-store.ts";
import type { Element, KvResult } from "../../2-commands/results/result.ts";
import { ELEMENT_ANSWER_BYTES } from "./allowance.ts";

const NUMBERS = { revision: 0, createRevision: 0, version: 0, lease: 0, expiresAt: 0 } as const;
export const BLANK_RECORD: KvRecord = {
  value: "",
  type: "binary",
  ...NUMBERS,
  time: 0,
  principal: 0,
};
export const BLANK_ITEM: KeyedRecord = { key: "", record: BLANK_RECORD };
export const BLANK_ELEMENT: Element = { name: "", value: "", score: 0 };

let room = { bytesMax: Number.POSITIVE_INFINITY, bytes: 0 };

export interface Measured<Result> {
  /** Has blanks if `bytes` exceeds the room. */
  readonly result: Result;
  /** The size of the whole result. */
  readonly bytes: number;
}

export function withRoom<Result>(bytesMax: number, execute: () => Result): Measured<Result> {
  const before = room;
  room = { bytesMax, bytes: 0 };
  try {
    return { result: execute(), bytes: room.bytes };
  } finally {
    room = before;
  }
}

const incomplete = new WeakSet<KvResult>();

/** Marks a result that no client may get. */
export function withBlanks(result: KvResult): KvResult {
  incomplete.add(result);
  return result;
}

export function hasBlanks(result: KvResult): boolean {
  return incomplete.has(result);
}

/** Counts one item of the result. Returns whether there is room for it. */
export function keeps(bytes: number): boolean {
  room.bytes += ELEMENT_ANSWER_BYTES + bytes;
  return room.bytes <= room.bytesMax;
}

export function keptRecord(record: StoredRecord): KvRecord {
  return keeps(lengthOf(record.valueBytes)) ? record.copy() : BLANK_RECORD;
}

export function keptItem(record: StoredRecord): KeyedRecord {
  const bytes = lengthOf(record.key) + lengthOf(record.valueBytes);
  return keeps(bytes) ? record.copyWithKey() : BLANK_ITEM;
}

export function keptElement(element: Element): Element {
  return keeps(element.name.length + element.value.length) ? element : BLANK_ELEMENT;
}

/** Blanks only the value: the command still needs the name and the score to change the element. */
export function keptValue(element: Element): Element {
  const { name, value, score } = element;
  return keeps(name.length + value.length) || value === "" ? element : { name, value: "", score };
}
