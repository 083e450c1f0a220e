/** `POST /v1/collections/{key}`: one atomic change of a collection, as a transaction of the log. */

import { assert } from "../../../../raft/index.ts";
import {
  type ByteString,
  type Compare,
  encodeTransaction,
  keyIn,
  type Operation,
  type PlainCondition,
  type Transaction,
} from "../../../kv/index.ts";
import { featuresAt } from "../../../platform/features.ts";
import { conditionalHeaders, conditionOf, guardsOf } from "../keys/conditions.ts";
import { runWrite } from "../keys/write.ts";
import { GUARDED, json } from "../openapi/call.ts";
import { change, changed } from "../openapi/collection-answers.ts";
import { jsonText } from "../request/body.ts";
import { atMostOne, TTL, writeQuery } from "../request/parameters.ts";
import { respond, toResponse } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { RequestRefusal } from "../response/refusal.ts";
import { Resource } from "../routing/resource.ts";
import { type Compilation, parseChange } from "./change-body.ts";
import { refusalOfLargeChange } from "./large-change.ts";
import { COLLECTION_KEY } from "./read-routes.ts";

export const changeRoutes = new Resource("Collections");

changeRoutes.add(
  {
    method: "POST",
    path: "/v1/collections/:key",
    id: "changeCollection",
    summary: "Add and remove elements",
    right: "command",
    ...COLLECTION_KEY,
    query: writeQuery.extend(TTL).check(atMostOne("ttl", "ttlMs")),
    header: conditionalHeaders,
    body: jsonText(change),
    answers: [json(changed, "The change is durable on a majority.")],
    errors: [
      "BAD_KEY",
      "BAD_JSON",
      "NOT_FOUND",
      "WRONG_TYPE",
      "CONDITION_FAILED",
      "WRITE_TOO_LARGE",
      "TOO_MANY_KEYS",
      "NO_ROOM",
      ...GUARDED,
    ],
  },
  (c) => {
    const { param, query, header, body, request } = c.var;
    const key = keyIn(query.db, param);
    const ttlMs = query.ttl ?? query.ttlMs ?? 0;
    const guards = guardsOf(c.var);
    // Both compilations must see the same time.
    const { clusterTime, wallTimeMs } = c.var.gateway.clocks;
    const { hasExactQueues, hasJobOrigins } = featuresAt(c.var.gateway.reader.featureLevel);
    const compile = (compilation: Compilation): Buffer | RequestRefusal => {
      const changes = parseChange(key, body, compilation, {
        clusterTime,
        wallTimeMs,
        hasExactQueues,
        hasJobOrigins,
      });
      if (changes instanceof RequestRefusal) return changes;
      return encodeTransaction(transactionOf(key, changes, conditionOf(header), ttlMs), guards);
    };
    const command = compile("current");
    if (command instanceof RequestRefusal) return toResponse(refuse(request, command));
    const excess = refusalOfLargeChange(command, c.var.deps);
    if (excess !== undefined) return toResponse(refuse(request, excess));
    const earlierCommand = (): Buffer => {
      const earlier = compile("0.3.0");
      assert(!(earlier instanceof RequestRefusal), "both compilations accept the same bodies");
      return earlier;
    };
    return respond(runWrite(c.var, command, { key, changes: "collection", earlierCommand }));
  },
);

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
