/**
 * The bodies of the admin calls. These schemas check them and describe them in the API document.
 */

import * as z from "zod";
import { LIMITS, RIGHTS } from "../../../../clients/contract.ts";
import { BUDGET_CEILING, BUDGET_FLOOR, VALUE_BYTES_CEILING } from "../../../platform/limits.ts";

const NAME = "is a string of 1 to 128 characters";
const PREFIX_BYTES_MAX = LIMITS.keyBytesMax;
const PREFIX = `is a string of at most ${LIMITS.keyBytesMax} bytes`;
const MAY = `is a list of ${RIGHTS.join(", ")}`;
const NAMES = "is a list of 1 to 100 names";
const ROLES = "is a list of 1 to 100 roles";

const DB = `is a whole number from 0 to ${LIMITS.databases - 1}`;

export const databaseNumber = z
  .int({ error: DB })
  .min(0, { error: DB })
  .max(LIMITS.databases - 1, { error: DB });

const role = z
  .strictObject({
    db: databaseNumber
      .optional()
      .describe("The database of the keys; by default 0, which also has locks and channels."),
    prefix: z
      .string({ error: PREFIX })
      .refine((prefix) => Buffer.byteLength(prefix) <= LIMITS.keyBytesMax, { error: PREFIX })
      .describe("For all keys and locks with this prefix; an empty one stands for all."),
    may: z
      .array(z.enum(RIGHTS, { error: MAY }), { error: MAY })
      .min(1, { error: MAY })
      .describe("The allowed operations."),
  })
  .describe("What a token allows.");

const AMOUNT = `is a whole number from 1 to ${Number.MAX_SAFE_INTEGER}`;
const amount = z.int({ error: AMOUNT }).min(1, { error: AMOUNT });

const limits = z
  .strictObject({
    requestsPerSecond: amount.optional(),
    bytesPerSecond: amount.optional().describe("Requests and answers together."),
    watches: amount.optional().describe("At a time."),
  })
  .describe("How much a token may request from each node. Omitted limits do not apply.");

export const limitsWanted = z.strictObject({ limits }).describe("Replaces the previous limits.");

const TTL = `is a whole number from 1 to ${LIMITS.ttlMsMax}`;

export const roleName = z.string({ error: NAME }).min(1, { error: NAME }).max(128, { error: NAME });

export const roleWanted = z
  .strictObject({
    roles: z.array(role, { error: ROLES }).min(1, { error: ROLES }).max(100, { error: ROLES }),
  })
  .describe("The rights of all tokens with this role.");

export const tokenWanted = z
  .strictObject({
    name: z
      .string({ error: NAME })
      .min(1, { error: NAME })
      .max(128, { error: NAME })
      .describe("The user of the token; several tokens can have the same name."),
    admin: z
      .literal(true, { error: "is true or left out" })
      .optional()
      .describe("Allows everything, including tokens and settings."),
    backup: z
      .literal(true, { error: "is true or left out" })
      .optional()
      .describe("Allows backups, which contain all data, and reports of their results."),
    roles: z
      .array(role, { error: ROLES })
      .min(1, { error: ROLES })
      .max(100, { error: ROLES })
      .optional(),
    roleNames: z
      .array(roleName, { error: NAMES })
      .min(1, { error: NAMES })
      .max(100, { error: NAMES })
      .optional()
      .describe("Names of shared roles; a change of a role applies to all its tokens."),
    limits: limits.optional(),
    ttlMs: z
      .int({ error: TTL })
      .min(1, { error: TTL })
      .max(LIMITS.ttlMsMax, { error: TTL })
      .optional()
      .describe("How long the token is valid; omit it for a token that never expires."),
  })
  .describe(
    "The user and the rights of a new token: either admin, or roles, roleNames and backup.",
  );

const SHORT_TTL = "is a whole number from 1000 to 3600000";

