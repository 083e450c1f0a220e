/**
 * A queue for tasks whose size is known only afterwards, such as long reads. A few run at a time, in
 * the order they came, and each begins only when the account has room. A task holds no large memory
 * while it waits.
 */
import type { Clock } from "../../raft/index.ts";

const LOOK_MS = 10;
/** By then, stalled clients have been evicted, so a longer wait is unlikely to help. */
export const WAIT_MS_MAX = 30_000;

interface Task {
  readonly start: () => void;
  readonly refuse: () => void;
  readonly untilMs: number;
}

export class Turns {
  readonly #atOnce: number;
  readonly #clock: Pick<Clock, "after" | "now">;
  readonly #hasRoom: () => boolean;
  readonly #waiting: Task[] = [];
  #running = 0;
  #isBlocked = false;
  #isAdvancing = false;

  constructor(atOnce: number, clock: Pick<Clock, "after" | "now">, hasRoom: () => boolean) {
    this.#atOnce = atOnce;
    this.#clock = clock;
    this.#hasRoom = hasRoom;
  }

  /** Whether the next task waits only for memory. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** Calls one of both functions, now or later. After `start`, the task must call `ended`. */
  take(start: () => void, refuse: () => void): void {
    this.#waiting.push({ start, refuse, untilMs: this.#clock.now() + WAIT_MS_MAX });
    this.#advance();
  }

  ended(): void {
    this.#running -= 1;
    this.#advance();
  }

  #advance(): void {
    // A task that ends at once returns to the loop below.
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    try {
      while (!this.#isBlocked && this.#running < this.#atOnce && this.#serveNext());
    } finally {
      this.#isAdvancing = false;
    }
  }

  /** Returns false if no task waits. */
  #serveNext(): boolean {
    const [task] = this.#waiting;
    if (task === undefined) return false;
    if (this.#hasRoom()) {
      this.#waiting.shift();
      this.#running += 1;
      task.start();
    } else if (this.#clock.now() >= task.untilMs) {
      this.#waiting.shift();
      task.refuse();
    } else {
      this.#isBlocked = true;
      this.#clock.after(LOOK_MS, () => {
        this.#isBlocked = false;
        this.#advance();
      });
    }
    return true;
  }
}
