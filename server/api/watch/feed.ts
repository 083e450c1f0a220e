/**
 * The messages for all watchers with the same query. A feed keeps the newest ones, encoded once,
 * until all watchers have them: its tail. Watchers that are further behind read the history.
 *
 * Watchers are served in rounds. Changes during a round wait for the next one, so with more
 * watchers each write to a socket contains more changes.
 */
import type { ChangeText } from "./change-text.ts";
import { joinSmall, lengthOf } from "./format.ts";
import { Messages } from "./messages.ts";
import { textFor, type Wanted } from "./wanted.ts";
import type { Watcher } from "./watcher.ts";

interface Message {
  readonly revision: number;
  readonly bytes: readonly Buffer[];
}

export class Feed {
  readonly wanted: Wanted;
  readonly watchers = new Set<Watcher>();
  /** The number of watchers to serve in this round. */
  waiting = 0;
  /** The tail has all relevant changes after this revision. */
  #since: number;
  #tail: Message[] = [];
  #roundRevision = 0;
  readonly #messages: Messages;
  /** The last change, since a key may match several parts of a query. */
  #latest: ChangeText | undefined;
  /** The data for the last watcher, because the next one usually needs the same. */
  #joined: { readonly after: number; readonly bytes: readonly Buffer[] | undefined } | undefined;

  constructor(wanted: Wanted, revision: number) {
    this.wanted = wanted;
    this.#since = revision;
    this.#messages = new Messages(wanted.format);
  }

  get since(): number {
    return this.#since;
  }

  /** Whether there are changes for another round. */
  get hasNews(): boolean {
    return (this.#tail.at(-1)?.revision ?? 0) > this.#roundRevision;
  }

  /** Returns the length of the encoded change. */
  add(change: ChangeText): number {
    // Watchers of a feed that began in the middle of a revision read that one from history.
    if (change.revision <= this.#since || change === this.#latest) return 0;
    this.#latest = change;
    const text = textFor(this.wanted, change);
    return text === undefined ? 0 : this.#messages.add(change, text);
  }

  /** Returns by how many bytes the tail has grown. */
  endRevision(revision: number): number {
    this.#latest = undefined;
    this.#messages.endRevision();
    const bytes = this.#messages.take();
    if (bytes === undefined) return 0;
    this.#tail.push({ revision, bytes });
    this.#joined = undefined;
    return lengthOf(bytes);
  }

  beginRound(): void {
    this.#roundRevision = this.#tail.at(-1)?.revision ?? this.#roundRevision;
  }

  /**
   * All watchers have the data of this round, or are too slow and will read the history. Returns by
   * how many bytes the tail has shrunk.
   */
  endRound(): number {
    const left = this.#tail.findIndex(({ revision }) => revision > this.#roundRevision);
    return this.#forget(left === -1 ? this.#tail.length : left);
  }

  /** Returns all messages after `revision`, which must not be below `since`. */
  after(revision: number): readonly Buffer[] | undefined {
    if (this.#joined?.after !== revision) {
      const first = this.#tail.findIndex((message) => message.revision > revision);
      const wanted = first === -1 ? [] : this.#tail.slice(first).map(({ bytes }) => bytes);
      const bytes = wanted.length > 1 ? joinSmall(wanted.flat()) : wanted[0];
      this.#joined = { after: revision, bytes };
    }
    return this.#joined?.bytes;
  }

  /** The history was replaced by a later one. Returns by how many bytes the tail has shrunk. */
  restart(revision: number): number {
    this.#messages.endRevision();
    this.#messages.take();
    const byteCount = this.#forget(this.#tail.length);
    this.#since = revision;
    return byteCount;
  }

  #forget(count: number): number {
    let byteCount = 0;
    for (const { revision, bytes } of this.#tail.splice(0, count)) {
      this.#since = revision;
      byteCount += lengthOf(bytes);
    }
    this.#joined = undefined;
    return byteCount;
  }
}
