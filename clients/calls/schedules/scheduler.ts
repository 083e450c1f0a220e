/**
 * Adds the jobs of one schedule (docs/design/queues.md#a-schedule-is-a-cursor). Loaded on demand.
 *
 * - A schedule's key holds a cursor, which never moves back. One transaction compares the cursor,
 *   moves it past a date and adds that date's job, so no date gives two jobs.
 * - The cursor passes a date without a job only for `SKIP`, or with a report: after `giveUpAfter`,
 *   or together with the job into which that late date merges.
 * - Only the leader's clock says that a date has come. The clock of this process times the waits.
 *   The key is read by appending nothing, since a written record has the leader's time.
 */
import { type Cursor, parseCursor } from "../../contract/schedule-contract.ts";
import { shown } from "../../encoding/escapes.ts";
import { inMs } from "../../encoding/request-options.ts";
import { warn, warnOnce } from "../../encoding/warnings.ts";
import type { Entry } from "../../entry.ts";
import {
  ClientClosedError,
  KvClientError,
  MissedDateError,
  RefusedError,
  TimeoutError,
  UnexpectedResponseError,
} from "../../errors.ts";
import type { ScheduleOptions } from "../../options.ts";
import { unlessAborted } from "../../transport/aborts.ts";
import { errorText } from "../job-errors.ts";
import type { QueueTarget } from "../jobs.ts";
import { Transaction, transactionWrite } from "../transaction.ts";
import { datesOf, type NextDate } from "./schedule-dates.ts";
import { type ScheduleEnd, SKIP } from "./schedule-types.ts";

interface Stored {
  /** The cursor as JSON; empty for a new key. */
  readonly text: string;
  /** Tells this schedule from one with the same name that began after an `unschedule`. */
  readonly createRevision: number;
  /** The leader's clock. */
  readonly nowMs: number;
}

/** Makes the report of dates without a job. `verb` says how certain that is. */
type Missed = (verb: "gives up" | "may have given up") => MissedDateError;

/** Dates that are later than this merge into one job. */
const LATE_MS = 60_000;
/** Timers drift from the leader's clock, and stand still on a suspended machine. */
const WAIT_MS_MAX = 600_000;
/** A manual clock does neither, and each round costs a test about 2 ms. */
const MANUAL_WAIT_MS_MAX = 3_600_000;
/** The usual duration of a round. Deducting it from the wait would end that too early. */
const ROUND_MS = 100;
const PAUSE_MS = 1_000;
const BACKOFF_MS_MAX = 60_000;
/** If the date of another rule has no job after this long, that rule seems to run no longer. */
const OVERDUE_MS = 5_000;
/** A short `giveUpAfter` must not cut off a function that is only slow. */
const CALL_MS_MIN = 60_000;

export class Scheduler {
  readonly #queue: QueueTarget;
  readonly #key: string;
  readonly #job: unknown;
  readonly #group: string | undefined;
  readonly #next: NextDate;
  readonly #giveUpAfterMs: number;
  readonly #onError: (error: unknown) => unknown;
  /** The last date that has failed, and the pause that followed. */
  #failed: { readonly dateMs: number; readonly pauseMs: number } | undefined;

  constructor(queue: QueueTarget, key: string, job: unknown, options: ScheduleOptions) {
    this.#queue = queue;
    this.#key = key;
    this.#job = job;
    this.#group = options.group;
    this.#next = datesOf(options);
    this.#giveUpAfterMs = inMs(options.giveUpAfterMs, options.giveUpAfter) ?? Infinity;
    this.#onError = options.onError ?? ((error) => this.#warn(error));
  }

