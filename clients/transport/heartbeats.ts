/**
 * Frees the shared state of calls that the runtime has dropped. When a serverless request ends, the
 * timers and answers of its calls never come, so their `finally` never runs.
 *
 * Each owner of shared state has a timer, its heartbeat. An owner is dropped if it has had no beat
 * during two beats of another one. Timers fire in order, so a blocked process drops nobody.
 */
import type { ClientClock } from "../clock.ts";

const BEAT_MS = 500;

interface Owner {
  beatMs: number;
  readonly free: () => void;
}

export class Heartbeats {
  readonly #clock: ClientClock;
  /** In order of arrival. */
  readonly #owners = new Set<Owner>();
  #sweptMs = -Infinity;

  constructor(clock: ClientClock) {
    this.#clock = clock;
  }

  /**
   * Calls `free` once, when `work` has ended or was dropped. A call that waits for shared state
   * must do so within `own`, since only a heartbeat notices a dropped owner.
   */
  async own<Result>(work: () => Promise<Result>, free: () => void = () => {}): Promise<Result> {
    const clock = this.#clock;
    const owner: Owner = { beatMs: clock.now(), free };
    const beat = (earlierMs: number): (() => void) =>
      clock.after(BEAT_MS, () => {
        cancel = beat(owner.beatMs);
        owner.beatMs = clock.now();
        this.#sweep(earlierMs);
      });
    // A store in memory drops no call, and would pay for each beat of a simulated week.
    let cancel = clock.isManual ? () => {} : beat(-Infinity);
    this.#owners.add(owner);
    try {
      return await work();
    } finally {
      cancel();
      if (this.#owners.delete(owner)) free();
    }
  }

  /** Frees the owners without a beat since that time. Thousands of calls share one sweep. */
  #sweep(sinceMs: number): void {
    if (sinceMs < this.#sweptMs + BEAT_MS / 2) return;
    this.#sweptMs = sinceMs;
    for (const owner of this.#owners) {
      if (owner.beatMs > sinceMs) continue;
      this.#owners.delete(owner);
      owner.free();
    }
  }
}
