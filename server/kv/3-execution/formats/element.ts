/**
 * How elements are stored in records. The value of a hash's field, or the score of a member, is the
 * value of the record. If the name is too long for the key, the value begins with the name:
 *
 *     length of the name 4 | name | value
 */

import {
  type ByteRange,
  copyRange,
  newRange,
  textOf,
  wholeOf,
} from "../../1-store/bytes/byte-range.ts";
import type { RecordView, StoredRecord } from "../../1-store/records/record-store.ts";
import type { ElementOf } from "../../2-commands/command/collection-operation.ts";
import type { Element } from "../../2-commands/results/result.ts";
import {
  type CollectionId,
  isLongName,
  keyByName,
  keyByScore,
  keyInOrder,
  nameInKey,
  scoreAt,
  scoreInKey,
  writeScore,
} from "./element-key.ts";
import type { Head } from "./head.ts";

const LENGTH_BYTES = 4;
const SCORE_BYTES = 8;
const NO_TEXT = wholeOf(Buffer.alloc(0));

function hasValues(kind: Head["kind"]): boolean {
  return kind === "hash" || kind === "list" || kind === "stream";
}

/** Returns the value of an element's record. */
export function valueOfElement(
  kind: Head["kind"],
  { name, value, score }: ElementOf<ByteRange>,
): ByteRange {
  const own = hasValues(kind) ? value : kind === "sorted-set" ? scoreBytes(score) : NO_TEXT;
  if (!isLongName(name)) return own;
  const nameBytes = name.to - name.from;
  const whole = Buffer.allocUnsafe(LENGTH_BYTES + nameBytes + own.to - own.from);
  whole.writeUInt32LE(nameBytes, 0);
  copyRange(name, whole, LENGTH_BYTES);
  copyRange(own, whole, LENGTH_BYTES + nameBytes);
  return wholeOf(whole);
}

export type ElementRecord = Pick<StoredRecord, "key" | "type" | "valueBytes">;

interface Parts {
  readonly name: ByteRange;
  readonly value: ByteRange;
}

/** Reads a record that is ordered by name. */
export function partsOf({ key, valueBytes, type }: ElementRecord): Parts {
  if (type !== "text") return { name: nameInKey(key), value: valueBytes };
  const { bytes, from, to } = valueBytes;
  const nameAt = from + LENGTH_BYTES;
  const end = nameAt + bytes.readUInt32LE(from);
  return { name: { bytes, from: nameAt, to: end }, value: { bytes, from: end, to } };
}

/** Like `partsOf(record).value`, but spares the store the work of assembling the key. */
export function valueIn(record: ElementRecord): ByteRange {
  return record.type === "text" ? partsOf(record).value : record.valueBytes;
}

export function scoreOf(record: ElementRecord): number {
  const { bytes, from } = valueIn(record);
  return scoreAt(bytes, from);
}

/** Returns a copy of an element. The values of a hash are only copied if they are asked for. */
export function elementOf(
  elements: Pick<RecordView, "find">,
  head: Head,
  record: ElementRecord,
  hasValue: boolean,
): Element {
  const { name, value } = partsOf(record);
  return {
    name: textOf(name),
    value: hasValues(head.kind) && hasValue ? textOf(value) : "",
    score: head.kind === "sorted-set" ? scoreOf(record) : deadlineOfField(elements, head, record),
  };
}

/** Takes any record of the field. Returns 0 if the field has no deadline. */
export function deadlineOfField(
  elements: Pick<RecordView, "find">,
  { id, deadlines }: Head,
  field: Pick<StoredRecord, "key">,
): number {
  const record = deadlines && elements.find(keyInOrder(id, "deadline", field.key));
  return record === undefined ? 0 : scoreOf(record);
}

/** Returns a copy of an element from its record that is ordered by score. */
export function elementByScore(
  elements: Pick<RecordView, "find">,
  id: CollectionId,
  { key, type }: ElementRecord,
  hasLongName = true,
): Element {
  const score = scoreInKey(key);
  const name = nameInKey(key);
  if (type !== "text") return { name: textOf(name), value: "", score };
  // The name is long, and only the element's record by name has all of it.
  const record = elements.find(keyInOrder(id, "name", key));
  return {
    name: record === undefined || !hasLongName ? "" : textOf(partsOf(record).name),
    value: "",
    score,
  };
}

/** Returns the keys of the records of one element. */
export function keysOfElement(
  { kind, id }: Pick<Head, "kind" | "id">,
  name: ByteRange,
  score: number,
): readonly ByteRange[] {
  const key = keyByName(id, name);
  return kind === "sorted-set" ? [key, keyByScore(id, score, name)] : [key];
}

export function scoreBytes(score: number): ByteRange {
  const range = newRange(SCORE_BYTES);
  writeScore(range.bytes, range.from, score);
  return range;
}
