/**
 * Virtual time. Events are in one queue, ordered by their time and then by when they were
 * scheduled. Nothing in a simulation happens outside it, so the same seed always gives the same
 * run.
 *
 * Code behind promises, such as the client library, runs between events. An event that lets such
 * code continue calls `wake`, and `playUntil` waits until that code is idle again before the next
 * event.
 */
export class Scheduled {
  readonly atMs: number;
  readonly order: number;
  #run: (() => void) | undefined;

  constructor(atMs: number, order: number, run: () => void) {
    this.atMs = atMs;
    this.order = order;
    this.#run = run;
  }

  cancel(): void {
    this.#run = undefined;
  }

  /** Runs the event once. Returns false if it was cancelled. */
  fire(): boolean {
    const run = this.#run;
    this.#run = undefined;
    if (run === undefined) return false;
    run();
    return true;
  }
}

export class Scheduler {
  /** A binary heap. */
  readonly #heap: Scheduled[] = [];
  #nowMs = 0;
  #order = 0;
  #executed = 0;
  #isAwake = false;
  #failure: { readonly error: unknown } | undefined;

  get nowMs(): number {
    return this.#nowMs;
  }

  /** The number of events that have run. */
  get executed(): number {
    return this.#executed;
  }

  at(atMs: number, run: () => void): Scheduled {
    const event = new Scheduled(Math.max(atMs, this.#nowMs), this.#order++, run);
    this.#push(event);
    return event;
  }

  after(delayMs: number, run: () => void): Scheduled {
    return this.at(this.#nowMs + delayMs, run);
  }

  /** Runs all events up to and including `untilMs`. */
  runUntil(untilMs: number): void {
    for (let next = this.#heap[0]; next !== undefined && next.atMs <= untilMs; ) {
      this.#step();
      next = this.#heap[0];
    }
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }

  /**
   * Must be called when an event settles a promise. The code that awaits it runs before the next
   * event.
   */
  wake(): void {
    this.#isAwake = true;
  }

  /** Reports an error from code behind promises, which has no caller that could catch it. */
  fail(error: unknown): void {
    this.#failure ??= { error };
    this.wake();
  }

  /** Like `runUntil`, for events that let code behind promises continue. */
  async playUntil(untilMs: number): Promise<void> {
    for (;;) {
      this.#runUntilAwake(untilMs);
      if (!this.#isAwake) break;
      this.#isAwake = false;
      await everyPromise();
      if (this.#failure !== undefined) throw this.#failure.error;
    }
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }

  playFor(durationMs: number): Promise<void> {
    return this.playUntil(this.#nowMs + durationMs);
  }

  /** Runs events until `isWaiting` returns false or none are left. */
  runWhile(isWaiting: () => boolean): void {
    while (isWaiting() && this.#heap.length > 0) this.#step();
  }

  runFor(durationMs: number): void {
    this.runUntil(this.#nowMs + durationMs);
  }

  #runUntilAwake(untilMs: number): void {
    while (!this.#isAwake) {
      const next = this.#heap[0];
      if (next === undefined || next.atMs > untilMs) return;
      this.#step();
    }
  }

  #step(): void {
    const event = this.#pop();
    if (event === undefined) return;
    this.#nowMs = event.atMs;
    if (event.fire()) this.#executed += 1;
  }

  #push(event: Scheduled): void {
    const heap = this.#heap;
    let i = heap.length;
    heap.push(event);
    while (i > 0) {
      const parent = (i - 1) >> 1;
      const above = heap[parent];
      if (above === undefined || !isBefore(event, above)) break;
      heap[i] = above;
      i = parent;
    }
    heap[i] = event;
  }

  #pop(): Scheduled | undefined {
    const heap = this.#heap;
    const top = heap[0];
    const last = heap.pop();
    if (top === undefined || last === undefined || heap.length === 0) return top;
    let i = 0;
    for (;;) {
      let child = 2 * i + 1;
      const left = heap[child];
      if (left === undefined) break;
      const right = heap[child + 1];
      let smallest = left;
      if (right !== undefined && isBefore(right, left)) {
        smallest = right;
        child += 1;
      }
      if (!isBefore(smallest, last)) break;
      heap[i] = smallest;
      i = child;
    }
    heap[i] = last;
    return top;
  }
}

/**
 * Resolves when no other promise can continue: a tick that is scheduled from a promise comes after
 * all of them.
 */
function everyPromise(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}

function isBefore(a: Scheduled, b: Scheduled): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
