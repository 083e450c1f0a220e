/**
 * Ends a script whose commands take long: the steps of Lua do not say how much a command does.
 * Only CPU time counts, so that no script fails because the machine is busy.
 */
import type { Clock } from "../../../../raft/index.ts";
import { progressed } from "../../../platform/progress.ts";

export interface WorkClock extends Pick<Clock, "now"> {
  /** The CPU time of this thread, which takes longer to read than `now`. */
  readonly cpuMs: () => number;
}

/** Checked after each command of a script, and within Lua, where the steps end most scripts. */
export interface TimeLimit {
  readonly mostMs: number;
  readonly farMs: number;
}

/** A script that needs more than this runs again as long work. */
export const SHORT_TIME: TimeLimit = { mostMs: 50, farMs: 50 };
export const LONG_TIME: TimeLimit = { mostMs: 5_000, farMs: 5_000 };
/** The time of a script that may have hung a leader. */
export const SUSPECT_TIME: TimeLimit = { mostMs: 100, farMs: 100 };
/** After this, the scripts that came together go on in another turn. */
export const TOGETHER_TIME: TimeLimit = { mostMs: 100, farMs: 100 };
/**
 * Even on a busy machine, a script ends while the peers still wait (kv/5-machine/long-rules.ts).
 */
export const WALL_MS_MAX = 12_000;
/** Reading the CPU time is a call of the system, so short scripts share one reading. */
const FRESH_MS = 2;
/** Between two checks, a script has run a command or thousands of instructions. */
const STEPS_PER_CHECK = 8;

export class WorkLimit {
  readonly #clock: WorkClock;
  #limit: TimeLimit = TOGETHER_TIME;
  #sinceMs = 0;
  #sinceCpuMs = 0;
  #readAtMs = Number.NEGATIVE_INFINITY;
  #readCpuMs = 0;

  constructor(clock: WorkClock) {
    this.#clock = clock;
  }

  begin(limit: TimeLimit): void {
    this.#limit = limit;
    this.#sinceMs = this.#clock.now();
    this.#sinceCpuMs = this.#cpuMsAt(this.#sinceMs);
  }

  get isOver(): boolean {
    return this.#hasTaken(this.#limit.mostMs);
  }

  /** The number of steps ends a script earlier, unless some of them take long. */
  get isFarOver(): boolean {
    return this.#hasTaken(this.#limit.farMs);
  }

  #hasTaken(ms: number): boolean {
    progressed(STEPS_PER_CHECK);
    const nowMs = this.#clock.now();
    const wallMs = nowMs - this.#sinceMs;
    return wallMs > WALL_MS_MAX || (wallMs > ms && this.#cpuMsAt(nowMs) - this.#sinceCpuMs > ms);
  }

  #cpuMsAt(nowMs: number): number {
    if (nowMs - this.#readAtMs > FRESH_MS) {
      this.#readAtMs = nowMs;
      this.#readCpuMs = this.#clock.cpuMs();
    }
    return this.#readCpuMs;
  }
}
