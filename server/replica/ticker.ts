/**
 * Determines when the replica ticks: every `tickMs` while there is work, and rarely while it is
 * idle. Wake-ups are most of the cost of an idle cluster.
 *
 * Invariant: a rest does not delay an election. A tick counts a long pause as a short silence,
 * because the messages of that time may still be unread (raft/timekeeping.ts). So if a long rest
 * ends because the leader is silent, the messages that have arrived are read first, and then the
 * replica makes up for the ticks that it left out.
 */
import type { Clock, Timer } from "../../raft/index.ts";
import type { ReplicaTiming } from "./options.ts";

export interface TickedReplica {
  /** Whether ticks may be rare. */
  readonly isAtRest: boolean;
  /** How long the replica needs no tick; 0 while it is not at rest. */
  readonly restMs: number;
  tick(): void;
  /** A rest has ended, and all messages that arrived during it were read. */
  rested(): void;
}

export class Ticker {
  readonly #clock: Clock;
  readonly #timing: ReplicaTiming;
  readonly #replica: TickedReplica;
  #timer: Timer;
  /** The length of the current rest, or 0. */
  #restMs = 0;
  #isCancelled = false;

  constructor(clock: Clock, timing: ReplicaTiming, replica: TickedReplica) {
    this.#clock = clock;
    this.#timing = timing;
    this.#replica = replica;
    this.#timer = clock.after(timing.tickMs, this.#fire);
  }

  get isResting(): boolean {
    return this.#restMs > 0;
  }

  /** Called when work begins, so that the next tick comes after `tickMs` again. */
  readonly wake = (): void => {
    if (!this.isResting) return;
    this.#timer.cancel();
    this.#replica.rested();
    this.#arm(0);
  };

  /** May be called within a tick, which can find that the state differs. */
  cancel(): void {
    this.#isCancelled = true;
    this.#timer.cancel();
  }

  readonly #fire = (): void => {
    if (this.#restMs > this.#timing.heartbeatMs && !this.#replica.isAtRest) {
      this.#timer = this.#clock.after(0, this.wake);
      return;
    }
    const fired = this.#timer;
    this.#replica.tick();
    // If the tick has begun some work, `wake` has already set the next timer.
    if (this.#timer === fired) this.#arm(this.#replica.restMs);
  };

  #arm(restMs: number): void {
    if (this.#isCancelled) return;
    this.#restMs = restMs;
    this.#timer = this.#clock.after(restMs > 0 ? restMs : this.#timing.tickMs, this.#fire);
  }
}
