/**
 * Executes commands exactly once, for any state machine: a command with a session and a sequence
 * number is executed when it first arrives, and answered from memory when it is retried (thesis
 * 6.3).
 *
 * - A sequence number is executed at most once: its answer is remembered until the client has that
 *   answer, and lower numbers are refused.
 * - Every answer is remembered, including failed conditions, because the condition might hold at a
 *   retry. The exceptions are a write whose answer there was no room to remember, and a claim that
 *   took no job; their retries may be executed.
 */
import type { ClusterTime } from "../../../../raft/index.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { SessionStamp } from "../../2-commands/command/command.ts";
import type { Unexecuted } from "../../2-commands/results/result.ts";
import { type Fingerprints, isRetryOf } from "./fingerprints.ts";
import type { Remembered } from "./session.ts";
import type { Sessions } from "./sessions.ts";

export interface Repeatable extends Fingerprints {
  readonly principal: ByteString;
}

export interface Executor<Command, Result> {
  execute(command: Command): Result;
  /** Returns undefined for a command that may be executed again. */
  remembered(result: Result, command: Command): Remembered | undefined;
  /** Returns the answer to a retry of `command`. */
  recall(remembered: Remembered, command: Command): Result;
}

const EXPIRED: Unexecuted = { kind: "session-expired" };
const CONFLICT: Unexecuted = { kind: "session-conflict" };
const FULL: Unexecuted = { kind: "sessions-full" };

export function executeOnce<Command extends Repeatable, Result>(
  sessions: Sessions,
  executor: Executor<Command, Result>,
  command: Command,
  stamp: SessionStamp,
  now: ClusterTime,
): Result | Unexecuted {
  const { sequence } = stamp;
  const { fingerprint, requestFingerprint = 0 } = command;
  const session = sessions.find(stamp.id, command.principal, now);
  if (session === undefined) return EXPIRED;
  const lowest = Math.max(session.lowestUnanswered, stamp.lowestUnanswered);
  if (sequence < lowest || sequence - lowest >= sessions.limits.windowMax) return CONFLICT;
  const known = session.answerTo(sequence);
  if (known !== undefined) {
    if (!isRetryOf(known, command)) return CONFLICT;
    sessions.use(session, now, lowest, undefined);
    return executor.recall(known, command);
  }
  if (!sessions.canRemember(session, sequence, lowest)) return FULL;
  const result = executor.execute(command);
  const remembered = executor.remembered(result, command);
  const answer = remembered && { sequence, fingerprint, requestFingerprint, ...remembered };
  sessions.use(session, now, lowest, answer);
  return result;
}
