/**
 * Waits until a condition holds in other processes. It repeats the check up to a deadline, instead
 * of sleeping for a fixed time.
 */
import { setTimeout as sleep } from "node:timers/promises";

/** The condition did not hold before the deadline. */
export class NeverHappenedError extends Error {
  override readonly name = "NeverHappenedError";
  readonly code = "never-happened";
}

export interface Patience {
  /** The condition, as it reads after "this never happened: ". */
  readonly what: string;
  readonly limitMs: number;
  /** A fixed pause between checks, for measuring a time or catching a short state. */
  readonly everyMs?: number;
}

const PAUSE_MS_MIN = 20;
const PAUSE_MS_MAX = 300;
const PAUSE_CHECKS_MAX = 20;
const COSTLY_PAUSE_MS_MAX = 1_000;

/**
 * Checks take CPU time from the processes that they wait for. So the pause grows with the wait,
 * unless a check costs next to nothing. A check that starts a process gets a pause of its length.
 */
function pauseMsAfter(waitedMs: number, checkMs: number): number {
  const grownMs = Math.min(waitedMs / 3, PAUSE_CHECKS_MAX * checkMs, PAUSE_MS_MAX);
  return Math.max(PAUSE_MS_MIN, grownMs, Math.min(checkMs, COSTLY_PAUSE_MS_MAX));
}

/** Returns the first result of `probe` that is not undefined. Errors of `probe` are thrown. */
export async function until<Found>(
  { what, limitMs, everyMs }: Patience,
  probe: () => Promise<Found | undefined> | Found | undefined,
): Promise<Found> {
  const startedAtMs = performance.now();
  for (;;) {
    const checkedAtMs = performance.now();
    const found = await probe();
    if (found !== undefined) return found;
    const nowMs = performance.now();
    if (nowMs - startedAtMs > limitMs) {
      throw new NeverHappenedError(`this never happened in ${limitMs} ms: ${what}`);
    }
    await sleep(everyMs ?? pauseMsAfter(nowMs - startedAtMs, nowMs - checkedAtMs));
  }
}
