/**
 * All watches of the port. Those that know everything up to now get new changes together. One that
 * began in the past, or whose client reads slowly, reads the history by itself until it has caught
 * up. So no event waits in a queue, and none is lost.
 *
 * A revision is one message, so all its events are in memory together. Large ones wait in the
 * history until the account of memory has room, and only one watch at a time encodes them there.
 *
 * Invariant: no event of a watch follows a header with its revision or a later one, except within
 * the fragments of one revision. Clients resume behind the header, so they would skip that event.
 * So a stream is told of its progress only when none of its watches is behind.
 */
import type { Clock, Timer } from "../../../../raft/index.ts";
import type { KvReader } from "../../../kv/index.ts";
import type { MemoryAccount } from "../../../platform/memory-account.ts";
import { isOver, STALE } from "../../../replica/outcome.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import type { NodeGateway } from "../../gateway.ts";
import { Bookmark, InterestIndex, isOfInterest, type Place, readOn } from "../../watch/index.ts";
import { PROGRESS_MS, SMALL_BYTES } from "../limits.ts";
import { STOPPED } from "../status.ts";
import { Change } from "./event.ts";
import { SharedMessage } from "./shared-message.ts";
import type { Watch } from "./watch.ts";
import type { WatchStream } from "./watch-stream.ts";

export interface WatchHubParts {
  readonly gateway: Pick<NodeGateway, "reader" | "read" | "onAdvance" | "doLongWork">;
  readonly clock: Pick<Clock, "every" | "after">;
  /** Calls a step repeatedly, between other work, until it returns true. */
  readonly work: { add(step: () => boolean): void };
  readonly memory: MemoryAccount;
  readonly progressMs?: number | undefined;
}

/** The delay before the next attempt after the node refused a read. */
const RETRY_MS = 250;
const NO_ROOM_PAUSE_MS = 20;
/** How many watches read the history in one step. */
const READING_PER_STEP = 4;

export class EtcdWatchHub {
  readonly messages = new SharedMessage();
  readonly #parts: WatchHubParts;
  /** Watches that know all changes up to `#place`. */
  readonly #level = new InterestIndex<Watch>();
  readonly #watches = new Set<Watch>();
  /** Watches that read the history, and can take more, in the order of their turns. */
  readonly #reading = new Map<Watch, Place>();
  /** Watches with events of the revision at which the last portion ended. */
  readonly #touched = new Set<Watch>();
  readonly #waitingForProgress = new Map<WatchStream, number>();
  readonly #place = new Bookmark();
  /** Watches that have collected a part of a large revision. */
  readonly #large = new Set<Watch>();
  /** The size of the events that the watches in `#touched` share of their open revision. */
  #openBytes = 0;
  #awaitsRoom = false;
  #isWorking = false;
  #awaitsLongWork = false;
  #timer: Timer | undefined;

