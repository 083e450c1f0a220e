/**
 * Lets PUBLISH wait at a node that has just started, until the nodes that it can reach have sent
 * their subscriptions. A node without a Redis port never sends any, so the wait has a timeout.
 */
import type { Clock, MonotonicMs, Timer } from "../../../../raft/index.ts";
import type { ByteString } from "../../../kv/index.ts";

const TIMEOUT_MS = 3_000;
const PUBLISHING = /^s?publish$/iu;

export function isPublishing([name = ""]: readonly ByteString[]): boolean {
  return PUBLISHING.test(name);
}

export class StartWait {
  readonly #clock: Pick<Clock, "after" | "now">;
  readonly #lacksNames: () => boolean;
  readonly #waiting = new Set<() => void>();
  readonly #deferred: (() => void)[] = [];
  #isOver = true;
  #endsMs: MonotonicMs | undefined;
  #timer: Timer | undefined;

  constructor(clock: Pick<Clock, "after" | "now">, lacksNames: () => boolean) {
    this.#clock = clock;
    this.#lacksNames = lacksNames;
  }

  /** The node begins to connect to the others. */
  begin(): void {
    this.#isOver = false;
  }

  /** Returns false if the command need not wait. Otherwise, `again` is called once. */
  holds(words: readonly ByteString[], again: () => void): boolean {
    if (this.#isOver || !this.#mustWait(isPublishing(words))) return false;
    this.#waiting.add(again);
    return true;
  }

  /** Calls `send` for the messages of a script: now, or before the commands that wait. */
  defer(send: () => void): void {
    if (!this.#isOver && this.#mustWait(true)) this.#deferred.push(send);
    else send();
  }

  #mustWait(hasMessages: boolean): boolean {
    // No message may overtake those that wait.
    if (this.#timer !== undefined) return hasMessages;
    const leftMs = this.#deadline() - this.#clock.now();
    this.#isOver ||= leftMs <= 0;
    if (this.#isOver || !hasMessages || !this.#lacksNames()) return false;
    this.#timer = this.#clock.after(leftMs, () => this.end());
    return true;
  }

  /** An attempt to connect has ended, or a node has sent its subscriptions. */
  progressed(): void {
    if (this.#isOver) return;
    this.#deadline();
    if (!this.#lacksNames()) this.end();
  }

  /** The first call starts the time, so that loading the data does not count. */
  #deadline(): MonotonicMs {
    this.#endsMs ??= this.#clock.now() + TIMEOUT_MS;
    return this.#endsMs;
  }

  end(): void {
    this.#isOver = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const send of this.#deferred.splice(0)) send();
    for (const again of this.#waiting) again();
    this.#waiting.clear();
  }
}
