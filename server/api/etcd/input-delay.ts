/**
 * Measures how long the input of a busy connection has waited to be read. A call names only the
 * rest of its timeout, so without this a call that is already late would look fresh.
 *
 * A client acknowledges a ping behind everything that it has sent before. So what arrives before
 * that acknowledgement is about as old as the ping, or older.
 *
 * Only a delay at this node counts: the measurement ends whenever all input has been read. So a
 * slow link alone causes none.
 */
import type { Clock, MonotonicMs, Timer } from "../../../raft/index.ts";
import { Fifo } from "../../platform/fifo.ts";

export const PING_EVERY_MS = 50;
/**
 * The pause between pings is at least this part of the delay. Go's gRPC stops reading while it
 * cannot send many acknowledgements.
 */
const PAUSE_PART = 1 / 4;

export class InputDelay {
  readonly #clock: Pick<Clock, "every" | "now">;
  readonly #ping: (id: number) => void;
  /** The times of the pings that are not acknowledged, which are also their ids. */
  #pings = new Fifo<MonotonicMs>();
  #lastPingMs: MonotonicMs = 0;
  #isBehind = false;
  #timer: Timer | undefined;

  constructor(clock: Pick<Clock, "every" | "now">, ping: (id: number) => void) {
    this.#clock = clock;
    this.#ping = ping;
  }

  /** The least age of the input that is being read. */
  get ms(): number {
    const oldestMs = this.#pings.first;
    return oldestMs === undefined ? 0 : this.#clock.now() - oldestMs;
  }

  /** The node has stopped reading. */
  fellBehind(): void {
    this.#isBehind = true;
    this.#timer ??= this.#clock.every(PING_EVERY_MS, () => this.#tick());
  }

  caughtUp(): void {
    this.#isBehind = false;
    if (this.#pings.size > 0) this.#pings = new Fifo();
  }

  acknowledged(id: number): void {
    if (id === this.#pings.first) this.#pings.shift();
  }

  close(): void {
    this.caughtUp();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #tick(): void {
    const nowMs = this.#clock.now();
    if (!this.#isBehind) this.close();
    else if (nowMs - this.#lastPingMs >= PAUSE_PART * this.ms) {
      this.#lastPingMs = nowMs;
      this.#pings.push(nowMs);
      this.#ping(nowMs);
    }
  }
}
