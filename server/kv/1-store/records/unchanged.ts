/**
 * Finds out quickly whether a list is still up to date. There are two ways: examine the changes
 * since the list's revision, which are few for a client that asks often, or the keys of the range,
 * which are few in a small range.
 */
import { type ByteRange, compareRanges } from "../bytes/byte-range.ts";
import type { KeyRange, RecordStore, VisitChange } from "./record-store.ts";

const CHANGES_MAX = 1_000;
const KEYS_MAX = 2_000;

/** Also returns false if the check would take too long. History must go back to `revision`. */
export function isKnownUnchanged(records: RecordStore, range: KeyRange, revision: number): boolean {
  let changesLeft = CHANGES_MAX;
  let isChanged = false;
  const visit: VisitChange = ({ key }) => {
    changesLeft -= 1;
    isChanged = isWithin(key, range);
    return !isChanged && changesLeft > 0;
  };
  records.changesAfter(revision, visit, { database: range.start.database });
  if (isChanged || changesLeft > 0) return !isChanged;
  return records.isUnchanged(range, revision, { keys: KEYS_MAX }) === true;
}

export function isWithin(key: ByteRange, { start, end }: KeyRange): boolean {
  return compareRanges(key, start) >= 0 && (end === undefined || compareRanges(key, end) < 0);
}
