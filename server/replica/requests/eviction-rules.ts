/** What the state machine says about eviction (server/kv/5-machine/eviction/evictor.ts). */

export interface EvictionRules {
  /** Whether any quota evicts. */
  readonly isOn: boolean;
  /** Whether a quota needs more victims. */
  readonly isDue: boolean;
  /** Whether a quota is exceeded by so much that writes into it must wait. */
  readonly isBehind: boolean;
  /** Whether the command adds to a quota that is behind. */
  mustWait(command: Uint8Array): boolean;
  /**
   * Searches for a short time. `isAwaited`: writes wait for room. `ended` must follow once the
   * command is applied or has failed.
   */
  next(isAwaited: boolean): { readonly command: Uint8Array | undefined; ended(): void } | undefined;
  /** Returns the hashes of the keys that were read at this node since the last call. */
  takeReads(): Uint8Array | undefined;
  /** Counts what `takeReads` has returned on any node. */
  noteReads(reads: Uint8Array | undefined): void;
  /** Frees the memory of a node that does not lead, or whose quotas do not evict. */
  forget(): void;
}
