/**
 * Limits the number of concurrent calls. `fetch` opens a connection for each request, and a node
 * accepts some hundred from one address, so a burst of reads would block other clients. Calls above
 * the limit wait in order of arrival.
 *
 * The time limit of a call begins when its turn comes, so that thousands of concurrent calls
 * succeed on a slow machine. If no call is answered, the waiting ones time out, too.
 */
import { TimeoutError } from "../errors.ts";
import type { Operation } from "./operation.ts";

/** More would not be answered sooner, because a node processes requests in batches. */
const CALLS_MAX = 48;
/** For lists: a node sends 16 long ones at a time, and ends the slowest for another one. */
export const LISTS_MAX = 8;

export class CallSlots {
  #free: number;
  #answers = 0;
  /** In order of arrival. Each function is called once when it gets a slot. */
  readonly #queue = new Set<() => void>();

  constructor(max = CALLS_MAX) {
    this.#free = max;
  }

  /** Returns the result of `call`. Rejects if the operation ends before its turn. */
  async run<Value>(operation: Operation, call: () => Promise<Value>): Promise<Value> {
    if (this.#free > 0) this.#free -= 1;
    else await this.#turn(operation);
    try {
      const value = await call();
      this.#answers += 1;
      return value;
    } finally {
      this.#leave();
    }
  }

  #leave(): void {
    const [next] = this.#queue;
    if (next === undefined) this.#free += 1;
    else next();
  }

  async #turn(operation: Operation): Promise<void> {
    operation.check();
    let answersBefore = this.#answers;
    /** The time limit does not advance while other calls are answered. */
    const isGranted = () => {
      if (this.#answers === answersBefore) return false;
      answersBefore = this.#answers;
      operation.restart();
      return true;
    };
    return new Promise((resolve, reject) => {
      const start = () => {
        stop();
        this.#queue.delete(start);
        isGranted();
        resolve();
      };
      const end = (error: Error) => {
        if (error instanceof TimeoutError && isGranted()) {
          stop = operation.onEnd(end);
          return;
        }
        this.#queue.delete(start);
        reject(error);
      };
      let stop = operation.onEnd(end);
      this.#queue.add(start);
    });
  }
}
