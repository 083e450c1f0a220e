/**
 * Measures the delay of the event loop, and the pauses of the garbage collector. Long delays are
 * logged, because they can cause elections. The delay is that of the replica's own timers, because
 * another one would only wake an idle process.
 */
import { constants, PerformanceObserver } from "node:perf_hooks";
import type { Clock, MonotonicMs, Timer } from "../../../raft/index.ts";
import type { Logger } from "../../platform/logger.ts";
import { Histogram } from "./histogram.ts";
import { RateLimitedWarning } from "./rate-limited-warning.ts";

const SECOND_MS = 1_000;
const MINUTE_MS = 60_000;
/** A delay of this length is a pause. Linux enforces a CPU limit by pauses of up to 100 ms. */
const PAUSE_MS = 30;

const COLLECTIONS: ReadonlyMap<number, string> = new Map([
  [constants.NODE_PERFORMANCE_GC_MINOR, "minor"],
  [constants.NODE_PERFORMANCE_GC_MAJOR, "major"],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, "incremental"],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, "weakcb"],
]);

export interface PulseOptions {
  readonly clock: Clock;
  readonly log: Pick<Logger, "warn">;
  /** Delays from this length on are logged. */
  readonly stallMs: number;
  /** Called every second, with the longest delay since the last call. */
  readonly onSecond: (nowMs: number, latestMs: number) => void;
}

export class Pulse {
  readonly late = new Histogram();
  readonly collections = new Map([...COLLECTIONS.values()].map((kind) => [kind, new Histogram()]));
  stalls = 0;
  readonly #options: PulseOptions;
  readonly #observer: PerformanceObserver;
  readonly #stood: RateLimitedWarning;
  #timer: Timer | undefined;
  /** When the event loop last ran a timer. */
  #ranMs: MonotonicMs = 0;
  #latestMs = 0;
  /** The time of the garbage collector since the last timer. */
  #collectingMs = 0;
  /** The time of announced work since the last timer, for which peers wait. */
  #announcedMs = 0;
  /** When `onSecond` is due. Undefined unless the pulse runs. */
  #secondDueMs: MonotonicMs | undefined;
  #earlierBlockedMs = 0;
  /** The pauses of the last minute, without announced work. */
  #pauses: { readonly fromMs: MonotonicMs; readonly toMs: MonotonicMs }[] = [];

  constructor(options: PulseOptions) {
    this.#options = options;
    this.#stood = new RateLimitedWarning(
      options.clock,
      options.log,
      "stall",
      "this process was not scheduled",
    );
    this.#observer = new PerformanceObserver((list) => {
      for (const entry of list.getEntries()) {
        this.#collected(entry.duration, Reflect.get(entry, "detail"));
      }
    });
  }

  /**
   * How long the event loop has been blocked in total, including a block that still lasts. Up to a
   * second of each block goes unnoticed.
   */
  get blockedMs(): number {
    const nowMs = this.#options.clock.now();
    return this.#earlierBlockedMs + Math.max(0, nowMs - (this.#secondDueMs ?? nowMs));
  }

  /** How long the process has paused in the last minute. */
  get pausedMs(): number {
    return this.#pausedBefore(this.#options.clock.now(), MINUTE_MS);
  }

  /** Tells `done` how long the process has paused within the last `spanMs`. */
  pausedWithin(spanMs: number, done: (pausedMs: number) => void): void {
    if (spanMs < PAUSE_MS || this.#timer === undefined) {
      done(0);
      return;
    }
    const { clock } = this.#options;
    const nowMs = clock.now();
    const tell = (): void => done(this.#pausedBefore(nowMs, spanMs));
    // A pause that has just ended is unknown until the late timers have fired.
    if (nowMs - this.#ranMs >= PAUSE_MS) clock.after(0, tell);
    else tell();
  }

  #pausedBefore(endMs: MonotonicMs, spanMs: number): number {
    return this.#pauses
      .map(({ fromMs, toMs }) => Math.min(toMs, endMs) - Math.max(fromMs, endMs - spanMs))
      .reduce((sum, ms) => sum + Math.max(0, ms), 0);
  }

  start(): void {
    this.#observer.observe({ entryTypes: ["gc"] });
    const { clock, onSecond } = this.#options;
    this.#ranMs = clock.now();
    this.#awaitSecond(this.#ranMs + SECOND_MS);
    this.#timer = clock.every(SECOND_MS, () => {
      this.#awaitSecond(clock.now() + SECOND_MS);
      onSecond(clock.now(), this.#latestMs);
      this.#latestMs = 0;
      const oldestMs = clock.now() - MINUTE_MS;
      this.#pauses = this.#pauses.filter(({ toMs }) => toMs > oldestMs);
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#awaitSecond(undefined);
    this.#observer.disconnect();
  }

  worked(durationMs: number): void {
    this.#announcedMs += durationMs;
  }

  /** Called when a timer fires that was due at this time. */
  readonly fired = (dueMs: MonotonicMs): void => {
    if (this.#timer === undefined) return;
    const { clock, stallMs } = this.#options;
    const nowMs = clock.now();
    // Of several timers that are late together, only the first one measures the delay.
    const lateMs = Math.max(0, nowMs - Math.max(dueMs, this.#ranMs));
    this.#ranMs = nowMs;
    this.late.observe(lateMs / 1000);
    this.#latestMs = Math.max(this.#latestMs, lateMs);
    const stoodMs = lateMs - this.#announcedMs;
    this.#announcedMs = 0;
    if (stoodMs >= PAUSE_MS) this.#pauses.push({ fromMs: nowMs - stoodMs, toMs: nowMs });
    if (stoodMs >= stallMs) {
      this.stalls++;
      // The duration of garbage collections is reported a moment later.
      clock.soon(() => {
        const collectingMs = Math.round(this.#collectingMs);
        this.#stood.warn({ stallMs: Math.round(stoodMs), collectingMs });
        this.#collectingMs = 0;
      });
    } else {
      this.#collectingMs = 0;
    }
  };

  #awaitSecond(dueMs: MonotonicMs | undefined): void {
    this.#earlierBlockedMs = this.blockedMs;
    this.#secondDueMs = dueMs;
  }

  #collected(durationMs: number, detail: unknown): void {
    this.#collectingMs += durationMs;
    const kind = COLLECTIONS.get(Number(Object(detail).kind)) ?? "major";
    this.collections.get(kind)?.observe(durationMs / 1000);
  }
}
