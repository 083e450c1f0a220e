/**
 * All watches of the port. Those that know everything up to now get new changes together. One that
 * began in the past, or whose client reads slowly, reads the history by itself until it has caught
 * up. So no event waits in a queue, and none is lost.
 *
 * Invariant: a stream is told of its progress only when none of its watches is behind, so that no
 * event follows with an earlier revision.
 */
import type { Clock, Timer } from "../../../../raft/index.ts";
import type { KvReader } from "../../../kv/index.ts";
import type { ReadOutcome, ReadRequest } from "../../../replica/outcome.ts";
import type { NodeGateway } from "../../gateway.ts";
import { Bookmark, InterestIndex, isOfInterest, type Place, readOn } from "../../watch/index.ts";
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
}

const HERE: ReadRequest = { consistency: "stale", minRevision: 0, forward: true };
const PRESENT: ReadRequest = { consistency: "linearizable", minRevision: 0, forward: true };
/** A quiet watch is told of its progress this often, if its client asked for it. */
const PROGRESS_MS = 60_000;
/** The delay before the next attempt after the node refused a read. */
const RETRY_MS = 250;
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
      this.#timer = this.#parts.clock.every(PROGRESS_MS, () => this.#tellQuiet());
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
    gateway.read(PRESENT, () => {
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
    gateway.read(HERE, (outcome) => {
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
    this.#place.readOn(reader, {
      change: (changed) => {
        const change = new Change(changed);
        let bytes = 0;
        this.#level.match(change.key, (watch) => {
          bytes += this.#add(watch, change);
          this.#touched.add(watch);
        });
        return bytes;
      },
      endRevision: () => {
        for (const watch of this.#touched) watch.endRevision();
      },
    });
    for (const watch of this.#touched) this.#deliver(watch);
    if (!this.#place.isWithinRevision) this.#touched.clear();
    return this.#place.revision < reader.revision;
  }

  #deliver(watch: Watch): void {
    if (!watch.hasEvents) return;
    if (watch.stream.isFull) {
      this.#touched.delete(watch);
      this.#fallBehind(watch);
      return;
    }
    const events = watch.take();
    watch.stream.tell(watch, events, events.at(-1)?.kv?.mod_revision ?? 0);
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

  #fallBehind(watch: Watch): void {
    this.#level.remove(watch.wishes.interest, watch);
    watch.drop();
    watch.stream.behind.add(watch);
    this.#readFrom(watch);
  }

  #readFrom(watch: Watch): void {
    if (watch.stream.isFull || this.#reading.has(watch)) return;
    this.#reading.set(watch, { revision: watch.next - 1 });
  }

  /** Returns true if there is more to read. */
  #readHistory(reader: KvReader): boolean {
    let left = READING_PER_STEP;
    for (const [watch, place] of this.#reading) {
      if (left === 0) return true;
      left -= 1;
      this.#reading.delete(watch);
      if (place.revision + 1 < reader.keptFrom) {
        watch.stream.compacted(watch, reader.keptFrom);
      } else {
        this.#readSome(reader, watch, place);
      }
    }
    return this.#reading.size > 0;
  }

  #readSome(reader: KvReader, watch: Watch, from: Place): void {
    const { interest, previous } = watch.wishes;
    let lacksValue = false;
    const place = readOn(reader, from, {
      change: (changed) => {
        const change = new Change(changed);
        if (lacksValue || !isOfInterest(interest, change.key)) return 0;
        lacksValue = change.lacksValue(previous) && watch.wants(change);
        return lacksValue ? 0 : this.#add(watch, change);
      },
      endRevision: () => {
        if (!lacksValue) watch.endRevision();
      },
    });
    if (watch.hasEvents) watch.stream.tell(watch, watch.take(), reader.revision);
    if (lacksValue) {
      watch.stream.compacted(watch, reader.droppedRevision + 1);
      return;
    }
    watch.next = Math.max(watch.next, place.revision + 1);
    if (place.behind !== undefined || place.revision < reader.revision) {
      if (watch.stream.isFull) watch.drop();
      else this.#reading.set(watch, place);
      return;
    }
    watch.stream.behind.delete(watch);
    this.#level.add(interest, watch);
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

/** Whether this node will not serve reads again. */
function isOver(outcome: ReadOutcome): boolean {
  if (outcome.kind === "granted") return false;
  return outcome.reason === "fenced" || outcome.reason === "stopping";
}
