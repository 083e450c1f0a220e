/**
 * The client's side of a session: which sequence numbers are unanswered. The servers remember the
 * answer to every number from the lowest unanswered one on, so that a repeated write is answered
 * and not applied again (thesis 6.3).
 *
 * Invariants:
 * - each sequence number is used once, in ascending order, and stays unanswered until it is
 *   finished;
 * - the numbers from the lowest unanswered to the newest never exceed the window, which limits what
 *   the servers must remember. Further writes wait in order of arrival.
 *
 * A write that ends with an unknown outcome is finished, too. From then on the servers refuse a
 * late copy of it, since its number is below the lowest unanswered one.
 */
import type { Operation } from "./operation.ts";

/** The maximum number of answers that the servers remember for one session. */
const SEQUENCES_UNANSWERED_MAX = 1_024;

export class Session {
  readonly id: string;
  /** Whether the servers have forgotten it. */
  isExpired = false;
  #next = 1;
  /** The lowest unanswered number, or else the next one. */
  #lowest = 1;
  readonly #unanswered = new Set<number>();
  /** In order of arrival. Each function is called once when its write may try to begin. */
  readonly #queue: (() => void)[] = [];
  /** In ascending order. Each function is called once when all lower numbers are finished. */
  readonly #awaited: { readonly below: number; readonly run: () => void }[] = [];
  readonly #windowMax: number;

  constructor(id: string, windowMax = SEQUENCES_UNANSWERED_MAX) {
    this.id = id;
    this.#windowMax = windowMax;
  }

  /**
   * Returns the sequence number of a new write, after waiting while the window is full. Returns
   * undefined if the session has expired.
   */
  async begin(operation: Operation): Promise<number | undefined> {
    for (;;) {
      operation.check();
      if (this.isExpired) return undefined;
      const sequence = this.take();
      if (sequence !== undefined) return sequence;
      // A write takes its number itself, since the runtime may drop it while it waits.
      await operation.wait(new Promise<void>((resolve) => this.#queue.push(resolve)));
    }
  }

  /** Like `begin`, but returns undefined if the window is full. */
  take(): number | undefined {
    if (!this.#hasRoom()) return undefined;
    const sequence = this.#next;
    this.#next += 1;
    this.#unanswered.add(sequence);
    return sequence;
  }

  /** The write was answered or abandoned. */
  finish(sequence: number): void {
    this.#unanswered.delete(sequence);
    while (this.#lowest < this.#next && !this.#unanswered.has(this.#lowest)) this.#lowest += 1;
    this.#admit();
    while ((this.#awaited[0]?.below ?? Infinity) <= this.#lowest) this.#awaited.shift()?.run();
  }

  /** Calls `run` when all present writes are finished. No later write can then precede them. */
  afterWrites(run: () => void): void {
    if (this.#lowest === this.#next) run();
    else this.#awaited.push({ below: this.#next, run });
  }

  expire(): void {
    this.isExpired = true;
    this.#admit();
  }

  /** Returns the value of the `Session` header for an attempt now. */
  header(sequence: number): string {
    return `${this.id};${sequence};${this.#lowest}`;
  }

  #admit(): void {
    if (this.#queue.length === 0 || (!this.isExpired && !this.#hasRoom())) return;
    for (const wake of this.#queue.splice(0)) wake();
  }

  #hasRoom(): boolean {
    return this.#next - this.#lowest < this.#windowMax;
  }
}
