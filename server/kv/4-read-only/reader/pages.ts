/** Reads that can pause, and the pages in which they return the elements of a collection. */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { KeyRange, PassOver, StoredRecord } from "../../1-store/records/record-store.ts";
import type { Element, ElementsResult, OperationResult } from "../../2-commands/results/result.ts";
import { rangeFrom } from "../../3-execution/formats/element-key.ts";

/** Each step takes a fraction of a millisecond, and yields how many more bytes the read retains. */
export type Steps<Result = void> = Generator<number, Result, undefined>;

/** Undefined stands for a name without an element. */
export type Item = Element | undefined;

export interface PagedElements extends ElementsResult {
  /** The items after `items`, which is then not empty. Each page is read on demand. */
  readonly rest?:
    | {
        /** An upper bound if pending entries are filtered by idle time; otherwise exact. */
        readonly count: number;
        readonly pages: Iterable<readonly Item[]>;
      }
    | undefined;
}

export type ReadResult = Exclude<OperationResult, ElementsResult> | PagedElements;

/** The space that is left in a page. */
export interface Room {
  bytes: number;
}

/** The overhead of an item beyond its name and value, in memory and in time. */
export const ITEM_BYTES = 128;

/** Appends the next items until the room is used up. Returns whether more items may follow. */
export type Source = (items: Item[], room: Room) => boolean;

export function* pagesOf(source: Source, pageBytes: number): Iterable<readonly Item[]> {
  for (let isMore = true; isMore; ) {
    const items: Item[] = [];
    isMore = source(items, { bytes: pageBytes });
    yield items;
  }
}

export function spend(room: Room, item: Item): void {
  room.bytes -= ITEM_BYTES + (item === undefined ? 0 : item.name.length + item.value.length);
}

/** Reads up to `count` items of a range. Skips the records for which `itemOf` returns undefined. */
export function scanOf<Record extends Pick<StoredRecord, "key"> = StoredRecord>(
  view: () => {
    scan(range: KeyRange, visit: (record: Record) => boolean, passOver?: PassOver): void;
  },
  range: KeyRange,
  count: number,
  itemOf: (record: Record) => Item,
): Source {
  let rest = range;
  let left = count;
  return (items, room) => {
    let isFirst = true;
    let isMore = false;
    // Takes the record rather than its key, because a store assembles a key only on access.
    const hasRoom = (next: Pick<StoredRecord, "key">): boolean => {
      isMore = room.bytes <= 0 && !isFirst;
      if (isMore) rest = rangeFrom(rest, next.key);
      isFirst = false;
      return !isMore;
    };
    const visit = (record: Record): boolean => {
      if (!hasRoom(record)) return false;
      const item = itemOf(record);
      spend(room, item);
      if (item === undefined) return true;
      items.push(item);
      left -= 1;
      return left > 0;
    };
    // A pinned view skips the elements that were added later, which also takes time.
    const passOver = (key: ByteRange): boolean => {
      spend(room, undefined);
      return hasRoom({ key });
    };
    if (left > 0) view().scan(rest, visit, passOver);
    return isMore;
  };
}
