/**
 * The operation on queues, from feature level 7 on. Its code and format are in
 * operation-encodings.ts, and its row is in 3-execution/operations/queues.ts.
 */
import type { EntryId } from "./stream-operation.ts";

/** Identifies one delivery of a job. */
export interface Receipt {
  readonly id: EntryId;
  /** The revision of the claim. */
  readonly revision: number;
}

/** A job that has had `maxDeliveries` moves to the queue `to` instead of being delivered again. */
export interface DeadLetter<Text> {
  readonly to: Text;
  readonly maxDeliveries: number;
}

/** Where a job that has moved was added. */
export interface Origin<Text> {
  /** The name of that queue. It is empty while the job is there, since a queue can be renamed. */
  readonly queue: Text;
  readonly firstId: EntryId;
}

export interface MovedJob<Text> extends Origin<Text> {
  /** The present id. */
  readonly id: EntryId;
}

/** At most `count` jobs start in any window of `perMs`. */
export interface Rate {
  readonly count: number;
  readonly perMs: number;
}

/** A lane's own limits override those for each lane one by one. No number may be 0. */
export interface JobLimits {
  readonly concurrency?: number | undefined;
  readonly rate?: Rate | undefined;
  /** Only for lanes. */
  readonly ordered?: boolean | undefined;
}

/** The limits of a queue, or those of a lane, whose `eachLane` is empty. */
export interface AllLimits {
  readonly limits: JobLimits;
  readonly eachLane: JobLimits;
}

export type LimitSetting<Text> =
  | ({ readonly does: "set-limits" } & AllLimits)
  | { readonly does: "set-lane-limits"; readonly lane: Text; readonly limits: JobLimits };

/**
 * The changes from feature level 13 on. Users say "group" for a lane (job-lane.ts). The lane ""
 * has the jobs without one, and undefined stands for the whole queue.
 */
export type LaneChange<Text> =
  /** Deletes those of these jobs that exist, in any state. */
  | { readonly does: "cancel"; readonly ids: readonly EntryId[] }
  /** Deletes a lane's jobs. While `isMore`, it is repeated with `isContinued`. */
  | { readonly does: "cancel-lane"; readonly lane: Text; readonly isContinued: boolean }
  | LimitSetting<Text>
  /** Without `forMs`, the pause lasts until `resume`. It never shortens an earlier one. */
  | { readonly does: "pause"; readonly lane: Text | undefined; readonly forMs: number | undefined }
  | { readonly does: "resume"; readonly lane: Text | undefined }
  /** One step of sorting the jobs into lanes, as claims take it. `count` is 0 after the last. */
  | { readonly does: "index" }
  /** From level 14 on: a leader's step of an index or a cancellation, and a sweep. */
  | { readonly does: "tidy" };

export type QueueChange<Text> =
  | LaneChange<Text>
  | { readonly does: "add"; readonly value: Text; readonly delayMs: number }
  | {
      readonly does: "claim";
      readonly limit: number;
      /** The total size of entries for which the worker's node has room. */
      readonly bytesMax: number;
      /** Also how long a job that was claimed without a deadline must be idle to be reclaimed. */
      readonly visibilityMs: number;
      /** Whether the jobs get a deadline and a receipt. */
      readonly hasReceipts: boolean;
      /** Takes only pending jobs, which need no room in a quota. */
      readonly onlyPending: boolean;
      readonly deadLetter: DeadLetter<Text> | undefined;
    }
  | { readonly does: "acknowledge"; readonly receipts: readonly Receipt[] }
  | { readonly does: "renew"; readonly receipts: readonly Receipt[]; readonly visibilityMs: number }
  | {
      readonly does: "release";
      readonly receipts: readonly Receipt[];
      readonly delayMs: number;
      readonly deadLetter: DeadLetter<Text> | undefined;
    }
  /** Moves waiting jobs to the end of another queue. */
  | { readonly does: "move"; readonly to: Text; readonly limit: number }
  /** From level 8 on: a release that stores the error with the jobs. */
  | {
      readonly does: "fail";
      readonly receipts: readonly Receipt[];
      readonly delayMs: number;
      readonly deadLetter: DeadLetter<Text> | undefined;
      readonly error: Text;
    }
  /** From level 8 on: moves those of these jobs that exist, in any state. */
  | { readonly does: "move-jobs"; readonly to: Text; readonly ids: readonly EntryId[] }
  /** From level 9 on: those of these jobs that are still delayed become due. */
  | { readonly does: "promote"; readonly ids: readonly EntryId[] }
  /** From level 12 on: a release that takes back the delivery, and so never makes a dead letter. */
  | { readonly does: "postpone"; readonly receipts: readonly Receipt[]; readonly delayMs: number }
  /** From level 14 on: counts another start of a claimed job, if the rates allow that now. */
  | { readonly does: "rerun"; readonly receipt: Receipt }
  /** From level 14 on: an import gives those of these jobs that exist their origins. */
  | { readonly does: "set-origins"; readonly jobs: readonly MovedJob<Text>[] }
  /**
   * From level 14 on: a setting whose condition fails unless it replaces these limits. A condition
   * on the revision of the key would never hold in a busy queue.
   */
  | { readonly does: "swap-limits"; readonly old: AllLimits; readonly setting: LimitSetting<Text> };

/**
 * The result has elements, which are named by the ids of jobs:
 *
 * - `claim`: the score is the number of deliveries, and `count` is the revision for the receipts;
 * - with receipts: the score is the revision of the receipt, and the value is "held" or "lost".
 *   After `rerun`, `count` is the time until the rates allow a start, and 0 if one was counted.
 *
 * After a move or a cancellation, `count` is the number of jobs; the steps of `cancel-lane` count
 * each job once. `isMore` says that a claim, a move, `cancel-lane` or `index` met the limits of one
 * command, and should be repeated.
 */
export interface QueueOperation<Text> {
  readonly kind: "change-queue";
  readonly key: Text;
  readonly change: QueueChange<Text>;
}

/** Returns what a change does if its condition holds. */
export function unconditional<Text>(change: QueueChange<Text>): PlainQueueChange<Text> {
  return change.does === "swap-limits" ? change.setting : change;
}

export type PlainQueueChange<Text> = Exclude<QueueChange<Text>, { readonly does: "swap-limits" }>;

/** Returns the other queue to which jobs may move. */
export function targetOf<Text>(change: QueueChange<Text>): Text | undefined {
  if ("to" in change) return change.to;
  return "deadLetter" in change ? change.deadLetter?.to : undefined;
}

const LANE_CHANGES: Readonly<Record<LaneChange<unknown>["does"], true>> = {
  cancel: true,
  "cancel-lane": true,
  "set-limits": true,
  "set-lane-limits": true,
  pause: true,
  resume: true,
  index: true,
  tidy: true,
};

export function isLaneChange<Text>(change: QueueChange<Text>): change is LaneChange<Text> {
  return change.does in LANE_CHANGES;
}

/** Whether a change sets limits, or begins or ends a pause. Its result is of the kind "changed". */
export function isSetting({ does }: QueueChange<unknown>): boolean {
  return (
    does === "set-limits" || does === "set-lane-limits" || does === "pause" || does === "resume"
  );
}
