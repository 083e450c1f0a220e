/**
 * What a caller may know of an index. A token with a right to some of its keys sees the definition
 * and the state, which its client verifies. The rest needs the right to read the whole prefix.
 */
import type { IndexFailure, IndexInfo } from "../../../../clients/contract.ts";
import {
  type ByteString,
  databaseOf,
  type IndexView,
  type KvReader,
  keyToJsonFields,
  nameOf,
  prefixEnd,
  rangeOfSelection,
  violationText,
} from "../../../kv/index.ts";
import { textOf } from "../../../kv/utf8.ts";
import { type Caller, EVERYBODY } from "../../access/keyring.ts";
import type { Need } from "../../access/principal.ts";
import type { Deps } from "../deps.ts";
import type { PlainResponse } from "../response/answer.ts";
import { errorResponse } from "../response/error-response.ts";

type Failed = Extract<IndexView["progress"], { readonly state: "failed" }>;

export function isVisible(caller: Caller, { prefix }: IndexView): boolean {
  if (caller === EVERYBODY || caller.isAdmin) return true;
  return caller.roles.some(
    (role) =>
      databaseOf(role.prefix) === databaseOf(prefix) &&
      (prefix.startsWith(role.prefix) || role.prefix.startsWith(prefix)) &&
      (role.may.includes("read") || role.may.includes("write")),
  );
}

export function findIndex(
  reader: KvReader,
  caller: Caller,
  name: ByteString,
): IndexView | undefined {
  return reader.indexes.find((index) => index.name === name && isVisible(caller, index));
}

export function noSuchIndex(name: ByteString): PlainResponse {
  const index = textOf(nameOf(name));
  const message =
    `There is no index ${JSON.stringify(index)} on keys that the caller may use. An admin can ` +
    "call createIndexes() of the collection, run raft-kv index create, or PUT /v1/indexes/{name}.";
  return errorResponse("NO_SUCH_INDEX", message, { index });
}

export function toReadAll({ prefix }: IndexView): Need {
  return { right: "read", start: prefix, end: prefixEnd(prefix) };
}

export function infoOf({ gateway }: Pick<Deps, "gateway">, index: IndexView): IndexInfo {
  const { name, definition, progress } = index;
  const info = { name: textOf(nameOf(name)), ...definition, state: progress.state };
  if (gateway.guard?.missing(toReadAll(index)) !== undefined) return info;
  if (progress.state === "failed") return { ...info, entries: 0, failure: failureOf(progress) };
  return { ...info, entries: index.count(rangeOfSelection({ equal: [] })) };
}

export function failureOf({ violation, keys }: Failed): IndexFailure {
  const items = `[${keys.map((key) => `{${keyToJsonFields(key)}}`).join()}]`;
  const named = keys.map((key) => JSON.stringify(textOf(nameOf(key)))).join(", ");
  const message =
    `The build has failed at ${named}: ${textOf(violationText(violation))}. ` +
    "Change or delete such items, and declare the index again.";
  return { message, keys: JSON.parse(items) };
}
