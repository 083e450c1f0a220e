/**
 * The operations on single jobs, from feature level 8 on. Unlike `change-queue`, they can be
 * checked before the first change, so a transaction may contain them. Their codes and formats are
 * in operation-encodings.ts, and their rows in 3-execution/operations/jobs.ts.
 */
import type { Receipt } from "./queue-operation.ts";

/** The result has one element, which is named by the job's id and has the value "added". */
export interface AddJobOperation<Text> {
  readonly kind: "add-job";
  readonly key: Text;
  readonly value: Text;
  readonly delayMs: number;
  /** The job is also not due before this time of the leader's wall clock. */
  readonly atMs: number;
}

/**
 * Deletes a job. A lost receipt is refused, and so is a transaction with a lost receipt in either
 * branch. The result has one element, which is named by the job's id and has the value "held".
 */
export interface AcknowledgeJobOperation<Text> {
  readonly kind: "acknowledge-job";
  readonly key: Text;
  readonly receipt: Receipt;
}

export type JobOperation<Text> = AddJobOperation<Text> | AcknowledgeJobOperation<Text>;
