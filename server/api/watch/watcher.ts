/**
 * One watch: a place in history, and a subscriber for the changes after it. There is no queue, so a
 * slow watcher costs no more than a fast one: it pauses until it can take more, and continues from
 * its place as long as the history goes back that far. Only a revision of which it has got a part,
 * or which its feed has skipped, is held for it.
 *
 * Invariant: the place only moves over changes that were examined for this watcher. Neither a
 * restored state nor a compaction moves it.
 */
import { assert } from "../../../raft/index.ts";
import type { KvReader, RecordChange } from "../../kv/index.ts";
import { progressed, stepsFor } from "../../platform/progress.ts";
import { Bookmark, wholeAfter } from "./bookmark.ts";
import { ChangeText } from "./change-text.ts";
import type { Feed } from "./feed.ts";
import { lengthOf, PART_LENGTH_MAX } from "./format.ts";
import { isOfInterest } from "./interest.ts";
import { Messages } from "./messages.ts";
import { SnapshotReading } from "./snapshot-reading.ts";
import type { Subscriber } from "./subscriber.ts";
import { textFor, wantsType } from "./wanted.ts";

export type Start =
  /** Begins with the changes after the current revision. */
  | { readonly kind: "now" }
  /** Begins with the existing records. */
  | { readonly kind: "snapshot" }
  /** Begins after a revision. If that is no longer kept, begins with a snapshot if requested. */
  | { readonly kind: "after"; readonly revision: number; readonly orSnapshot: boolean };

/** The state from which a watcher is served. */
export interface Present {
  /** Undefined while this node may not show its state. */
  readonly reader: KvReader | undefined;
  /** The feeds have all changes up to this revision. */
  readonly head: number;
  readonly hasLeader: boolean;
  readonly nowMs: number;
}

/** `done`: there are no changes now. `ended`: the watch is over. */
export type Served = "more" | "done" | "ended";

interface HistoryReading {
  readonly kind: "history";
  readonly place: Bookmark;
  readonly messages: Messages;
  /** The revision that the feed has skipped; 0 for none. */
  readonly skipped: number;
}

type Reading = HistoryReading | { readonly kind: "snapshot"; readonly snapshot: SnapshotReading };

interface WatcherParts {
  readonly nowMs: number;
  readonly drained: () => void;
  /** Whether the current state admits the caller. */
  readonly isAllowed: () => boolean;
}

/** A sign of life is sent after this time, because proxies close silent connections. */
export const SILENCE_MS = 9_000;

export class Watcher {
  readonly feed: Feed;
  readonly start: Start;
  readonly subscriber: Subscriber;
  /** The watcher waits for the current round of its feed. */
  isInRound = false;
  readonly #drained: () => void;
  readonly #isAllowed: () => boolean;
  #hasBegun = false;
  #isBlocked = false;
  #toldAtMs: number;
  /** All changes up to this revision were examined and sent. */
  #revision = 0;
  /** Undefined if the feed's tail has all further changes. */
  #reading: Reading | undefined;
  #isSynced = false;
  /** It goes on behind a revision that is still to come. */
  #isEarly = false;
  /** The revision of a wanted change whose value was dropped. The watch cannot go beyond it. */
  #droppedAt: number | undefined;

  constructor(
    feed: Feed,
    start: Start,
    subscriber: Subscriber,
    { nowMs, drained, isAllowed }: WatcherParts,
  ) {
    this.feed = feed;
    this.start = start;
    this.subscriber = subscriber;
    this.#toldAtMs = nowMs;
    this.#drained = drained;
    this.#isAllowed = isAllowed;
  }

  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** The subscriber cannot take more data now. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** The watcher builds its own messages, instead of sharing those of its feed. */
  get isCatchingUp(): boolean {
    return this.#reading !== undefined || this.feed.since > this.#revision;
  }

  /** The size of the changes that wait for the end of their message. */
  get collectedBytes(): number {
    return this.#reading?.kind === "history" ? this.#reading.messages.openLength : 0;
  }

  isSilentSince(timeMs: number): boolean {
    return !this.#isBlocked && this.#toldAtMs <= timeMs;
  }