  /** Creates the cursor, or adapts it to a changed rule. Returns the key's `createRevision`. */
  async join(): Promise<number> {
    for (;;) {
      const stored = await this.#readFirst();
      const { text, createRevision, nowMs } = stored;
      const old = text === "" ? undefined : this.#parse(text);
      if (old !== undefined && old.next === this.#next(old.after)) return createRevision;
      // A new rule has no dates in the past, except since the first date that the old one missed.
      const after = Math.max(old?.after ?? 0, Math.min(nowMs, (old?.next ?? Infinity) - 1));
      const missed = old && this.#dropped(old, after, nowMs);
      const moved = await (missed === undefined
        ? this.#move(stored, after)
        : this.#reporting(this.#move(stored, after, this.#txnInSession()), missed));
      if (moved !== undefined) return createRevision;
    }
  }

  /**
   * A new rule may lack an overdue date of the old one, or move a coming one into the past. A
   * `next` that reads the clock looks like a new rule.
   */
  #dropped(old: Cursor, after: number, nowMs: number): Missed | undefined {
    const { next = Infinity } = old;
    const dateMs = next <= nowMs ? next : (this.#next(old.after) ?? Infinity);
    const comingMs = this.#next(after) ?? Infinity;
    if (dateMs > nowMs || comingMs <= next) return undefined;
    return (verb) => {
      const date = new Date(dateMs);
      const why = "the rule has changed, or next ignores its argument";
      const until = new Date(Math.min(nowMs, comingMs - 1));
      const dates = `the dates from ${date.toISOString()} until ${until.toISOString()}`;
      return new MissedDateError(`${this.#key} ${verb} ${dates}: ${why}`, date, undefined, until);
    };
  }

  async #readFirst(): Promise<Stored> {
    const touch = () => this.#txn().append(this.#key, "");
    const checked = touch();
    // This branch never runs, but its permission is checked. The first date may be weeks away.
    checked.else().enqueue(this.#queue.name, null, { group: this.#group });
    const { results } = await checked.commit().catch((error: unknown) => {
      // A full store refuses the branch after that check. The caller may be about to make room.
      if (error instanceof RefusedError && error.code === "QUOTA_EXCEEDED") return touch().commit();
      throw error;
    });
    return this.#stored(results);
  }

  /** Never rejects. */
  async run(createRevision: number, signal: AbortSignal): Promise<ScheduleEnd> {
    while (!signal.aborted) {
      let waitMs: number | ScheduleEnd = PAUSE_MS;
      try {
        waitMs = await this.#addDue(createRevision, signal);
      } catch (error) {
        if (signal.aborted || error instanceof ClientClosedError) break;
        void this.#report(error);
      }
      if (typeof waitMs === "string") return waitMs;
      // The pause rejects only when the schedule stops.
      await this.#queue.caller.pause(waitMs, { signal }).catch(() => undefined);
    }
    return "stopped";
  }

  /** Adds the jobs that are due. Returns how long to wait, or why the schedule has ended. */
  async #addDue(createRevision: number, signal: AbortSignal): Promise<number | ScheduleEnd> {
    const { clock } = this.#queue.caller;
    const beganMs = clock.now();
    const touched = await this.#txnOn(createRevision).append(this.#key, "").commit({ signal });
    if (!touched.succeeded) return "deleted";
    for (let stored = this.#stored(touched.results); !signal.aborted; ) {
      const { nowMs } = stored;
      const { after, next = Infinity } = this.#parse(stored.text);
      if (after > nowMs + LATE_MS)
        throw this.#error(`the leader's clock went back; no job is added until ${new Date(after)}`);
      const dateMs = this.#next(after);
      if (dateMs === undefined) return "finished";
      // The key may name an earlier date of another rule, until that date is overdue.
      const untilMs = Math.min(dateMs, next + OVERDUE_MS);
      if (untilMs > nowMs && next <= dateMs) {
        const passedMs = Math.max(0, clock.now() - beganMs - ROUND_MS);
        const waitMsMax = clock.isManual ? MANUAL_WAIT_MS_MAX : WAIT_MS_MAX;
        return Math.min(Math.max(0, untilMs - nowMs - passedMs), waitMsMax);
      }
      const isDue = dateMs <= nowMs;
      const moved = await (isDue ? this.#pass(stored, dateMs, signal) : this.#move(stored, after));
      if (typeof moved !== "object") return moved ?? 0;
      stored = moved;
    }
    return "stopped";
  }

  /** Like `#move` past a date that is due. If that date fails, returns how long to wait. */
  async #pass(
    stored: Stored,
    dateMs: number,
    signal: AbortSignal,
  ): Promise<Stored | number | undefined> {
    const { caller, name, serializer } = this.#queue;
    const beganMs = caller.clock.now();
    const lateMs = stored.nowMs - LATE_MS - 1;
    let isSent = false;
    try {
      const job = await this.#jobAt(dateMs, signal);
      // Without a job, the late dates have nothing to merge into.
      const after = job === SKIP ? dateMs : Math.max(dateMs, lateMs);
      const missed = this.#merged(dateMs, after);
      const txn = missed === undefined ? this.#txn() : this.#txnInSession();
      if (job !== SKIP) txn.enqueue(name, job, { serializer, group: this.#group });
      const moving = this.#move(stored, after, txn);
      isSent = true;
      return await (missed === undefined ? moving : this.#reporting(moving, missed));
    } catch (error) {
      // An outage is not the fault of this date, and its end must be noticed soon.
      if (signal.aborted || (isSent && !(error instanceof RefusedError))) throw error;
      const nowMs = stored.nowMs + Math.floor(caller.clock.now() - beganMs);
      return this.#fail({ ...stored, nowMs }, dateMs, error);
    }
  }

  #fail(stored: Stored, dateMs: number, cause: unknown): Promise<Stored | undefined> | number {
    const leftMs = dateMs + this.#giveUpAfterMs - stored.nowMs;
    if (leftMs <= 0) return this.#giveUp(stored, dateMs, cause);
    // A pause must not cost a later date its job, so a try comes just before that date merges.
    const mergedUpToMs = stored.nowMs + PAUSE_MS - LATE_MS;
    const spareMs = (this.#next(Math.max(dateMs, mergedUpToMs)) ?? Infinity) - mergedUpToMs;
    void this.#report(cause);
    const doubledMs = this.#failed?.dateMs === dateMs ? 2 * this.#failed.pauseMs : PAUSE_MS;
    this.#failed = { dateMs, pauseMs: Math.min(doubledMs, BACKOFF_MS_MAX) };
    return Math.min(this.#failed.pauseMs, Math.max(PAUSE_MS, spareMs), leftMs);
  }

  async #giveUp(stored: Stored, dateMs: number, cause: unknown): Promise<Stored | undefined> {
    const date = new Date(dateMs);
    return this.#reporting(this.#move(stored, dateMs, this.#txnInSession()), (verb) => {
      const message = `${this.#key} ${verb} ${date.toISOString()}: ${errorText(cause)}`;
      return new MissedDateError(message, date, cause);
    });
  }

  /** Returns undefined if no further date lies between the date of a job and `untilMs`. */
  #merged(dateMs: number, untilMs: number): Missed | undefined {
    const firstMs = untilMs > dateMs ? this.#next(dateMs) : undefined;
    if (firstMs === undefined || firstMs > untilMs) return undefined;
    return (verb) => {
      const first = new Date(firstMs);
      const until = new Date(untilMs);
      const dates = `the dates from ${first.toISOString()} until ${until.toISOString()}`;
      const why = `they are late, and merge into the job of ${new Date(dateMs).toISOString()}`;
      return new MissedDateError(`${this.#key} ${verb} ${dates}: ${why}`, first, undefined, until);
    };
  }

  /** Reports the dates that a move in the session passes, unless another process was first. */
  async #reporting(
    moving: Promise<Stored | undefined>,
    missed: Missed,
  ): Promise<Stored | undefined> {
    try {
      const moved = await moving;
      if (moved !== undefined) void this.#report(missed("gives up"));
      return moved;
    } catch (error) {
      if (error instanceof KvClientError && error.outcome !== "not_applied")
        void this.#report(missed("may have given up"));
      throw error;
    }
  }

