/** The rows of the operations on streams. */

import type { StreamOperation } from "../../2-commands/command/stream-operation.ts";
import { refusalOfRead, refusalOfWrite } from "../streams/stream-refusals.ts";
import { changedInStream, examinedInStream, grownByStream } from "../streams/stream-sizes.ts";
import { boundInStream, unbounded } from "./bound.ts";
import { readsKey, writesAndReadsKey } from "./rights.ts";
import { NO_COST, noGrowth, noKey, one, ownKey, type Rows, zero } from "./row.ts";

export const STREAM_ROWS: Rows<StreamOperation<unknown>["kind"]> = {
  "change-stream": {
    rights: writesAndReadsKey,
    writtenKeys: ownKey,
    named: ({ change }) => ("ids" in change ? change.ids.length : 1),
    refusal: refusalOfWrite,
    bound: boundInStream,
    createdBytes: zero,
    cost: {
      ...NO_COST,
      changed: changedInStream,
      compared: examinedInStream,
    },
    growth: ({ collections }, operation) => [grownByStream(collections, operation)],
    execute: ({ streams, head, revision, moment }, operation) =>
      streams.change(operation, head, revision, moment),
  },
  "read-stream": {
    rights: readsKey,
    writtenKeys: noKey,
    named: one,
    refusal: refusalOfRead,
    bound: unbounded,
    createdBytes: zero,
    cost: { ...NO_COST, compared: examinedInStream },
    growth: noGrowth,
    execute: ({ streams }, operation) => streams.read(operation),
  },
};
