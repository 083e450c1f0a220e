/**
 * Determines when a turn runs that the loop has asked for, instead of running it at once.
 *
 * A turn runs after the first pass of the event loop without more input. So a single request does
 * not wait, and one among many shares its flush and its messages with those that arrive shortly
 * after it. There is no timer, because an idle event loop passes at once.
 */
import type { Clock } from "../../raft/index.ts";

/** The number of passes of the event loop for which a turn may wait for more input. */
const PASSES_MAX = 5;

export class TurnTiming {
  readonly #clock: Pick<Clock, "soon">;
  readonly #run: () => void;
  #isAsked = false;
  /** The number of inputs that others usually follow. */
  #inputs = 0;

  constructor(clock: Pick<Clock, "soon">, run: () => void) {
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
    this.#await(PASSES_MAX);
  }

  #await(passesLeft: number): void {
    const seen = this.#inputs;
    this.#clock.soon(() => {
      if (this.#inputs !== seen && passesLeft > 1) {
        this.#await(passesLeft - 1);
        return;
      }
      this.#isAsked = false;
      this.#run();
    });
  }
}
