/** Why an index refuses a write, or cannot be built. It names no key and no value. */
import { INDEX_LIMITS } from "../../../../clients/contract/index-contract.ts";
import {
  choice,
  list,
  type PortableFormat,
  STRING,
  struct,
  UINT,
} from "../../1-store/bytes/format.ts";
import type { ByteString } from "../../1-store/records/record.ts";

const PROBLEMS = [
  "duplicate",
  "not-json",
  "not-an-object",
  "too-large",
  "missing",
  "not-a-scalar",
  "unsafe-number",
  "too-long",
] as const;
export type IndexProblem = (typeof PROBLEMS)[number];

export interface IndexViolation {
  readonly index: ByteString;
  readonly problem: IndexProblem;
  readonly fields: readonly ByteString[];
}

export const INDEX_VIOLATION: PortableFormat<IndexViolation> = struct({
  index: STRING,
  problem: choice(...PROBLEMS),
  fields: list(UINT, STRING),
});

/** Returns a clause with the cause and the cure. Names are quoted, so it has no line ends. */
export function violationText({ index, problem, fields }: IndexViolation): ByteString {
  const name = `the index ${JSON.stringify(index)}`;
  const named = fields.map((field) => JSON.stringify(field)).join(", ");
  switch (problem) {
    case "duplicate":
      return `${name} is unique, and another item has the same ${named}`;
    case "not-json":
      return (
        `${name} on ${named} covers this key, which therefore takes only a put of JSON, by the ` +
        "TypeScript client or over HTTP with Content-Type: application/json"
      );
    case "not-an-object":
      return `${name} needs a JSON object with ${named}`;
    case "too-large":
      return `${name} takes values of at most ${INDEX_LIMITS.valueBytesMax} bytes; keep the large part under another prefix`;
    case "missing":
      return `${name} needs the field ${named}; store a value or null in it. Only if a missing field means null, use an index with optional: true`;
    case "not-a-scalar":
      return `${name} needs a number, a boolean, null or a string of valid Unicode in the field ${named}`;
    case "unsafe-number":
      return `${name} cannot tell numbers beyond 2^53 - 1 apart; store the field ${named} as a string`;
    case "too-long":
      return `${name} takes at most ${INDEX_LIMITS.entryBytesMax} bytes for ${named} and the item's id together; index a hash or a shorter field`;
  }
}
