/**
 * Splits long work into short steps. Between them the process handles heartbeats, writes, and other
 * requests. All work in one queue shares one budget, so that a hundred clients block the event
 * loop as little as one.
 */
import type { Clock } from "../../raft/index.ts";
import { SHARES_MS } from "./loop-shares.ts";

/** Works for a few hundred microseconds. Returns true when the work is complete. */
export type Step = () => boolean;

/** The budget for each pass of the event loop. A step that has begun is completed. */
const BUDGET_MS = 1;
/** If passes are slow, as while a disk engine tidies up, the budget is this part of the rest. */
const SHARE = 0.25;

export class SlicedWork {
  readonly #clock: Clock;
  readonly #budgetMs: number;
  readonly #steps: Step[] = [];
  /** When the work last made way for other work. */
  #pausedAtMs: number | undefined;
  /** When the budget of this pass is spent. */
  #endMs = 0;

  constructor(clock: Clock, budgetMs = BUDGET_MS) {
    this.#clock = clock;
    this.#budgetMs = budgetMs;
  }

  add(step: Step): void {
    this.#steps.push(step);
    if (this.#steps.length === 1) this.#clock.soon(this.#run);
  }

  /** Called by a step that causes work after its end, such as a large write. */
  charge(durationMs: number): void {
    this.#endMs -= durationMs;
  }

  readonly #run = (): void => {
    const nowMs = this.#clock.now();
    const shareMs = Math.min(SHARE * (nowMs - (this.#pausedAtMs ?? nowMs)), SHARES_MS.slicedWork);
    this.#endMs = nowMs + Math.max(this.#budgetMs, shareMs);
    this.#pausedAtMs = undefined;
    do {
      // Work in progress stays in the list until it is complete; `add` relies on this.
      const [step] = this.#steps;
      if (step === undefined) return;
      const isDone = step();
      this.#steps.shift();
      if (!isDone) this.#steps.push(step);
    } while (this.#clock.now() < this.#endMs);
    if (this.#steps.length === 0) return;
    this.#pausedAtMs = this.#clock.now();
    this.#clock.soon(this.#run);
  };
}
