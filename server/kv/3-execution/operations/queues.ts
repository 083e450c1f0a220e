/** The row of the operation on queues. */

import {
  isSetting,
  type QueueOperation,
  targetOf,
  unconditional,
} from "../../2-commands/command/queue-operation.ts";
import { JOBS_PER_COMMAND } from "../limits/stream-limits.ts";
import { executeInQueue } from "../queues/queue-execution.ts";
import { grownByQueue, refusalInQueue } from "../queues/queue-limits.ts";
import { ELEMENTS_PER_DELIVERY } from "../streams/stream-sizes.ts";
import { unbounded } from "./bound.ts";
import { writesAndReadsKey } from "./rights.ts";
import { NO_COST, one, type Rows, zero } from "./row.ts";
import { touchesKey } from "./touched.ts";

export const QUEUE_ROWS: Rows<"change-queue"> = {
  "change-queue": {
    rights: (operation) => keysOfQueue(operation).flatMap((key) => writesAndReadsKey({ key })),
    writtenKeys: keysOfQueue,
    named: one,
    touched: (operation) => keysOfQueue(operation).flatMap((key) => touchesKey({ key })),
    refusal: refusalInQueue,
    bound: unbounded,
    // No run has this operation. As a command of its own, see queues/large-jobs.ts.
    createdBytes: zero,
    cost: {
      ...NO_COST,
      changed: (_collections, { change }) =>
        (isSetting(unconditional(change)) ? 1 : JOBS_PER_COMMAND) * ELEMENTS_PER_DELIVERY,
    },
    growth: (keys, operation) => [grownByQueue(keys, operation)],
    execute: executeInQueue,
  },
};

function keysOfQueue<Text>({ key, change }: QueueOperation<Text>): readonly Text[] {
  const target = targetOf(change);
  return target === undefined ? [key] : [key, target];
}
