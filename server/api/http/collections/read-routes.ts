/**
 * The keys of all types, and the elements of one collection. Elements have no history, so each page
 * shows the present.
 */
import * as z from "zod";
import { LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteString,
  type Clocks,
  type CollectionKind,
  DATABASES,
  type KeyView,
  type KvReader,
  keyIn,
  type PageQuery,
} from "../../../kv/index.ts";
import { rangeScope, wholeKeyScope } from "../../due/shown.ts";
import type { Gateway } from "../../gateway.ts";
import { pageEndParts } from "../keys/list-page.ts";
import { listingQuery, ONE_RANGE, withListing } from "../keys/list-request.ts";
import { readOf, runRead, toRead, toReadKey } from "../keys/read.ts";
import { json, READING_KEYS } from "../openapi/call.ts";
import { collectionPage, keyPage } from "../openapi/collection-answers.ts";
import { keyInPath, limitOf, QUERY, readQuery } from "../request/parameters.ts";
import { readHeaders, recordHeaders, toResponse } from "../response/answer.ts";
import { errorResponse } from "../response/error-response.ts";
import { answerInParts, jsonBytes, type Part } from "../response/json-parts.ts";
import { badRequest, type RequestRefusal } from "../response/refusal.ts";
import { Resource } from "../routing/resource.ts";
import { refusing } from "../routing/schemas.ts";
import {
  bytesOfElements,
  descriptionParts,
  jsonElement,
  jsonGroup,
  jsonPending,
  jsonStreamState,
} from "./collection-json.ts";

const MOST: PageQuery = { limit: LIMITS.elementsMax };

export const COLLECTION_KEY = {
  param: keyInPath.describe(
    "The key. One that a path cannot contain is given as `/v1/collections/?key=`.",
  ),
  keyInQueryAt: "/v1/collections/",
} as const;

const { cursor, reverse, delimiter } = listingQuery.shape;
const pageQuery = readQuery.extend({ limit: limitOf("items", 100, LIMITS.elementsMax) });

const keysQuery = listingQuery
  .extend({
    delimiter: delimiter.describe("Group the keys that continue after any of these bytes."),
    ...pageQuery.shape,
  })
  .check(ONE_RANGE)
  .transform(refusing(withListing));

const elementsQuery = pageQuery.extend({
  db: QUERY.db,
  group: z
    .string()
    .optional()
    .describe("Return the consumers and pending entries of this group of a stream."),
  cursor: cursor.transform(refusing(parseCursor)),
  reverse,
});

export const collectionRoutes = new Resource("Collections");

collectionRoutes.add(
  {
    method: "GET",
    path: "/v1/keys",
    id: "listAllKeys",
    summary: "List the keys of all types with their size and expiry",
    right: ({ query }) => [toRead(query.listing)],
    query: keysQuery,
    answers: [json(keyPage, "A page, as of now.")],
    errors: ["BAD_KEY", ...READING_KEYS],
  },
  async (c) => {
    const { gateway } = c.var;
    const { listing, given } = c.var.query;
    const { limit } = given;
    const read = readOf(given, () => [rangeScope(listing, true)]);
    const answer = await runRead(gateway, read, ({ withCollections, revision }, used) => {
      const grouping = listing.grouping && { ...listing.grouping, isAnyByte: true };
      const page = withCollections.list({
        ...listing,
        grouping,
        limit,
        bytesMax: LIMITS.listBytesMax,
        keysOnly: true,
        withLengths: true,
      });
      const databases = readableDatabases(gateway, { withCollections });
      const { clocks } = gateway;
      function* parts(): IterableIterator<Part> {
        yield `{"databases":[${databases.join()}],"items":[`;
        for (const [at, { key, record }] of page.items.entries()) {
          if (at > 0) yield ",";
          yield* descriptionParts(key, record, clocks);
        }
        yield* pageEndParts({ ...page, revision }, listing);
      }
      const keys = [...page.items.map(({ key }) => key), ...page.groups];
      const bytes = keys.reduce((sum, { length }) => sum + length, 0);
      return answerInParts(c.var, parts(), bytes, readHeaders(revision, used));
    });
    return toResponse(answer);
  },
);

