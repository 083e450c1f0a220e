/** Submits one change of a queue for a request that may need several. */
import {
  type ByteString,
  encodeOperation,
  type OperationResult,
  type QueueChange,
} from "../../../kv/index.ts";
import type { WriteOutcome } from "../../../replica/outcome.ts";
import type { Gateway } from "../../gateway.ts";
import { collectionRefusedResponse } from "../collections/change-answer.ts";
import { submit } from "../keys/write.ts";
import type { PlainResponse } from "../response/answer.ts";
import {
  errorResponse,
  internalErrorResponse,
  unexecutedResponse,
  writeFailedResponse,
} from "../response/error-response.ts";
import { requestFingerprintOf, submitRepeatable } from "../sessions/retries.ts";
import type { ClaimSession } from "./jobs.ts";

export type Taken = Extract<OperationResult, { readonly kind: "elements" }>;

/** A claim or a move may meet a limit before its first job (`isMore`). */
export async function takeJobs(
  gateway: Gateway,
  key: ByteString,
  change: QueueChange<ByteString>,
  forward: boolean,
  session?: ClaimSession,
): Promise<Taken | PlainResponse> {
  const operation = { kind: "change-queue", key, change } as const;
  const command = encodeOperation(operation, { session: session?.stamp });
  const outcome = await (session === undefined
    ? submit(gateway, command, forward)
    : submitInSession(gateway, command, forward, session));
  if (outcome.kind !== "applied") return writeFailedResponse(outcome);
  const { result } = outcome;
  switch (result.kind) {
    case "elements":
      return result;
    case "refused":
      if (result.reason !== "wrong-type") return collectionRefusedResponse(result);
      return errorResponse(
        "WRONG_TYPE",
        "The key of the queue or of its dead-letter queue has another type. Nothing changed.",
      );
    case "session-expired":
    case "session-conflict":
    case "sessions-full":
      return unexecutedResponse(result.kind);
    // The sessions had no room for the ids.
    case "record":
      return errorResponse(
        "CLAIM_LOST",
        "The jobs of the first attempt are not remembered. They come again after their visibility timeout.",
      );
    default:
      return internalErrorResponse();
  }
}

/** The commands of a claim and of its repeats differ, so they share a fingerprint of the queues. */
function submitInSession(
  gateway: Gateway,
  command: Uint8Array,
  forward: boolean,
  { keys }: ClaimSession,
): Promise<WriteOutcome> {
  const request = { method: "CLAIM", target: JSON.stringify(keys), header: () => undefined };
  const requestFingerprint = requestFingerprintOf(request, undefined);
  const write = { command, requestFingerprint, forward };
  return new Promise((resolve) => {
    submitRepeatable(
      gateway,
      { ...write, earlierCommand: undefined, milestones: undefined },
      resolve,
    );
  });
}
