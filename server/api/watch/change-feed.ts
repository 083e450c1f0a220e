/**
 * Tells a listener which keys have changed, of every type and in the order of their revisions. It
 * reads the history after each turn, so writes do no work for it. An idle listener costs nothing.
 *
 * Invariant: from `follow` until the listener is idle, it gets every change in those databases, or
 * `gap` in its place. Unread changes are pinned, so a compaction alone causes no gap.
 */

import {
  type ByteString,
  type ChangeScope,
  copyOf,
  DATABASES,
  type HeldChanges,
  type KvReader,
  type RecordChange,
  textOf,
  type VisitChange,
  weightOfKey,
} from "../../kv/index.ts";
import type { Step } from "../../platform/sliced-work.ts";
import { STALE } from "../../replica/outcome.ts";
import type { NodeGateway } from "../gateway.ts";
import { wholeAfter } from "./bookmark.ts";

export interface FeedParts {
  readonly gateway: Pick<NodeGateway, "onAdvance" | "read" | "reader">;
  readonly work: (step: Step) => void;
}

export interface ChangeListener<Item> {
  isIdle(): boolean;
  /** Returns what to keep of a change, if anything. It may be asked again for the same change. */
  pick(key: ByteString, change: RecordChange): Item | undefined;
  /** Is called within a granted read. */
  changed(items: readonly Item[]): void;
  /** Any key may have changed: a snapshot has replaced the history, or the state is hidden. */
  gap(): void;
  /** The size of a portion. The first one is read in the turn of its changes. */
  readonly changesMax?: number;
  readonly needsWholeRevisions?: boolean;
}

/** About as many as one turn applies, so that the feed keeps up. */
const CHANGES_MAX = 20_000;

export class ChangeFeed<Item> {
  /** The listener has got the changes up to this revision. */
  revision = 0;
  readonly #parts: FeedParts;
  readonly #listener: ChangeListener<Item>;
  readonly #databases = new Set<number>();
  /** Where the last portion has ended within the next revision. */
  #within: ChangeScope | undefined;
  #held: { readonly after: number; readonly changes: HeldChanges } | undefined;
  #isSubscribed = false;
  #isWorking = false;

  constructor(parts: FeedParts, listener: ChangeListener<Item>) {
    this.#parts = parts;
    this.#listener = listener;
  }

  /** Must be called before the listener adds keys, in the turn in which it has seen their state. */
  follow(databases: Iterable<number>): void {
    const { gateway } = this.#parts;
    if (!this.#isSubscribed) gateway.onAdvance(() => this.#advance());
    this.#isSubscribed = true;
    if (this.#listener.isIdle()) {
      this.#databases.clear();
      this.#moveTo(gateway.reader.revision);
      this.#hold();
    }
    for (const database of databases) this.#databases.add(database);
  }

  /** Tells the newest changes now, unless many earlier ones are being read. */
  catchUp(): void {
    if (!this.#isWorking) this.#advance();
  }

  #advance(): void {
    if (this.#step() || this.#isWorking) return;
    this.#isWorking = true;
    this.#parts.work(() => {
      this.#isWorking = !this.#step();
      return !this.#isWorking;
    });
  }

  /** Returns true if nothing more can be read now. */
  #step(): boolean {
    const { gateway } = this.#parts;
    const { reader } = gateway;
    let isDone = true;
    if (!this.#listener.isIdle() && reader.revision !== this.revision) {
      gateway.read(STALE, ({ kind }) => {
        if (kind === "granted") this.#read(reader);
        else this.#listener.gap();
        isDone = kind !== "granted" || this.revision === reader.revision;
      });
    }
    if (this.#listener.isIdle()) this.#release();
    else this.#hold();
    return isDone;
  }

  #read(reader: KvReader): void {
    const isCompacted = this.revision < reader.compactedRevision;
    const held = this.#held?.changes.isReadable === true ? this.#held.changes : undefined;
    if (isCompacted && held === undefined) {
      this.#moveTo(reader.compactedRevision);
      this.#listener.gap();
    }
    const source = this.revision < reader.compactedRevision ? held : undefined;
    const items = this.#portion(source ?? reader.withCollections, reader.revision);
    if (items.length > 0) this.#listener.changed(items);
  }

  /** Reads whole revisions of all databases, or a part of one large revision. */
  #portion(source: Pick<HeldChanges, "changesAfter">, newest: number): readonly Item[] {
    const { changesMax = CHANGES_MAX, needsWholeRevisions = false } = this.#listener;
    const { revision: from } = this;
    const resumed = this.#within;
    const found: { readonly revision: number; readonly item: Item }[] = [];
    let last = resumed === undefined ? newest : from + 1;
    let within: ChangeScope | undefined;
    for (const database of DATABASES) {
      if (!this.#databases.has(database) || database < (resumed?.database ?? 0)) continue;
      let left = changesMax;
      const visit: VisitChange = (change) => {
        const { key, revision } = change;
        if (left <= 0 && revision > from + 1) last = Math.min(last, revision - 1);
        if (revision > last) return false;
        const item = this.#listener.pick(textOf(key), change);
        if (item !== undefined) found.push({ revision, item });
        left -= weightOfKey(key);
        if (left > 0 || revision > from + 1 || needsWholeRevisions) return true;
        const { collection } = (change.kind === "put" ? change.record : change.previous) ?? {};
        within = { database, behind: copyOf(key), isBehindCollection: collection !== undefined };
        last = revision;
        return false;
      };
      source.changesAfter(from, visit, database === resumed?.database ? resumed : { database });
      if (within !== undefined) break;
    }
    this.#within = within;
    if (within === undefined) this.revision = last;
    const told = found.filter(({ revision }) => revision <= last);
    return told.sort((a, b) => a.revision - b.revision).map(({ item }) => item);
  }

  #moveTo(revision: number): void {
    this.revision = revision;
    this.#within = undefined;
  }

  /** An older pin serves as well, until it keeps versions that could be removed. */
  #hold(): void {
    const { reader } = this.#parts.gateway;
    const { revision } = this;
    if (revision < reader.compactedRevision) return;
    if (this.#held?.changes.isReadable === true && this.#held.after >= wholeAfter(reader)) return;
    this.#release();
    this.#held = { after: revision, changes: reader.holdChanges(revision, true) };
  }

  #release(): void {
    this.#held?.changes.release();
    this.#held = undefined;
  }
}
