/** A scan must not write, so a command collects the keys of a range before it removes them. */

import { type ByteRange, copyRange, lengthOf, RangePool, rangeIn } from "../bytes/byte-range.ts";
import { weightOfKey } from "./key-length.ts";
import type { KeyRange, RecordStore, ValueIndexes } from "./record-store.ts";

/**
 * A separate pool: in the shared one, each copy would keep the garbage of the scan around it alive.
 */
const copies = new RangePool();
/**
 * The keys of a range share the engine's pages, but each element of an index may have its own.
 * Other clients wait for several steps, so a step takes only about 10 ms with the engine on disk.
 */
const ELEMENT_WEIGHT = 16;

/** `limit` counts keys, and `weightMax` their weights, to which `indexes` add. */
export function keysToRemove(
  store: Pick<RecordStore, "scan" | "expectRemoved">,
  range: KeyRange,
  limit: number,
  weightMax: number,
  indexes?: ValueIndexes,
): { readonly keys: readonly ByteRange[]; readonly isMore: boolean } {
  const keys: ByteRange[] = [];
  let isMore = false;
  let nameBytes = 0;
  let weight = 0;
  store.scan(range, ({ key }) => {
    isMore = keys.length >= limit || weight >= weightMax;
    if (isMore) return false;
    const copy = copies.take(lengthOf(key));
    copyRange(key, copy.bytes, copy.from);
    keys.push(rangeIn(key.database ?? 0, copy));
    nameBytes += lengthOf(key);
    weight += weightOfKey(key) + ELEMENT_WEIGHT * (indexes?.elementsOf(key) ?? 0);
    store.expectRemoved?.(nameBytes);
    return true;
  });
  return { keys, isMore };
}
