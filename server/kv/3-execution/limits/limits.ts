/**
 * The limits within which operations are executed. They affect the meaning of the log.
 *
 * The fixed limits are low, so that a command fits into an ordinary entry without a meter. They
 * apply to HTTP calls, which answer in pages, and to the parts of a large removal. The commands of
 * Redis and etcd have the budget instead (limits/budget.ts), which lifts the fixed limits.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import {
  ENTRY_VALUE_BYTES_MAX,
  MIB,
  NAMES_BYTES_MAX,
  REPLY_BYTES_MAX,
} from "../../../platform/limits.ts";
import { type CommandBudget, largestValueOf } from "./budget.ts";

export const FIXED_LIMITS = {
  /** The number of keys that the ranges of a command may read or delete together. */
  keysMax: LIMITS.rangeKeysMax,
  /**
   * The same for a nested transaction, which is refused if it needs more. Deleting this many keys
   * takes 25 ms of CPU time in memory, and 200 ms with an engine: less than an election timeout.
   */
  nestedKeysMax: 5_000,
  /** The size of the values that the puts of a nested transaction keep, and so write again. */
  nestedBytesMax: 4 * MIB,
  /** How many elements a command may write or remove. This costs as much as `nestedKeysMax`. */
  elementsMax: 5_000,
  /** If more elements than this are removed and few or none stay, later entries do the removal. */
  fewElements: 100,
  /** How many elements a command may draw at random. An engine visits a hundred for each. */
  drawnMax: 1_000,
  /** How many entries of a stream a command may deliver, if `elementsMax` allows that many. */
  deliveredMax: 1_000,
  /** How many pending entries a command may examine, and how many if it must look each one up. */
  pendingMax: 50_000,
  lookedUpMax: 10_000,
  /** How many items of lists a command may compare with a value: about 20 ms in memory. */
  comparedMax: 200_000,
  /** The total size of a command's writes, including copied values. */
  writtenBytesMax: 4 * MIB,
  /** The size of the values in a command's answer. Further values are omitted. */
  answerBytesMax: 4 * MIB,
  /** The size of the elements that a transaction removes and shows. */
  takenBytesMax: 4 * MIB,
  /** The size of a value after it grew. */
  valueBytesMax: LIMITS.shortValueBytesMax,
  /** The size of an element with its name, of a stream entry, or of a job. */
  elementBytesMax: LIMITS.shortValueBytesMax,
  /** The items in one step of an index's build: about 2 ms in memory, and 20 ms with an engine. */
  builtPerStep: 128,
} as const;

export type CommandLimits = Readonly<Record<keyof typeof FIXED_LIMITS, number>>;

/** From feature level 6 on, every protocol allows larger values. */
function withValuesOf(budget: CommandBudget, limits: CommandLimits): CommandLimits {
  const largest = largestValueOf(budget);
  const valueBytesMax = Math.min(largest, budget.valueBytesMax ?? largest);
  const elementBytesMax = largest + (budget.hasLargeValues === true ? NAMES_BYTES_MAX : 0);
  return { ...limits, valueBytesMax, elementBytesMax };
}

/** The limits of a command without a budget. Only a transaction adds up the values it writes. */
export interface FixedLimits {
  readonly ofOperation: CommandLimits;
  readonly ofTransaction: CommandLimits;
}

export function fixedLimitsOf(budget: CommandBudget, limits: CommandLimits): FixedLimits {
  const ofOperation = withValuesOf(budget, limits);
  const writtenBytesMax =
    budget.hasLargeValues === true ? ofOperation.elementBytesMax : limits.writtenBytesMax;
  return { ofOperation, ofTransaction: { ...ofOperation, writtenBytesMax } };
}

/** Finite, so that what was spent can be computed from what is left. */
const LIFTED = 2 ** 50;
let known: readonly [CommandBudget, CommandLimits, CommandLimits] | undefined;

/**
 * Returns the limits of a command to which the budget applies. The limits that are not lifted bound
 * what an operation collects before it writes, which no meter sees. A command that reaches one of
 * them in an ordinary entry is deferred.
 */
export function limitsOf(budget: CommandBudget, isLong: boolean): CommandLimits {
  const { elementsMax, bytesMax } = budget;
  if (known === undefined || (known[0] !== budget && !isSameBudget(known[0], budget))) {
    const long: CommandLimits = {
      ...withValuesOf(budget, FIXED_LIMITS),
      keysMax: LIFTED,
      elementsMax: LIFTED,
      comparedMax: LIFTED,
      pendingMax: LIFTED,
      lookedUpMax: LIFTED,
      writtenBytesMax: LIFTED,
      takenBytesMax: LIFTED,
      nestedKeysMax: elementsMax,
      nestedBytesMax: bytesMax,
      // One more than the budget, so that the meter stops a larger draw.
      drawnMax: elementsMax + 1,
      // A delivery writes two records. The consumer gets the other entries with its next call.
      deliveredMax: Math.ceil(elementsMax / 3),
      answerBytesMax: REPLY_BYTES_MAX,
    };
    const short: CommandLimits = {
      ...long,
      nestedKeysMax: Math.min(2_000, Math.ceil(elementsMax / 2)),
      nestedBytesMax: Math.min(ENTRY_VALUE_BYTES_MAX, bytesMax),
      drawnMax: Math.min(1_000, elementsMax),
      answerBytesMax: ENTRY_VALUE_BYTES_MAX,
    };
    known = [budget, short, long];
  }
  return known[isLong ? 2 : 1];
}

function isSameBudget(one: CommandBudget, other: CommandBudget): boolean {
  return (
    one.elementsMax === other.elementsMax &&
    one.bytesMax === other.bytesMax &&
    one.hasLargeValues === other.hasLargeValues &&
    one.valueBytesMax === other.valueBytesMax
  );
}

/** The used part of a limit from which on the operator gets advice. */
export const NEAR_LIMIT = 0.8;
