/** What a program needs of schedules before their code is loaded. */

/** A schedule's function returns this for a date that needs no job, such as a holiday. */
export const SKIP: unique symbol = Symbol.for("raft-kv.SKIP");

/**
 * Makes the job of a date. Several processes may call it for one date, and one result is added.
 * The symbol is `SKIP`, whose own type would differ between `raft-kv` and `raft-kv-client`.
 */
export type JobOfDate<Value> = (date: Date) => Value | symbol | Promise<Value | symbol>;

export interface Schedule {
  /** Resolves when this process adds no more jobs. Other processes go on. */
  stop(): Promise<void>;
  /**
   * Resolves with the reason when this process adds no more jobs. Never rejects. The client always
   * sets it; it is optional so that a program's own stand-in for a schedule still compiles.
   */
  readonly ended?: Promise<ScheduleEnd>;
}

/**
 * - "stopped": this client has stopped, replaced or unscheduled the schedule, or was closed.
 * - "deleted": somebody else has deleted its key, as `unschedule` does.
 * - "finished": `next` has no further date.
 */
export type ScheduleEnd = "stopped" | "deleted" | "finished";

export interface ListedSchedule {
  readonly name: string;
  /** Undefined after the last date. A past date means that no process has added its job yet. */
  readonly next: Date | undefined;
}