collectionRoutes.add(
  {
    method: "GET",
    path: "/v1/collections/:key",
    id: "getCollection",
    summary: "Read a hash, a list, a set, a sorted set or a stream",
    right: toReadKey,
    ...COLLECTION_KEY,
    query: elementsQuery,
    answers: [json(collectionPage, "A page, as of now.")],
    errors: ["BAD_KEY", "NOT_FOUND", "WRONG_TYPE", ...READING_KEYS],
  },
  async (c) => {
    const { gateway, param, query } = c.var;
    const key = keyIn(query.db, param);
    const asked = { from: query.cursor, limit: query.limit, reverse: query.reverse === true };
    const read = readOf(query, () => [wholeKeyScope(key)]);
    const answer = await runRead(gateway, read, (reader, used) => {
      const { withCollections, revision } = reader;
      const view = withCollections.view();
      const record = view.get(key);
      reader.noteRead(key, record !== undefined);
      const extras = { used, revision };
      const absent = (message: string) => errorResponse("NOT_FOUND", message, extras);
      if (record === undefined) return absent("There is no such key.");
      const kind = record.collection?.kind;
      if (kind === undefined) {
        return errorResponse("WRONG_TYPE", "The key has a value: GET /v1/kv/{key}.", extras);
      }
      const page =
        query.group === undefined
          ? elementPage(view, key, kind, asked, gateway.clocks)
          : groupPage(view, key, query.group, asked, gateway.clocks);
      if (page === undefined) return absent("The key has no stream with a group of this name.");
      const parts = descriptionParts(key, record, gateway.clocks, page.fields);
      const headers = recordHeaders(`"${record.revision}"`, revision, used);
      return answerInParts(c.var, parts, page.bytes, headers);
    });
    return toResponse(answer);
  },
);

/** Returns the databases that have keys, and of which the caller may read all. */
export function readableDatabases(
  { guard }: Gateway,
  { withCollections }: Pick<KvReader, "withCollections">,
): readonly number[] {
  return DATABASES.filter((database) => {
    const all = { right: "read", start: keyIn(database, ""), end: undefined } as const;
    return guard?.missing(all) === undefined && withCollections.countKeys(all.start, undefined) > 0;
  });
}

interface ShownPage {
  readonly fields: object;
  /** The size of the elements that the fields keep in memory. */
  readonly bytes: number;
}

function elementPage(
  view: KeyView,
  key: ByteString,
  kind: CollectionKind,
  query: PageQuery,
  clocks: Clocks,
): ShownPage {
  const { items, next } = view.elements(key, query);
  const elements = items.map((item) => jsonElement(kind, item, clocks));
  const page = { elements, cursor: cursorOf(next) };
  const bytes = bytesOfElements(items);
  if (kind !== "stream" || query.from !== undefined) return { fields: page, bytes };
  const groups = view.groups(key, MOST).items.map((group) => {
    const { name, pending, consumers } = group;
    return { ...jsonGroup(name, group), lag: view.lag(key, group), pending, consumers };
  });
  return { fields: { stream: jsonStreamState(view, key), groups, ...page }, bytes };
}

/** The first page also has the consumers, as many as a page can have. */
function groupPage(
  view: KeyView,
  key: ByteString,
  name: ByteString,
  query: PageQuery,
  { clusterTime }: Clocks,
): ShownPage | undefined {
  const group = name.length > LIMITS.groupBytesMax ? undefined : view.group(key, name);
  if (group === undefined) return undefined;
  const { items, next } = view.pending(key, group, query);
  const page = {
    pending: items.map((entry) => jsonPending(name, entry, clusterTime)),
    cursor: cursorOf(next),
  };
  if (query.from !== undefined) return { fields: page, bytes: 0 };
  const consumers = view.consumers(key, group, MOST).items.map((consumer) => ({
    group: jsonBytes(name),
    name: jsonBytes(consumer.name),
    pending: consumer.pending,
    idleMs: Math.max(0, clusterTime - consumer.seen),
  }));
  return { fields: { consumers, ...page }, bytes: 0 };
}

function cursorOf(next: ByteString | undefined): string | undefined {
  return next === undefined ? undefined : Buffer.from(next, "latin1").toString("base64url");
}

function parseCursor(cursor: string | undefined): ByteString | RequestRefusal | undefined {
  if (cursor === undefined) return undefined;
  const from = Buffer.from(cursor, "base64url").toString("latin1");
  const isValid =
    from !== "" && from.length <= LIMITS.shortKeyBytesMax && cursorOf(from) === cursor;
  return isValid ? from : badRequest("This is not a valid cursor.");
}
