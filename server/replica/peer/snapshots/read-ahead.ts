/**
 * Reads the next bytes of a snapshot while the last ones are on their way. Otherwise each piece
 * would wait for a further pass of the sender's busy event loop.
 */
import type { SnapshotSource } from "../../../../storage/index.ts";

type Source = Pick<SnapshotSource, "byteLength" | "read">;
type Done = Parameters<Source["read"]>[1];

interface Read {
  readonly at: number;
  outcome?: Parameters<Done>;
  ended?: () => void;
}

export class ReadAhead {
  readonly #source: Source;
  #last: Read | undefined;
  /** The bytes that were returned last. A small piece uses only a part of them. */
  #held: { readonly at: number; readonly bytes: Uint8Array } | undefined;

  constructor(source: Source) {
    this.#source = source;
  }

  /** Like the source's own. The next call must wait for `done`, which may be called at once. */
  read(at: number, done: Done): void {
    const held = this.#held;
    if (held !== undefined && at > held.at && at < held.at + held.bytes.length) {
      done(undefined, held.bytes.subarray(at - held.at));
      return;
    }
    const last = this.#last;
    if (last === undefined || (last.outcome !== undefined && last.at !== at)) {
      this.#begin(at);
      this.read(at, done);
    } else if (last.outcome === undefined) last.ended = () => this.read(at, done);
    else {
      const [error, bytes] = last.outcome;
      this.#held = bytes && { at, bytes };
      const next = at + (bytes?.length ?? Number.POSITIVE_INFINITY);
      if (next < this.#source.byteLength) this.#begin(next);
      done(error, bytes);
    }
  }

  #begin(at: number): void {
    const read: Read = { at };
    this.#last = read;
    this.#source.read(at, (...outcome) => {
      read.outcome = outcome;
      read.ended?.();
    });
  }
}
