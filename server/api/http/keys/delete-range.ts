/**
 * DELETE of a range: deletes a limited number of keys in one revision. The client repeats the call
 * until there are no more.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import { encodeOperation, rangeOf } from "../../../kv/index.ts";
import * as schemas from "../openapi/answers.ts";
import { GUARDED, json } from "../openapi/call.ts";
import { NO_FIELDS_IN_WRITE } from "../request/json-fields.ts";
import { flag, limitOf, writeQuery } from "../request/parameters.ts";
import { Resource } from "../routing/resource.ts";
import { guardsOf, unconditionalHeaders } from "./conditions.ts";
import { ONE_RANGE, rangeAsked, rangeQuery, SINGLE_KEY } from "./list-request.ts";
import { runWrite } from "./write.ts";

const deletionQuery = writeQuery
  .extend({
    ...rangeQuery.shape,
    key: SINGLE_KEY,
    limit: limitOf("keys", LIMITS.rangeKeysMax, LIMITS.rangeKeysMax),
    // Beside a range, its value does not matter.
    all: flag.catch(false).describe("Delete all keys."),
    collections: flag.describe("Also delete hashes, lists, sets and streams."),
  })
  .check(ONE_RANGE)
  // An empty prefix is more likely a missing value than the intention to delete everything.
  .refine(
    ({ all, prefix, start = "", end }) => all || (prefix ?? start) !== "" || end !== undefined,
    "Give a key, a prefix, or start and end; all=true deletes all keys.",
  );

export const rangeRoutes = new Resource("Keys");

rangeRoutes.addAccelerated(
  {
    method: "DELETE",
    path: "/v1/kv",
    id: "deleteRange",
    summary: "Delete a range of keys",
    right: "command",
    query: deletionQuery,
    header: unconditionalHeaders("POST /v1/txn can delete a range with a condition"),
    body: NO_FIELDS_IN_WRITE,
    answers: [json(schemas.deleted, "Repeat the call while there are more.")],
    errors: ["BAD_KEY", "TOO_MANY_KEYS", ...GUARDED],
  },
  (call) => {
    const { limit, collections: withCollections } = call.query;
    const range = rangeAsked(call.query);
    const start = rangeOf(range.start);
    const end = range.end === undefined ? undefined : rangeOf(range.end);
    const deletion = { kind: "delete-range", start, end, limit, withCollections } as const;
    return runWrite(call, encodeOperation(deletion, guardsOf(call)));
  },
);