  /** The subscriber must call this when it can take more data. */
  drained(): void {
    if (!this.#isBlocked) return;
    this.#isBlocked = false;
    this.#drained();
  }

  /** `revision` is that of the current state. */
  begin(revision: number): void {
    this.#hasBegun = true;
    if (this.start.kind === "snapshot") this.#beginSnapshot(revision);
    else this.#revision = this.start.kind === "now" ? revision : this.start.revision;
    // Elsewhere a watch names the first revision that it wants to see.
    this.#isEarly = this.#revision === revision + 1;
  }

  /** Gives up what is held for the watcher. */
  release(): void {
    if (this.#reading?.kind === "history") this.#reading.place.release();
  }

  /** Sends the next portion, or a sign of life after a long silence. */
  serve(present: Present): Served {
    // The subscriber may be in the middle of a message. `drained` gives the watcher another turn.
    if (this.#isBlocked) return "done";
    const { reader, nowMs } = present;
    const canRead = this.#hasBegun && reader !== undefined;
    if (canRead && !this.#isAllowed()) return "ended";
    const served = canRead ? this.#tellNext(reader, present.head, nowMs) : "done";
    if (this.isSilentSince(nowMs - SILENCE_MS)) this.#beat(present, canRead);
    return served;
  }

  /** Tells a watcher that has caught up the newest revision to resume from. Reads no state. */
  tellProgress({ head, hasLeader, nowMs }: Present): void {
    if (!this.#isSynced || this.#isBlocked || this.isCatchingUp || !this.#isAllowed()) return;
    this.#tellTail(head, nowMs);
    if (!this.#isBlocked) this.#told(this.subscriber.progress(this.#revision, hasLeader), nowMs);
  }

  #tellNext(reader: KvReader, head: number, nowMs: number): Served {
    if (this.#reading?.kind === "snapshot") {
      return this.#tellRecords(reader, this.#reading.snapshot, nowMs);
    }
    const isInTail = !this.isCatchingUp;
    const isHeld = this.#reading?.place.isIn(reader) === true;
    const isCompacted = !isInTail && !isHeld && this.#revision < reader.compactedRevision;
    const isTooOld = isCompacted || this.#droppedAt !== undefined;
    this.#isEarly &&= this.#revision > reader.revision;
    // A higher revision than the cluster's comes from before the cluster was created again.
    const isForeign = this.#revision > reader.revision + (this.#isEarly ? 1 : 0);
    if (isTooOld || isForeign) return this.#tellLoss(reader, nowMs);
    if (!isInTail) return this.#tellHistory(reader, nowMs);
    this.#tellTail(head, nowMs);
    if (this.#reading !== undefined) return "more";
    if (!this.#isBlocked) this.#sync(nowMs);
    return "done";
  }

  #tellTail(head: number, nowMs: number): void {
    const { messages, gap } = this.feed.after(this.#revision);
    this.#revision = gap?.revision ?? Math.max(this.#revision, head);
    // A long poll leaves with its answer, and releases only what it holds by then.
    if (gap !== undefined) this.#beginAt(gap);
    if (messages !== undefined) {
      this.#told(this.subscriber.changes(messages, this.#revision, false), nowMs);
    }
  }

  #beginAt(gap: Bookmark): void {
    const { revision } = gap;
    const messages = new Messages(this.feed.wanted.format);
    const place = gap.forkAt(revision);
    this.#reading = { kind: "history", place, messages, skipped: revision + 1 };
  }

  #sync(nowMs: number): void {
    if (this.#isSynced) return;
    this.#isSynced = true;
    this.#told(this.subscriber.synced(this.#revision), nowMs);
  }

  #tellHistory(reader: KvReader, nowMs: number): Served {
    const { wanted } = this.feed;
    this.#reading ??= {
      kind: "history",
      place: new Bookmark(this.#revision),
      messages: new Messages(wanted.format),
      skipped: 0,
    };
    const reading = this.#reading;
    assert(reading.kind === "history", "a snapshot is read to its end first");
    const { messages, place, skipped } = reading;
    const last = messages.isWithinRevision ? place.revision + 1 : Number.POSITIVE_INFINITY;
    const endsBefore = (changed: RecordChange): boolean => {
      if (changed.revision > last) return true;
      if (messages.openLength === 0) return false;
      const change = new ChangeText(changed);
      const isLong = Math.max(messages.openLength, change.valueLength) > PART_LENGTH_MAX;
      if (!isLong || !this.#wants(change)) return false;
      messages.endPart();
      return true;
    };
    place.readOn(reader, {
      // The hub asks the account only between messages, so a long value waits for the next one.
      endsBefore: messages.openLength > 0 || messages.isWithinRevision ? endsBefore : undefined,
      change: (changed) => {
        const change = new ChangeText(changed);
        if (!this.#wants(change)) return 0;
        if (change.isDropped) this.#droppedAt ??= change.revision;
        return this.#droppedAt === undefined ? messages.add(change, textFor(wanted, change)) : 0;
      },
      endRevision: () => {
        if (this.#droppedAt === undefined) messages.endRevision();
      },
    });
    const revision = this.#droppedAt === undefined ? place.revision : this.#droppedAt - 1;
    this.#revision = revision;
    if (!place.isWithinRevision && revision === reader.revision) this.#reading = undefined;
    const bytes = messages.take();
    if (messages.isWithinRevision || place.revision < skipped) place.keep(reader);
    else place.release();
    if (bytes !== undefined) {
      progressed(stepsFor(lengthOf(bytes)));
      const isPart = messages.isWithinRevision;
      this.#told(this.subscriber.changes(bytes, revision + (isPart ? 1 : 0), isPart), nowMs);
    }
    return "more";
  }

  #wants(change: ChangeText): boolean {
    const { wanted } = this.feed;
    return isOfInterest(wanted.interest, change.key) && wantsType(wanted, change);
  }

  /** The history does not continue from here. After a foreign revision, `reset` says enough. */
  #tellLoss(reader: KvReader, nowMs: number): Served {
    const { start, subscriber } = this;
    const goesOn = start.kind === "snapshot" || (start.kind === "after" && start.orSnapshot);
    if (!goesOn || this.#revision <= reader.revision) {
      const oldest = this.#droppedAt === undefined ? reader.compactedRevision : wholeAfter(reader);
      this.#told(subscriber.compacted(oldest, !goesOn), nowMs);
    }
    if (!goesOn) return "ended";
    this.#resetSnapshot(reader, nowMs);
    return "more";
  }

  #resetSnapshot(reader: KvReader, nowMs: number): void {
    this.#told(this.subscriber.reset(), nowMs);
    this.#beginSnapshot(reader.revision);
  }

  #beginSnapshot(revision: number): void {
    this.release();
    this.#isSynced = false;
    this.#droppedAt = undefined;
    const snapshot = new SnapshotReading(this.feed.wanted, revision);
    this.#reading = { kind: "snapshot", snapshot };
  }

  #tellRecords(reader: KvReader, snapshot: SnapshotReading, nowMs: number): Served {
    const portion = snapshot.next(reader);
    if (portion === "compacted") {
      this.#resetSnapshot(reader, nowMs);
    } else if (portion === "end") {
      this.#reading = undefined;
      this.#revision = snapshot.revision;
      this.#sync(nowMs);
    } else {
      progressed(stepsFor(lengthOf(portion)));
      this.#told(this.subscriber.records(portion), nowMs);
    }
    return "more";
  }

  /** Also moves the revision to resume from, if there is one. */
  #beat({ hasLeader, nowMs }: Present, canRead: boolean): void {
    const isLevel = canRead && this.#isSynced && this.#reading === undefined;
    const takesMore = isLevel
      ? this.subscriber.progress(this.#revision, hasLeader)
      : this.subscriber.idle();
    this.#told(takesMore, nowMs);
  }

  #told(takesMore: boolean, nowMs: number): void {
    this.#toldAtMs = nowMs;
    if (!takesMore) this.#isBlocked = true;
  }
}
