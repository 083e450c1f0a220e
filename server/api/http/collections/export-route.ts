/**
 * `GET /v1/export`: the keys of a range with everything that they have, at one moment, as lines of
 * JSON. A large collection has several lines. The first line has only the revision, and with
 * `allDatabases` the databases that follow.
 *
 * Elements have no history, so the state is pinned while the client reads. If the writes meanwhile
 * keep too much memory, the connection is closed, and the client can continue as of then.
 */
import * as z from "zod";
import { LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteString,
  type Clocks,
  type CollectionKind,
  type HeldKeys,
  type KeyView,
  type KvRecord,
  keyIn,
  type Paged,
  type PageQuery,
} from "../../../kv/index.ts";
import type { Range } from "../keys/cursor.ts";
import { ONE_RANGE, rangeAsked, rangeQuery } from "../keys/list-request.ts";
import { linesOf } from "../keys/list-stream.ts";
import { readOf, runRead, toRead } from "../keys/read.ts";
import { READING } from "../openapi/call.ts";
import { flag, readQuery } from "../request/parameters.ts";
import { readHeaders, toResponse } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { type Cut, LARGE_BYTES } from "../response/large-answers.ts";
import { RequestRefusal } from "../response/refusal.ts";
import { Resource } from "../routing/resource.ts";
import {
  descriptionToJson,
  jsonBytes,
  jsonElement,
  jsonGroup,
  jsonPending,
  jsonStreamState,
} from "./collection-json.ts";
import { readableDatabases } from "./read-routes.ts";

const SLICE_KEYS = 250;
/** An export holds two pages of a collection, because a line says whether more follow. */
const EXPORT_BYTES = 2 * LIMITS.listBytesMax;
const LINE_END = 0x0a;

const exportQuery = z
  .object({
    ...rangeQuery.shape,
    allDatabases: flag.describe("All keys of each database that the token may read."),
    ...readQuery.shape,
  })
  .refine(
    ({ allDatabases, db, prefix, start, end }) =>
      !allDatabases || (db ?? prefix ?? start ?? end) === undefined,
    "Give either allDatabases, or a db and a range.",
  )
  .check(ONE_RANGE);

export const exportRoutes = new Resource("Collections");

exportRoutes.add(
  {
    method: "GET",
    path: "/v1/export",
    id: "exportKeys",
    summary: "Read the keys of all types with their contents, at one moment",
    right: ({ query }) => [toRead(rangeAsked(query))],
    query: exportQuery,
    answers: [
      {
        status: 200,
        says: "A line with the revision, then lines that `raft-kv import` takes.",
        content: { "application/x-ndjson": "text" },
      },
    ],
    errors: ["BAD_KEY", "TOO_MANY_LISTS", ...READING],
  },
  async (c) => {
    const { deps, gateway, request, query } = c.var;
    const exported = await runRead(gateway, readOf(query), (reader, used) => {
      const held = reader.holdKeys();
      const answer = deps.answers.begin(request, "list", EXPORT_BYTES, {
        ended: () => held.giveUp(),
      });
      if (answer instanceof RequestRefusal) {
        held.giveUp();
        return refuse(request, answer);
      }
      const { clusterTime, wallTimeMs, nameOf } = gateway.clocks;
      const databases = query.allDatabases ? readableDatabases(gateway, reader) : undefined;
      const clocks = { clusterTime, wallTimeMs, nameOf };
      const lines = allLines(held.view, rangeAsked(query), databases, clocks);
      const headers = {
        ...readHeaders(reader.revision, used),
        "Content-Type": "application/x-ndjson",
      };
      return answer.send(headers, whileHeld(held, lines));
    });
    return toResponse(exported);
  },
);

