/** A clock for deadlines that pause during long work: those of a stop, and of slow clients. */
import type { Clock } from "../../raft/index.ts";

export type PausingClock = Pick<Clock, "now" | "after">;

/** Returns a clock that is behind `clock` by `pausedMs`, which may grow while a timer waits. */
export function pausingClock(clock: Clock, pausedMs: () => number): PausingClock {
  const now = (): number => clock.now() - pausedMs();
  return {
    now,
    after: (delayMs, run) => {
      const dueMs = now() + delayMs;
      const runIfDue = (): void => {
        const leftMs = dueMs - now();
        if (leftMs > 0) timer = clock.after(leftMs, runIfDue);
        else run();
      };
      let timer = clock.after(delayMs, runIfDue);
      return { cancel: () => timer.cancel() };
    },
  };
}
