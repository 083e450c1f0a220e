/** The rows of the operations on single jobs. */

import { lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { JobOperation } from "../../2-commands/command/job-operation.ts";
import {
  acknowledgeJob,
  addJob,
  grownByAcknowledgement,
  grownByAddition,
  heldJob,
  mayBeDelayed,
} from "../queues/job-operations.ts";
import { refusalOfKey } from "../queues/queue-limits.ts";
import { ELEMENTS_PER_DELIVERY } from "../streams/stream-sizes.ts";
import { unbounded } from "./bound.ts";
import { EDITING, NO_COST, one, ownKey, type Rows, zero } from "./row.ts";
import { touchesKey } from "./touched.ts";

export const JOB_ROWS: Rows<JobOperation<unknown>["kind"]> = {
  "add-job": {
    rights: ({ key }) => [{ right: "add", keys: { key } }],
    writtenKeys: ownKey,
    named: one,
    touched: touchesKey,
    refusal: (keys, { key, value }, _head, limits) =>
      lengthOf(value) > limits.elementBytesMax ? "too-large" : refusalOfKey(keys, key, true),
    bound: unbounded,
    createdBytes: zero,
    cost: {
      ...NO_COST,
      changed: (_collections, job) => (mayBeDelayed(job) ? ELEMENTS_PER_DELIVERY : 1),
    },
    growth: (keys, job) => [grownByAddition(keys, job)],
    execute: addJob,
  },
  "acknowledge-job": {
    ...EDITING,
    named: one,
    touched: touchesKey,
    refusal: (keys, operation) => (heldJob(keys, operation) ? undefined : "claim-lost"),
    bound: unbounded,
    createdBytes: zero,
    cost: { ...NO_COST, changed: () => ELEMENTS_PER_DELIVERY },
    growth: (keys, operation) => [grownByAcknowledgement(keys, operation)],
    execute: acknowledgeJob,
  },
};
