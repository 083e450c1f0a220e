/**
 * Tracks the calls of one open file that are in progress. If a descriptor were closed during a
 * call, the next opened file could get it, and the call would read or write that file. A file
 * system asserts here that its caller waits, because ending the process is better than such a
 * write.
 */
import { assert } from "../../raft/index.ts";

export class FileUse {
  readonly #path: string;
  #onTheirWay = 0;
  #isClosed = false;

  constructor(path: string) {
    this.#path = path;
  }

  /** Wraps the callback of a call that begins now, to record the end of the call. */
  begin<Arguments extends readonly unknown[]>(
    tell: (...outcome: Arguments) => void,
  ): (...outcome: Arguments) => void {
    this.check();
    this.#onTheirWay += 1;
    return (...outcome) => {
      this.#onTheirWay -= 1;
      tell(...outcome);
    };
  }

  /** Checks before a synchronous call. */
  check(): void {
    assert(!this.#isClosed, `${this.#path} is used after it was closed`);
  }

  close(): void {
    this.check();
    assert(this.#onTheirWay === 0, `${this.#path} is closed under a call that is on its way`);
    this.#isClosed = true;
  }
}
