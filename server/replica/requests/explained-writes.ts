/**
 * Records the milestones of writes whose clients asked for them (`?explain=true`). Other writes
 * cost only a check for an empty list.
 */
import type { LogIndex, MonotonicMs } from "../../../raft/index.ts";
import type { Milestones } from "../outcome.ts";
import type { Waiter } from "./waiter.ts";

interface Explained {
  readonly index: LogIndex;
  readonly milestones: Milestones;
}

export class ExplainedWrites {
  /** The proposed writes that are not applied yet, by ascending index while this node leads. */
  #waiting: Explained[] = [];

  get size(): number {
    return this.#waiting.length;
  }

  proposed(index: LogIndex, waiters: readonly Waiter<never>[], nowMs: MonotonicMs): void {
    for (const waiter of waiters) {
      if (waiter.kind !== "local" || waiter.milestones === undefined) continue;
      waiter.milestones.proposedMs = nowMs;
      this.#waiting.push({ index, milestones: waiter.milestones });
    }
  }

  /** Called when all entries up to `index` are on this node's disk. */
  durable(index: LogIndex, now: () => MonotonicMs): void {
    if (this.#waiting.length === 0) return;
    const nowMs = now();
    for (const { milestones, index: at } of this.#waiting) {
      if (at <= index) milestones.durableMs ??= nowMs;
    }
  }

  /** Called when all entries up to `index` are committed and about to be applied. */
  committed(index: LogIndex, now: () => MonotonicMs): void {
    if (this.#waiting.length === 0) return;
    const nowMs = now();
    for (const { milestones, index: at } of this.#waiting) {
      if (at <= index) milestones.committedMs = nowMs;
    }
    this.#waiting = this.#waiting.filter(({ index: at }) => at > index);
  }

  /** Forgets writes whose entries were replaced, since they are not committed at any index. */
  forgetBefore(takenMs: MonotonicMs): void {
    if (this.#waiting.length === 0) return;
    this.#waiting = this.#waiting.filter(({ milestones }) => milestones.takenMs >= takenMs);
  }
}
