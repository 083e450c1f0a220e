/**
 * The time and the author of a command, which are the same on every replica because they come from
 * the log.
 */
import type { ClusterTime } from "../../../../raft/index.ts";

export interface Moment {
  /** The stamp of its entry, with which deadlines are compared. */
  readonly time: ClusterTime;
  /**
   * The wall-clock time of the leader that proposed it; 0 if the entry has none. It is only
   * displayed.
   */
  readonly wallMs: number;
  /** The index of its entry. */
  readonly index: number;
  /** The number of the author. */
  readonly author: number;
}
