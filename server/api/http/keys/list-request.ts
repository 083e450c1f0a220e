/** The query of a range or a listing: its bounds, its order, and the position in a cursor. */
import * as z from "zod";
import { type ByteString, databaseOf, keyIn, prefixEnd } from "../../../kv/index.ts";
import type { ClientRead } from "../../due/shown.ts";
import { booleanText, bound, keyInQuery, keyPart, QUERY } from "../request/parameters.ts";
import { badRequest, type RequestRefusal } from "../response/refusal.ts";
import { DELIMITER_BYTES_MAX, decodeCursor, type Listing, type Range } from "./cursor.ts";

export interface ListRequest {
  readonly listing: Listing;
  readonly read: ClientRead;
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

/** These fields have no defaults, because only those that are given must agree with a cursor. */
export const rangeQuery = z.object({
  prefix: keyPart.optional().describe("All keys with this prefix."),
  start: bound.optional().describe("The first key."),
  end: bound.optional().describe("The end of the range, which is not included."),
  db: QUERY.db.unwrap().optional().describe("The database of the keys; by default 0."),
});
type RangeQuery = z.output<typeof rangeQuery>;

export const ONE_RANGE = z.refine<RangeQuery>(
  ({ prefix, start, end }) => prefix === undefined || (start ?? end) === undefined,
  "Give either prefix, or start and end.",
);

/** For the API document. A request with this parameter is answered by kv-routes.ts. */
export const SINGLE_KEY = keyInQuery
  .optional()
  .describe("The key, as in `/v1/kv/{key}`, with the parameters of that call.");

export const listingQuery = rangeQuery.extend({
  cursor: z
    .string()
    .optional()
    .describe(
      "Continue after the page that returned this cursor. Its content may change between versions.",
    ),
  reverse: booleanText.optional().describe("List from the last key to the first."),
  delimiter: z
    .string(`must have 1 to ${DELIMITER_BYTES_MAX} bytes`)
    .min(1)
    .max(DELIMITER_BYTES_MAX)
    .optional()
    .describe("Group the keys that continue after the next one of these."),
});
type ListingQuery = z.output<typeof listingQuery> & { readonly revision?: number | undefined };

export function rangeAsked({ prefix, start = "", end, db = 0 }: RangeQuery): Range {
  if (prefix !== undefined) return withPrefix(keyIn(db, prefix));
  return { start: keyIn(db, start), end: end === undefined ? end : keyIn(db, end) };
}

export function withPrefix(start: ByteString): Range {
  return { start, end: prefixEnd(start) };
}

const LISTING_PARAMETERS = ["prefix", "start", "end", "reverse", "delimiter", "revision"] as const;

/** Adds the remaining listing: that of the query itself, or the one in its cursor. */
export function withListing<Given extends ListingQuery>(
  given: Given,
): { readonly given: Given; readonly listing: Listing } | RequestRefusal {
  const { cursor, db, prefix = "", delimiter, reverse = false, revision = 0 } = given;
  const { start, end } = rangeAsked(given);
  const sharedLength = keyIn(db ?? 0, prefix).length;
  const grouping = delimiter === undefined ? undefined : { delimiter, sharedLength };
  const asked = { start, end, reverse, grouping, revision };
  if (cursor === undefined) return { given, listing: asked };
  const rest = decodeCursor(cursor);
  if (rest === undefined) return badRequest("This is not a valid cursor.");
  const isBare = LISTING_PARAMETERS.every((name) => given[name] === undefined);
  const isElsewhere = (db !== undefined || !isBare) && databaseOf(rest.start) !== databaseOf(start);
  return isElsewhere || (!isBare && !isRestOf(rest, asked))
    ? badRequest("This cursor belongs to another list.")
    : { given, listing: rest };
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
