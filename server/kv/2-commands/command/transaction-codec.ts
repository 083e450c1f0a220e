/** The formats of conditions, transactions and runs. */

import type { ByteRange, Bytes } from "../../1-store/bytes/byte-range.ts";
import type { FieldWriter } from "../../1-store/bytes/bytes.ts";
import {
  type CaseOf,
  choice,
  type Format,
  list,
  openUnion,
  struct,
  UINT,
} from "../../1-store/bytes/format.ts";
import { unsupportedCommand } from "../../1-store/errors.ts";
import { COUNT, KEY, LENIENT_FLAG, RANGE, VALUE } from "./field-formats.ts";
import type { Block, Compare, Run, Step, Transaction } from "./operation.ts";
import { OPERATION } from "./operation-codec.ts";

const OPERATOR = choice("=", "!=", "<", ">", "<=", ">=");
const OF_NUMBER = { operator: OPERATOR, key: KEY, operand: UINT };

const UNCHANGED_SINCE: Format<CaseOf<Compare, "kind", "unchanged-since">> = {
  write(writer, compare) {
    RANGE.write(writer, compare);
    writer.uint(compare.revision);
  },
  read(reader) {
    const { start, end } = RANGE.read(reader);
    return { kind: "unchanged-since", start, end, revision: reader.uint() };
  },
};

const COMPARE: Format<Compare> = openUnion("kind", unknown("compare"), {
  revision: [1, OF_NUMBER],
  "create-revision": [2, OF_NUMBER],
  version: [3, OF_NUMBER],
  value: [4, { operator: OPERATOR, key: KEY, operand: VALUE }],
  exists: [5, { operand: LENIENT_FLAG, key: KEY }],
  "unchanged-since": [6, UNCHANGED_SINCE],
  number: [7, { operator: OPERATOR, key: KEY, operand: VALUE }],
});

const COMPARES = list(COUNT, COMPARE);

export const TRANSACTION: Format<Transaction> = struct({
  compares: COMPARES,
  whenMet: list(COUNT, OPERATION),
  otherwise: list(COUNT, OPERATION),
});

const STEPS = {
  operation: [1, { operation: OPERATION }],
  transaction: [2, { transaction: TRANSACTION }],
} as const;

export const STEP: Format<Step> = openUnion("kind", unknown("step"), STEPS);

const BLOCK_CODE = 3;

const STEP_OR_BLOCK: Format<Step | Block> = openUnion("kind", unknown("step"), {
  ...STEPS,
  block: [BLOCK_CODE, { compares: COMPARES, steps: list(COUNT, STEP) }],
});

export const RUN: Format<Run> = list(COUNT, STEP_OR_BLOCK);

/** Steps that were written with `STEP`, one after the other. */
export interface EncodedSteps {
  readonly count: number;
  readonly bytes: ByteRange;
  /** The `LEVEL_FLAGS` that a command with these steps needs. */
  readonly levelFlags: number;
}

/** Writes a run of one block. */
export function writeBlock(
  writer: FieldWriter,
  compares: readonly Compare<Bytes>[],
  steps: EncodedSteps,
): void {
  COUNT.write(writer, 1);
  writer.u8(BLOCK_CODE);
  COMPARES.write(writer, compares);
  COUNT.write(writer, steps.count);
  writer.range(steps.bytes);
}

function unknown(what: string): (code: number) => Error {
  return (code) => unsupportedCommand(what, code);
}
