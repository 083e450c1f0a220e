/**
 * Recurring jobs (docs/design/queues.md#a-schedule-is-a-cursor). Loaded on demand.
 *
 * - A schedule's key holds a cursor, which never moves back. One transaction compares the cursor,
 *   moves it past a date and adds that date's job, so no date gives two jobs.
 * - Only the leader's clock says that a date has come. The clock of this process times the waits.
 *   The key is read by appending nothing, since a written record has the leader's time.
 */
import { object, optional, whole } from "../contract/schema.ts";
import { deleteResponseSchema } from "../contract.ts";
import { CALL, SCHEDULE } from "../encoding/arguments.ts";
import { decode } from "../encoding/decode.ts";
import { keyPath } from "../encoding/key.ts";
import { inMs } from "../encoding/request-options.ts";
import { warnOnce } from "../encoding/warnings.ts";
import type { Entry } from "../entry.ts";
import {
  ClientClosedError,
  InvalidArgumentError,
  KvClientError,
  UnexpectedResponseError,
} from "../errors.ts";
import type { GuardedOptions, ScheduleOptions } from "../options.ts";
import { onAbort, unlessAborted } from "../transport/aborts.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import { keyOfQueue } from "./claims.ts";
import { encodeJob } from "./job-values.ts";
import type { QueueTarget } from "./jobs.ts";
import { errorText } from "./queue-calls.ts";
import { Transaction, transactionWrite } from "./transaction.ts";

/** Makes the job of a date. Several processes may call it for one date, and one result is added. */
export type JobOfDate<Value> = (date: Date) => Value | Promise<Value>;

export interface Schedule {
  /** Resolves when this process adds no more jobs. Other processes go on. */
  stop(): Promise<void>;
}

interface Cursor {
  /** Only later dates still get a job. */
  readonly after: number;
  /** The first of them by the rule of the last writer; absent if there is none. */
  readonly next?: number | undefined;
}

interface Stored {
  /** The cursor as JSON; empty for a new key. */
  readonly text: string;
  /** Tells this schedule from one with the same name that began after an `unschedule`. */
  readonly createRevision: number;
  /** The leader's clock. */
  readonly nowMs: number;
}

type NextDate = (afterMs: number) => number | undefined;

/** Dates that are later than this merge into one job. */
const LATE_MS = 60_000;
/** Timers drift from the leader's clock, and stand still on a suspended machine. */
const WAIT_MS_MAX = 600_000;
/** The usual duration of a round. Deducting it from the wait would end that too early. */
const ROUND_MS = 100;
const PAUSE_MS = 1_000;

const cursorSchema = object({ after: whole, next: optional(whole) });

/** The schedules of each client by their keys. */
const RUNNING = new WeakMap<ClusterCaller, Map<string, Schedule>>();

/** Rejects if the first write fails, so that a wrong rule or token is noticed at the start. */
export async function schedule(
  queue: QueueTarget,
  name: string,
  job: unknown,
  options: ScheduleOptions,
): Promise<Schedule> {
  SCHEDULE.check(options, "queue.schedule");
  const key = keyOfQueue(queue, "schedule", name);
  if (typeof job !== "function") encodeJob(job, queue.serializer);
  const scheduler = new Scheduler(queue, key, job, options);
  const createRevision = await scheduler.join();
  const running = RUNNING.get(queue.caller) ?? new Map<string, Schedule>();
  const replaced = running.get(key)?.stop();
  const stopping = new AbortController();
  const ended = scheduler
    .run(createRevision, stopping.signal)
    .finally(onAbort(queue.caller.closing, () => stopping.abort()))
    .finally(() => running.get(key) === started && running.delete(key));
  const started: Schedule = {
    stop: () => {
      stopping.abort();
      return ended;
    },
  };
  RUNNING.set(queue.caller, running.set(key, started));
  await replaced;
  return started;
}

export async function unschedule(
  queue: QueueTarget,
  name: string,
  options: GuardedOptions,
): Promise<boolean> {
  CALL.check(options, "queue.unschedule");
  const key = keyOfQueue(queue, "schedule", name);
  const own = RUNNING.get(queue.caller)?.get(key);
  const write = { method: "DELETE", path: keyPath(key), headers: {} } as const;
  const { body } = await queue.caller.write(write, options);
  // Without its key it adds nothing, and the caller may be the function that makes its job.
  void own?.stop();
  return decode(deleteResponseSchema, body, "unknown").deleted > 0;
}

function datesOf({ everyMs, every, next }: ScheduleOptions): NextDate {
  const intervalMs = inMs(everyMs, every);
  if (intervalMs && next === undefined)
    return (afterMs) => afterMs - (afterMs % intervalMs) + intervalMs;
  if (intervalMs !== undefined || next === undefined)
    throw new InvalidArgumentError("a schedule needs either every, above 0, or next");
  let known: Cursor | undefined;
  return (afterMs) => {
    // A function that counts from the present would otherwise postpone its date for ever.
    if (known?.after === afterMs) return known.next;
    const date = next(new Date(afterMs)) ?? undefined;
    const dateMs = date === undefined ? undefined : Number(date);
    if (dateMs !== undefined && !(Number.isSafeInteger(dateMs) && dateMs > afterMs))
      throw new InvalidArgumentError(`next must return a date after ${new Date(afterMs)}: ${date}`);
    known = { after: afterMs, next: dateMs };
    return dateMs;
  };
}

