/**
 * Determines the pause after a file could not be written. On a full disk each attempt takes space
 * from others for a while, so attempts become less frequent.
 */
import { isOutOfSpace } from "../../../storage/index.ts";

const PAUSE_MS_MAX = 64_000;

export class RetryPause {
  readonly #firstMs: number;
  #nextMs: number;

  constructor(firstMs: number) {
    this.#firstMs = firstMs;
    this.#nextMs = firstMs;
  }

  /** Returns undefined after a successful attempt, which needs no pause. */
  after(error: Error | undefined): number {
    if (error === undefined || !isOutOfSpace(error)) {
      this.#nextMs = this.#firstMs;
      return error === undefined ? 0 : this.#firstMs;
    }
    const pauseMs = this.#nextMs;
    this.#nextMs = Math.min(2 * pauseMs, PAUSE_MS_MAX);
    return pauseMs;
  }
}
