/** The parts of declarations that only the API document needs: answers, errors and sections. */
import type * as z from "zod";
import type { ErrorCode } from "../../../../clients/contract.ts";

export interface DocumentedAnswer {
  readonly status: 200 | 201 | 202 | 204 | 304;
  readonly says: string;
  /** By media type. Types other than JSON have a name instead of a schema. */
  readonly content?: Readonly<Record<string, z.ZodType | "bytes" | "text">>;
}

export const GROUPS = [
  "Keys",
  "Transactions",
  "Indexes",
  "Watching",
  "Leases",
  "Locks",
  "Repeats",
  "Access",
  "Collections",
  "Queues",
  "Redis",
  "Members",
  "Nodes",
];

export type Group = (typeof GROUPS)[number];

export const UNCHANGED: DocumentedAnswer = {
  status: 304,
  says: "The client has the current version.",
};

export const UNSERVED: readonly ErrorCode[] = [
  "NO_LEADER",
  "NOT_LEADER",
  "STARTING",
  "STOPPING",
  "UPGRADING",
  "FENCED",
];
export const READING: readonly ErrorCode[] = [
  ...UNSERVED,
  "READ_TIMEOUT",
  "UNKNOWN_REVISION",
  "FORBIDDEN",
];
/** A read of keys may need the log to remove those that are due. */
export const READING_KEYS: readonly ErrorCode[] = [...READING, "DISK_FULL", "STATE_DISPUTED"];
export const WRITING: readonly ErrorCode[] = [
  ...UNSERVED,
  "FORBIDDEN",
  "STATE_DISPUTED",
  "OUTCOME_UNKNOWN",
  "DISK_FULL",
  "QUOTA_EXCEEDED",
];
/** Errors of writes with a session, an Idempotency-Key or a lock. */
export const GUARDED: readonly ErrorCode[] = [
  ...WRITING,
  "LOCK_LOST",
  "SESSION_CONFLICT",
  "SESSION_EXPIRED",
  "SESSIONS_FULL",
  "REQUEST_CONFLICT",
  "REQUEST_SETTLED",
  "REQUESTS_FULL",
];

export function json(
  schema: z.ZodType,
  says: string,
  status: 200 | 201 | 202 = 200,
): DocumentedAnswer {
  return { status, says, content: { "application/json": schema } };
}