class Scheduler {
  readonly #queue: QueueTarget;
  readonly #key: string;
  readonly #job: unknown;
  readonly #next: NextDate;
  readonly #onError: (error: unknown) => unknown;

  constructor(queue: QueueTarget, key: string, job: unknown, options: ScheduleOptions) {
    this.#queue = queue;
    this.#key = key;
    this.#job = job;
    this.#next = datesOf(options);
    this.#onError = options.onError ?? ((error) => this.#warn(error));
  }

  /** Creates the cursor, or adapts it to a changed rule. Returns the key's `createRevision`. */
  async join(): Promise<number> {
    for (;;) {
      const touch = this.#txn().append(this.#key, "");
      // This branch never runs, but its permission is checked. The first date may be weeks away.
      touch.else().enqueue(this.#queue.name, null);
      const stored = this.#stored((await touch.commit()).results);
      const { text, createRevision, nowMs } = stored;
      const old = text === "" ? undefined : this.#parse(text);
      if (old !== undefined && old.next === this.#next(old.after)) return createRevision;
      // A new rule has no dates in the past, except since the first date that the old one missed.
      const after = Math.max(old?.after ?? 0, Math.min(nowMs, (old?.next ?? Infinity) - 1));
      const txn = this.#move(stored, this.#cursorAt(after));
      if ((await txn.commit()).succeeded) return createRevision;
    }
  }

  /** Never rejects. */
  async run(createRevision: number, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      let waitMs: number | undefined = PAUSE_MS;
      try {
        waitMs = await this.#addDue(createRevision, signal);
      } catch (error) {
        if (signal.aborted || error instanceof ClientClosedError) return;
        void this.#report(error);
      }
      if (waitMs === undefined) return;
      // The pause rejects only when the schedule stops.
      await this.#queue.caller.pause(waitMs, { signal }).catch(() => undefined);
    }
  }

  /** Adds the jobs that are due. Returns how long to wait; undefined if the schedule has ended. */
  async #addDue(createRevision: number, signal: AbortSignal): Promise<number | undefined> {
    const { caller, name, serializer } = this.#queue;
    const beganMs = caller.clock.now();
    const touched = await this.#txnOn(createRevision).append(this.#key, "").commit({ signal });
    if (!touched.succeeded) return undefined;
    for (let stored = this.#stored(touched.results); !signal.aborted; ) {
      const { nowMs } = stored;
      const { after } = this.#parse(stored.text);
      if (after > nowMs + LATE_MS)
        throw this.#error(`the leader's clock went back; no job is added until ${new Date(after)}`);
      const dateMs = this.#next(after);
      if (dateMs === undefined) break;
      if (dateMs > nowMs) {
        const passedMs = Math.max(0, caller.clock.now() - beganMs - ROUND_MS);
        return Math.min(Math.max(0, dateMs - nowMs - passedMs), WAIT_MS_MAX);
      }
      const job = await this.#jobAt(dateMs, signal);
      const text = this.#cursorAt(Math.max(dateMs, nowMs - LATE_MS - 1));
      const txn = this.#move(stored, text).enqueue(name, job, { serializer });
      if (!(await txn.commit()).succeeded) return 0;
      stored = { ...stored, text };
    }
    return undefined;
  }

  /** Rejects when the schedule stops, since the function may hang, or itself wait for `stop`. */
  #jobAt(dateMs: number, signal: AbortSignal): Promise<unknown> {
    const job = this.#job;
    const make = async () => (typeof job === "function" ? job(new Date(dateMs)) : job);
    return unlessAborted(signal, make, () => signal.reason);
  }

  #stored([{ value, createRevision, time }]: readonly [Entry]): Stored {
    if (time === undefined) throw this.#error("the record has no time");
    return { text: String(value), createRevision, nowMs: time };
  }

  #move({ createRevision, text }: Stored, cursor: string) {
    return this.#txnOn(createRevision).if(this.#key, "value", "=", text).put(this.#key, cursor);
  }

  #txnOn(createRevision: number): Transaction<[], []> {
    return this.#txn().if(this.#key, "createRevision", "=", createRevision);
  }

  /** All these transactions can be repeated, so they need no session. */
  #txn(): Transaction {
    return new Transaction((json, options) =>
      this.#queue.caller.call(transactionWrite(json), options),
    );
  }

  #cursorAt(after: number): string {
    return JSON.stringify({ after, next: this.#next(after) });
  }

  #parse(text: string): Cursor {
    try {
      return decode(cursorSchema, JSON.parse(text));
    } catch (cause) {
      throw this.#error("the key holds something other than a schedule", cause);
    }
  }

  #error(message: string, cause?: unknown): UnexpectedResponseError {
    return new UnexpectedResponseError(`${this.#key}: ${message}`, {
      outcome: "not_applied",
      cause,
    });
  }

  async #report(error: unknown): Promise<void> {
    try {
      await this.#onError(error);
    } catch (thrown) {
      this.#warn(thrown);
    }
  }

  #warn(error: unknown): void {
    // A transient error must not hide a later one that lasts.
    const code = error instanceof KvClientError ? ` with ${error.code}` : "";
    warnOnce(`${this.#key} has failed${code}, and tries again`, errorText(error));
  }
}
