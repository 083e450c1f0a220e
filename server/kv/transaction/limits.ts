/**
 * The limits of one command. All replicas execute it at the same time, and none of them answers a
 * heartbeat meanwhile. They affect the meaning of the log, so no setting changes them. Tests
 * make them tiny (testing/limits.ts), so no module keeps a copy of one.
 */
import { LIMITS } from "../../../clients/contract.ts";

const MIB = 1024 * 1024;

export const COMMAND_LIMITS = {
  /** The number of keys that its ranges may read or delete together. */
  keysMax: LIMITS.rangeKeysMax,
  /**
   * The same for a nested transaction, which is refused beyond it. Deleting so many takes 25 ms of
   * CPU time in memory, and 200 ms with an engine, less than an election timeout.
   */
  nestedKeysMax: 5_000,
  /** How many elements of collections it may write or remove, for the same reason. */
  elementsMax: 5_000,
  /** If more elements than this go and few or none stay, later entries remove those that go. */
  fewElements: 100,
  /** How many elements it may draw at random. An engine visits a hundred elements for each. */
  drawnMax: 1_000,
  /** How many items of lists it may compare with a value. This takes about 20 ms in memory. */
  comparedMax: 200_000,
  /** The total size of its writes, including copied values. */
  writtenBytesMax: 4 * MIB,
  /** The size of the values in its answer. Further ones are omitted. */
  answerBytesMax: 4 * MIB,
  /** The size of a value after it grew. */
  valueBytesMax: LIMITS.valueBytesMax,
} as const;
