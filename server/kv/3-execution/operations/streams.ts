/** The rows of the operations on streams. */

import type { StreamOperation } from "../../2-commands/command/stream-operation.ts";
import { refusalOfRead, refusalOfWrite } from "../streams/stream-refusals.ts";
import { changedInStream, examinedInStream, grownByStream } from "../streams/stream-sizes.ts";
import { boundInStream, unbounded } from "./bound.ts";
import { EDITING, NO_COST, READING, type Rows, zero } from "./row.ts";
import { touchesKey } from "./touched.ts";

export const STREAM_ROWS: Rows<StreamOperation<unknown>["kind"]> = {
  "change-stream": {
    ...EDITING,
    named: ({ change }) => ("ids" in change ? change.ids.length : 1),
    touched: touchesKey,
    refusal: refusalOfWrite,
    bound: boundInStream,
    createdBytes: zero,
    cost: { ...NO_COST, changed: changedInStream, compared: examinedInStream },
    growth: ({ collections }, operation) => [grownByStream(collections, operation)],
    execute: ({ streams, head, revision, moment }, operation) =>
      streams.change(operation, head, revision, moment),
  },
  "read-stream": {
    ...READING,
    touched: touchesKey,
    refusal: refusalOfRead,
    bound: unbounded,
    cost: { ...NO_COST, compared: examinedInStream },
    execute: ({ streams }, operation) => streams.read(operation),
  },
};
