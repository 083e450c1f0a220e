/** Sends receipts at once, and collects those of the same use that come during the call. */
import { LIMITS } from "../contract.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import type { QueueTarget } from "./jobs.ts";
import type { LastingCalls } from "./lasting-calls.ts";
import { type ReceiptUse, useReceipts } from "./queue-calls.ts";

interface Batch {
  readonly receipts: string[];
  readonly lost: Promise<readonly string[]>;
  isSent: boolean;
}

export class ReceiptBatches {
  readonly #queue: QueueTarget;
  readonly #send: ClusterCaller["write"];
  readonly #lasting: LastingCalls;
  /** The newest unanswered batch of each use. */
  readonly #batches = new Map<string, Batch>();

  /** `send` is that of `keepOpen`, since a batch may be sent after `close` was called. */
  constructor(queue: QueueTarget, send: ClusterCaller["write"], lasting: LastingCalls) {
    this.#lasting = lasting;
    this.#send = send;
    this.#queue = queue;
  }

  /** Returns whether the receipt was still valid. */
  async use(use: ReceiptUse, receipt: string): Promise<boolean> {
    const { receipts, lost } = this.#batchFor(use);
    receipts.push(receipt);
    return !(await lost).includes(receipt);
  }

  #batchFor(use: ReceiptUse): Batch {
    const name = JSON.stringify(use);
    const last = this.#batches.get(name);
    if (last?.isSent === false && last.receipts.length < LIMITS.jobsMax) return last;
    const sendAfterLast = async (send: ClusterCaller["write"], signal?: AbortSignal) => {
      await Promise.allSettled([last?.lost]);
      batch.isSent = true;
      return useReceipts(this.#queue, use, batch.receipts, { signal }, send);
    };
    // The time that a stop leaves to a batch includes its wait for the previous one.
    const sent =
      use.action === "renew"
        ? sendAfterLast(this.#send, this.#queue.caller.closing)
        : this.#lasting.run((call) =>
            sendAfterLast((write) => call.writeAgainInDoubt(this.#send, write)),
          );
    const lost = sent.finally(
      () => this.#batches.get(name) === batch && this.#batches.delete(name),
    );
    const batch: Batch = { receipts: [], lost, isSent: false };
    this.#batches.set(name, batch);
    return batch;
  }
}