  constructor(parts: WatchHubParts) {
    this.#parts = parts;
    parts.gateway.onAdvance(this.#advanced);
  }

  get size(): number {
    return this.#watches.size;
  }

  /** The watch gets its first event later than this returns. */
  join(watch: Watch): void {
    const { reader } = this.#parts.gateway;
    if (this.#watches.size === 0) {
      this.#place.moveToEnd(reader);
      const { clock, progressMs = PROGRESS_MS } = this.#parts;
      this.#timer = clock.every(progressMs, () => this.#tellQuiet());
    }
    this.#watches.add(watch);
    if (watch.next > reader.revision) this.#level.add(watch.wishes.interest, watch);
    else this.#fallBehind(watch);
    this.#wake();
  }

  leave(watch: Watch): void {
    if (!this.#watches.delete(watch)) return;
    this.#level.remove(watch.wishes.interest, watch);
    this.#reading.delete(watch);
    this.#touched.delete(watch);
    this.#large.delete(watch);
    watch.stream.behind.delete(watch);
    if (this.#watches.size > 0) return;
    this.#timer?.cancel();
    this.#place.release();
  }

  /** The client of this stream can take more. */
  drained(stream: WatchStream): void {
    for (const watch of stream.behind) this.#readFrom(watch);
    this.#wake();
  }

  /** Tells the stream how far it is, once that is at least as far as the cluster is now. */
  askProgress(stream: WatchStream): void {
    const { gateway } = this.#parts;
    gateway.read(READ_OF_NO_KEYS, () => {
      this.#waitingForProgress.set(stream, gateway.reader.revision);
      this.#wake();
    });
  }

  closed(stream: WatchStream): void {
    this.#waitingForProgress.delete(stream);
  }

  // ---- The work ---------------------------------------------------------------------------------

  /**
   * The first changes leave with the turn that made them, behind its answers. If they waited until
   * the next pass of the event loop, they would also wait for the requests that it reads.
   */
  readonly #advanced = (): void => {
    if (this.#isWorking || this.#watches.size === 0) return;
    this.#isWorking = true;
    queueMicrotask(() => {
      this.#isWorking = false;
      if (this.#step()) this.#wake();
    });
  };

  readonly #wake = (): void => {
    if (this.#isWorking || this.#watches.size === 0) return;
    this.#isWorking = true;
    this.#parts.work.add(() => {
      this.#isWorking = this.#step();
      return !this.#isWorking;
    });
  };

  /**
   * Returns true if there is more work. A revision is one message, whose encoding cannot pause. So
   * the rest of a large one is long work.
   */
  #step(): boolean {
    if (this.#awaitsLongWork) return false;
    if (!this.#hasLarge) return this.#stepOnce();
    this.#awaitsLongWork = true;
    this.#parts.gateway.doLongWork(() => {
      while (this.#stepOnce() && this.#hasLarge);
      this.#awaitsLongWork = false;
      this.#wake();
    });
    return !this.#awaitsLongWork;
  }

  get #hasLarge(): boolean {
    for (const watch of this.#large) if (!watch.isLarge) this.#large.delete(watch);
    return this.#large.size > 0;
  }

  #add(watch: Watch, change: Change): number {
    const bytes = watch.add(change);
    if (watch.isLarge) this.#large.add(watch);
    return bytes;
  }

  #stepOnce(): boolean {
    const { gateway, clock } = this.#parts;
    let hasMore = false;
    gateway.read(STALE, (outcome) => {
      if (outcome.kind === "granted") {
        const { reader } = gateway;
        hasMore = this.#advance(reader) || this.#readHistory(reader);
        if (!hasMore) this.#tellProgress();
      } else if (isOver(outcome)) {
        for (const watch of [...this.#watches]) watch.stream.end(STOPPED);
      } else {
        clock.after(RETRY_MS, this.#wake);
      }
    });
    this.messages.forget();
    return hasMore;
  }

  /** Passes on the next portion of changes. Returns true if there are more. */
  #advance(reader: KvReader): boolean {
    if (!this.#place.isIn(reader)) {
      this.#restart(reader);
      return true;
    }
    if (this.#place.revision === reader.revision) return false;
    if (!this.#place.isWithinRevision) this.#openBytes = 0;
    this.#place.readOn(reader, {
      change: (changed) => {
        const change = new Change(changed);
        let bytes = 0;
        let sharedBytes = 0;
        this.#level.match(change.key, (watch) => {
          if (!watch.wants(change)) return;
          const eventBytes = change.bytesWith(watch.wishes.previous);
          if (
            this.#fits(this.#openBytes, eventBytes) &&
            watch.stream.canHold(watch.openBytes + eventBytes) &&
            this.#hasRoom(this.#openBytes + eventBytes)
          ) {
            sharedBytes = Math.max(sharedBytes, eventBytes);
            bytes += this.#add(watch, change);
            this.#touched.add(watch);
          } else this.#fallBehind(watch, change.revision);
        });
        this.#openBytes += sharedBytes;
        return bytes;
      },
      endRevision: () => {
        this.#openBytes = 0;
        for (const watch of this.#touched) watch.endRevision();
      },
    });
    for (const watch of this.#touched) this.#deliver(watch);
    if (!this.#place.isWithinRevision) this.#touched.clear();
    return this.#place.revision < reader.revision;
  }

  #deliver(watch: Watch): void {
    if (!watch.hasEvents) return;
    if (watch.stream.isFull || !this.#hasRoom(watch.eventBytes)) {
      this.#fallBehind(watch);
      return;
    }
    watch.stream.tell(watch, watch.take());
  }

  /** Whether a message that watches share may grow by another event. */
  #fits(openBytes: number, eventBytes: number): boolean {
    return openBytes === 0 || openBytes + eventBytes <= this.#parts.memory.limits.bytes;
  }

  #hasRoom(bytes = Number.POSITIVE_INFINITY): boolean {
    return bytes <= SMALL_BYTES || this.#parts.memory.hasSpareRoom("etcd-buffers");
  }

