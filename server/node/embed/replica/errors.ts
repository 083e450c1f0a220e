/** The errors of calls to a program's own state machine. */

/** There was no answer. */
export class ReplicaError extends Error {
  override readonly name = "ReplicaError";
  /** `unknown`: the call may have been executed, or may be later. */
  readonly outcome: "not_applied" | "unknown";

  constructor(message: string, outcome: "not_applied" | "unknown") {
    super(message);
    this.outcome = outcome;
  }
}

/** The state machine has thrown an error, or returned what JSON cannot hold. */
export class MachineError extends Error {
  override readonly name = "MachineError";
}
