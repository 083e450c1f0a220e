/**
 * A violated guarantee, which a simulation searches for. The code under test must never catch it.
 */

export const VIOLATION_KINDS = [
  /** An acknowledged write, or other durable or committed data, is missing. */
  "lost-write",
  "not-linearizable",
  "duplicate-execution",
  "two-leaders",
  /** Two replicas have different states at the same index. */
  "state-mismatch",
  /** The checker found no result in its time limit. */
  "undecided",
  /** Two runs of the same seed differ. */
  "non-deterministic",
  /** A vote or an acknowledgement was sent before its promise was durable. */
  "early-promise",
  /** The cluster did not heal, answer or converge after the faults. */
  "not-live",
  /** A client was told that an outcome is unknown, although its node could have known it. */
  "needless-unknown",
  /** Something exceeds its limit. */
  "growth",
  /** A callback took so long that it blocked everything else in its process. */
  "long-step",
  /** An assertion of production code failed, or there was an unexpected error. */
  "crash",
  /** Any other invariant. */
  "invariant",
] as const;

export type ViolationKind = (typeof VIOLATION_KINDS)[number];

export class Violation extends Error {
  override readonly name = "Violation";
  readonly kind: ViolationKind;

  constructor(message: string, kind: ViolationKind = "invariant", options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
  }
}

/** `explain` is only called if the condition is false, because checks run after every event. */
export function require(condition: boolean, explain: () => string): asserts condition {
  if (!condition) throw new Violation(explain());
}

/** Like `require`, for violations of a specific kind. */
export function promised(
  kind: ViolationKind,
  condition: boolean,
  explain: () => string,
): asserts condition {
  if (!condition) throw new Violation(explain(), kind);
}
