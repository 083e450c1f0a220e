/**
 * Notices that a client has followed the Sentinels to another node. Its library repeats the
 * unanswered commands there, so the copies that wait here would count twice, or undo later writes.
 *
 * A client has left if it closes its side while the Sentinels may be leaving this node. It must
 * also have waited for a reply before, as libraries do, and `nc -N` does not.
 */
import type { Clock } from "../../../../raft/index.ts";

export interface DepartureParts {
  readonly clock: Pick<Clock, "soon">;
  readonly sentinel: { mayHaveLostClients(): boolean };
}

export class Departure {
  readonly #parts: DepartureParts;
  /** "finished": the client has closed its side for another reason, and is served. */
  #client: "new" | "answered" | "waits-for-replies" | "left" | "finished" = "new";
  #socket: "unread" | "reading" | "read" = "unread";

  constructor(parts: DepartureParts) {
    this.#parts = parts;
  }

  get hasLeft(): boolean {
    return this.#client === "left";
  }

  get isExpected(): boolean {
    return this.#client === "waits-for-replies" && this.#parts.sentinel.mayHaveLostClients();
  }

  get isReading(): boolean {
    return this.#socket === "reading";
  }

  replied(): void {
    if (this.#client === "new") this.#client = "answered";
  }

  /** Input has arrived after all earlier input was answered. */
  askedAgain(): void {
    if (this.#client === "answered") this.#client = "waits-for-replies";
  }

  closed(): void {
    if (!this.hasLeft) this.#client = this.isExpected ? "left" : "finished";
  }

  /**
   * Returns whether commands must wait for `proceed`, until the socket was read once more. After a
   * hang or a partition, the end of a connection lies right behind its commands.
   */
  waits(proceed: () => void): boolean {
    if (this.#socket === "read" || !this.isExpected) return false;
    const { clock } = this.#parts;
    this.#socket = "reading";
    const afterReading = (): void => {
      this.#socket = "read";
      proceed();
      this.#socket = "unread";
    };
    // The first callback may come before the event loop has read any socket.
    clock.soon(() => clock.soon(afterReading));
    return true;
  }
}
