/** Formats a page of a listing as JSON, at once or piece by piece. */
import { LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteString,
  type Clocks,
  type KvRecord,
  keyToJsonFields,
  type ListQuery,
  recordToJson,
  recordToJsonPieces,
} from "../../../kv/index.ts";
import { joined } from "../response/json-parts.ts";
import { LARGE_BYTES } from "../response/large-answers.ts";
import { encodeCursor, type Listing } from "./cursor.ts";

export interface KeyedRecord {
  readonly key: ByteString;
  readonly record: KvRecord;
}

/** For lists of keys, so that unneeded values are not kept in memory. */
interface KeyAlone {
  readonly key: ByteString;
  readonly record: undefined;
}

export type Item = KeyedRecord | KeyAlone;

interface Place {
  /** The key to continue from. */
  readonly next: ByteString | undefined;
  readonly revision: number;
}

export interface Page extends Place {
  readonly items: readonly Item[];
  readonly groups: readonly ByteString[];
}

export interface CountedPage extends Place {
  /** How many keys with a collection the count lacks, up to a limit. */
  readonly collections?: number | undefined;
  /** How many collections of the range the revision has changed, up to a limit. */
  readonly changedCollections?: number | undefined;
  readonly count: number;
}

export function pageToJson(page: Page, listing: Listing, clocks: Clocks): string {
  const items = page.items.map((item) => toJson(item, keyToJson, clocks));
  return `{"items":[${items.join()}${[...pageEndParts(page, listing)].join("")}`;
}

export function* pageToJsonPieces(
  page: Page,
  listing: Listing,
  clocks: Clocks,
): IterableIterator<Buffer> {
  const { items } = page;
  const shown = yield* itemsToJsonPieces('{"items":[', items, keyToJson, clocks);
  const next = items[shown]?.key;
  const end = next === undefined ? page : endedBefore(next, page, listing);
  yield* joined(pageEndParts(end, listing));
}

/**
 * Ends before the record that would exceed LIMITS.listBytesMax, and returns the number of items
 * before it. The length of a large value with its escapes is unknown in advance, so the answer may
 * be longer by the escapes of one record. `otherToJson` formats items other than records.
 */
export function* itemsToJsonPieces<Other extends { readonly record: undefined }>(
  head: string,
  items: readonly (KeyedRecord | Other)[],
  otherToJson: (item: Other) => string,
  clocks: Clocks,
): Generator<Buffer, number> {
  let bytes = 0;
  let text = head;
  for (const [index, item] of items.entries()) {
    const { record } = item;
    const isLarge = record !== undefined && record.value.length > LARGE_BYTES;
    const json = isLarge ? "" : toJson(item, otherToJson, clocks);
    const itemBytes = isLarge ? record.value.length : Buffer.byteLength(json);
    if (index > 0 && bytes + itemBytes > LIMITS.listBytesMax) {
      if (text !== "") yield Buffer.from(text);
      return index;
    }
    text += index === 0 ? json : `,${json}`;
    bytes += itemBytes;
    if (!isLarge && text.length < LARGE_BYTES) continue;
    yield Buffer.from(text);
    text = "";
    if (!isLarge) continue;
    bytes -= itemBytes;
    for (const piece of recordToJsonPieces(item.key, record, clocks)) {
      bytes += piece.length;
      yield piece;
    }
  }
  if (text !== "") yield Buffer.from(text);
  return items.length;
}

function toJson<Other extends { readonly record: undefined }>(
  item: KeyedRecord | Other,
  otherToJson: (item: Other) => string,
  clocks: Clocks,
): string {
  return item.record === undefined
    ? otherToJson(item)
    : recordToJson(item.key, item.record, clocks);
}

/** Groups after this key belong to the next page. */
function endedBefore(key: ByteString, page: Page, { reverse }: Listing): Page {
  const groups = page.groups.filter((group) => (reverse ? group > key : group < key));
  return { ...page, groups, next: key };
}

export function countToJson(counted: CountedPage, listing: Listing): string {
  const { count, collections = 0, changedCollections: changed = 0 } = counted;
  const others =
    (collections === 0 ? "" : `"collections":${collections},`) +
    (changed === 0 ? "" : `"changedCollections":${changed},`);
  return `{"count":${count},${others}${placeToJsonFields(counted, listing)}}`;
}

/** Returns the JSON after the items. */
export function* pageEndParts(page: Omit<Page, "items">, listing: Listing): Iterable<string> {
  if (listing.grouping !== undefined) {
    yield '],"prefixes":[';
    for (const [at, group] of page.groups.entries()) {
      yield `${at > 0 ? "," : ""}{${keyToJsonFields(group)}}`;
    }
  }
  yield `],${placeToJsonFields(page, listing)}}`;
}

function placeToJsonFields({ next, revision }: Place, listing: Listing): string {
  if (next === undefined) return `"revision":${revision}`;
  return `"revision":${revision},"cursor":"${encodeCursor(restFrom(next, listing))}"`;
}

/** Returns the remaining listing if a page ended before this key. */
export function restFrom(next: ByteString, listing: Listing): Listing {
  return listing.reverse ? { ...listing, end: `${next}\0` } : { ...listing, start: next };
}

/** Copies field by field, since spreading an object costs microseconds. */
export function queryOf(
  { start, end, reverse, grouping }: Listing,
  limit: number,
  bytesMax: number,
  keysOnly: boolean,
): ListQuery {
  return { start, end, reverse, grouping, limit, bytesMax, keysOnly };
}

function keyToJson({ key }: KeyAlone): string {
  return `{${keyToJsonFields(key)}}`;
}
