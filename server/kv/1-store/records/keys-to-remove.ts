/** A scan must not write, so a command collects the keys of a range before it removes them. */
import { type ByteRange, copyRange, lengthOf, RangePool, rangeIn } from "../bytes/byte-range.ts";
import type { KeyRange, RecordStore } from "./record-store.ts";

/**
 * A separate pool: in the shared one, each copy would keep the garbage of the scan around it alive.
 */
const copies = new RangePool();

export function keysToRemove(
  store: Pick<RecordStore, "scan" | "expectRemoved">,
  range: KeyRange,
  limit: number,
): { readonly keys: readonly ByteRange[]; readonly isMore: boolean } {
  const keys: ByteRange[] = [];
  let isMore = false;
  let nameBytes = 0;
  store.scan(range, ({ key }) => {
    isMore = keys.length >= limit;
    if (isMore) return false;
    const copy = copies.take(lengthOf(key));
    copyRange(key, copy.bytes, copy.from);
    keys.push(rangeIn(key.database ?? 0, copy));
    nameBytes += lengthOf(key);
    store.expectRemoved?.(nameBytes);
    return true;
  });
  return { keys, isMore };
}
