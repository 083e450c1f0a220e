/** The rows of the operations on streams. */

import { refusalOfRead, refusalOfWrite } from "../collections/stream-refusals.ts";
import { changedInStream, examinedInStream, grownByStream } from "../collections/stream-sizes.ts";
import { KEY } from "../command/field-formats.ts";
import { STREAM_CHANGE, STREAM_PART, STREAM_TIME } from "../command/stream-codec.ts";
import type { StreamOperation } from "../command/stream-operation.ts";
import { optional } from "../format.ts";
import { boundInStream, unbounded } from "./bound.ts";
import { readsKey, writesAndReadsKey } from "./rights.ts";
import { NO_VALUES, noGrowth, type Rows, zero } from "./row.ts";

export const STREAM_ROWS: Rows<StreamOperation<unknown>["kind"]> = {
  "change-stream": {
    code: 26,
    level: 5,
    format: { key: KEY, at: optional(STREAM_TIME), change: STREAM_CHANGE },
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
    code: 27,
    level: 5,
    format: { key: KEY, part: STREAM_PART },
    rights: readsKey,
    refusal: refusalOfRead,
    bound: unbounded,
    valueCost: NO_VALUES,
    elementCost: { changed: zero, compared: examinedInStream, copiedBytes: zero, takenBytes: zero },
    growth: noGrowth,
    execute: ({ streams }, operation) => streams.read(operation),
  },
};
