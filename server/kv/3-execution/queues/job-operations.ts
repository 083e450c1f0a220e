/** Checks and executes the operations on single jobs (2-commands/command/job-operation.ts). */
import { LIMITS } from "../../../../clients/contract.ts";
import type { Features } from "../../../platform/features.ts";
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type {
  AcknowledgeJobOperation,
  AddJobOperation,
} from "../../2-commands/command/job-operation.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import type { OperationResult, Refused } from "../../2-commands/results/result.ts";
import type { KeyStores } from "../collections/collections.ts";
import type { Head } from "../formats/head.ts";
import { queueGroupOf } from "../formats/stream-key.ts";
import { bytesFreedInLanes } from "../lanes/lane-sizes.ts";
import type { Allowance } from "../limits/allowance.ts";
import type { Moment } from "../limits/moment.ts";
import { elementsOf } from "../streams/executed.ts";
import { PENDING_JOB_BYTES } from "../streams/open-group.ts";
import { delayUntil } from "../streams/queue-clock.ts";
import { entryBytes } from "../streams/stream-sizes.ts";
import type { Grown, Usage } from "../system/usage.ts";
import { OpenQueue } from "./open-queue.ts";
import { bytesInLanes, grownByJobs } from "./queue-limits.ts";

type Addition = AddJobOperation<ByteRange>;
type Acknowledgement = AcknowledgeJobOperation<ByteRange>;

export interface JobExecution {
  readonly keys: KeyStores & { readonly usage: Usage; readonly features: Features };
  readonly head: Head | undefined;
  readonly revision: number;
  readonly moment: Moment;
  readonly allowance: Allowance;
}

/** For a queue that is opened only to read a receipt. */
const NO_MOMENT = { time: 0, wallMs: 0, index: 0, author: 0 } as const;

export function addJob(
  { keys, revision, moment, allowance }: JobExecution,
  { key, value, delayMs, atMs }: Addition,
): OperationResult {
  const queue = new OpenQueue(keys, key, revision, moment);
  const id = queue.append(value);
  if (id === undefined) return { kind: "refused", reason: "overflow", at: 0 };
  if (keys.features.hasLanes) queue.beginLanesFor(value);
  queue.prepare(allowance);
  const hasDate = atMs > 0 && keys.features.hasExactQueues;
  const untilMs = hasDate ? delayUntil(queue.group, atMs, moment) : atMs - moment.wallMs;
  const forMs = Math.min(Math.max(delayMs, untilMs), LIMITS.ttlMsMax);
  if (forMs > 0) queue.delayNew(id, forMs);
  queue.save();
  return elementsOf(queue.stream.length, 1, [{ name: id, value: "added", score: 0 }]);
}

export function acknowledgeJob(
  { keys, revision, moment }: JobExecution,
  { key, receipt }: Acknowledgement,
): OperationResult {
  const queue = new OpenQueue(keys, key, revision, moment);
  queue.delete(receipt.id);
  queue.save();
  const held = { name: receipt.id, value: "held", score: receipt.revision };
  return elementsOf(queue.stream.length, 1, [held]);
}

/** Returns the job's entry if the receipt is valid. The entry is valid until the next change. */
export function heldJob(keys: KeyStores, { key, receipt }: Acknowledgement): ByteRange | undefined {
  const { collections } = keys;
  const head = collections.headOf(key);
  if (head?.kind !== "stream" || queueGroupOf(collections.elements, head.id) === undefined)
    return undefined;
  const queue = new OpenQueue(keys, key, 0, NO_MOMENT);
  return queue.group.receiptOf(receipt.id) === receipt.revision
    ? queue.findLive(receipt.id)
    : undefined;
}

/** Returns the refusal for the first lost receipt in a branch of a transaction. */
export function lostReceiptIn(
  keys: KeyStores,
  operations: readonly Operation[],
): Refused | undefined {
  for (let at = 0; at < operations.length; at += 1) {
    const operation = operations[at];
    if (operation?.kind === "acknowledge-job" && heldJob(keys, operation) === undefined)
      return { kind: "refused", reason: "claim-lost", at };
  }
  return undefined;
}

/** A date counts as a delay, even if the date has passed. */
export function mayBeDelayed({ delayMs, atMs }: Addition): boolean {
  return delayMs > 0 || atMs > 0;
}

export function grownByAddition(keys: KeyStores, job: Addition): Grown {
  const pendingBytes = mayBeDelayed(job) ? PENDING_JOB_BYTES : 0;
  const bytes = entryBytes(job.value) + pendingBytes + bytesInLanes(keys, job.key, job.value);
  return grownByJobs(keys, job.key, bytes);
}

/** The freed space counts, so that a worker can replace a job by its result under a full quota. */
export function grownByAcknowledgement(keys: KeyStores, operation: Acknowledgement): Grown {
  const { key, receipt } = operation;
  const { collections } = keys;
  const job = heldJob(keys, operation);
  if (job === undefined) return { key, bytes: 0, keys: 0 };
  const ofLanes = bytesFreedInLanes(collections, collections.headOf(key), receipt.id, job);
  return { key, bytes: -(entryBytes(job) + PENDING_JOB_BYTES + ofLanes), keys: 0 };
}
