/**
 * A watch that ends with its first changes, or after some time without any, for clients that cannot
 * read a stream. The answer contains the revision to continue from.
 */
import { assert } from "../../../raft/index.ts";
import { type Chunk, type Format, lengthOf } from "./format.ts";
import type { Subscriber } from "./subscriber.ts";
import type { Start } from "./watcher.ts";

export type Polled =
  /** `events` are the items of a JSON list; none if there were no changes up to `revision`. */
  | { readonly kind: "events"; readonly events: readonly Chunk[]; readonly revision: number }
  | { readonly kind: "compacted"; readonly oldestRevision: number }
  /** This node could not answer. */
  | { readonly kind: "nothing" };

export const POLL_FORMAT: Format = {
  name: "poll",
  before: () => "",
  after: ",",
  rewrite: (json) => json,
};

export class LongPoll implements Subscriber {
  readonly unsentBytes = 0;
  readonly #answer: (polled: Polled) => void;
  readonly #reserve: (bytes: number) => boolean;
  #messages: readonly Chunk[] = [];
  #bytes = 0;
  /** There were no changes up to this revision. */
  #revision: number | undefined;

  /**
   * `reserve` says whether the answer may grow to this size. `answer` may be called several times;
   * only the first call counts.
   */
  constructor(start: Start, reserve: (bytes: number) => boolean, answer: (polled: Polled) => void) {
    this.#reserve = reserve;
    this.#answer = answer;
    if (start.kind === "after") this.#revision = start.revision;
  }

  changes(messages: readonly Chunk[], revision: number | undefined): boolean {
    this.#bytes += lengthOf(messages);
    if (!this.#reserve(this.#bytes)) return false;
    this.#messages = this.#messages.concat(messages);
    // A part of a revision is useless without the others.
    if (revision === undefined) return true;
    const last = this.#messages.at(-1);
    assert(Buffer.isBuffer(last), "messages end with text");
    const events = this.#messages.with(-1, last.subarray(0, -POLL_FORMAT.after.length));
    this.#answer({ kind: "events", events, revision });
    return false;
  }

  records(): boolean {
    return true;
  }

  synced(revision: number): boolean {
    this.#revision = revision;
    return true;
  }

  progress(revision: number): boolean {
    this.#revision = revision;
    return true;
  }

  idle(): boolean {
    return true;
  }

  compacted(oldestRevision: number): boolean {
    this.#answer({ kind: "compacted", oldestRevision });
    return false;
  }

  reset(): boolean {
    return true;
  }

  /** There were no changes in time, or none will follow. */
  end(): void {
    const revision = this.#revision;
    if (revision === undefined) this.#answer({ kind: "nothing" });
    else this.#answer({ kind: "events", events: [], revision });
  }
}
