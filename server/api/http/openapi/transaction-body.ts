/**
 * The body of a transaction in the API document. The server uses its own parser
 * (../transactions/parse.ts), which does not copy keys and values.
 */

import * as z from "zod";
import { JOB_GROUP_BYTES_MAX, LIMITS } from "../../../../clients/contract.ts";
import { RECEIPT } from "../queues/jobs.ts";
import { DATE_MS_MAX, dateText } from "../request/dates.ts";
import { BOUND_BYTES_MAX } from "../request/parameters.ts";

const keyPart = z.string().max(LIMITS.keyBytesMax);
const bound = z.string().max(BOUND_BYTES_MAX);
const key = keyPart.min(1);
const keyEncoding = z
  .literal("base64")
  .optional()
  .describe("Set for a key that is not valid UTF-8.");
const whole = z.int().min(0);

export const oneKey = { key, keyEncoding };
const byPrefix = { prefix: keyPart.min(1), keyEncoding };
const bySpan = { start: bound, end: bound.optional(), keyEncoding };

const value = z
  .unknown()
  .refine((given) => given !== undefined)
  .describe("A string is stored as text, any other value as JSON.");

const comparison = z.enum(["=", "!=", "<", ">", "<=", ">="]).optional();
const changedSince = {
  target: z.literal("changed"),
  op: z.literal("<=").optional(),
  value: whole.describe("A revision."),
};

const condition = z.union([
  z
    .strictObject({
      ...oneKey,
      target: z.enum(["revision", "createRevision", "version"]),
      op: comparison,
      value: whole.describe("0 for an absent key."),
    })
    .describe("Compares a number of the record."),
  z
    .strictObject({ ...oneKey, target: z.literal("value"), op: comparison, value: z.string() })
    .describe("Compares a value, byte by byte."),
  z
    .strictObject({
      ...oneKey,
      target: z.literal("value"),
      op: z.enum(["<", ">", "<=", ">="]),
      value: z.number(),
    })
    .describe("Compares a value as a decimal number. An absent key fails the condition."),
  z
    .strictObject({
      ...oneKey,
      target: z.literal("exists"),
      op: z.enum(["=", "!="]).optional(),
      value: z.boolean(),
    })
    .describe("Whether the key exists."),
  z
    .strictObject({ ...byPrefix, ...changedSince })
    .describe("Whether nothing with this prefix was written since."),
  z
    .strictObject({ ...bySpan, ...changedSince })
    .describe("Whether nothing from start up to and excluding end was written since."),
]);

const ttlMs = z.int().min(1).max(LIMITS.keyTtlMsMax);

const collections = z.boolean().optional().describe("Also remove a queue or another collection.");
const put = {
  op: z.literal("put"),
  ...oneKey,
  value,
  keepExpiry: z
    .boolean()
    .optional()
    .describe("An existing key keeps its expiry; a ttl or a lease applies only to a new key."),
  collections,
};

const operation = z.union([
  z.strictObject({ ...put, ttlMs: ttlMs.optional() }),
  z.strictObject({ ...put, lease: z.int().min(1) }),
  z
    .strictObject({
      op: z.literal("put"),
      ...oneKey,
      value: z.base64(),
      type: z.literal("binary"),
    })
    .describe("With type binary the string is base64; with type json it is JSON."),
  z.strictObject({ op: z.literal("get"), ...oneKey }),
  z.strictObject({ op: z.literal("delete"), ...oneKey, collections }),
  z.strictObject({ op: z.literal("delete"), ...byPrefix, collections }),
  z.strictObject({ op: z.literal("delete"), ...bySpan, collections }),
  z.strictObject({
    op: z.literal("range"),
    ...byPrefix,
    limit: z.int().min(1).max(LIMITS.rangeKeysMax).optional(),
  }),
  z.strictObject({
    op: z.literal("range"),
    ...bySpan,
    limit: z.int().min(1).max(LIMITS.rangeKeysMax).optional(),
  }),
  z
    .strictObject({ op: z.literal("add"), ...oneKey, by: z.int() })
    .describe("Adds to a 64-bit integer; an absent key counts as 0."),
  z
    .strictObject({ op: z.literal("append"), ...oneKey, value: z.string() })
    .describe("Appends to a text or binary value."),
  z
    .strictObject({
      op: z.literal("enqueue"),
      ...oneKey,
      value,
      type: z.enum(["text", "json", "binary"]).optional(),
      group: z.string().min(1).max(JOB_GROUP_BYTES_MAX).optional().describe("The job's group."),
      delay: z.string().optional().describe("Deliver only after this time: `5m`."),
      delayMs: whole.max(LIMITS.ttlMsMax).optional(),
      at: dateText.optional().describe("Deliver only from this date on."),
      atMs: whole.max(DATE_MS_MAX).optional(),
    })
    .describe("Adds a job to the queue with this key, with at most one delay or date."),
  z
    .strictObject({ op: z.literal("ack"), ...oneKey, receipt: z.string().regex(RECEIPT) })
    .describe("Deletes a claimed job. If the receipt is lost, neither branch is executed."),
]);

const operations = z.array(operation).max(LIMITS.transactionStepsMax).optional();

export const transaction = z
  .strictObject({
    compare: z.array(condition).max(LIMITS.transactionStepsMax).optional(),
    then: operations.describe("Executed if all conditions hold."),
    else: operations.describe("Executed if a condition does not hold."),
  })
  .describe(
    "Executed atomically, as one revision. It can write each key only once, but many jobs of a queue.",
  );
