/**
 * Limits a client's writes in flight. More of them amortise the fixed cost of a commit, but all
 * other clients wait behind them. So the window follows the latency, as in TCP Vegas.
 */
import type { ClientClock } from "../clock.ts";

/** An answer that takes this much longer than the fastest one has waited in a queue. */
const QUEUEING_MS_MAX = 75;

export class CongestionWindow {
  readonly clock: ClientClock;
  readonly #min: number;
  readonly #max: number;
  #size: number;
  #fastestMs = Number.POSITIVE_INFINITY;

  constructor(clock: ClientClock, min: number, max: number) {
    this.clock = clock;
    this.#min = min;
    this.#max = max;
    this.#size = min;
  }

  get size(): number {
    return this.#size;
  }

  /** Returns by how much the window has grown. Only a full window shows that more calls fit. */
  answered(sentMs: number, isFull: boolean): number {
    const tookMs = this.clock.now() - sentMs;
    this.#fastestMs = Math.min(this.#fastestMs, tookMs);
    const step = tookMs > this.#fastestMs + QUEUEING_MS_MAX ? -1 : Number(isFull);
    const before = this.#size;
    this.#size = Math.max(this.#min, Math.min(before + step, this.#max));
    return this.#size - before;
  }
}
