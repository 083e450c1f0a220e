/**
 * The properties of TCP that matter for waiting code. Bytes arrive in order or not at all, lost
 * data is sent again after waits that double, and a silent connection stays open.
 */
import type { Scheduled, Scheduler } from "../simulation/environment/scheduler.ts";

/** The values of Linux. */
const RETRANSMIT_MS_MIN = 200;
const RETRANSMIT_MS_MAX = 120_000;
export const CONNECT_AGAIN_MS = 1_000;

/** The route between two hosts. Each direction can be cut separately. */
export interface Route {
  readonly delayMs: number;
  isOpen(): boolean;
  /** Whether acknowledgements can arrive. */
  isBackOpen(): boolean;
}

/** One direction of a connection. */
export class Pipe<Item> {
  readonly #scheduler: Scheduler;
  readonly #route: Route;
  readonly #deliver: (item: Item) => void;
  /**
   * The items without an acknowledgement, whether sent or waiting. The first one has the number
   * `#acknowledged`.
   */
  #items: Item[] = [];
  #acknowledged = 0;
  /** The number of items that the receiver has delivered. */
  #delivered = 0;
  /** The items that arrived before an earlier one that was lost. */
  readonly #early = new Map<number, Item>();
  #retransmission: Scheduled | undefined;
  #waitMs = RETRANSMIT_MS_MIN;
  #isBackingOff = false;
  #isEnded = false;

  constructor(scheduler: Scheduler, route: Route, deliver: (item: Item) => void) {
    this.#scheduler = scheduler;
    this.#route = route;
    this.#deliver = deliver;
  }

  send(item: Item): void {
    if (this.#isEnded) return;
    this.#items.push(item);
    // After a loss, the kernel sends nothing new until the old data has arrived.
    if (!this.#isBackingOff) this.#transmit(this.#items.length - 1);
  }

  end(): void {
    this.#isEnded = true;
    this.#retransmission?.cancel();
  }

  get #timeoutMs(): number {
    return 2 * this.#route.delayMs + this.#waitMs;
  }

  #transmit(from: number): void {
    const first = this.#acknowledged + from;
    const sent = this.#items.slice(from);
    const { delayMs } = this.#route;
    if (this.#route.isOpen()) {
      this.#scheduler.after(delayMs, () => this.#arrive(first, sent));
      if (this.#route.isBackOpen()) {
        this.#scheduler.after(2 * delayMs, () => this.#acknowledge(first + sent.length));
      }
    }
    this.#retransmission ??= this.#scheduler.after(this.#timeoutMs, () => this.#sendAgain());
  }

  #sendAgain(): void {
    this.#retransmission = undefined;
    if (this.#isEnded || this.#items.length === 0) return;
    this.#isBackingOff = true;
    this.#waitMs = Math.min(RETRANSMIT_MS_MAX, this.#waitMs * 2);
    this.#transmit(0);
  }

  #arrive(first: number, items: readonly Item[]): void {
    for (const [at, item] of items.entries()) {
      if (first + at >= this.#delivered) this.#early.set(first + at, item);
    }
    for (;;) {
      const next = this.#early.get(this.#delivered);
      if (next === undefined || this.#isEnded) return;
      this.#early.delete(this.#delivered);
      this.#delivered += 1;
      this.#deliver(next);
    }
  }

  /** Items after a gap are not acknowledged, because the gap must be sent again first. */
  #acknowledge(upTo: number): void {
    const count = Math.min(upTo, this.#delivered) - this.#acknowledged;
    if (count <= 0 || this.#isEnded) return;
    this.#items = this.#items.slice(count);
    this.#acknowledged += count;
    this.#retransmission?.cancel();
    this.#retransmission = undefined;
    this.#waitMs = RETRANSMIT_MS_MIN;
    const wasBackingOff = this.#isBackingOff;
    this.#isBackingOff = false;
    if (this.#items.length === 0) return;
    if (wasBackingOff) this.#transmit(0);
    else this.#retransmission = this.#scheduler.after(this.#timeoutMs, () => this.#sendAgain());
  }
}
