/**
 * Parses the query of a listing: its range, its order, what it shows, and the position in a cursor.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import { databaseOf, type Grouping, keyIn, prefixEnd } from "../../../kv/index.ts";
import type { ReadRequest } from "../../../replica/outcome.ts";
import {
  booleanParameter,
  databaseParameter,
  integerParameter,
  NO_QUERY,
  parseQuery,
  type Query,
} from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { badKey, badRequest, Parts, RequestRefusal } from "../response/refusal.ts";
import { DELIMITER_BYTES_MAX, decodeCursor, type Listing, type Range } from "./cursor.ts";
import { DEFAULT_READ, PAST_READ_PARAMETERS, parseRead, parseRevision } from "./read.ts";

export interface ListRequest {
  readonly listing: Listing;
  readonly read: ReadRequest;
  /** The contents of the answer: records, keys or their number. */
  readonly shown: "records" | "keys" | "count";
  /**
   * The maximum number of items and groups; infinite without a limit if one answer shows
   * everything.
   */
  readonly limit: number;
  readonly noneMatch: string | undefined;
  /** One answer with everything, one record per line. */
  readonly isStream: boolean;
}

const LISTING_PARAMETERS = ["prefix", "start", "end", "reverse", "delimiter", "revision"] as const;
const LIST_PARAMETERS: ReadonlySet<string> = new Set([
  ...LISTING_PARAMETERS,
  "db",
  "limit",
  "cursor",
  "keys",
  "count",
  ...PAST_READ_PARAMETERS,
]);

const PAGE_BOUNDS = { absent: LIMITS.listItemsDefault, min: 1, max: LIMITS.listItemsMax };
const WHOLE_BOUNDS = { ...PAGE_BOUNDS, absent: Number.POSITIVE_INFINITY };

/** Replaces refused values (see `Parts`). */
export const EVERYTHING: Listing = {
  start: "",
  end: undefined,
  reverse: false,
  grouping: undefined,
  revision: 0,
};

export function parseList(request: RequestView): ListRequest | RequestRefusal {
  const parts = new Parts();
  const query = parts.take(parseQuery(request.target, LIST_PARAMETERS), NO_QUERY);
  const shown = parts.take(parseShown(query), "records");
  const isStream = shown !== "count" && acceptsLines(request.header("accept"));
  const bounds = isStream || shown === "count" ? WHOLE_BOUNDS : PAGE_BOUNDS;
  const listing = parts.take(parseRest(query), EVERYTHING);
  if (isStream && listing.grouping !== undefined) {
    parts.refuse(badRequest("A stream of lines has no groups: omit delimiter."));
  }
  return parts.finish({
    listing,
    read: parts.take(parseRead(query), DEFAULT_READ),
    shown,
    limit: parts.take(integerParameter(query, "limit", bounds), bounds.absent),
    isStream,
    noneMatch: request.header("if-none-match"),
  });
}

function acceptsLines(accept = ""): boolean {
  return /(?:^|[\s,])application\/x-ndjson(?:$|[\s,;])/i.test(accept);
}

function parseShown(query: Query): ListRequest["shown"] | RequestRefusal {
  const parts = new Parts();
  const keys = parts.take(booleanParameter(query, "keys", false), false);
  const count = parts.take(booleanParameter(query, "count", false), false);
  if (keys && count) parts.refuse(badRequest("Give either keys or count."));
  return parts.finish(count ? "count" : keys ? "keys" : "records");
}

/** Returns the remaining listing: the query itself, or the one in a cursor. */
export function parseRest(query: Query): Listing | RequestRefusal {
  const parts = new Parts();
  const asked = parts.take(parseListing(query), EVERYTHING);
  const cursor = query.get("cursor");
  if (cursor === undefined) return parts.finish(asked);
  const rest = decodeCursor(cursor);
  if (rest === undefined) return badRequest("This is not a valid cursor.");
  const isBare = LISTING_PARAMETERS.every((name) => !query.has(name));
  const isElsewhere =
    (query.has("db") || !isBare) && databaseOf(rest.start) !== databaseOf(asked.start);
  if (isElsewhere || (!isBare && !isRestOf(rest, asked))) {
    parts.refuse(badRequest("This cursor belongs to another list."));
  }
  return parts.finish(rest);
}

function isRestOf(rest: Listing, asked: Listing): boolean {
  const isSameKind =
    rest.reverse === asked.reverse &&
    rest.grouping?.delimiter === asked.grouping?.delimiter &&
    rest.grouping?.sharedLength === asked.grouping?.sharedLength;
  // The first page of a current listing determines its revision, which is released when history is.
  const isSameRevision = asked.revision === 0 || rest.revision === asked.revision;
  if (!isSameKind || !isSameRevision) return false;
  if (!asked.reverse) return rest.start >= asked.start && rest.end === asked.end;
  const isWithin = asked.end === undefined || (rest.end !== undefined && rest.end <= asked.end);
  return rest.start === asked.start && isWithin;
}

function parseListing(query: Query): Listing | RequestRefusal {
  const parts = new Parts();
  const range = parts.take(parseRange(query), EVERYTHING);
  return parts.finish({
    start: range.start,
    end: range.end,
    reverse: parts.take(booleanParameter(query, "reverse", false), false),
    grouping: parts.take(parseGrouping(query, databaseOf(range.start)), undefined),
    revision: parts.take(parseRevision(query), 0),
  });
}

function parseGrouping(query: Query, database: number): Grouping | RequestRefusal | undefined {
  const delimiter = query.get("delimiter");
  if (delimiter === undefined) return undefined;
  if (delimiter === "" || delimiter.length > DELIMITER_BYTES_MAX) {
    return badRequest(`The parameter delimiter must have 1 to ${DELIMITER_BYTES_MAX} bytes.`);
  }
  return { delimiter, sharedLength: keyIn(database, query.get("prefix") ?? "").length };
}

export function parseRange(query: Query): Range | RequestRefusal {
  const prefix = query.get("prefix");
  const start = query.get("start") ?? "";
  const end = query.get("end");
  for (const bound of [prefix ?? "", start, end ?? ""]) {
    if (bound.length > LIMITS.keyBytesMax) {
      return badKey(`a key has at most ${LIMITS.keyBytesMax} bytes`);
    }
  }
  const database = databaseParameter(query);
  if (database instanceof RequestRefusal) return database;
  if (prefix === undefined) {
    return { start: keyIn(database, start), end: end === undefined ? end : keyIn(database, end) };
  }
  if (query.has("start") || query.has("end")) {
    return badRequest("Give either prefix, or start and end.");
  }
  return { start: keyIn(database, prefix), end: prefixEnd(keyIn(database, prefix)) };
}
