/** The rows of the operations on streams. */

import type { StreamOperation } from "../../2-commands/command/stream-operation.ts";
import { refusalOfRead, refusalOfWrite } from "../streams/stream-refusals.ts";
import { changedInStream, examinedInStream, grownByStream } from "../streams/stream-sizes.ts";
import { boundInStream, unbounded } from "./bound.ts";
import { readsKey, writesAndReadsKey } from "./rights.ts";
import { NO_VALUES, noGrowth, type Rows, zero } from "./row.ts";

export const STREAM_ROWS: Rows<StreamOperation<unknown>["kind"]> = {
  "change-stream": {
    rights: writesAndReadsKey,
    refusal: refusalOfWrite,
    bound: boundInStream,
    valueCost: NO_VALUES,
    elementCost: {
      changed: changedInStream,
      compared: examinedInStream,
      copiedBytes: zero,
      takenBytes: zero,
    },
    growth: ({ collections }, operation) => [grownByStream(collections, operation)],
    execute: ({ streams, head, revision, moment }, operation) =>
      streams.change(operation, head, revision, moment),
  },
  "read-stream": {
    rights: readsKey,
    refusal: refusalOfRead,
    bound: unbounded,
    valueCost: NO_VALUES,
    elementCost: { changed: zero, compared: examinedInStream, copiedBytes: zero, takenBytes: zero },
    growth: noGrowth,
    execute: ({ streams }, operation) => streams.read(operation),
  },
};
