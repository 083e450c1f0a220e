/**
 * A well-behaved client beside a load or an attack. It repeats the calls that it is given, and
 * records how long each took, or how it failed. The run judges that record.
 */
import { setTimeout as sleep } from "node:timers/promises";

/** Rejects after a failure. */
export type Call = (round: number) => Promise<unknown>;

export interface Observed {
  /** Of the calls that succeeded. */
  readonly latenciesMs: readonly number[];
  readonly errors: readonly string[];
}

export class Bystander {
  readonly #latenciesMs: number[] = [];
  readonly #errors: string[] = [];
  readonly #loops: Promise<unknown>[] = [];
  #isStopped = false;

  /** Makes one call at a time, with a pause after each. */
  repeat(call: Call, pauseMs: number): void {
    const loop = async (): Promise<void> => {
      for (let round = 0; !this.#isStopped; round += 1) {
        await this.#observe(call, round, performance.now());
        await sleep(pauseMs);
      }
    };
    this.#loops.push(loop());
  }

  /** Waits for no answer, and measures from when a call is due, so a stall counts in full. */
  repeatAtRate(call: Call, everyMs: number): void {
    const loop = async (): Promise<void> => {
      const calls: Promise<void>[] = [];
      for (let dueMs = performance.now(); !this.#isStopped; dueMs += everyMs) {
        const leftMs = dueMs - performance.now();
        if (leftMs > 0) await sleep(leftMs);
        calls.push(this.#observe(call, calls.length, dueMs));
      }
      await Promise.all(calls);
    };
    this.#loops.push(loop());
  }

  /** Returns the calls that have ended since the previous `take`. */
  take(): Observed {
    return { latenciesMs: this.#latenciesMs.splice(0), errors: this.#errors.splice(0) };
  }

  /** Waits for the calls in progress. */
  async stop(): Promise<Observed> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    return this.take();
  }

  async #observe(call: Call, round: number, fromMs: number): Promise<void> {
    try {
      await call(round);
      this.#latenciesMs.push(performance.now() - fromMs);
    } catch (error) {
      this.#errors.push(String(error));
    }
  }
}
