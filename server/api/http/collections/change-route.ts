/** `POST /v1/collections/{key}`: one atomic change of a collection, as a transaction of the log. */
import { LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteString,
  type Compare,
  encodeTransaction,
  type Operation,
  type PlainCondition,
  type Transaction,
} from "../../../kv/index.ts";
import { parseLock, parseWriteCondition, UNCONDITIONAL } from "../keys/conditions.ts";
import type { KvDeps } from "../keys/kv-routes.ts";
import { runWrite } from "../keys/write.ts";
import { checkJson, withBody } from "../request/body.ts";
import { booleanParameter, NO_QUERY, parseQuery, timeParameter } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import type { Answering } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { Parts, RequestRefusal } from "../response/refusal.ts";
import { NO_REPEATS, parseRepeats } from "../sessions/repeats.ts";
import { parseChange } from "./change-body.ts";
import { parseCollectionKey } from "./read-routes.ts";

const PARAMETERS: ReadonlySet<string> = new Set([
  "key",
  "db",
  "ttl",
  "ttlMs",
  "forward",
  "explain",
]);
const TTL_BOUNDS = { absent: 0, min: 1, max: LIMITS.ttlMsMax } as const;

export function changeCollection(deps: KvDeps, request: RequestView): Answering {
  const { gateway, answers, work } = deps;
  const parts = new Parts();
  const query = parts.take(parseQuery(request.target, PARAMETERS), NO_QUERY);
  const call = parts.finish({
    key: parts.take(parseCollectionKey(request, query), ""),
    ttlMs: parts.take(timeParameter(query, "ttl", TTL_BOUNDS), 0),
    condition: parts.take(parseWriteCondition(request), UNCONDITIONAL),
    repeats: parts.take(parseRepeats(request, deps.repeats), NO_REPEATS),
    lock: parts.take(parseLock(request), undefined),
    forward: parts.take(booleanParameter(query, "forward", true), true),
    explain: parts.take(booleanParameter(query, "explain", false), false),
  });
  if (call instanceof RequestRefusal) return refuse(request, call);
  const { key, ttlMs, condition, repeats, lock, forward, explain } = call;
  return withBody(request, LIMITS.transactionBytesMax, (body, respond) => {
    checkJson(work, request, body, respond, (json) => {
      const changes = parseChange(key, json);
      if (changes instanceof RequestRefusal) return respond(refuse(request, changes));
      const transaction = transactionOf(key, changes, condition, ttlMs);
      const command = encodeTransaction(transaction, { ...repeats, lock });
      const writer = { request, answers, key, explain, changes: "collection" } as const;
      runWrite(gateway, command, forward, writer, respond);
    });
  });
}

/**
 * The answer learns from the descriptions how long the collection is, or which condition failed. A
 * collection keeps its expiry, unless the call gives one or moves another collection here.
 */
function transactionOf(
  key: ByteString,
  changes: readonly Operation<ByteString>[],
  condition: PlainCondition,
  ttlMs: number,
): Transaction<ByteString> {
  const sources = changes.flatMap((change) => (change.kind === "rename" ? [change.key] : []));
  const expiry = ttlMs === 0 ? ({ kind: "none" } as const) : ({ kind: "ttl", ttlMs } as const);
  const ending =
    ttlMs > 0 || sources.length > 0
      ? [{ kind: "set-expiry", key, expiry, when: "always" } as const]
      : [];
  return {
    compares: [
      ...comparesOf(key, condition),
      ...sources.flatMap((source) => comparesOf(source, { kind: "exists" })),
    ],
    whenMet: [...changes, ...ending, { kind: "describe", key }],
    otherwise: [key, ...sources].map((described) => ({ kind: "describe", key: described })),
  };
}

function comparesOf(key: ByteString, condition: PlainCondition): readonly Compare<ByteString>[] {
  if (condition.kind === "none") return [];
  return condition.kind === "revision"
    ? [{ kind: "revision", key, operator: "=", operand: condition.revision }]
    : [{ kind: "exists", key, operand: condition.kind === "exists" }];
}
