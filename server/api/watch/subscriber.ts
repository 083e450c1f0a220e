/**
 * The receiver of a watch's messages; each protocol has one. Methods that return a boolean say
 * whether it can take more at once. If not, it must call `Watcher.drained` later.
 */
import type { Chunk } from "./format.ts";

export interface Subscriber {
  /**
   * Messages up to and including `revision`. `isPart`: that revision has further parts, and no
   * later revision comes with its last one.
   */
  changes(messages: readonly Chunk[], revision: number, isPart: boolean): boolean;
  /**
   * Existing records. There is no revision to resume from, because the snapshot is not complete.
   */
  records(messages: readonly Chunk[]): boolean;
  /** All records that existed when the watch began were sent. */
  synced(revision: number): boolean;
  /** There were no changes up to `revision`, as far as this node knows. */
  progress(revision: number, hasLeader: boolean): boolean;
  /** A sign that the connection is alive. */
  idle(): boolean;
  /** History begins at `oldest`. `isLast`: the watch ends. */
  compacted(oldest: number, isLast: boolean): boolean;
  /** A new snapshot begins, so everything received so far must be discarded. */
  reset(): boolean;
  /** The watch has ended. */
  end(): void;
  /** Drops the data that was not sent yet. `end` follows. */
  abort?(): void;
  /** The size of the data that was not sent yet. */
  readonly unsentBytes: number;
  /** Messages that it is still sending, besides those. Other subscribers may have the same. */
  readonly held?: readonly Chunk[];
}