export const ticketWanted = z
  .strictObject({
    prefix: z
      .string({ error: PREFIX })
      .refine((prefix) => Buffer.byteLength(prefix) <= PREFIX_BYTES_MAX, { error: PREFIX })
      .describe("The prefix of the keys to watch."),
    ttlMs: z
      .int({ error: SHORT_TTL })
      .min(1_000, { error: SHORT_TTL })
      .max(3_600_000, { error: SHORT_TTL })
      .default(60_000)
      .describe("How long the ticket is valid after it was created or last opened a stream."),
  })
  .describe("What a ticket can watch.");

export const quotaWanted = z
  .strictObject({
    bytesMax: amount.optional().describe("Keys, values, and 256 bytes for each key."),
    keysMax: amount.optional().describe("The maximum number of keys."),
    bytesWarn: amount
      .optional()
      .describe("Beyond this size a warning is reported; nothing is refused."),
    keysWarn: amount
      .optional()
      .describe("Beyond this number of keys a warning is reported; nothing is refused."),
  })
  .describe("The limits for all keys with a prefix.");

const FILE = "is a string of 1 to 1024 characters";
const COUNT = `is a whole number up to ${Number.MAX_SAFE_INTEGER}`;
const count = z.int({ error: COUNT }).min(0, { error: COUNT });

const keptBackup = z
  .strictObject({
    file: z.string({ error: FILE }).min(1, { error: FILE }).max(1_024, { error: FILE }),
    time: count.describe("The wall-clock time of the backup."),
    revision: count,
    keys: count,
    verified: z
      .boolean({ error: "is true or false" })
      .describe("Whether the backup was read back."),
  })
  .describe("A complete and durable backup.");

export const backupTold = z
  .strictObject({
    everyMs: z
      .int({ error: TTL })
      .min(1, { error: TTL })
      .max(LIMITS.ttlMsMax, { error: TTL })
      .optional()
      .describe("The interval of the schedule."),
    kept: keptBackup.optional(),
    failure: z
      .string({ error: FILE })
      .min(1, { error: FILE })
      .max(1_024, { error: FILE })
      .optional()
      .describe("Why there is no new backup."),
  })
  .describe("The result of a backup: either kept, or failure.");

const DAY_MS = 24 * 60 * 60 * 1_000;

/** A session with writes takes half a kilobyte of each node's heap. */
const SESSIONS_MAX = 400_000;

/** Null removes a setting. */
function setting(min: number, max: number) {
  const error = `is a whole number from ${min} to ${max}, or null`;
  return z.int({ error }).min(min, { error }).max(max, { error }).nullable().optional();
}

export const settingsWanted = z
  .strictObject({
    tokensRequired: z
      .boolean({ error: "is true or false" })
      .optional()
      .describe("Whether every call needs a token."),
    historyMs: setting(1_000, DAY_MS).describe(
      "How long overwritten values can be read, as far as memory allows.",
    ),
    historyKept: z
      .literal(true, { error: "is true" })
      .optional()
      .describe("Keeps history until a client compacts it; historyMs ends that."),
    answersKeptMs: setting(1_000, LIMITS.answersKeptMsMax).describe(
      "How long the answer to an Idempotency-Key is remembered.",
    ),
    valueBytesMax: setting(1, VALUE_BYTES_CEILING).describe("The maximum size of a value."),
    sessionsMax: setting(1, SESSIONS_MAX).describe(
      "The maximum number of sessions; existing ones stay open.",
    ),
    commandElementsMax: setting(BUDGET_FLOOR.elementsMax, BUDGET_CEILING.elementsMax).describe(
      "How many keys or elements one command of a Redis or etcd client may change.",
    ),
    commandBytesMax: setting(BUDGET_FLOOR.bytesMax, BUDGET_CEILING.bytesMax).describe(
      "How many bytes one such command may write.",
    ),
  })
  .describe("The settings to change; omitted ones stay as they are.");
