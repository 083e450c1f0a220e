/** The limits of a stream. They affect the meaning of the log, so no setting changes them. */
import type { Head } from "../formats/head.ts";
import { NEAR_LIMIT } from "./limits.ts";

export const GROUPS_MAX = 1_000;
/** For each group. */
export const CONSUMERS_MAX = 20_000;
/** One record by name, and one by number. */
const RECORDS_PER_CONSUMER = 2;

/** Whether the stream may be near one of its limits. */
export function mayBeCrowded(head: Head): boolean {
  return (head.stream?.groups ?? 0) >= NEAR_LIMIT * GROUPS_MAX || mayHaveManyConsumers(head);
}

/** A head counts no consumers, only all records, so pending entries can give a false yes. */
export function mayHaveManyConsumers({ stream, length }: Head): boolean {
  return (stream?.records ?? 0) - length >= RECORDS_PER_CONSUMER * NEAR_LIMIT * CONSUMERS_MAX;
}

/** How many jobs one command delivers, moves or discards. */
export const JOBS_PER_COMMAND = 500;
