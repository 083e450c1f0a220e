/** The row of the operation on queues. */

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
import { KEY, VALUE } from "../../2-commands/command/field-formats.ts";
import {
  type DeadLetter,
  type QueueChange,
  type Receipt,
  targetOf,
} from "../../2-commands/command/queue-operation.ts";
import { ID } from "../../2-commands/command/stream-codec.ts";
import { executeInQueue } from "../queues/queue-execution.ts";
import { grownByQueue, JOBS_PER_COMMAND, refusalInQueue } from "../queues/queue-limits.ts";
import { ELEMENTS_PER_DELIVERY } from "../streams/stream-sizes.ts";
import { unbounded } from "./bound.ts";
import { writesAndReadsKey } from "./rights.ts";
import { NO_ELEMENTS, NO_VALUES, type Rows } from "./row.ts";

const RECEIPT: Format<Receipt> = struct({ id: ID, revision: UINT });
const DEAD_LETTER: Format<DeadLetter<ByteRange>> = struct({ to: KEY, maxDeliveries: U32 });
const [receipts, deadLetter] = [list(U32, RECEIPT), optional(DEAD_LETTER)];

const QUEUE_CHANGE: Format<QueueChange<ByteRange>> = union("does", {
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
});

export const QUEUE_ROWS: Rows<"change-queue"> = {
  "change-queue": {
    code: 28,
    level: 7,
    format: { key: KEY, change: QUEUE_CHANGE },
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
