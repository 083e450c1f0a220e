/**
 * Renews the claim of a running handler. On the client's own clock it is lost `visibilityMs` after
 * the last successful renewal was sent, unless this process has stalled meanwhile.
 */
import type { ClientClock } from "../clock.ts";

interface Renewing {
  readonly clock: ClientClock;
  readonly closing: AbortSignal;
  readonly visibilityMs: number;
  /** Returns whether the receipt was still valid. */
  readonly renew: () => Promise<boolean>;
  readonly onLost: () => void;
  readonly onError: (error: unknown) => void;
}

const RENEWALS_PER_TIMEOUT = 3;
/** The time for the first renewal after a stall. */
const RECOVERY_MS = 1_000;

export class ClaimRenewals {
  readonly #parts: Renewing;
  readonly #periodMs: number;
  #deadlineMs = Number.NEGATIVE_INFINITY;
  #cancelRenewal = (): void => {};
  #cancelDeadline = (): void => {};
  #isOver = false;

  constructor(parts: Renewing) {
    this.#parts = parts;
    this.#periodMs = Math.ceil(parts.visibilityMs / RENEWALS_PER_TIMEOUT);
    this.#renewLater();
    this.#holdUntil(parts.clock.now() + parts.visibilityMs);
  }

  end(): void {
    this.#isOver = true;
    this.#cancelRenewal();
    this.#cancelDeadline();
  }

  #renewLater(): void {
    const { clock } = this.#parts;
    this.#cancelRenewal();
    this.#cancelRenewal = this.#at(clock.now() + this.#periodMs, () => void this.#renew());
  }

  #holdUntil(deadlineMs: number): void {
    this.#deadlineMs = Math.max(this.#deadlineMs, deadlineMs);
    this.#cancelDeadline();
    this.#cancelDeadline = this.#at(this.#deadlineMs, this.#parts.onLost);
  }

  /**
   * After a stall, the cluster decides whether the claim is lost. Otherwise a handler that blocks
   * the event loop would lose each delivery, although no other worker has taken its job.
   */
  #at(dueMs: number, run: () => void): () => void {
    const { clock } = this.#parts;
    return clock.after(Math.max(0, dueMs - clock.now()), () => {
      if (clock.now() - dueMs <= this.#periodMs) return run();
      this.#holdUntil(clock.now() + Math.min(this.#periodMs, RECOVERY_MS));
      void this.#renew();
    });
  }

  async #renew(): Promise<void> {
    const { clock, closing, visibilityMs, renew, onLost, onError } = this.#parts;
    const deadlineMs = clock.now() + visibilityMs;
    try {
      const isHeld = await renew();
      if (this.#isOver) return;
      if (!isHeld) return onLost();
      this.#holdUntil(deadlineMs);
    } catch (error) {
      if (closing.aborted) return;
      onError(error);
    }
    if (!this.#isOver) this.#renewLater();
  }
}
