/**
 * The state machine of a program. Its state may only be changed by commands. Commands, answers and
 * the state are JSON, so that all members have the same data.
 */

export interface Applied {
  /**
   * The cluster time in milliseconds, which is the same on all members and never runs backwards.
   * Use it instead of a clock.
   */
  readonly time: number;
  /** The index of the command in the log, which increases with each command. */
  readonly index: number;
}

/**
 * A state machine. Every member applies the same commands in the same order, and must reach the
 * same state. So it must not use clocks, random numbers, files or the network. Members compare
 * their answers, and one that differs from the majority restarts with the leader's state.
 */
export interface Machine<Command, Result> {
  /**
   * Changes the state and returns the answer. An exception is also an answer for the caller, so the
   * state must not be partly changed then. Undefined is returned as null.
   */
  apply(command: Command, applied: Applied): Result;
  /**
   * Returns the whole state as JSON, without a Map or a Set. Called at the start, and then now and
   * then, in one step, so it is only suitable for states of some megabytes.
   */
  save(): unknown;
  /** Replaces the state: at a start, or if this member was down for long. */
  load(state: never): void;
}
