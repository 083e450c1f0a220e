/** The formats of the fields of the operation on queues. */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import {
  FLAG,
  type Format,
  list,
  optional,
  struct,
  U32,
  UINT,
  union,
} from "../../1-store/bytes/format.ts";
import { KEY, VALUE } from "./field-formats.ts";
import type {
  DeadLetter,
  JobLimits,
  LimitSetting,
  MovedJob,
  QueueChange,
  Rate,
  Receipt,
} from "./queue-operation.ts";
import { ID } from "./stream-codec.ts";

export const RECEIPT: Format<Receipt> = struct({ id: ID, revision: UINT });
const DEAD_LETTER: Format<DeadLetter<ByteRange>> = struct({ to: KEY, maxDeliveries: U32 });
const RATE: Format<Rate> = struct({ count: U32, perMs: UINT });
const JOB_LIMITS: Format<JobLimits> = struct({
  concurrency: optional(U32),
  rate: optional(RATE),
  ordered: optional(FLAG),
});
const ALL_LIMITS = { limits: JOB_LIMITS, eachLane: JOB_LIMITS };
const LANE_LIMITS = { lane: VALUE, limits: JOB_LIMITS };
const LIMIT_SETTING: Format<LimitSetting<ByteRange>> = union("does", {
  "set-limits": [0, ALL_LIMITS],
  "set-lane-limits": [1, LANE_LIMITS],
});
const MOVED_JOB: Format<MovedJob<ByteRange>> = struct({ id: ID, queue: VALUE, firstId: ID });
const receipts = list(U32, RECEIPT);
const deadLetter = optional(DEAD_LETTER);

export const QUEUE_CHANGE: Format<QueueChange<ByteRange>> = union("does", {
  add: [0, { value: VALUE, delayMs: UINT }],
  claim: [
    1,
    {
      limit: U32,
      bytesMax: U32,
      visibilityMs: UINT,
      hasReceipts: FLAG,
      onlyPending: FLAG,
      deadLetter,
    },
  ],
  acknowledge: [2, { receipts }],
  renew: [3, { receipts, visibilityMs: UINT }],
  release: [4, { receipts, delayMs: UINT, deadLetter }],
  move: [5, { to: KEY, limit: U32 }],
  fail: [6, { receipts, delayMs: UINT, deadLetter, error: VALUE }],
  "move-jobs": [7, { to: KEY, ids: list(U32, ID) }],
  promote: [8, { ids: list(U32, ID) }],
  postpone: [9, { receipts, delayMs: UINT }],
  cancel: [10, { ids: list(U32, ID) }],
  "cancel-lane": [11, { lane: VALUE, isContinued: FLAG }],
  "set-limits": [12, ALL_LIMITS],
  "set-lane-limits": [13, LANE_LIMITS],
  pause: [14, { lane: optional(VALUE), forMs: optional(UINT) }],
  resume: [15, { lane: optional(VALUE) }],
  index: [16, {}],
  tidy: [17, {}],
  rerun: [18, { receipt: RECEIPT }],
  "set-origins": [19, { jobs: list(U32, MOVED_JOB) }],
  "swap-limits": [20, { old: struct(ALL_LIMITS), setting: LIMIT_SETTING }],
});
