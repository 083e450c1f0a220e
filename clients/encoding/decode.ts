/**
 * Converts parsed JSON answers into the types that callers get. All answers of servers pass through
 * here, so all other code can trust its types.
 */

import type { Schema } from "../contract/schema.ts";
import type { KeyDeletion, KeyRecord, Outcome, PutResponse } from "../contract.ts";
import { conditionFailedBodySchema } from "../contract.ts";
import { type Entry, toEntry, toKey, toVersion, type Version } from "../entry.ts";
import { UnexpectedResponseError } from "../errors.ts";
import type { ConditionFailed, Written } from "../options.ts";
import type { Key } from "./key.ts";

/**
 * `outcome` is what the caller must assume if the answer is invalid: "unknown" for a write, because
 * the answer may not come from one of our nodes.
 */
export function decode<Value>(
  schema: Schema<Value>,
  body: unknown,
  outcome: Outcome = "not_applied",
): Value {
  try {
    return schema.parse(body);
  } catch (cause) {
    const message = "the answer does not have the expected format";
    throw new UnexpectedResponseError(message, { outcome, cause });
  }
}

export function decodeEntry(record: KeyRecord): Entry {
  return required(toEntry(record));
}

export function decodeVersion(version: KeyRecord | KeyDeletion): Version {
  return required(toVersion(version));
}

export function decodeKey(item: Pick<KeyRecord, "key" | "keyEncoding">): Key {
  return required(toKey(item));
}

export function decodePrevious({
  previous,
  omitted,
}: Pick<PutResponse, "previous" | "omitted">): Pick<Written, "previous" | "omitted"> {
  if (omitted !== undefined) return { omitted };
  return previous ? { previous: required(toEntry(previous), "unknown") } : {};
}

export function decodeConditionFailed(body: unknown): ConditionFailed {
  const refused = decode(conditionFailedBodySchema, body);
  if ("omitted" in refused) return { ok: false, omitted: "current" };
  const { current } = refused;
  return { ok: false, current: current === null ? undefined : decodeEntry(current) };
}

function required<Value>(value: Value | undefined, outcome: Outcome = "not_applied"): Value {
  if (value !== undefined) return value;
  throw new UnexpectedResponseError("the answer contains an inconsistent record", {
    outcome,
  });
}
