/**
 * Ends a script whose commands take long: the steps of Lua do not say how much a command does.
 * Only CPU time counts, so that no script fails because the machine is busy.
 */
import type { Clock } from "../../../../raft/index.ts";

export interface WorkClock extends Pick<Clock, "now"> {
  /** The CPU time of this thread, which takes longer to read than `now`. */
  readonly cpuMs: () => number;
}

/**
 * Meanwhile the node does nothing else, and followers wait for 250 ms. BullMQ needs that long on a
 * slow machine: it removes a thousand jobs in one script, and adds a flow in one transaction.
 */
export const UNIT_MS_MAX = 200;
/** After this, the scripts that came together go on in another turn. */
export const TOGETHER_MS_MAX = 100;
const FAR_MS_MAX = 300;
/** Reading the CPU time is a call of the system, so short scripts share one reading. */
const FRESH_MS = 2;

export class WorkLimit {
  readonly #clock: WorkClock;
  readonly #mostMs: number;
  #sinceMs = 0;
  #sinceCpuMs = 0;
  #readAtMs = Number.NEGATIVE_INFINITY;
  #readCpuMs = 0;

  constructor(clock: WorkClock, mostMs: number) {
    this.#mostMs = mostMs;
    this.#clock = clock;
    this.begin();
  }

  begin(): void {
    this.#sinceMs = this.#clock.now();
    this.#sinceCpuMs = this.#cpuMsAt(this.#sinceMs);
  }

  get isOver(): boolean {
    return this.#hasTaken(this.#mostMs);
  }

  /** The number of steps ends a script earlier, unless some of them take long. */
  get isFarOver(): boolean {
    return this.#hasTaken(FAR_MS_MAX);
  }

  #hasTaken(ms: number): boolean {
    const nowMs = this.#clock.now();
    return nowMs - this.#sinceMs > ms && this.#cpuMsAt(nowMs) - this.#sinceCpuMs > ms;
  }

  #cpuMsAt(nowMs: number): number {
    if (nowMs - this.#readAtMs > FRESH_MS) {
      this.#readAtMs = nowMs;
      this.#readCpuMs = this.#clock.cpuMs();
    }
    return this.#readCpuMs;
  }
}
