/** What a load has done to the bystanders, and when one build is clearly worse than another. */

export interface Harm {
  /** The text of each failed call. */
  readonly errors: readonly string[];
  readonly lostLocks: number;
  readonly elections: number;
  /** The most heavy requests that finished during one call of a bystander. */
  readonly passed: number;
  /** All heavy requests that succeeded. */
  readonly finished: number;
}

/** A busy machine alone causes an election or an error now and then, and doubles a wait. */
export function worseIn(ours: Harm, theirs: Harm): readonly string[] {
  // A faster build finishes more requests during the same wait.
  const speed = Math.max(1, ours.finished / Math.max(1, theirs.finished));
  const isWorse = {
    errors: ours.errors.length > 2 * theirs.errors.length + 2,
    "lost locks": ours.lostLocks > 2 * theirs.lostLocks,
    elections: ours.elections > 2 * theirs.elections + 1,
    "heavy requests during a call": ours.passed > 2 * speed * theirs.passed + 3,
    // A load that never ran has shown nothing.
    "the load stands still": ours.finished === 0,
  };
  return Object.entries(isWorse).flatMap(([count, isSo]) => (isSo ? [count] : []));
}

export function describe({ errors, lostLocks, elections, passed, finished }: Harm): string {
  const counts = `${errors.length} errors, ${lostLocks} lost locks, ${elections} elections`;
  const example = errors[0] === undefined ? "" : `; first error: ${errors[0].slice(0, 120)}`;
  return `${counts}, ${passed} of ${finished} heavy requests during one call${example}`;
}
