/**
 * A worker may run a handler again under the same claim, and that run counts towards the rates. A
 * claim says which of its jobs have a rate, so the workers of other jobs need no request.
 */
import type { ByteString, QueueView, Receipt } from "../../../kv/index.ts";
import { featuresAt } from "../../../platform/features.ts";
import { STALE } from "../../../replica/outcome.ts";
import type { Gateway } from "../../gateway.ts";
import { queueViewOf } from "../../queue-list.ts";
import { isAnswer, jsonAnswer, type PlainResponse } from "../response/answer.ts";
import { claimLostResponse } from "./jobs.ts";
import { takeJobs } from "./take-jobs.ts";

/** Returns the queue, unless the cluster cannot count reruns yet. */
export function ratesOf(gateway: Gateway, key: ByteString): QueueView | undefined {
  const { hasRatedReruns } = featuresAt(gateway.reader.featureLevel);
  return hasRatedReruns ? queueViewOf(gateway, key) : undefined;
}

/** The groups of claimed jobs are known only after the claim, which needs a read of its own. */
export function withRates<Result>(
  gateway: Gateway,
  key: ByteString,
  look: (rates: QueueView | undefined) => Result,
): Promise<Result> {
  return new Promise((resolve) => {
    gateway.read(STALE, ({ kind }) =>
      resolve(look(kind === "granted" ? ratesOf(gateway, key) : undefined)),
    );
  });
}

export async function rerun(
  gateway: Gateway,
  key: ByteString,
  receipt: Receipt,
  forward: boolean,
): Promise<PlainResponse> {
  const result = await takeJobs(gateway, key, { does: "rerun", receipt }, forward);
  if (isAnswer(result)) return result;
  if (result.items[0]?.value !== "held") return claimLostResponse();
  return jsonAnswer(JSON.stringify({ waitMs: result.count }));
}
