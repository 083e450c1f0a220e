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
  OWN_QUEUE,
  type Paged,
  type PageQuery,
  textOfId,
} from "../../../kv/index.ts";
import { EVERYTHING, rangeScope, type Shown } from "../../due/shown.ts";
import type { Range } from "../keys/cursor.ts";
import { ONE_RANGE, rangeAsked, rangeQuery } from "../keys/list-request.ts";
import { largeBytesOf, linesOf } from "../keys/list-stream.ts";
import { readOf, runRead, toRead } from "../keys/read.ts";
import { READING_KEYS } from "../openapi/call.ts";
import { flag, readQuery } from "../request/parameters.ts";
import { readHeaders, toResponse } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { joined, jsonBytes, type Part } from "../response/json-parts.ts";
import { type Cut, LARGE_BYTES, type LargeAnswer } from "../response/large-answers.ts";
import { RequestRefusal } from "../response/refusal.ts";
import { Resource } from "../routing/resource.ts";
import {
  bytesOfElements,
  descriptionParts,
  exportedPending,
  jsonElement,
  jsonGroup,
  jsonStreamState,
} from "./collection-json.ts";
import { jsonSettings } from "./queue-settings.ts";
import { readableDatabases } from "./read-routes.ts";

const SLICE_KEYS = 250;
/** The room for a page and its JSON. A larger page waits for the rest. */
const EXPORT_BYTES = LIMITS.listBytesMax;
const LINE_END = 0x0a;

/** A part of a line, or a pause until the account of memory has room. */
type Lines<Result = void> = Generator<Buffer | "no-room", Result>;

