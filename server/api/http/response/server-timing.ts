/**
 * The duration of each step of a request (`?explain=true`), as a header that browsers and curl
 * show.
 */

import type { Milestones } from "../../../replica/outcome.ts";
import type { Answering, PlainResponse } from "./answer.ts";

/**
 * - `queue`: until the leader appended the write to its log.
 * - `fsync`: until it was on the leader's disk, while it was sent to the others.
 * - `quorum`: after that, until a majority had it.
 * - `apply`: until it was applied, after earlier entries.
 * - `leader`: all of these together, on a node that forwarded the request.
 */
export function writeTiming(milestones: Milestones): string {
  const { takenMs, proposedMs, durableMs, committedMs, endedMs = takenMs } = milestones;
  if (proposedMs === undefined) return part("leader", takenMs, endedMs);
  return [
    part("queue", takenMs, proposedMs),
    part("fsync", proposedMs, durableMs),
    part("quorum", durableMs, committedMs),
    part("apply", committedMs, endedMs),
  ]
    .filter((text) => text !== "")
    .join(", ");
}

/**
 * A read waits until a majority has confirmed the leader, and until this node has applied the
 * newest revision.
 */
export function readTiming(waitedMs: number): string {
  return part("quorum", 0, waitedMs);
}

/** Resolves with the same answer. */
export async function withTiming(response: Answering, timing: string): Promise<PlainResponse> {
  const answered = await response;
  answered.headers["Server-Timing"] = timing;
  return answered;
}

/** Returns an empty text if the request did not reach this step. */
function part(name: string, fromMs: number | undefined, toMs: number | undefined): string {
  if (fromMs === undefined || toMs === undefined) return "";
  return `${name};dur=${(toMs - fromMs).toFixed(3)}`;
}
