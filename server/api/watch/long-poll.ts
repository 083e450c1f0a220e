/**
 * A watch that ends with its first changes, or after some time without any, for clients that cannot
 * read a stream. The answer contains the revision to continue from.
 */
import { assert } from "../../../raft/index.ts";
import { buffersOf, type Chunk, type Format, lengthOf } from "./format.ts";
import type { Subscriber } from "./subscriber.ts";
import type { Start } from "./watcher.ts";

/** `no-room`: the next piece is not there yet. Returns whether all pieces came. */
type Pieces = Generator<Buffer | "no-room", boolean>;

export type Polled =
  /** `events` are the items of a JSON list; none if there were no changes up to `revision`. */
  | { readonly kind: "events"; readonly events: readonly Chunk[]; readonly revision: number }
  /** The same for a revision that is too large to be held. The watch must go on to its end. */
  | { readonly kind: "parts"; readonly pieces: Pieces; readonly revision: number }
  | { readonly kind: "compacted"; readonly oldestRevision: number }
  /** This node could not answer. */
  | { readonly kind: "nothing" };

export const POLL_FORMAT: Format = {
  name: "poll",
  before: () => "",
  after: ",",
  rewrite: (json) => json,
};

export interface PollParts {
  readonly start: Start;
  /** An answer that grows beyond this size begins before its revision is complete. */
  readonly bytesMax: number;
  /** Returns whether the answer may grow to this size. */
  readonly reserve: (bytes: number) => boolean;
  /** May be called several times; only the first call counts. */
  readonly answer: (polled: Polled) => void;
  /** Asks for the next part of a revision. */
  readonly drained: () => void;
}

export class LongPoll implements Subscriber {
  readonly unsentBytes = 0;
  readonly #parts: PollParts;
  #messages: readonly Chunk[] = [];
  #bytes = 0;
  /** There were no changes up to this revision. */
  #revision: number | undefined;
  /** Undefined until the answer begins in the middle of a revision. */
  #rest: "coming" | "here" | "lost" | undefined;

  constructor(parts: PollParts) {
    this.#parts = parts;
    if (parts.start.kind === "after") this.#revision = parts.start.revision;
  }

  changes(messages: readonly Chunk[], revision: number, isPart: boolean): boolean {
    const { bytesMax, reserve, answer } = this.#parts;
    this.#messages = this.#messages.concat(isPart ? messages : withoutLastComma(messages));
    if (this.#rest !== undefined) {
      if (!isPart && this.#rest === "coming") this.#rest = "here";
      return false;
    }
    this.#bytes += lengthOf(messages);
    if (!reserve(this.#bytes)) return false;
    if (!isPart) answer({ kind: "events", events: this.#messages, revision });
    else if (this.#bytes <= bytesMax) return true;
    else {
      this.#rest = "coming";
      answer({ kind: "parts", pieces: this.#pieces(), revision });
    }
    return false;
  }

  *#pieces(): Pieces {
    for (;;) {
      const messages = this.#messages;
      this.#messages = [];
      yield* buffersOf(messages);
      if (this.#messages.length > 0) continue;
      if (this.#rest !== "coming") return this.#rest === "here";
      this.#parts.drained();
      yield "no-room";
    }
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
    this.#parts.answer({ kind: "compacted", oldestRevision });
    return false;
  }

  reset(): boolean {
    return true;
  }

  /** There were no changes in time, or none will follow. */
  end(): void {
    if (this.#rest === "coming") this.#rest = "lost";
    const revision = this.#revision;
    if (revision === undefined) this.#parts.answer({ kind: "nothing" });
    else this.#parts.answer({ kind: "events", events: [], revision });
  }
}

function withoutLastComma(messages: readonly Chunk[]): readonly Chunk[] {
  const last = messages.at(-1);
  assert(Buffer.isBuffer(last), "messages end with text");
  return messages.with(-1, last.subarray(0, -POLL_FORMAT.after.length));
}
