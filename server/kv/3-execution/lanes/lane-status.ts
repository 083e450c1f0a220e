/** What readers learn about the lanes, limits and pauses of a queue. Times are cluster times. */

import type { ByteString } from "../../1-store/records/record.ts";
import type { JobLimits } from "../../2-commands/command/queue-operation.ts";
import type { QueueRecord } from "../formats/lane-records.ts";
import { LAST_ID } from "../formats/stream-id.ts";

/** Why no job of a queue or of a lane may start now. */
export interface Hold {
  /**
   * `order`: an ordered lane waits for its started job. `lanes`: jobs of the queue are waiting, but
   * each of their lanes is held.
   */
  readonly reason: "pause" | "rate" | "concurrency" | "order" | "lanes";
  /** When this hold ends without any write; Infinity if only a write can end it. */
  readonly until: number;
}

export interface Settings {
  readonly limits: JobLimits;
  /** Infinity for a pause until `resume`. Without a pause, the time is 0 or has passed. */
  readonly pausedUntil: number;
}

export interface QueueSettings extends Settings {
  readonly eachLane: JobLimits;
  /** Whether the jobs are sorted into lanes. Until then, the lanes have too few jobs. */
  readonly index: "none" | "partial" | "whole";
}

/** `limits` are the lane's own, without those for each lane. */
export interface LaneSettings extends Settings {
  readonly name: ByteString;
}

export interface StateCounts {
  readonly waiting: number;
  readonly delayed: number;
  readonly claimed: number;
}

export interface LaneStatus extends LaneSettings, StateCounts {
  /** The holds of the whole queue are not repeated here. */
  readonly hold: Hold | undefined;
}

export interface LanePage {
  readonly items: readonly LaneStatus[];
  /** The name after which the list continues; undefined on the last page. */
  readonly next: ByteString | undefined;
}

export function settingsOf(queue: QueueRecord): QueueSettings {
  const { limits, eachLane, pausedUntil, indexedUpTo } = queue;
  const index = indexedUpTo === LAST_ID ? "whole" : indexedUpTo === "" ? "none" : "partial";
  return { limits, eachLane, pausedUntil, index };
}

/** Whether the index and the turns are complete. Until then, no job starts. */
export function isPrepared({ indexedUpTo, staleFrom }: QueueRecord): boolean {
  return (indexedUpTo === "" || indexedUpTo === LAST_ID) && staleFrom === undefined;
}