/** Joins short lines, since each piece of an answer costs a pass of the event loop. */
function* whileHeld(held: HeldKeys, lines: Iterator<Buffer>): Generator<Buffer, Cut | undefined> {
  while (held.isReadable) {
    const joined: Buffer[] = [];
    for (let bytes = 0; bytes < LARGE_BYTES; ) {
      const { done, value } = lines.next();
      if (done === true) {
        if (bytes > 0) yield Buffer.concat(joined);
        return undefined;
      }
      joined.push(value);
      bytes += value.length;
    }
    yield Buffer.concat(joined.splice(0));
  }
  return "cut";
}

/** `databases` replace the range. */
function* allLines(
  view: KeyView,
  range: Range,
  databases: readonly number[] | undefined,
  clocks: Clocks,
): IterableIterator<Buffer> {
  yield Buffer.from(`${JSON.stringify({ revision: view.revision, databases })}\n`);
  if (databases === undefined) yield* rangeLines(view, range, clocks);
  for (const database of databases ?? []) {
    const lines = rangeLines(view, { start: keyIn(database, ""), end: undefined }, clocks);
    yield* database === 0 ? lines : withDatabase(database, lines);
  }
}

/** Adds the database as the first field of each line. No part has bytes of two lines. */
function* withDatabase(database: number, parts: Iterable<Buffer>): IterableIterator<Buffer> {
  const opening = Buffer.from(`{"database":${database},`);
  let beginsLine = true;
  for (const part of parts) {
    yield beginsLine ? Buffer.concat([opening, part.subarray(1)]) : part;
    beginsLine = part.at(-1) === LINE_END;
  }
}

function* rangeLines(view: KeyView, range: Range, clocks: Clocks): IterableIterator<Buffer> {
  for (let start: ByteString | undefined = range.start; start !== undefined; ) {
    const { items, next } = view.list({
      ...range,
      start,
      limit: SLICE_KEYS,
      bytesMax: LARGE_BYTES,
    });
    for (const item of items) {
      const { key, record } = item;
      if (record.collection === undefined) yield* linesOf({ items: [item] }, false, clocks);
      else
        yield* numbered(key, record, piecesOf(view, key, record.collection.kind, clocks), clocks);
    }
    start = next;
  }
}

/** Only a collection of several lines has `piece`, and all its lines but the last have `more`. */
function* numbered(
  key: ByteString,
  record: KvRecord,
  pieces: Iterator<object>,
  clocks: Clocks,
): IterableIterator<Buffer> {
  let next = pieces.next();
  for (let piece = 1; next.done !== true; piece += 1) {
    const { value } = next;
    next = pieces.next();
    const more = next.done === true ? undefined : true;
    const place = piece === 1 && more === undefined ? {} : { piece, more };
    yield Buffer.from(`${descriptionToJson(key, record, clocks, { ...value, ...place })}\n`);
  }
}

/** Each piece needs only those before it: entries, groups, consumers, pending entries. */
function* piecesOf(
  view: KeyView,
  key: ByteString,
  kind: CollectionKind,
  { clusterTime }: Clocks,
): IterableIterator<object> {
  for (const items of pagesOf((query) => view.elements(key, query))) {
    yield { elements: items.map((item) => jsonElement(kind, item)) };
  }
  if (kind !== "stream") return;
  yield { stream: jsonStreamState(view, key) };
  for (const groups of pagesOf((query) => view.groups(key, query))) {
    yield { groups: groups.map((group) => jsonGroup(group.name, group)) };
    for (const group of groups) {
      for (const items of pagesOf((query) => view.consumers(key, group, query))) {
        yield {
          consumers: items.map(({ name }) => ({
            group: jsonBytes(group.name),
            name: jsonBytes(name),
          })),
        };
      }
      for (const items of pagesOf((query) => view.pending(key, group, query))) {
        yield { pending: items.map((entry) => jsonPending(group.name, entry, clusterTime)) };
      }
    }
  }
}

function* pagesOf<Item>(
  read: (query: PageQuery) => Paged<Item>,
): IterableIterator<readonly Item[]> {
  let from: ByteString | undefined;
  do {
    const { items, next } = read({ from, limit: LIMITS.elementsMax });
    if (items.length > 0) yield items;
    from = next;
  } while (from !== undefined);
}
