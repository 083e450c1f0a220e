/**
 * Returns a page of records in the order of their keys, or in reverse, at the current or an earlier
 * revision. A group of keys is one element of the page: its other keys are skipped by seeking,
 * however many there are.
 */

import {
  type ByteRange,
  keyRangeOf,
  lengthOf,
  rangeOf,
  textOf,
} from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import {
  type KeyedRecord,
  type KeyRange,
  type RecordView,
  type StoredRecord,
  withoutValue,
} from "../../1-store/records/record-store.ts";
import { prefixEnd } from "../../1-store/text/key.ts";
import type { Counted, Grouping, ListPage, ListQuery, WalkQuery } from "./reader.ts";

type Scanned = Pick<RecordView, "scan">;

/**
 * A page ends after it has skipped this many keys, even if it is not full: a read of an old
 * revision may meet any number of newer keys in a row.
 */
const PASSED_KEYS_MAX = 5_000;

export function listPage(records: Scanned, query: ListQuery): ListPage {
  const { limit, bytesMax, keysOnly, withLengths } = query;
  const withoutBytes = withLengths === true ? withLength : withoutValue;
  const items: KeyedRecord[] = [];
  const groups: ByteString[] = [];
  let bytes = 0;
  const next = walk(records, query, (record, group) => {
    const count = items.length + groups.length;
    bytes += group?.length ?? lengthOf(record.key);
    if (group === undefined && keysOnly !== true) bytes += lengthOf(record.valueBytes);
    if (count >= limit || (count > 0 && bytes > bytesMax)) return false;
    if (group !== undefined) groups.push(group);
    else items.push(keysOnly === true ? withoutBytes(record) : record.copyWithKey());
    return true;
  });
  return { items, groups, next };
}

function withLength(stored: StoredRecord): KeyedRecord {
  const { key, record } = withoutValue(stored);
  return { key, record: { ...record, wholeLength: lengthOf(stored.valueBytes) } };
}

/** Whether a page of the past lacks a value (1-store/records/dropped-values.ts). */
export function hasDroppedValue({ items }: Pick<ListPage, "items">): boolean {
  return items.some(({ record }) => record.isDropped === true);
}

/** Returns how many elements a page without a size limit would have. */
export function countPage(records: Scanned, query: WalkQuery): Counted {
  let count = 0;
  const next = walk(records, query, () => {
    if (count === query.limit) return false;
    count += 1;
    return true;
  });
  return { count, next };
}

/** Returns false to end the page before this record. A group is visited by its first record. */
type Visit = (record: StoredRecord, group: ByteString | undefined) => boolean;

/** Returns the key to continue from, or undefined at the end of the range. */
function walk(records: Scanned, query: WalkQuery, visit: Visit): ByteString | undefined {
  const { reverse = false, grouping } = query;
  const { start, end } = keyRangeOf(query.start, query.end);
  let range: KeyRange | undefined = { start, end, reverse };
  let next: ByteString | undefined;
  let passedLeft = PASSED_KEYS_MAX;
  const passOver = (key: ByteRange): boolean => {
    passedLeft -= 1;
    if (passedLeft < 0) next = textOf(key);
    return passedLeft >= 0;
  };
  while (range !== undefined) {
    let group: ByteString | undefined;
    const visitRecord = (record: StoredRecord): boolean => {
      group = grouping === undefined ? undefined : groupOf(record.key, grouping);
      if (visit(record, group)) return group === undefined;
      next = textOf(record.key);
      return false;
    };
    records.scan(range, visitRecord, passOver);
    if (next !== undefined || group === undefined) return next;
    range = rangeBehind(group, range);
  }
  return next;
}

/** Returns the key up to the first delimiter after the prefix that all keys share. */
function groupOf(key: ByteRange, grouping: Grouping): ByteString | undefined {
  const { delimiter, sharedLength, isAnyByte } = grouping;
  const text = textOf(key);
  if (isAnyByte === true) {
    for (let at = sharedLength; at < text.length; at += 1) {
      if (delimiter.includes(text.charAt(at))) return text.slice(0, at + 1);
    }
    return undefined;
  }
  const at = text.indexOf(delimiter, sharedLength);
  return at === -1 ? undefined : text.slice(0, at + delimiter.length);
}

function rangeBehind(group: ByteString, { start, end, reverse }: KeyRange): KeyRange | undefined {
  if (reverse === true) return { start, end: rangeOf(group), reverse };
  const next = prefixEnd(group);
  return next === undefined ? undefined : { start: rangeOf(next), end };
}
