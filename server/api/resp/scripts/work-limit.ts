/**
 * Ends a script whose commands take long: the steps of Lua do not say how much a command does.
 * Only CPU time counts, so that no script fails because the machine is busy.
 */
import type { Clock } from "../../../../raft/index.ts";

export interface WorkClock extends Pick<Clock, "now"> {
  /** The CPU time of this thread, which takes longer to read than `now`. */
  readonly cpuMs: () => number;
}

/** Meanwhile the node does nothing else. */
const WORK_MS_MAX = 100;
/** BullMQ adds a flow as one transaction, with a script for each job. Followers wait for 250 ms. */
const TRANSACTION_MS_MAX = 200;
/** Reading the CPU time is a call of the system, so short scripts share one reading. */
const FRESH_MS = 2;

export class WorkLimit {
  readonly #clock: WorkClock;
  #sinceMs = 0;
  #sinceCpuMs = 0;
  #mostMs = WORK_MS_MAX;
  #readAtMs = Number.NEGATIVE_INFINITY;
  #readCpuMs = 0;

  constructor(clock: WorkClock) {
    this.#clock = clock;
    this.begin();
  }

  begin(isTransaction = false): void {
    this.#mostMs = isTransaction ? TRANSACTION_MS_MAX : WORK_MS_MAX;
    this.#sinceMs = this.#clock.now();
    this.#sinceCpuMs = this.#cpuMsAt(this.#sinceMs);
  }

  get isOver(): boolean {
    return this.#hasTaken(this.#mostMs);
  }

  /** The number of steps ends a script earlier, unless some of them take long. */
  get isFarOver(): boolean {
    return this.#hasTaken(3 * WORK_MS_MAX);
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
