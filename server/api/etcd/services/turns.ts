/** Lets a few long tasks run at a time. The others wait for their turn, in the order they came. */
export class Turns {
  readonly #atOnce: number;
  readonly #waiting: (() => void)[] = [];
  readonly #whenRoom: (start: () => void) => void;
  #running = 0;

  /** `whenRoom` may delay a task whose turn has come. */
  constructor(atOnce: number, whenRoom: (start: () => void) => void) {
    this.#atOnce = atOnce;
    this.#whenRoom = whenRoom;
  }

  /** Calls `start` now or later; `ended` must be called once the task is complete. */
  take(start: () => void): void {
    if (this.#running === this.#atOnce) {
      this.#waiting.push(start);
      return;
    }
    this.#running += 1;
    this.#whenRoom(start);
  }

  ended(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#running -= 1;
    else this.#whenRoom(next);
  }
}
