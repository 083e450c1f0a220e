/**
 * A range may need a long end although all keys are short: the range of one key of 1,024 bytes, or
 * one that an etcd client sent. Below feature level 8, the log cannot contain such an end, so it is
 * replaced with a short one that covers the same short keys.
 *
 * The wider range may cover more long keys, and the level may rise before the command is applied.
 * A condition of Redis can then only fail needlessly. A nested transaction could delete those keys,
 * so it gets a guard: the condition that none of them exists.
 */
import { type ByteRange, type Bytes, lengthOf } from "../../1-store/bytes/byte-range.ts";
import { keyIn } from "../../1-store/records/database.ts";
import { SHORT_KEY_BYTES_MAX } from "../../1-store/records/key-length.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { prefixEnd } from "../../1-store/text/key.ts";
import type { Keys, NestedOperation, NestedTransaction } from "./nested-transaction.ts";
import type { Compare, Run, Step } from "./operation.ts";
import { LEVEL_FLAGS } from "./operation-encodings.ts";
import {
  decodeWideCommand,
  encodeNested,
  encodeRun,
  requestIdOf,
  WIDE_VERSION,
} from "./wide-command.ts";

const LEVEL_FLAG = LEVEL_FLAGS[8] >> 8;

interface Shortened {
  readonly command: Uint8Array;
  /** If set, the result is that of the guard, whose only operation is the given transaction. */
  readonly isGuarded: boolean;
}

/**
 * Whether a command may need level 8 only for a long key or bound, which is never so with an
 * envelope. Does not decode the command.
 */
export function mayHaveLongKeys(command: Uint8Array): boolean {
  return command[0] === WIDE_VERSION && ((command[1] ?? 0) & LEVEL_FLAG) !== 0;
}

/**
 * The command has no author yet. `revision` is that of a state below level 8, so every long key is
 * created after it. Only Redis and etcd had long ends below level 8, so other commands stay.
 */
export function withShortEnds(command: Uint8Array, revision: number): Shortened {
  const decoded = decodeWideCommand(command);
  const context = { requestId: requestIdOf(command) };
  if (decoded?.kind === "run") {
    return { command: encodeRun(shortenRun(decoded.run), context), isGuarded: false };
  }
  if (decoded?.kind !== "nested") return { command, isGuarded: false };
  const stems = new Set<ByteString>();
  const transaction = shortenNested(decoded.transaction, stems);
  const compares = [...stems].map((start) => {
    const keys = { start, end: prefixEnd(start) };
    return { keys, target: "create-revision", operator: "<", operand: revision + 1 } as const;
  });
  const whenMet = [{ kind: "transaction", transaction } as const];
  return { command: encodeNested({ compares, whenMet, otherwise: [] }, context), isGuarded: true };
}

/** Returns the longest short key with which a long end begins; undefined for any other end. */
function stemOf(end: ByteRange | undefined): ByteString | undefined {
  if (end === undefined || lengthOf(end) <= SHORT_KEY_BYTES_MAX) return undefined;
  const name = end.bytes.toString("latin1", end.from, end.from + SHORT_KEY_BYTES_MAX);
  return keyIn(end.database ?? 0, name);
}

function shortenRun(run: Run): Run<Bytes> {
  return run.map((part) =>
    part.kind === "block"
      ? { ...part, compares: part.compares.map(shortenCompare), steps: part.steps.map(shortenStep) }
      : shortenStep(part),
  );
}

function shortenStep(step: Step): Step<Bytes> {
  if (step.kind === "operation") return step;
  const compares = step.transaction.compares.map(shortenCompare);
  return { kind: "transaction", transaction: { ...step.transaction, compares } };
}

function shortenCompare(compare: Compare): Compare<Bytes> {
  if (compare.kind !== "unchanged-since") return compare;
  const stem = stemOf(compare.end);
  return stem === undefined ? compare : { ...compare, end: prefixEnd(stem) };
}

/** Adds the stems of the ends that it replaces to `stems`. */
function shortenNested(
  { compares, whenMet, otherwise }: NestedTransaction,
  stems: Set<ByteString>,
): NestedTransaction<Bytes> {
  const shortenKeys = (keys: Keys): Keys<Bytes> => {
    if ("key" in keys) return keys;
    const stem = stemOf(keys.end);
    if (stem === undefined) return keys;
    stems.add(stem);
    return { start: keys.start, end: prefixEnd(stem) };
  };
  const shorten = (operation: NestedOperation): NestedOperation<Bytes> => {
    if (operation.kind === "put") return operation;
    return operation.kind === "transaction"
      ? { kind: "transaction", transaction: shortenNested(operation.transaction, stems) }
      : { ...operation, keys: shortenKeys(operation.keys) };
  };
  return {
    compares: compares.map((compare) => ({ ...compare, keys: shortenKeys(compare.keys) })),
    whenMet: whenMet.map(shorten),
    otherwise: otherwise.map(shorten),
  };
}
