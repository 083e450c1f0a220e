/**
 * A listing that is too long for one step. It is read from a pinned state in slices, and the pin is
 * released before the first byte is sent, however slowly the client reads.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import { type ByteString, hasDroppedValue, type PinnedReader } from "../../../kv/index.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";
import { type CountedPage, type Item, type Page, queryOf, restFrom } from "./list-page.ts";
import type { ListRequest } from "./list-request.ts";

/** The number of records in one slice, which takes a few hundred microseconds. */
const SLICE_ITEMS = 250;
/** The number of keys in one slice if they are only counted. */
const SLICE_COUNTED = 2_000;

type Asked = Pick<ListRequest, "listing" | "shown" | "limit">;

/** `done` is called after `pinned` was released. */
export function collectPage(
  work: SlicedWork,
  pinned: PinnedReader,
  { listing, shown, limit }: Asked,
  done: (page: Page | "dropped") => void,
): void {
  const keysOnly = shown === "keys";
  const items: Item[] = [];
  const groups: ByteString[] = [];
  let rest = listing;
  let bytesLeft: number = LIMITS.listBytesMax;
  work.add(() => {
    const sliceLimit = Math.min(SLICE_ITEMS, limit - items.length - groups.length);
    const slice = pinned.list(queryOf(rest, sliceLimit, bytesLeft, keysOnly));
    for (const { key, record } of slice.items) {
      items.push(keysOnly ? { key, record: undefined } : { key, record });
      bytesLeft -= keysOnly ? key.length : key.length + record.value.length;
    }
    for (const group of slice.groups) {
      groups.push(group);
      bytesLeft -= group.length;
    }
    const { next } = slice;
    const isWhole = !hasDroppedValue(slice);
    if (isWhole && next !== undefined && items.length + groups.length < limit && bytesLeft > 0) {
      rest = restFrom(next, rest);
      return false;
    }
    pinned.release();
    done(isWhole ? { items, groups, next, revision: pinned.revision } : "dropped");
    return true;
  });
}

/** `done` is called after `pinned` was released. */
export function countRange(
  work: SlicedWork,
  pinned: PinnedReader,
  { listing, limit }: Asked,
  done: (counted: CountedPage) => void,
): void {
  let count = 0;
  let rest = listing;
  work.add(() => {
    const slice = pinned.count({ ...rest, limit: Math.min(SLICE_COUNTED, limit - count) });
    count += slice.count;
    const { next } = slice;
    if (next !== undefined && count < limit) {
      rest = restFrom(next, rest);
      return false;
    }
    pinned.release();
    done({ count, next, revision: pinned.revision });
    return true;
  });
}
