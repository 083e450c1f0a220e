/**
 * The messages for all watchers with the same query. A feed keeps the newest ones, encoded once,
 * until all watchers have them: its tail. Watchers that are further behind read the history.
 *
 * Watchers are served in rounds. Changes during a round wait for the next one, so with more
 * watchers each write to a socket contains more changes.
 *
 * A feed skips a revision for which there is no room, or whose large value no watcher could take
 * now. The tail then has a gap, from which each watcher reads the history at its own pace.
 */
import { LARGE_VALUE_BYTES } from "../../kv/index.ts";
import type { Bookmark } from "./bookmark.ts";
import type { ChangeText } from "./change-text.ts";
import { type Chunk, joinSmall, lengthOf } from "./format.ts";
import { Messages } from "./messages.ts";
import { textFor, type Wanted, wantsType } from "./wanted.ts";
import type { Watcher } from "./watcher.ts";

interface Message {
  readonly revision: number;
  readonly bytes: readonly Chunk[];
  /** Set if the revision was skipped: the place before it, which holds its changes. */
  readonly gap?: Bookmark;
}

/** The messages after a revision, up to the first gap. */
interface News {
  readonly after: number;
  readonly messages: readonly Chunk[] | undefined;
  readonly gap: Bookmark | undefined;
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
  #messages: Messages;
  #isSkipping = false;
  /** The last change, since a key may match several parts of a query. */
  #latest: ChangeText | undefined;
  /** The data for the last watcher, because the next one usually needs the same. */
  #joined: News | undefined;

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
  add(change: ChangeText, hasRoom: boolean): number {
    // Watchers of a feed that began in the middle of a revision read that one from history.
    if (change.revision <= this.#since || change === this.#latest) return 0;
    this.#latest = change;
    if (this.#isSkipping || !wantsType(this.wanted, change)) return 0;
    if (hasRoom && (change.valueLength <= LARGE_VALUE_BYTES || this.#hasReadyWatcher)) {
      return this.#messages.add(change, textFor(this.wanted, change));
    }
    this.#isSkipping = true;
    this.#messages = new Messages(this.wanted.format);
    return 0;
  }

  get #hasReadyWatcher(): boolean {
    for (const watcher of this.watchers) {
      if (!watcher.isBlocked && !watcher.isCatchingUp) return true;
    }
    return false;
  }

  /** `place` is the hub's. Returns by how many bytes the tail has grown. */
  endRevision(revision: number, place: Bookmark): number {
    this.#latest = undefined;
    this.#messages.endRevision();
    const bytes = this.#messages.take();
    if (bytes !== undefined) this.#tail.push({ revision, bytes });
    else if (!this.#isSkipping) return 0;
    else this.#tail.push({ revision, bytes: [], gap: place.forkAt(revision - 1) });
    this.#isSkipping = false;
    this.#joined = undefined;
    return lengthOf(bytes ?? []);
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

  /** `revision` must not be below `since`. */
  after(revision: number): News {
    if (this.#joined?.after !== revision) {
      const first = this.#tail.findIndex((message) => message.revision > revision);
      const rest = first === -1 ? [] : this.#tail.slice(first);
      const gapAt = rest.findIndex(({ gap }) => gap !== undefined);
      const wanted = (gapAt === -1 ? rest : rest.slice(0, gapAt)).map(({ bytes }) => bytes);
      const messages = wanted.length > 1 ? joinSmall(wanted.flat()) : wanted[0];
      this.#joined = { after: revision, messages, gap: rest[gapAt]?.gap };
    }
    return this.#joined;
  }

  /** The history was replaced by a later one. Returns by how many bytes the tail has shrunk. */
  restart(revision: number): number {
    this.#messages = new Messages(this.wanted.format);
    this.#isSkipping = false;
    const byteCount = this.#forget(this.#tail.length);
    this.#since = revision;
    return byteCount;
  }

  #forget(count: number): number {
    let byteCount = 0;
    for (const { revision, bytes, gap } of this.#tail.splice(0, count)) {
      gap?.release();
      this.#since = revision;
      byteCount += lengthOf(bytes);
    }
    this.#joined = undefined;
    return byteCount;
  }
}
