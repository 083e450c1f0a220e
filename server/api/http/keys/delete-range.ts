/**
 * DELETE of a range, in one revision. A caller with a limit or a session repeats the call while
 * there are more keys. Any other caller may look only at the status, and so gets all or nothing.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import { encodeOperation, NO_LIMIT, rangeOf } from "../../../kv/index.ts";
import { sparingCollections } from "../level-13.ts";
import * as schemas from "../openapi/answers.ts";
import { GUARDED, json } from "../openapi/call.ts";
import { NO_FIELDS_IN_WRITE } from "../request/json-fields.ts";
import { booleanText, flag, integer, writeQuery } from "../request/parameters.ts";
import { Resource } from "../routing/resource.ts";
import { unconditionalHeaders } from "./conditions.ts";
import { ONE_RANGE, rangeAsked, rangeQuery, SINGLE_KEY } from "./list-request.ts";
import { runWrite } from "./write.ts";

const deletionQuery = writeQuery
  .extend({
    ...rangeQuery.shape,
    key: SINGLE_KEY,
    limit: integer(1, LIMITS.rangeKeysMax)
      .optional()
      .describe(
        `Delete at most this many keys. Without it, a range of over ${LIMITS.rangeKeysMax} is refused.`,
      ),
    // Beside a range, its value does not matter.
    all: flag.catch(false).describe("Delete all keys."),
    collections: booleanText
      .optional()
      .describe(
        "Whether queues and Redis types are deleted, too. Without it, a range with any is refused.",
      ),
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
    errors: ["BAD_KEY", "TOO_MANY_KEYS", "WRONG_TYPE", ...GUARDED],
  },
  (call) => {
    const whole = call.header.Session === undefined ? NO_LIMIT : LIMITS.rangeKeysMax;
    const { limit = whole, collections: withCollections } = call.query;
    const range = rangeAsked(call.query);
    const start = rangeOf(range.start);
    const end = range.end === undefined ? undefined : rangeOf(range.end);
    const deletion = { kind: "delete-range", start, end, limit, withCollections } as const;
    const earlier = {
      ...deletion,
      limit: Math.min(limit, LIMITS.rangeKeysMax),
      withCollections: withCollections || undefined,
    };
    const alone = { compares: [], whenMet: [deletion], otherwise: [] };
    return sparingCollections(call, alone, (guards, complete) => {
      const earlierCommand = () => encodeOperation(earlier, guards);
      return runWrite(call, encodeOperation(deletion, guards), {
        key: "",
        earlierCommand,
        complete,
      });
    });
  },
);
