/**
 * The time and the author of a command, which are the same on every replica because they come from
 * the log.
 */
import type { ClusterTime } from "../../../../raft/index.ts";

export interface Moment {
  /** The timestamp of the command's entry, with which deadlines are compared. */
  readonly time: ClusterTime;
  /**
   * The wall-clock time of the leader that proposed the entry; 0 if the entry has none. It is
   * displayed and gives the ids of stream entries, but deadlines never use it.
   */
  readonly wallMs: number;
  /** The log index of the command's entry. */
  readonly index: number;
  /** The number of the author. */
  readonly author: number;
}
