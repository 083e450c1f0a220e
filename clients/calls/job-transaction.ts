/** The transaction that a worker gives to its handler, and commits with the acknowledgement. */
import { InvalidArgumentError, RefusedError } from "../errors.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import { Transaction, transactionWrite } from "./transaction.ts";

export class JobTransaction {
  readonly txn: Transaction;
  readonly #write: ClusterCaller["write"];

  constructor(client: ClusterCaller, write: ClusterCaller["write"]) {
    // Without the receipt, each delivery of the job would have an effect.
    this.txn = new Transaction(() => {
      throw new InvalidArgumentError("do not commit: the worker does, after the handler");
    }, client);
    this.#write = write;
  }

  /** Sends nothing if the handler has added no operation. */
  async commit(queue: string, receipt: string): Promise<"unused" | "acknowledged" | "lost"> {
    const send = async (json: string) => (await this.#write(transactionWrite(json), {})).body;
    try {
      const isSent = await Transaction.finishJob(this.txn, queue, receipt, send);
      return isSent ? "acknowledged" : "unused";
    } catch (error) {
      if (error instanceof RefusedError && error.code === "CLAIM_LOST") return "lost";
      throw error;
    }
  }
}