  /** The state was replaced, so each watch looks for what it lacks. */
  #restart(reader: KvReader): void {
    const known = this.#place.revision;
    this.#place.moveToEnd(reader);
    this.#touched.clear();
    for (const watch of this.#watches) {
      if (watch.stream.behind.has(watch)) continue;
      watch.drop();
      watch.next = Math.max(watch.next, known + 1);
      if (watch.next <= reader.revision) this.#fallBehind(watch);
    }
  }

  // ---- Watches that are behind ------------------------------------------------------------------

  #fallBehind(watch: Watch, revision?: number): void {
    this.#level.remove(watch.wishes.interest, watch);
    this.#touched.delete(watch);
    watch.drop(revision);
    watch.stream.behind.add(watch);
    this.#readFrom(watch);
  }

  #readFrom(watch: Watch): void {
    if (watch.stream.isFull || this.#reading.has(watch)) return;
    this.#reading.set(watch, { revision: watch.next - 1 });
  }

  /** Returns true if there is more to read. */
  #readHistory(reader: KvReader): boolean {
    for (let left = READING_PER_STEP; left > 0; left -= 1) {
      const [watch, from] = this.#reading.entries().next().value ?? [];
      if (watch === undefined || from === undefined) return false;
      if (watch.openBytes <= SMALL_BYTES && !this.#hasRoom()) {
        this.#awaitRoom();
        return false;
      }
      const place = this.#readSome(reader, watch, from);
      // A watch stays the first one until it has sent the large revision that it collects.
      if (place === undefined || watch.openBytes <= SMALL_BYTES) this.#reading.delete(watch);
      if (place !== undefined) this.#reading.set(watch, place);
    }
    return this.#reading.size > 0;
  }

  #awaitRoom(): void {
    if (this.#awaitsRoom) return;
    this.#awaitsRoom = true;
    this.#parts.clock.after(NO_ROOM_PAUSE_MS, () => {
      this.#awaitsRoom = false;
      this.#wake();
    });
  }

  /** Returns the place from which the watch goes on reading, if it does. */
  #readSome(reader: KvReader, watch: Watch, from: Place): Place | undefined {
    if (from.revision + 1 < reader.keptFrom) {
      watch.stream.compacted(watch, reader.keptFrom);
      return undefined;
    }
    const { interest, previous } = watch.wishes;
    /** Set if a revision cannot be sent: a new watch must begin here or later. */
    let oldest: number | undefined;
    const open = from.revision + 1;
    const place = readOn(reader, from, {
      endsBefore: watch.begun === undefined ? undefined : ({ revision }) => revision > open,
      change: (changed) => {
        const change = new Change(changed);
        const isWanted = isOfInterest(interest, change.key) && watch.wants(change);
        if (oldest !== undefined || !isWanted) return 0;
        if (change.lacksValue(previous)) oldest = reader.droppedRevision + 1;
        else if (watch.stream.canHold(watch.openBytes + change.bytesWith(previous))) {
          return this.#add(watch, change);
        } else oldest = change.revision + 1;
        return 0;
      },
      endRevision: () => {
        if (oldest === undefined) watch.endRevision();
      },
    });
    const isAtEnd = place.behind === undefined && place.revision >= reader.revision;
    const known = isAtEnd && oldest === undefined ? reader.revision : undefined;
    if (watch.hasEvents) watch.stream.tell(watch, watch.take(), known);
    if (oldest !== undefined) watch.stream.compacted(watch, oldest);
    // The account may also have shed the connection.
    if (!this.#watches.has(watch)) return undefined;
    watch.next = Math.max(watch.next, place.revision + 1);
    const events = watch.isLarge ? watch.takeOpen() : [];
    if (events.length > 0) watch.stream.prepare(watch, events, place.revision + 1);
    if (!isAtEnd) {
      if (!watch.stream.isFull) return place;
      watch.drop();
      return undefined;
    }
    watch.stream.behind.delete(watch);
    this.#level.add(interest, watch);
    return undefined;
  }

  // ---- Progress ---------------------------------------------------------------------------------

  #tellProgress(): void {
    const { revision } = this.#place;
    for (const [stream, wanted] of this.#waitingForProgress) {
      if (revision < wanted || !stream.isLevelAt(revision)) continue;
      this.#waitingForProgress.delete(stream);
      stream.tellProgress(revision);
    }
  }

  #tellQuiet(): void {
    for (const watch of this.#watches) {
      if (!watch.wishes.progress) continue;
      if (watch.isQuiet) this.#tellPlace(watch);
      watch.isQuiet = true;
    }
  }

  /**
   * The node stops, so each watch will resume elsewhere after the revision that it has last heard.
   * A program may not expect an empty message, so only a watch that is near compaction gets one.
   */
  tellLastProgress(): void {
    const middle = (this.#parts.gateway.reader.compactedRevision + this.#place.revision) / 2;
    for (const watch of this.#watches) {
      const wanted = watch.wishes.progress ? this.#place.revision : middle;
      if (watch.toldRevision < wanted) this.#tellPlace(watch);
    }
  }

  #tellPlace(watch: Watch): void {
    const { revision } = this.#place;
    const isLevel = !watch.stream.behind.has(watch) && watch.next <= revision + 1;
    if (isLevel) watch.stream.tell(watch, [], revision);
  }
}
