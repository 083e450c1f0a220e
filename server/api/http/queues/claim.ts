/**
 * One attempt of a worker to get jobs. It looks before it writes, so a queue without waiting jobs
 * adds nothing to the log.
 */

import { ERRORS } from "../../../../clients/contract.ts";
import { type ByteString, encodeOperation, LEVEL_7, type QueueChange } from "../../../kv/index.ts";
import type { ReadRequest } from "../../../replica/outcome.ts";
import type { Gateway } from "../../gateway.ts";
import { collectionRefusedResponse } from "../collections/change-answer.ts";
import { submit } from "../keys/write.ts";
import { type Answer, isAnswer } from "../response/answer.ts";
import {
  errorResponse,
  internalErrorResponse,
  readRefusedResponse,
  writeFailedResponse,
} from "../response/error-response.ts";
import { queueAt } from "./counts.ts";
import { type Claim, jobsAnswer, jobToJson, receiptText } from "./jobs.ts";
import { claimInStream } from "./stream-claim.ts";

/** Returns undefined if there is no job for the worker. */
export async function tryClaim(
  gateway: Gateway,
  claim: Claim,
  consistency: ReadRequest["consistency"],
  isDue: boolean,
): Promise<Answer | undefined> {
  return new Promise((resolve) => {
    gateway.read({ consistency, minRevision: 0, forward: claim.forward }, (outcome) => {
      resolve(
        outcome.kind === "granted"
          ? lookAndClaim(gateway, claim, isDue)
          : readRefusedResponse(outcome),
      );
    });
  });
}

/** The reader may only be used before the first pause. */
async function lookAndClaim(
  gateway: Gateway,
  claim: Claim,
  isDue: boolean,
): Promise<Answer | undefined> {
  if (gateway.reader.featureLevel < LEVEL_7) {
    return claim.hasReceipts || claim.deadLetter !== undefined
      ? writeFailedResponse({ kind: "not-applied", reason: "upgrading", leader: undefined })
      : claimInStream(gateway, claim, isDue);
  }
  const queue = queueAt(gateway, claim.key);
  if (queue === undefined || isAnswer(queue)) return queue;
  const hasDue = !queue.isOrdered || queue.due(claim.visibilityMs).next().done !== true;
  if (!hasDue && queue.unread().next().done === true) return undefined;
  const answer = await claimJobs(gateway, claim, false);
  // Only the acknowledgements of pending jobs can make room again.
  return hasDue && answer?.status === ERRORS.QUOTA_EXCEEDED.status
    ? claimJobs(gateway, claim, true)
    : answer;
}

async function claimJobs(
  gateway: Gateway,
  { key, forward, ...wanted }: Claim,
  onlyPending: boolean,
): Promise<Answer | undefined> {
  const result = await takeJobs(gateway, key, { does: "claim", ...wanted, onlyPending }, forward);
  if (isAnswer(result)) return result;
  const jobs = result.items
    .filter((job) => job !== undefined)
    .map((job) =>
      jobToJson(
        job,
        job.score,
        wanted.hasReceipts ? receiptText(job.name, result.count) : undefined,
      ),
    );
  return jobs.length > 0 ? jobsAnswer(jobs) : undefined;
}

/** Repeats a claim or a move while it meets the limits of a command before its first job. */
export async function takeJobs(
  gateway: Gateway,
  key: ByteString,
  change: QueueChange<ByteString>,
  forward: boolean,
) {
  for (;;) {
    const command = encodeOperation({ kind: "change-queue", key, change }, {});
    const outcome = await submit(gateway, command, forward);
    if (outcome.kind !== "applied") return writeFailedResponse(outcome);
    const { result } = outcome;
    if (result.kind === "refused" && result.reason === "wrong-type") {
      return errorResponse(
        "WRONG_TYPE",
        "The key of the queue or of its dead-letter queue has another type. Nothing changed.",
      );
    }
    if (result.kind === "refused") return collectionRefusedResponse(result);
    if (result.kind !== "elements") return internalErrorResponse();
    if (result.count > 0 || !result.isMore) return result;
  }
}
