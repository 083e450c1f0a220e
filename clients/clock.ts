/**
 * Time as an interface. All code in this folder waits and measures through a `ClientClock`, so that
 * a test can run a minute of retries instantly and deterministically.
 */
export interface ClientClock {
  /** Only a test advances this clock. `update` then skips its back-off, which would never end. */
  readonly isManual?: boolean;
  /**
   * Only the store in memory has this, so that an idle worker needs no timers. Resolves once one of
   * the queues may have a job, or the signal fires.
   */
  readonly untilJob?: (queues: readonly string[], signal: AbortSignal) => Promise<void>;
  /**
   * Only the store in memory has this, so that a running handler needs no timers to learn that its
   * job was cancelled. Calls `run` after each write, until the returned function is called.
   */
  readonly onWrite?: (run: () => void) => () => void;
  /**
   * Only the store in memory has this. Like `after`, but the time does not reach this timer before
   * the program has had some real time, in which a handler can finish its real work.
   */
  readonly afterWork?: (delayMs: number, run: () => void) => () => void;
  /** Returns milliseconds that never decrease. Their origin has no meaning. */
  now(): number;
  /**
   * Calls `run` once after the delay, unless the returned function is called before. It may be
   * called a millisecond too early according to `now`, so callers that compare times may have to
   * wait again. After a delay of more than 24 days, including Infinity, it may never be called.
   */
  after(delayMs: number, run: () => void): () => void;
}

/** Timers of Node.js and browsers fire at once after a longer delay. It is about 24 days. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export const systemClock: ClientClock = {
  now: () => performance.now(),
  after: (delayMs, run) => {
    if (delayMs > TIMER_MS_MAX) return () => {};
    // A busy process can ask after a deadline has passed, and Node.js warns of a negative delay.
    const timer = setTimeout(run, Math.max(0, delayMs));
    return () => clearTimeout(timer);
  },
};

/** Returns milliseconds since 1970, only to compare them with the times in an imported file. */
export function wallTimeMs(): number {
  return Date.now();
}
