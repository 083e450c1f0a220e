/** Declares, shows and drops indexes. A definition never changes: another one needs a new name. */
import { INDEX_LIMITS } from "../../../../clients/contract/index-contract.ts";
import type { IndexDefinition } from "../../../../clients/contract.ts";
import {
  type ByteString,
  databaseOf,
  declarationIn,
  indexToName,
  indexToValue,
  type KvReader,
  keyIn,
  overlapOf,
  type SystemWrite,
} from "../../../kv/index.ts";
import { featuresAt } from "../../../platform/features.ts";
import { type Changed, changeSystem, type Decide } from "../../access/system-change.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import { changeFailed } from "../access/admin-call.ts";
import { runRead } from "../keys/read.ts";
import type { ForwardedCall } from "../keys/write.ts";
import * as schemas from "../openapi/answers.ts";
import { json, READING, WRITING } from "../openapi/call.ts";
import { jsonFields, NO_FIELDS } from "../request/json-fields.ts";
import {
  type Answering,
  jsonAnswer,
  type PlainResponse,
  readHeaders,
  respond,
  writeHeaders,
} from "../response/answer.ts";
import { errorResponse } from "../response/error-response.ts";
import { Resource } from "../routing/resource.ts";
import { indexName, indexQuery, indexWanted } from "./request.ts";
import { findIndex, infoOf, isVisible, noSuchIndex } from "./shown.ts";

const { indexesMax, indexesPerKeyMax } = INDEX_LIMITS;

const OTHER_DEFINITION =
  "An index of this name has another definition. Declare the new one under another name, or drop this one first.";
const NO_ROOM =
  "The entries of this index would exceed the leader's --state-bytes-max. Delete keys, or raise that limit.";
const TOO_MANY = `A cluster can have ${indexesMax} indexes, and a key ${indexesPerKeyMax}. Drop one first.`;

export const indexRoutes = new Resource("Indexes");

indexRoutes.add(
  {
    method: "GET",
    path: "/v1/indexes",
    id: "listIndexes",
    summary: "List the indexes of a database",
    right: "token",
    query: indexQuery,
    answers: [json(schemas.indexes, "The indexes on keys that the caller may use, by name.")],
    errors: READING,
  },
  (c) => {
    const { deps, gateway, query } = c.var;
    return respond(
      runRead(gateway, { ...READ_OF_NO_KEYS, forward: query.forward }, (reader, used) => {
        const indexes = reader.indexes
          .filter((index) => databaseOf(index.name) === query.db && isVisible(deps.caller, index))
          .map((index) => infoOf(deps, index));
        return jsonAnswer(JSON.stringify({ indexes }), readHeaders(reader.revision, used));
      }),
    );
  },
);

indexRoutes.add(
  {
    method: "GET",
    path: "/v1/indexes/:name",
    id: "getIndex",
    summary: "Show an index and its state",
    right: "token",
    param: indexName,
    query: indexQuery,
    answers: [json(schemas.index, "The index.")],
    errors: ["BAD_KEY", "NO_SUCH_INDEX", ...READING],
  },
  (c) => respond(show(c.var, keyIn(c.var.query.db, c.var.param))),
);

indexRoutes.add(
  {
    method: "PUT",
    path: "/v1/indexes/:name",
    id: "createIndex",
    summary: "Declare an index, or begin a failed build again",
    right: "admin",
    audit: "always",
    param: indexName,
    query: indexQuery,
    body: jsonFields(indexWanted),
    answers: [json(schemas.index, "The index, which checks all writes from now on.")],
    errors: [
      "BAD_KEY",
      "BAD_JSON",
      "INDEX_CONFLICT",
      "NO_SUCH_INDEX",
      "NO_ROOM",
      "READ_TIMEOUT",
      ...WRITING,
    ],
  },
  async (c) => {
    const { gateway, query, param, body } = c.var;
    const name = keyIn(query.db, param);
    const changed = await change(c.var, () => declare(gateway.reader, name, body));
    if (changed.kind === "changed") return respond(show(c.var, name));
    if (changed.kind === "not-applied" && changed.reason === "over-quota")
      return respond(errorResponse("QUOTA_EXCEEDED", NO_ROOM));
    if (changed.kind !== "decided-not-to") return respond(changeFailed(changed));
    return respond(changed.refusal === "exists" ? show(c.var, name) : changed.refusal);
  },
);

indexRoutes.add(
  {
    method: "DELETE",
    path: "/v1/indexes/:name",
    id: "dropIndex",
    summary: "Drop an index; its items stay",
    right: "admin",
    audit: "always",
    param: indexName,
    query: indexQuery,
    body: NO_FIELDS,
    answers: [json(schemas.changed, "The index is gone.")],
    errors: ["BAD_KEY", "BAD_JSON", "NO_SUCH_INDEX", "READ_TIMEOUT", ...WRITING],
  },
  async (c) => {
    const name = keyIn(c.var.query.db, c.var.param);
    const changed = await change(c.var, (system) => {
      const known = system.find(indexToName(name));
      return known === undefined ? { refusal: noSuchIndex(name) } : replacing(known, undefined);
    });
    if (changed.kind === "decided-not-to") return respond(changed.refusal);
    if (changed.kind !== "changed") return respond(changeFailed(changed));
    const { revision } = changed;
    return respond(jsonAnswer(JSON.stringify({ revision }), writeHeaders(revision)));
  },
);

function show({ deps, gateway, query }: ForwardedCall, name: ByteString): Answering {
  return runRead(gateway, { ...READ_OF_NO_KEYS, forward: query.forward }, (reader, used) => {
    const index = findIndex(reader, deps.caller, name);
    if (index === undefined) return noSuchIndex(name);
    return jsonAnswer(JSON.stringify(infoOf(deps, index)), readHeaders(reader.revision, used));
  });
}

function change<Refusal>(
  { gateway, query }: ForwardedCall,
  decide: Decide<Refusal>,
): Promise<Changed<Refusal>> {
  return new Promise((resolve) => changeSystem(gateway, query.forward, decide, resolve));
}

function declare(
  { featureLevel, indexes, system }: KvReader,
  name: ByteString,
  definition: IndexDefinition,
): ReturnType<Decide<PlainResponse | "exists">> {
  // An older member would keep the record, but no entries.
  if (!featuresAt(featureLevel).hasIndexes)
    return { refusal: changeFailed({ kind: "refused", reason: "upgrading", leader: undefined }) };
  const wanted = { name: indexToName(name), value: indexToValue(definition) };
  const known = system.find(wanted.name);
  if (known !== undefined && known.value !== wanted.value)
    return { refusal: errorResponse("INDEX_CONFLICT", OTHER_DEFINITION) };
  if (indexes.some((index) => index.name === name && index.progress.state !== "failed"))
    return { refusal: "exists" };
  const others = indexes.filter((index) => index.name !== name).map(({ prefix }) => prefix);
  const prefixes = [...others, declarationIn(wanted).prefix];
  if (prefixes.length > indexesMax || overlapOf(prefixes) > indexesPerKeyMax)
    return { refusal: errorResponse("INDEX_CONFLICT", TOO_MANY) };
  return replacing({ name: wanted.name, revision: known?.revision ?? 0 }, wanted.value);
}

function replacing(
  { name, revision }: SystemWrite["compares"][number],
  value: ByteString | undefined,
): SystemWrite {
  return { compares: [{ name, revision }], changes: [{ name, value, ttlMs: 0 }] };
}
