/** The calls of a queue with receipts, its counts and its dead letters. Loaded on demand. */
import {
  type QueueCounts,
  queueCountsSchema,
  receiptsUsedSchema,
} from "../contract/queue-contract.ts";
import { jobsCountedSchema, LIMITS } from "../contract.ts";
import { CALL, RECEIVE, RELEASE, RENEW } from "../encoding/arguments.ts";
import { decode } from "../encoding/decode.ts";
import { withQuery } from "../encoding/key.ts";
import { decimal, inMs } from "../encoding/request-options.ts";
import { OutcomeUnknownError, RefusedError } from "../errors.ts";
import type { CallOptions, ReceiveOptions } from "../options.ts";
import { claimOrWait, deadLetterParameters, jobsPath, queuePath } from "./claims.ts";
import type { ClaimedJob, QueueTarget } from "./jobs.ts";

export type ReceiptUse =
  | { readonly action: "ack" }
  | { readonly action: "renew"; readonly visibilityMs: number | undefined }
  | { readonly action: "release"; readonly delayMs: number | undefined };

export async function receive<Value>(
  queue: QueueTarget,
  options: ReceiveOptions,
): Promise<readonly ClaimedJob<Value>[]> {
  RECEIVE.check(options);
  const jobs = await claimOrWait<Value>(
    { ...queue, or: options.or },
    { hasReceipts: true, limit: options.limit },
    options,
  );
  return jobs.map(({ receipt = "", ...job }) => {
    const use = async (how: ReceiptUse, given: CallOptions): Promise<void> => {
      if ((await useReceipts(queueNamed(queue, job.queue), how, [receipt], given)).length > 0)
        throw claimLost(job.id);
    };
    return {
      ...job,
      receipt,
      acknowledge: async (given = {}) => {
        CALL.check(given);
        await use({ action: "ack" }, given);
      },
      renew: async (given = {}) => {
        RENEW.check(given);
        const visibilityMs = inMs(given.visibilityMs, given.visibility) ?? queue.visibilityMs;
        await use({ action: "renew", visibilityMs }, given);
      },
      release: async (given = {}) => {
        RELEASE.check(given);
        await use({ action: "release", delayMs: inMs(given.delayMs, given.delay) }, given);
      },
    };
  });
}

/** Returns the queue of a job from a claim on several queues. */
export function queueNamed(first: QueueTarget, name = first.name): QueueTarget {
  return { ...first, name, path: queuePath(name) };
}

export function claimLost(id: string): RefusedError {
  return new RefusedError("CLAIM_LOST", `the claim of job ${id} has ended`, {
    outcome: "not_applied",
  });
}

/** Returns the receipts that were lost. The session gives a repeated call its first answer. */
export async function useReceipts(
  queue: QueueTarget,
  use: ReceiptUse,
  receipts: readonly string[],
  options: CallOptions = {},
): Promise<readonly string[]> {
  const path = withQuery(
    pathOf(queue, use),
    receipts.map((receipt) => ["receipt", receipt]),
  );
  try {
    const { body } = await queue.caller.write({ method: "POST", path, headers: {} }, options);
    return decode(receiptsUsedSchema, body, "unknown").lost ?? [];
  } catch (error) {
    // An earlier attempt that was applied would have left its answer in the session.
    const refusal = error instanceof OutcomeUnknownError ? error.cause : error;
    if (refusal instanceof RefusedError && refusal.code === "CLAIM_LOST") return receipts;
    throw error;
  }
}

function pathOf(queue: QueueTarget, use: ReceiptUse): string {
  switch (use.action) {
    case "ack":
      return `${queue.path}/ack`;
    case "renew":
      return withQuery(`${queue.path}/renew`, [["visibilityMs", decimal(use.visibilityMs)]]);
    case "release":
      return jobsPath(queue, "release", [
        ["delayMs", decimal(use.delayMs)],
        ...deadLetterParameters(queue),
      ]);
  }
}

export async function counts(queue: QueueTarget, options: CallOptions): Promise<QueueCounts> {
  CALL.check(options);
  const path = withQuery(queue.path, [["deadLetter", queue.deadLetter]]);
  return decode(queueCountsSchema, (await queue.caller.read({ path }, options))?.body);
}

/** Stops at the number of dead letters that it found, since jobs may fail again meanwhile. */
export async function redrive(queue: QueueTarget, options: CallOptions): Promise<number> {
  const { dead } = await counts(queue, options);
  let moved = 0;
  while (moved < dead) {
    const limit = decimal(Math.min(dead - moved, LIMITS.jobsMax));
    const path = jobsPath(queue, "redrive", [
      ["deadLetter", queue.deadLetter],
      ["limit", limit],
    ]);
    const body = await queue.caller.call({ method: "POST", path, needsAnswer: true }, options);
    const { count } = decode(jobsCountedSchema, body, "unknown");
    if (count === 0) break;
    moved += count;
  }
  return moved;
}
