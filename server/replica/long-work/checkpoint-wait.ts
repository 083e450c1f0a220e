/**
 * A long entry may leave more in memory than an engine saves between two entries. The next long
 * work then waits for the checkpoint, or memory would grow without limit. The wait counts as a part
 * of the work: it needs evidence of progress, and has the same bound.
 */
import type { MonotonicMs } from "../../../raft/index.ts";

/** One step may flush a large file. After this time without a step, the disk is taken to hang. */
const STEP_MS_MAX = 3_000;

export interface CheckpointProgress {
  readonly isBehind: boolean;
  readonly steps: number;
}

export class CheckpointWait {
  readonly #checkpoints: CheckpointProgress;
  readonly #untilMs: MonotonicMs;
  #steps: number;
  #steppedMs: MonotonicMs;

  constructor(checkpoints: CheckpointProgress, nowMs: MonotonicMs, boundMs: number) {
    this.#checkpoints = checkpoints;
    this.#untilMs = nowMs + boundMs;
    this.#steps = checkpoints.steps;
    this.#steppedMs = nowMs;
  }

  goesOn(nowMs: MonotonicMs): boolean {
    const { isBehind, steps } = this.#checkpoints;
    if (steps !== this.#steps) {
      this.#steps = steps;
      this.#steppedMs = nowMs;
    }
    return isBehind && nowMs <= Math.min(this.#untilMs, this.#steppedMs + STEP_MS_MAX);
  }
}
