/**
 * How many bytes a leader may have in flight to one follower, and whether they can explain a late
 * answer (docs/design/replica.md#timeouts).
 *
 * Heartbeats share their link with the entries. A full link and a slow link give the same round
 * trips, so the leader finds out by sending less: the window drops to its minimum while the
 * quorum answers late, and doubles with each answer in time.
 */

/** A link of 1 Mbit/s needs an election timeout for this much. */
export const WINDOW_BYTES_MIN = 32 * 1024;
/** A follower hears nothing while an append arrives, so appends shrink with the window. */
const APPENDS_PER_WINDOW = 32;
/**
 * Entries delay the round that is under way, and the next one. The answer to a third round waits
 * behind the writes that the follower has forwarded when those entries were committed.
 */
const DELAYED_ROUNDS = 3;

export class SendWindow {
  readonly #bytesMax: number;
  #bytes: number;
  /** The answers to come until a round shows the delay of the link alone. */
  #loadedAnswers = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#bytes = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The size of an append; infinite for the whole window. An append has at least one entry. */
  get appendBytesMax(): number {
    const isWhole = this.#bytes === this.#bytesMax;
    return isWhole ? Number.POSITIVE_INFINITY : this.#bytes / APPENDS_PER_WINDOW;
  }

  /** Whether more than the smallest window may have delayed the last timed round. */
  get isLoaded(): boolean {
    return this.#loadedAnswers > 0;
  }

  /** An append was sent behind so many bytes. */
  sentBehind(inflightBytes: number): void {
    if (inflightBytes >= WINDOW_BYTES_MIN) this.#loadedAnswers = DELAYED_ROUNDS + 1;
  }

  /** A timed round was answered. The leader then calls `shrink` if its quorum is late. */
  answered(): void {
    this.#loadedAnswers = Math.max(0, this.#loadedAnswers - 1);
    this.#bytes = Math.min(2 * this.#bytes, this.#bytesMax);
  }

  shrink(): void {
    this.#bytes = Math.min(WINDOW_BYTES_MIN, this.#bytesMax);
  }
}
