/** The transaction that a worker gives to its handler, and commits with the acknowledgement. */
import { InvalidArgumentError, RefusedError } from "../errors.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import { Transaction, transactionWrite } from "./transaction.ts";

export class JobTransaction {
  /** Without the receipt, each delivery of the job would have an effect. */
  readonly txn: Transaction = new Transaction(() => {
    throw new InvalidArgumentError("do not commit: the worker does, after the handler");
  });
  readonly #caller: ClusterCaller;

  constructor(caller: ClusterCaller) {
    this.#caller = caller;
  }

  /** Sends nothing if the handler has added no operation. */
  async commit(queue: string, receipt: string): Promise<"unused" | "acknowledged" | "lost"> {
    const send = async (json: string) =>
      (await this.#caller.write(transactionWrite(json), {})).body;
    try {
      const isSent = await Transaction.finishJob(this.txn, queue, receipt, send);
      return isSent ? "acknowledged" : "unused";
    } catch (error) {
      if (error instanceof RefusedError && error.code === "CLAIM_LOST") return "lost";
      throw error;
    }
  }
}
