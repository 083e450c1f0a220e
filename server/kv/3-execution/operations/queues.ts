/** The row of the operation on queues. */

import { targetOf } from "../../2-commands/command/queue-operation.ts";
import { executeInQueue } from "../queues/queue-execution.ts";
import { grownByQueue, JOBS_PER_COMMAND, refusalInQueue } from "../queues/queue-limits.ts";
import { ELEMENTS_PER_DELIVERY } from "../streams/stream-sizes.ts";
import { unbounded } from "./bound.ts";
import { writesAndReadsKey } from "./rights.ts";
import { NO_ELEMENTS, NO_VALUES, type Rows } from "./row.ts";

export const QUEUE_ROWS: Rows<"change-queue"> = {
  "change-queue": {
    rights: (operation) =>
      [operation.key, targetOf(operation.change)].flatMap((key) =>
        key === undefined ? [] : writesAndReadsKey({ key }),
      ),
    refusal: refusalInQueue,
    bound: unbounded,
    valueCost: NO_VALUES,
    elementCost: { ...NO_ELEMENTS, changed: () => JOBS_PER_COMMAND * ELEMENTS_PER_DELIVERY },
    growth: (keys, operation) => [grownByQueue(keys, operation)],
    execute: executeInQueue,
  },
};
