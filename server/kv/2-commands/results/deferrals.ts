/** The results of a command that has done nothing, and that the leader proposes again. */
import type { Deferred } from "./result.ts";

export const NEEDS_LONG_ENTRY: Deferred = { kind: "deferred", isLong: true };
export const NEEDS_NEXT_ENTRY: Deferred = { kind: "deferred", isLong: false };
