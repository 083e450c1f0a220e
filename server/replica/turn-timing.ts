/**
 * Determines when a turn runs that the loop has asked for, and how long it may work.
 *
 * A turn runs after the first pass of the event loop without more input. So a single request does
 * not wait, and one among many shares its flush and its messages with those that arrive shortly
 * after it. There is no timer, because an idle event loop passes at once.
 *
 * Work that was accepted gets as much time as the input has kept it waiting. With a fixed amount
 * for each turn, a node would finish the less, the more it is asked.
 */
import type { Clock, MonotonicMs } from "../../raft/index.ts";
import { SHARES_MS } from "../platform/loop-shares.ts";

/** The number of passes of the event loop for which a turn may wait for more input. */
const PASSES_MAX = 5;
/** The input of so much time is enough to share a flush. */
const WAIT_MS_MAX = 5;
/** Answers and messages leave at the end of a turn, so a longer share takes several turns. */
const TURN_MS_MAX = 8;

export class TurnTiming {
  readonly #clock: Pick<Clock, "soon" | "now">;
  readonly #run: (untilMs: MonotonicMs) => void;
  #isAsked = false;
  /** The number of inputs that others usually follow. */
  #inputs = 0;
  #hasAccepted = false;
  #waitsSinceMs: MonotonicMs = 0;

  constructor(clock: Pick<Clock, "soon" | "now">, run: (untilMs: MonotonicMs) => void) {
    this.#clock = clock;
    this.#run = run;
  }

  get isAsked(): boolean {
    return this.#isAsked;
  }

  /**
   * Asks for a turn. `isLast`: no turn waits because of this input, since nothing that follows it
   * would share a flush. Such are the answers that confirm a read.
   */
  ask(isLast: boolean): void {
    if (!isLast) this.#inputs++;
    if (this.#isAsked) return;
    this.#isAsked = true;
    this.#waitsSinceMs = this.#clock.now();
    this.#await(PASSES_MAX);
  }

  /**
   * Node.js accepts one connection in each pass. So a turn also waits while connections arrive, or
   * a health check would wait for seconds behind those of the writers.
   */
  accepted(): void {
    this.#hasAccepted = this.#isAsked;
  }

  #await(passesLeft: number, longestPassMs = 0): void {
    const seen = this.#inputs;
    const fromMs = this.#clock.now();
    this.#clock.soon(() => {
      const nowMs = this.#clock.now();
      const waitedMs = Math.floor(nowMs - this.#waitsSinceMs);
      // The answers of a turn bring a long pass of input, which must leave time for connections.
      const longestMs = Math.max(longestPassMs, nowMs - Math.max(fromMs, this.#waitsSinceMs));
      const expectsInput = this.#inputs !== seen && passesLeft > 1 && waitedMs < WAIT_MS_MAX;
      const hasAccepted = this.#hasAccepted;
      this.#hasAccepted = false;
      if (expectsInput || (hasAccepted && waitedMs - longestMs < SHARES_MS.turns)) {
        this.#await(passesLeft - 1, longestMs);
        return;
      }
      this.#isAsked = false;
      this.#turn(Math.min(waitedMs, TURN_MS_MAX));
      // A whole share would bring so much input that the waiting connections got little time.
      if (this.#isAsked && !hasAccepted)
        this.#grant(Math.min(waitedMs, SHARES_MS.turns) - TURN_MS_MAX);
    });
  }

  #turn(forMs: number): void {
    this.#run(this.#clock.now() + forMs);
    this.#waitsSinceMs = this.#clock.now();
  }

  /** Adds whole turns to the next pass for the rest of a share. */
  #grant(restMs: number): void {
    for (let leftMs = restMs; leftMs >= TURN_MS_MAX; leftMs -= TURN_MS_MAX) {
      this.#clock.soon(() => this.#turn(TURN_MS_MAX));
    }
  }
}
