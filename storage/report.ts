/** Problems that the storage noticed and solved by itself, for the log. They need no action. */
export type StorageReport =
  /** A batch that was being written when the process ended, and was never acknowledged. */
  | { readonly kind: "torn-batch-cut"; readonly file: string; readonly offset: number }
  /** One of the two copies of term and vote was damaged; the other one and the log had them. */
  | {
      readonly kind: "hard-state-slot-repaired";
      readonly file: string;
      readonly offset: number;
      /** The damage looks like a write that a crash interrupted, which was never acknowledged. */
      readonly isTorn: boolean;
    }
  /** The newest snapshot is damaged; an older one and the log reach as far. */
  | { readonly kind: "snapshot-skipped"; readonly file: string; readonly error: Error }
  /** A file that the start has skipped is damaged or missing. The next snapshot replaces it. */
  | { readonly kind: "damage-found"; readonly error: Error }
  | { readonly kind: "damage-replaced" }
  | { readonly kind: "leftover-removed"; readonly file: string }
  /** There is no space for the next segment. The storage tries again until there is. */
  | { readonly kind: "allocation-failed"; readonly error: Error }
  | { readonly kind: "allocation-recovered" }
  /**
   * A wrong message contained an impossible term. The node continues in a term that leaves room for
   * others.
   */
  | { readonly kind: "impossible-term"; readonly term: number };
