/**
 * Schemas for the texts in paths, queries and headers. The API document shows what a text stands
 * for, such as an integer. Where a function checks the text, `meta` describes the rule.
 */
import * as z from "zod";
import { A_DURATION, durationMs, durationText, LIMITS } from "../../../../clients/contract.ts";
import { DATABASE_COUNT, keyFromUrl } from "../../../kv/index.ts";
import { badKey } from "../response/refusal.ts";
import { refusing } from "../routing/schemas.ts";
import { whole } from "./field-schemas.ts";
import { parseDigits } from "./query.ts";

const FLAGS: ReadonlyMap<unknown, boolean> = new Map([
  ["1", true],
  ["true", true],
  ["0", false],
  ["false", false],
]);

/** `?raw` without a value means true. */
export const booleanText = z
  .preprocess(
    (given) => FLAGS.get(given) ?? given,
    z.union([z.boolean(), z.literal("")], { error: "must be true or false" }),
  )
  .transform((given) => given !== false);

export const flag = booleanText.default(false);

export function integer(
  min: number,
  max: number = Number.MAX_SAFE_INTEGER,
  error = `must be an integer from ${min} to ${max}`,
) {
  return z.preprocess((given) => parseDigits(String(given)) ?? given, whole(min, max, error));
}

export function idOf(thing: string, min = 1) {
  const error = `is not a valid ${thing} id, which is a positive integer`;
  return integer(min, Number.MAX_SAFE_INTEGER, error).describe(`The id of the ${thing}.`);
}

export function limitOf(things: string, absent: number, max: number) {
  return integer(1, max)
    .default(absent)
    .describe(`The maximum number of ${things} (default ${absent}).`);
}

/** Converts `30s` to milliseconds. A number without a unit belongs into `inMilliseconds`. */
export function duration(name: string, min: number, max: number) {
  const unit = `must be ${A_DURATION}. For milliseconds, use ${name}Ms`;
  const range = `must be a time from ${durationText(min)} to ${durationText(max)}`;
  return z
    .string()
    .meta({ pattern: /^\d{1,12}(\.\d{1,30})?(e-\d{1,3})?(ms|s|m|h|d)$/.source })
    .transform(durationMs)
    .pipe(z.number(unit).min(min, range).max(max, range))
    .optional();
}

export function inMilliseconds(min: number, max: number) {
  return integer(min, max).optional().describe("The same in milliseconds.");
}

/** A check of an object whose fields exclude each other. */
export function atMostOne<Name extends string>(...names: readonly Name[]) {
  return z.refine<Partial<Record<Name, unknown>>>(
    (given) => names.filter((name) => given[name] !== undefined).length <= 1,
    `Give either ${names.join(" or ")}.`,
  );
}

/** A header that would change the meaning of a request, and so must not be ignored. */
export function unsupported(advice: string) {
  return z.never(`is not supported here: ${advice}`).optional();
}

const KEY_LENGTH = { minLength: 1, maxLength: LIMITS.keyBytesMax } as const;

function bytesUpTo(maxLength: number) {
  const refusal = badKey(`a key has at most ${LIMITS.keyBytesMax} bytes`);
  return z
    .string()
    .refine((given) => given.length <= maxLength, { params: { refusal } })
    .meta({ maxLength });
}

/** A prefix. */
export const keyPart = bytesUpTo(LIMITS.keyBytesMax);

/** One byte more than a key, so that a range can begin or end right behind the longest key. */
export const BOUND_BYTES_MAX = LIMITS.keyBytesMax + 1;
export const bound = bytesUpTo(BOUND_BYTES_MAX);

export const keyInQuery = keyPart
  .refine((given) => given !== "", { params: { refusal: badKey("a key has at least 1 byte") } })
  .meta(KEY_LENGTH);

export const keyInPath = z
  .string()
  .meta(KEY_LENGTH)
  .transform(
    refusing((given: string) => {
      const key = keyFromUrl(given);
      return typeof key === "string" ? key : badKey(key.message);
    }),
  );

/** The parameters that many routes have. */
export const QUERY = {
  db: integer(0, DATABASE_COUNT - 1)
    .default(0)
    .describe("The database of the keys; by default 0."),
  forward: booleanText
    .default(true)
    .describe("false: refuse the request and name the leader if this node does not lead."),
  explain: flag.describe("Report the duration of each step as Server-Timing."),
  prev: flag.describe("Add the previous record."),
  revision: integer(0).optional().describe("Read the state at this revision."),
} as const;

export const TTL = {
  ttl: duration("ttl", 1, LIMITS.ttlMsMax).describe(
    "Delete the key after this time: `30s`, `5m`, `1h`.",
  ),
  ttlMs: inMilliseconds(1, LIMITS.keyTtlMsMax),
} as const;

export const forwardQuery = z.object({ forward: QUERY.forward });
export const writeQuery = forwardQuery.extend({ db: QUERY.db, explain: QUERY.explain });
export const readQuery = z.object({
  consistency: z
    .enum(["linearizable", "stale"], "must be linearizable or stale")
    .default("linearizable")
    .describe(
      "linearizable returns everything that was acknowledged before the request; stale returns what this node has.",
    ),
  minRevision: integer(0).default(0).describe("Wait until the node has this revision."),
  forward: QUERY.forward,
  explain: QUERY.explain,
});
export type ReadQuery = z.output<typeof readQuery>;
