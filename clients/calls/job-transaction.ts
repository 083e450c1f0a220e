/** The transaction that a worker gives to its handler, and commits with the acknowledgement. */
import { InvalidArgumentError, RefusedError } from "../errors.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import { Transaction, transactionWrite } from "./transaction.ts";

export class JobTransaction {
  readonly txn: Transaction;
  #hasReceipt = false;

  constructor(caller: ClusterCaller) {
    this.txn = new Transaction(async (json) => {
      // Without the receipt, each delivery of the job would have an effect.
      if (!this.#hasReceipt)
        throw new InvalidArgumentError("do not commit: the worker does, after the handler");
      this.#hasReceipt = false;
      return (await caller.write(transactionWrite(json), {})).body;
    });
  }

  /** Sends nothing if the handler has added no operation. */
  async commit(queue: string, receipt: string): Promise<"unused" | "acknowledged" | "lost"> {
    this.#hasReceipt = Transaction.finishJob(this.txn, queue, receipt);
    if (!this.#hasReceipt) return "unused";
    try {
      await this.txn.commit();
      return "acknowledged";
    } catch (error) {
      if (error instanceof RefusedError && error.code === "CLAIM_LOST") return "lost";
      throw error;
    }
  }
}