interface Export {
  readonly view: KeyView;
  readonly clocks: Clocks;
  readonly answer: Pick<LargeAnswer, "reserveValues">;
}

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
    errors: ["BAD_KEY", "TOO_MANY_LISTS", ...READING_KEYS],
  },
  async (c) => {
    const { deps, gateway, request, query } = c.var;
    const shows: Shown = query.allDatabases
      ? EVERYTHING
      : () => [rangeScope(rangeAsked(query), true)];
    const exported = await runRead(gateway, readOf(query, shows), (reader, used) => {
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
      const lines = allLines({ view: held.view, clocks, answer }, rangeAsked(query), databases);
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
function* whileHeld(held: HeldKeys, lines: Lines): Lines<Cut | undefined> {
  while (held.isReadable) {
    const parts: Buffer[] = [];
    let next = lines.next();
    for (let bytes = 0; next.done !== true && next.value !== "no-room"; next = lines.next()) {
      parts.push(next.value);
      bytes += next.value.length;
      if (bytes >= LARGE_BYTES) break;
    }
    if (parts.length > 0) yield Buffer.concat(parts.splice(0));
    if (next.done === true) return undefined;
    if (next.value === "no-room") yield "no-room";
  }
  return "cut";
}

/** `databases` replace the range. */
function* allLines(source: Export, range: Range, databases: readonly number[] | undefined): Lines {
  yield Buffer.from(`${JSON.stringify({ revision: source.view.revision, databases })}\n`);
  if (databases === undefined) yield* rangeLines(source, range);
  for (const database of databases ?? []) {
    const lines = rangeLines(source, { start: keyIn(database, ""), end: undefined });
    yield* database === 0 ? lines : withDatabase(database, lines);
  }
}

/** Adds the database as the first field of each line. No part has bytes of two lines. */
function* withDatabase(database: number, parts: Lines): Lines {
  const opening = Buffer.from(`{"database":${database},`);
  let beginsLine = true;
  for (const part of parts) {
    if (part === "no-room") yield part;
    else {
      yield beginsLine ? Buffer.concat([opening, part.subarray(1)]) : part;
      beginsLine = part.at(-1) === LINE_END;
    }
  }
}

/** Reads a page for which the account has room. The export holds no page while it waits. */
function* withRoom<Page>(
  { answer }: Export,
  read: () => Page,
  bytesOf: (page: Page) => number,
): Lines<Page> {
  let page: Page | undefined = read();
  const bytes = Math.max(0, bytesOf(page) - EXPORT_BYTES);
  if (answer.reserveValues(bytes)) return page;
  page = undefined;
  while (!answer.reserveValues(bytes)) yield "no-room";
  return read();
}

function* rangeLines(source: Export, range: Range): Lines {
  let start: ByteString | undefined = range.start;
  while (start !== undefined) start = yield* sliceLines(source, { ...range, start });
}

/** Returns the key to continue from. */
function* sliceLines(source: Export, range: Range): Lines<ByteString | undefined> {
  const { view, clocks } = source;
  const read = () => view.list({ ...range, limit: SLICE_KEYS, bytesMax: LARGE_BYTES });
  const { items, next } = yield* withRoom(source, read, largeBytesOf);
  for (const item of items) {
    const { key, record } = item;
    if (record.collection === undefined) yield* linesOf({ items: [item] }, false, clocks);
    else yield* collectionLines(source, key, record, record.collection.kind);
  }
  return next;
}

/** Only a collection of several lines has `piece`, and all its lines but the last have `more`. */
function* collectionLines(
  source: Export,
  key: ByteString,
  record: KvRecord,
  kind: CollectionKind,
): Lines {
  const { view, clocks } = source;
  const isCancelled = view.cancelledIn(key);
  let piece = 0;
  function* lineParts(fields: object, isLast: boolean): IterableIterator<Part> {
    piece += 1;
    const place = piece === 1 && isLast ? {} : { piece, more: isLast ? undefined : true };
    yield* descriptionParts(key, record, clocks, { ...fields, ...place });
    yield "\n";
  }
  // A function of its own, so that no variable keeps the page while the next one waits.
  function* pageLine(from: ByteString | undefined): Lines<ByteString | undefined> {
    const read = () => view.elements(key, { from, limit: LIMITS.elementsMax });
    const { items, next } = yield* withRoom(source, read, (page) => bytesOfElements(page.items));
    const kept = items.filter(({ name }) => !isCancelled(name));
    const elements = kept.map((item) => jsonElement(kind, item, clocks));
    const isLast = next === undefined && kind !== "stream";
    if (kept.length > 0) yield* joined(lineParts({ elements }, isLast));
    return next;
  }
  for (let from = yield* pageLine(undefined); from !== undefined; from = yield* pageLine(from));
  if (kind !== "stream") return;
  const pieces = piecesOfStream(view, key, clocks);
  for (let next = pieces.next(); next.done !== true; ) {
    const { value } = next;
    next = pieces.next();
    yield* joined(lineParts(value, next.done === true));
  }
}

/** Each piece needs only the entries and the pieces before it. */
function* piecesOfStream(view: KeyView, key: ByteString, clocks: Clocks): IterableIterator<object> {
  const isCancelled = view.cancelledIn(key);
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
        const kept = items.filter(({ id }) => !isCancelled(id));
        yield { pending: kept.map((entry) => exportedPending(group.name, entry, clocks)) };
      }
    }
  }
  for (const items of pagesOf((query) => view.origins(key, query))) {
    const kept = items.filter(({ id }) => !isCancelled(id));
    yield {
      origins: kept.map(({ id, firstId, queue }) => ({
        id: textOfId(id),
        firstId: textOfId(firstId),
        queue: queue === OWN_QUEUE ? undefined : jsonBytes(queue),
      })),
    };
  }
  const queue = view.queueSettings(key);
  if (queue === undefined) return;
  const own = jsonSettings(queue, clocks);
  if (own.length > 0) yield { limits: own };
  // A page without settings gets a line, too, so that no step reads more than one page.
  for (const lanes of pagesOf((query) => view.laneSettings(key, query)))
    yield { limits: lanes.flatMap((lane) => jsonSettings(lane, clocks)) };
  if (queue.index !== "none") yield { grouped: true };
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