  /** Rejects when the schedule stops, since the function may hang, or itself wait for `stop`. */
  async #jobAt(dateMs: number, signal: AbortSignal): Promise<unknown> {
    const job = this.#job;
    if (typeof job !== "function") return job;
    const limitMs = Math.max(this.#giveUpAfterMs, CALL_MS_MIN);
    let cancel = (): void => {};
    const make = () =>
      new Promise((resolve, reject) => {
        const message = `the function has not returned within ${limitMs} ms`;
        const giveUp = () => reject(new TimeoutError(message, { outcome: "not_applied" }));
        if (limitMs !== Infinity) cancel = this.#queue.caller.clock.after(limitMs, giveUp);
        Promise.resolve(job(new Date(dateMs))).then(resolve, reject);
      });
    return unlessAborted(signal, make, () => signal.reason).finally(() => cancel());
  }

  #stored([{ value, createRevision, time }]: readonly [Entry]): Stored {
    if (time === undefined) throw this.#error("the record has no time");
    return { text: String(value), createRevision, nowMs: time };
  }

  /**
   * Writes the cursor. Resolves with undefined if another process has changed the key first. Throws
   * at once if the transaction cannot be built, and rejects if it fails.
   */
  #move(
    stored: Stored,
    after: number,
    begun: Transaction = this.#txn(),
  ): Promise<Stored | undefined> {
    const text = JSON.stringify({ after, next: this.#next(after) });
    const txn = this.#txnOn(stored.createRevision, begun).if(this.#key, "value", "=", stored.text);
    txn.put(this.#key, text);
    return txn.commit().then(({ succeeded }) => (succeeded ? { ...stored, text } : undefined));
  }

  #txnOn(createRevision: number, txn = this.#txn()): Transaction<[], []> {
    return txn.if(this.#key, "createRevision", "=", createRevision);
  }

  /** These transactions can be repeated, so they need no session. */
  #txn(): Transaction {
    const { caller } = this.#queue;
    return new Transaction((json, options) => caller.call(transactionWrite(json), options), caller);
  }

  /** Without a session, a repetition would take its own first attempt for another process. */
  #txnInSession(): Transaction {
    const { caller } = this.#queue;
    const send = async (json: string) => (await caller.write(transactionWrite(json), {})).body;
    return new Transaction(send, caller);
  }

  #parse(text: string): Cursor {
    const cursor = parseCursor(text);
    if (cursor === undefined) throw this.#error("the key holds something other than a schedule");
    return cursor;
  }

  #error(message: string): UnexpectedResponseError {
    return new UnexpectedResponseError(`${this.#key}: ${message}`, { outcome: "not_applied" });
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
    if (error instanceof MissedDateError) warn(shown(error.message));
    else
      warnOnce(`${shown(this.#key)} has failed${code}, and tries again`, shown(errorText(error)));
  }
}
