/**
 * Frees the shared state of calls that the runtime has dropped. When a serverless request ends, the
 * timers and answers of its calls never come, so their `finally` never runs.
 *
 * Each owner of shared state has a timer, its heartbeat. An owner is dropped if it has had no beat
 * for a second, which includes two beats of another one. Timers fire in order, so a blocked process
 * drops nobody.
 */
import type { ClientClock } from "../clock.ts";

const BEAT_MS = 500;
const SILENCE_MS = 2 * BEAT_MS;
/** The first two beats are quick, since a call may have little time to notice a dropped owner. */
const QUICK_BEAT_MS = 25;

export interface Owner {
  /** Called once, when the owner has left or was dropped. */
  free(): void;
}

/** The owners of one tick belong to one request. They share a timer, so a burst needs only one. */
export interface Group {
  /** In order of arrival. */
  readonly owners: Set<Owner>;
  beatMs: number;
  cancel: () => void;
}

export class Heartbeats {
  readonly #clock: ClientClock;
  readonly #mayDrop: boolean;
  readonly #groups = new Set<Group>();
  #ofThisTick: Group | undefined = undefined;
  #sweptMs = -Infinity;

  /** Without `mayDrop`, there are no timers. */
  constructor(clock: ClientClock, mayDrop: boolean) {
    this.#clock = clock;
    this.#mayDrop = mayDrop;
  }

  /**
   * Calls `free` once, when `work` has ended or was dropped. A call that waits for shared state
   * must do so within `own`, since only a heartbeat notices a dropped owner.
   */
  async own<Result>(work: () => Promise<Result>, free: () => void = () => {}): Promise<Result> {
    const owner = { free };
    const group = this.enter(owner);
    try {
      return await work();
    } finally {
      this.leave(owner, group);
    }
  }

  /** With `leave`, this does what `own` does, and saves a waiting call a suspended function. */
  enter(owner: Owner): Group | undefined {
    if (!this.#mayDrop) return undefined;
    const group = this.#ofThisTick?.owners.size ? this.#ofThisTick : this.#newGroup();
    group.owners.add(owner);
    return group;
  }

  leave(owner: Owner, group: Group | undefined): void {
    if (group === undefined || group.owners.delete(owner)) owner.free();
    if (group?.owners.size === 0 && this.#groups.delete(group)) group.cancel();
  }

  #newGroup(): Group {
    const group: Group = { owners: new Set(), beatMs: this.#clock.now(), cancel: () => {} };
    this.#groups.add(group);
    this.#ofThisTick = group;
    void Promise.resolve().then(() => {
      this.#ofThisTick = undefined;
    });
    void this.#beat(group);
    return group;
  }

  /** A timer must not set the next one itself, or Jest's `runAllTimers` would never end. */
  async #beat(group: Group): Promise<void> {
    let previousDueMs = -Infinity;
    for (let count = 0; this.#groups.has(group); count += 1) {
      const delayMs = count < 2 ? QUICK_BEAT_MS : BEAT_MS;
      // The time by which the two beats are late is no silence: the process may have been blocked.
      const sinceMs = previousDueMs + delayMs - SILENCE_MS;
      previousDueMs = group.beatMs + delayMs;
      await new Promise<void>((resolve) => {
        group.cancel = this.#clock.after(delayMs, resolve);
      });
      group.beatMs = this.#clock.now();
      this.#sweep(sinceMs);
    }
  }

  /** Frees the owners without a beat since that time. Thousands of calls share one sweep. */
  #sweep(sinceMs: number): void {
    if (sinceMs <= this.#sweptMs + BEAT_MS / 2) return;
    this.#sweptMs = sinceMs;
    for (const group of this.#groups) {
      if (group.beatMs > sinceMs) continue;
      this.#groups.delete(group);
      for (const owner of group.owners) owner.free();
      group.owners.clear();
    }
  }
}
