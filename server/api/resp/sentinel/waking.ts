/**
 * Notices that this process has hung for so long that the other Sentinels may have moved its
 * clients. Those have closed their connections and repeated their commands at another node. The
 * first copies still wait in the sockets here, and must not be executed (departure.ts).
 */
import type { Clock, MonotonicMs, Timer } from "../../../../raft/index.ts";
import type { NodeGateway } from "../../gateway.ts";
import { DOWN_AFTER_MS, TICK_MS } from "./master-choice.ts";

/** The others count whole ticks, so they may be one tick early. */
const HANG_MS = DOWN_AFTER_MS - TICK_MS;
/** The time for reading all sockets, also those that were not accepted yet. */
const WAKING_MS = 1_000;

export class Waking {
  readonly #clock: Pick<Clock, "now">;
  readonly #gateway: Pick<NodeGateway, "longWorkMs">;
  readonly #ticker: Timer;
  /** When the process last ran, without the time of long work, which moves no clients. */
  #ranMs: number;
  #untilMs: MonotonicMs = Number.NEGATIVE_INFINITY;

  constructor(gateway: Pick<NodeGateway, "longWorkMs">, clock: Pick<Clock, "every" | "now">) {
    this.#clock = clock;
    this.#gateway = gateway;
    this.#ranMs = clock.now();
    this.#ticker = clock.every(TICK_MS, () => this.hasJustWoken());
  }

  /** Reads the clock itself, because sockets may be read before timers fire. */
  hasJustWoken(): boolean {
    const nowMs = this.#clock.now();
    const ranMs = nowMs - (this.#gateway.longWorkMs ?? 0);
    if (ranMs - this.#ranMs >= HANG_MS) this.#untilMs = nowMs + WAKING_MS;
    this.#ranMs = ranMs;
    return nowMs < this.#untilMs;
  }

  close(): void {
    this.#ticker.cancel();
  }
}
