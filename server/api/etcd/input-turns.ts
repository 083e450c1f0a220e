/**
 * Shares the time for input among the busy connections of a port, so that a pass of the event loop
 * stays short however many there are. While the budget lasts, no connection waits: a lone one must
 * be read faster than its writes are executed, or its backlog would stay in its client.
 */
import type { Clock } from "../../../raft/index.ts";
import { SHARES_MS } from "../../platform/loop-shares.ts";
import { SlicedWork } from "../../platform/sliced-work.ts";

/** The time for the input of all busy connections in one pass of the event loop. */
export const INPUT_BUDGET_MS = SHARES_MS.grpcInput;

export class InputTurns {
  readonly #clock: Clock;
  readonly #waiting: SlicedWork;
  #spentMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#waiting = new SlicedWork(clock, INPUT_BUDGET_MS);
  }

  /** Counts a turn. Returns whether this pass has time for another one. */
  spend(turnMs: number): boolean {
    if (this.#spentMs === undefined) {
      this.#clock.soon(() => {
        this.#spentMs = undefined;
      });
    }
    this.#spentMs = (this.#spentMs ?? 0) + turnMs;
    return this.#spentMs < INPUT_BUDGET_MS;
  }

  /** Calls `begin` when it is the connection's turn. It returns how long that turn will take. */
  wait(begin: () => number): void {
    this.#waiting.add(() => {
      this.#waiting.charge(begin());
      return true;
    });
  }
}
