/**
 * `Accept: application/x-ndjson`: a list of any length as one answer, with one record per line. The
 * client sets the pace, and this node only keeps a part of the list in memory. The history keeps
 * the list at one revision.
 *
 * If the stream takes longer than history is kept, its last line contains the error and a cursor to
 * continue. Then the connection is closed, so that the client notices that the list is incomplete.
 */

import {
  type Clocks,
  hasDroppedValue,
  hasLineEnds,
  type KvReader,
  keyToJsonFields,
  type ListPage,
  recordToJson,
  recordToJsonPieces,
  recordToLinePieces,
} from "../../../kv/index.ts";
import type { ClientRead } from "../../due/shown.ts";
import type { Gateway } from "../../gateway.ts";
import { compactedJson, droppedJson } from "../response/error-response.ts";
import { type Cut, LARGE_BYTES, type Piece } from "../response/large-answers.ts";
import { encodeCursor, type Listing } from "./cursor.ts";
import { queryOf, restFrom } from "./list-page.ts";
import type { ListRequest } from "./list-request.ts";
import { readOfPast } from "./read.ts";

/** The memory of a stream: a part of the list and its lines, without large values. */
export const STREAM_BYTES = 8 * LARGE_BYTES;
const SLICE_ITEMS = 250;

export function* streamList(
  gateway: Gateway,
  { read, listing, shown, limit }: Pick<ListRequest, "read" | "listing" | "shown" | "limit">,
  reserveValues: (bytes: number) => boolean,
): Generator<Piece, Cut | undefined> {
  const keysOnly = shown === "keys";
  let left = limit;
  for (let rest = listing; ; ) {
    const reader = readerNow(gateway, readOfPast(read, rest.revision));
    if (reader === undefined) return "cut";
    const view = rest.revision === 0 ? reader : reader.at(rest.revision);
    if (typeof view === "string") {
      yield Buffer.from(`${compactedJson(reader.compactedRevision, presentCursor(rest))}\n`);
      return "cut";
    }
    const query = queryOf(rest, Math.min(SLICE_ITEMS, left), LARGE_BYTES, keysOnly);
    let page: ListPage | undefined = view.list(query);
    if (hasDroppedValue(page)) {
      yield Buffer.from(`${droppedJson(reader.droppedRevision, presentCursor(rest))}\n`);
      return "cut";
    }
    const bytes = largeBytesOf(page);
    if (!reserveValues(bytes)) {
      // The page has no room, and a suspended generator would keep it in memory.
      page = undefined;
      while (!reserveValues(bytes)) yield "no-room";
      continue;
    }
    yield* linesOf(page, keysOnly, gateway.clocks);
    reserveValues(0);
    left -= page.items.length;
    if (page.next === undefined || left === 0) return undefined;
    rest = restFrom(page.next, rest);
  }
}

export function largeBytesOf({ items }: ListPage): number {
  let bytes = 0;
  for (const { record } of items) {
    if (record.value.length > LARGE_BYTES) bytes += record.value.length;
  }
  return bytes;
}

/** Returns the current state, if this node may still show it. */
function readerNow(gateway: Gateway, request: ClientRead): KvReader | undefined {
  let isGranted = false;
  gateway.read(request, ({ kind }) => {
    isGranted = kind === "granted";
  });
  return isGranted ? gateway.reader : undefined;
}

/** Continues a list whose revision is no longer kept. */
export function presentCursor(listing: Listing): string {
  return encodeCursor({ ...listing, revision: 0 });
}

export function* linesOf(
  { items }: Pick<ListPage, "items">,
  keysOnly: boolean,
  clocks: Clocks,
): IterableIterator<Buffer> {
  let text = "";
  for (const { key, record } of items) {
    const isSpread = !keysOnly && hasLineEnds(record);
    if (isSpread || record.value.length > LARGE_BYTES) {
      if (text !== "") yield Buffer.from(text);
      const toPieces = isSpread ? recordToLinePieces : recordToJsonPieces;
      yield* toPieces(key, record, clocks);
      text = "\n";
    } else {
      text += keysOnly ? `{${keyToJsonFields(key)}}\n` : `${recordToJson(key, record, clocks)}\n`;
    }
  }
  if (text !== "") yield Buffer.from(text);
}
