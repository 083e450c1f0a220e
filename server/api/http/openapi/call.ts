/** The description of a call in the API document, and parts that many calls share. */
import type * as z from "zod";
import type { ErrorCode } from "../../../../clients/contract.ts";
import type { Parameter } from "./parameters.ts";

export interface Call {
  readonly method: "get" | "put" | "post" | "patch" | "delete";
  readonly path: string;
  readonly id: string;
  readonly group: (typeof GROUPS)[number];
  readonly summary: string;
  readonly parameters: readonly Parameter[];
  /** "bytes" is a raw value of any type. */
  readonly body?: z.ZodType | "bytes";
  readonly answers: readonly Answer[];
  readonly errors: readonly ErrorCode[];
}

export interface Answer {
  readonly status: 200 | 201 | 204 | 304;
  readonly says: string;
  /** By media type. Types other than JSON have a name instead of a schema. */
  readonly content?: Readonly<Record<string, z.ZodType | "bytes" | "text">>;
}

export const GROUPS = [
  ...(["Keys", "Transactions", "Watching", "Leases", "Locks", "Repeats", "Access"] as const),
  ...(["Collections", "Queues", "Members", "Nodes"] as const),
];

export const UNSERVED: readonly ErrorCode[] = [
  ...(["NO_LEADER", "NOT_LEADER", "STARTING", "STOPPING", "UPGRADING", "FENCED"] as const),
];
export const READING: readonly ErrorCode[] = [
  ...[...UNSERVED, "READ_TIMEOUT" as const, "UNKNOWN_REVISION" as const, "FORBIDDEN" as const],
];
export const WRITING: readonly ErrorCode[] = [
  ...UNSERVED,
  ...(["FORBIDDEN", "STATE_DISPUTED", "OUTCOME_UNKNOWN", "DISK_FULL", "QUOTA_EXCEEDED"] as const),
];
/** Errors of writes with `GUARDS`. */
export const GUARDED: readonly ErrorCode[] = [
  ...WRITING,
  ...(["LOCK_LOST", "SESSION_CONFLICT", "SESSION_EXPIRED", "SESSIONS_FULL"] as const),
  ...(["REQUEST_CONFLICT", "REQUEST_SETTLED", "REQUESTS_FULL"] as const),
];

export function json(schema: z.ZodType, says: string, status: 200 | 201 = 200): Answer {
  return { status, says, content: { "application/json": schema } };
}
