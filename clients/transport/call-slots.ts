/**
 * Limits the number of concurrent calls. `fetch` opens a connection for each request, and a node
 * accepts some hundred from one address, so a burst of reads would block other clients. Calls above
 * the limit wait in order of arrival.
 *
 * The time limit of a call begins when its turn comes, so that thousands of concurrent calls
 * succeed on a slow machine. If no call is answered, the waiting ones time out, too.
 */
import { TimeoutError } from "../errors.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { Operation } from "./operation.ts";

/** More would not be answered sooner, because a node processes requests in batches. */
const CALLS_MAX = 48;
/** For lists: a node sends 16 long ones at a time, and ends the slowest for another one. */
export const LISTS_MAX = 8;

interface Call {
  /** Ends the call's wait for a slot. */
  wake: () => void;
}

export class CallSlots {
  readonly #heartbeats: Heartbeats;
  readonly #max: number;
  #answers = 0;
  readonly #running = new Set<Call>();
  /** In order of arrival. */
  readonly #queue = new Set<Call>();

  constructor(heartbeats: Heartbeats, max = CALLS_MAX) {
    this.#heartbeats = heartbeats;
    this.#max = max;
  }

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  /** Returns the result of `work`. Rejects if the operation ends before its turn. */
  run<Value>(operation: Operation, work: () => Promise<Value>): Promise<Value> {
    const call: Call = { wake: () => {} };
    const inTurn = async (): Promise<Value> => {
      if (this.#running.size < this.#max) this.#running.add(call);
      else await this.#turn(call, operation);
      const value = await work();
      this.#answers += 1;
      return value;
    };
    return this.#heartbeats.own(inTurn, () => this.#leave(call));
  }

  #leave(call: Call): void {
    // If the call was wrongly taken for dropped, nothing else would end its wait.
    if (this.#queue.delete(call)) call.wake();
    if (!this.#running.delete(call)) return;
    const [next] = this.#queue;
    if (next === undefined) return;
    this.#queue.delete(next);
    this.#running.add(next);
    next.wake();
  }

  async #turn(call: Call, operation: Operation): Promise<void> {
    operation.check();
    let answersBefore = this.#answers;
    /** The time limit does not advance while other calls are answered. */
    const isExtended = () => {
      if (this.#answers === answersBefore) return false;
      answersBefore = this.#answers;
      operation.restart();
      return true;
    };
    const woken = new Promise<void>((resolve) => {
      call.wake = resolve;
    });
    this.#queue.add(call);
    for (;;) {
      try {
        await operation.wait(woken);
        isExtended();
        return;
      } catch (error) {
        if (!(error instanceof TimeoutError && isExtended())) throw error;
        operation.check();
      }
    }
  }
}
