/**
 * DELETE of a range: deletes a limited number of keys in one revision. The client repeats the call
 * until there are no more.
 */

import { LIMITS } from "../../../../clients/contract.ts";
import { encodeOperation, type LockGuard, nameOf, rangeOf } from "../../../kv/index.ts";
import { withBody } from "../request/body.ts";
import { booleanParameter, integerParameter, NO_QUERY, parseQuery } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import type { Answering } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { badRequest, Parts, RequestRefusal } from "../response/refusal.ts";
import { NO_REPEATS, parseRepeats, type RepeatOptions, type Repeats } from "../sessions/repeats.ts";
import { hasCondition, parseLock } from "./conditions.ts";
import type { Range } from "./cursor.ts";
import type { KvDeps } from "./kv-routes.ts";
import { parseRange } from "./list-request.ts";
import { runWrite } from "./write.ts";

const PARAMETERS: ReadonlySet<string> = new Set([
  ...["prefix", "start", "end", "db", "limit", "all", "collections", "forward", "explain"],
]);
const LIMIT_BOUNDS = { absent: LIMITS.rangeKeysMax, min: 1, max: LIMITS.rangeKeysMax } as const;
const EVERYTHING: Range = { start: "", end: undefined };

interface RangeDeletion extends Repeats {
  readonly range: Range;
  readonly limit: number;
  readonly withCollections: boolean;
  readonly lock: LockGuard | undefined;
  readonly forward: boolean;
  readonly explain: boolean;
}

export function deleteRange(deps: KvDeps, request: RequestView): Answering {
  const asked = parseDeletion(request, deps.repeats);
  if (asked instanceof RequestRefusal) return refuse(request, asked);
  const { range, limit, withCollections, session, requestKey, lock, forward, explain } = asked;
  const start = rangeOf(range.start);
  const end = range.end === undefined ? undefined : rangeOf(range.end);
  return withBody(request, deps.valueBytesMax(), (_body, respond) => {
    const deletion = { kind: "delete-range", start, end, limit, withCollections } as const;
    const command = encodeOperation(deletion, { session, requestKey, lock });
    const writer = { request, answers: deps.answers, key: "", explain };
    runWrite(deps.gateway, command, forward, writer, respond);
  });
}

function parseDeletion(
  request: RequestView,
  repeats: RepeatOptions,
): RangeDeletion | RequestRefusal {
  const parts = new Parts();
  const query = parts.take(parseQuery(request.target, PARAMETERS), NO_QUERY);
  const range = parts.take(parseRange(query), EVERYTHING);
  const isAll = nameOf(range.start) === "" && range.end === undefined;
  // An empty prefix is more likely a missing value than the intention to delete everything.
  if (isAll && parts.take(booleanParameter(query, "all", false), false) === false) {
    parts.refuse(badRequest("Give a key, a prefix, or start and end; all=true deletes all keys."));
  }
  if (hasCondition(request)) {
    parts.refuse(
      badRequest("A range cannot be deleted with a condition; POST /v1/txn can do that."),
    );
  }
  return parts.finish({
    range,
    withCollections: parts.take(booleanParameter(query, "collections", false), false),
    limit: parts.take(integerParameter(query, "limit", LIMIT_BOUNDS), LIMIT_BOUNDS.absent),
    ...parts.take(parseRepeats(request, repeats), NO_REPEATS),
    lock: parts.take(parseLock(request), undefined),
    forward: parts.take(booleanParameter(query, "forward", true), true),
    explain: parts.take(booleanParameter(query, "explain", false), false),
  });
}
