/**
 * The limits within which operations are executed. They affect the meaning of the log.
 *
 * The fixed limits are low, so that a command fits into an ordinary entry without a meter. They
 * hold for the calls of HTTP, which answer in pages, and for the parts of a large removal. The
 * commands of Redis and etcd have the budget instead (../system/budget.ts), which lifts them.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import { REPLY_BYTES_MAX, VALUE_BYTES_CEILING } from "../../../platform/limits.ts";
import type { CommandBudget } from "../system/budget.ts";

const MIB = 1024 * 1024;

export const FIXED_LIMITS = {
  /** The number of keys that its ranges may read or delete together. */
  keysMax: LIMITS.rangeKeysMax,
  /**
   * The same for a nested transaction, which is refused beyond it. Deleting so many takes 25 ms of
   * CPU time in memory, and 200 ms with an engine, less than an election timeout.
   */
  nestedKeysMax: 5_000,
  /** The size of the values that the puts of a nested transaction keep, and so write again. */
  nestedBytesMax: 4 * MIB,
  /** How many elements of collections it may write or remove, which takes about as long. */
  elementsMax: 5_000,
  /** If more elements than this go and few or none stay, later entries remove those that go. */
  fewElements: 100,
  /** How many elements it may draw at random. An engine visits a hundred elements for each. */
  drawnMax: 1_000,
  /** How many entries of a stream it may deliver, if `elementsMax` allows it. */
  deliveredMax: 1_000,
  /** How many pending entries of a stream it may examine, and how many if it looks each one up. */
  pendingMax: 50_000,
  lookedUpMax: 10_000,
  /** How many items of lists it may compare with a value. This takes about 20 ms in memory. */
  comparedMax: 200_000,
  /** The total size of its writes, including copied values. */
  writtenBytesMax: 4 * MIB,
  /** The size of the values in its answer. Further ones are omitted. */
  answerBytesMax: 4 * MIB,
  /** The size of the elements that a transaction removes and shows. */
  takenBytesMax: 4 * MIB,
  /** The size of a value after it grew. */
  valueBytesMax: LIMITS.valueBytesMax,
} as const;

export type CommandLimits = Readonly<Record<keyof typeof FIXED_LIMITS, number>>;

/** From feature level 6 on, values are larger at every port. */
export function withLargeValues(limits: CommandLimits): CommandLimits {
  return { ...limits, valueBytesMax: VALUE_BYTES_CEILING };
}

/** Finite, so that what was spent can be computed from what is left. */
const LIFTED = 2 ** 50;
let known: readonly [CommandBudget, CommandLimits, CommandLimits] | undefined;

/**
 * Returns the limits of a command that has the budget. Those that remain bound what an operation
 * collects before it writes, which no meter sees. A command that meets one in an ordinary entry is
 * deferred.
 */
export function limitsOf(budget: CommandBudget, isLong: boolean): CommandLimits {
  const { elementsMax, bytesMax } = budget;
  if (known?.[0].elementsMax !== elementsMax || known[0].bytesMax !== bytesMax) {
    const long: CommandLimits = {
      ...withLargeValues(FIXED_LIMITS),
      keysMax: LIFTED,
      elementsMax: LIFTED,
      comparedMax: LIFTED,
      pendingMax: LIFTED,
      lookedUpMax: LIFTED,
      writtenBytesMax: LIFTED,
      takenBytesMax: LIFTED,
      nestedKeysMax: elementsMax,
      nestedBytesMax: bytesMax,
      // With one more, the meter stops it.
      drawnMax: elementsMax + 1,
      // A delivery writes two records. The consumer gets the other entries with its next call.
      deliveredMax: Math.ceil(elementsMax / 3),
      answerBytesMax: REPLY_BYTES_MAX,
    };
    const short: CommandLimits = {
      ...long,
      nestedKeysMax: Math.min(2_000, Math.ceil(elementsMax / 2)),
      nestedBytesMax: Math.min(VALUE_BYTES_CEILING, bytesMax),
      drawnMax: Math.min(1_000, elementsMax),
      answerBytesMax: VALUE_BYTES_CEILING,
    };
    known = [budget, short, long];
  }
  return known[isLong ? 2 : 1];
}
