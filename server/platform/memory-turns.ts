/**
 * A queue for tasks whose size is known only afterwards, such as long reads. A few run at a time,
 * and each begins only when the account has room. A task holds no large memory while it waits.
 *
 * The next task is the oldest one of the use that holds the least, so that slow clients of one port
 * do not keep the other ports waiting.
 */
import type { Clock } from "../../raft/index.ts";

const LOOK_MS = 10;
/** By then, stalled clients have been shed, so a longer wait is unlikely to help. */
export const WAIT_MS_MAX = 30_000;

/** What the queue asks of the account. */
interface Room<Use> {
  readonly hasRoom: () => boolean;
  readonly bytesOf: (use: Use) => number;
}

interface Task<Use> {
  readonly use: Use;
  readonly start: () => void;
  readonly refuse: () => void;
  readonly untilMs: number;
}

export class Turns<Use> {
  readonly #atOnce: number;
  readonly #clock: Pick<Clock, "after" | "now">;
  readonly #room: Room<Use>;
  readonly #waiting: Task<Use>[] = [];
  #running = 0;
  #isBlocked = false;
  #isAdvancing = false;

  constructor(atOnce: number, clock: Pick<Clock, "after" | "now">, room: Room<Use>) {
    this.#atOnce = atOnce;
    this.#clock = clock;
    this.#room = room;
  }

  /** Whether the next task waits only for memory. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** Calls one of both functions, now or later. After `start`, the task must call `ended`. */
  take(use: Use, start: () => void, refuse: () => void): void {
    this.#waiting.push({ use, start, refuse, untilMs: this.#clock.now() + WAIT_MS_MAX });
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
    const waiting = this.#waiting;
    const { hasRoom, bytesOf } = this.#room;
    const [oldest] = waiting;
    if (oldest === undefined) return false;
    if (hasRoom()) {
      const next = waiting.reduce((one, other) =>
        bytesOf(other.use) < bytesOf(one.use) ? other : one,
      );
      waiting.splice(waiting.indexOf(next), 1);
      this.#running += 1;
      next.start();
    } else if (this.#clock.now() >= oldest.untilMs) {
      waiting.shift();
      oldest.refuse();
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
