/**
 * Work that concurrent calls share, such as opening a session. If the runtime drops the call that
 * began it, another call begins it again.
 *
 * Each call waits for a promise of its own, because workerd never settles a promise of a request
 * that has ended.
 */
import type { Heartbeats } from "./heartbeats.ts";

/** Gets a function that returns or throws the result; undefined if the work was dropped. */
type Waiter<Value> = (result: (() => Value) | undefined) => void;

export class SharedWork<Value> {
  readonly #heartbeats: Heartbeats;
  /** Undefined unless the work is under way. */
  #waiters: Waiter<Value>[] | undefined = undefined;

  constructor(heartbeats: Heartbeats) {
    this.#heartbeats = heartbeats;
  }

  /** Returns the result of the work that is under way, or else that of `work`. */
  async join(work: () => Promise<Value>): Promise<Value> {
    while (this.#waiters !== undefined) {
      const waiters = this.#waiters;
      const result = await this.#heartbeats.own(
        () => new Promise<(() => Value) | undefined>((resolve) => waiters.push(resolve)),
      );
      if (result !== undefined) return result();
    }
    return this.#begin(work);
  }

  #begin(work: () => Promise<Value>): Promise<Value> {
    const waiters: Waiter<Value>[] = [];
    let result: (() => Value) | undefined;
    const run = async (): Promise<Value> => {
      this.#waiters = waiters;
      try {
        const value = await work();
        result = () => value;
      } catch (error) {
        result = () => {
          throw error;
        };
      }
      return result();
    };
    return this.#heartbeats.own(run, () => {
      this.#waiters = undefined;
      for (const waiter of waiters) waiter(result);
    });
  }
}
