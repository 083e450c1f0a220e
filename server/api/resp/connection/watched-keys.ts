/**
 * The keys of WATCH. The log executes an EXEC if its history shows no change of them since their
 * revisions, but other clients can make that history short. So the node follows the changes of
 * watched keys, and moves the revisions forward while there is none.
 *
 * Invariant: a revision only moves over changes that the feed has shown. Keys that are no longer
 * followed keep their revisions, so the log still decides rightly.
 */

import { type ByteString, databaseOf } from "../../../kv/index.ts";
import type { MemoryAccount } from "../../../platform/memory-account.ts";
import { TextMap, TextSet } from "../../../platform/text-map.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import { ChangeFeed, type FeedParts } from "../../watch/index.ts";
import { UNSEEN, type Watched } from "../action.ts";
import type { Reply } from "../wire/reply.ts";

interface TableParts extends FeedParts {
  readonly memory: Pick<MemoryAccount, "count">;
}

interface Change {
  readonly key: ByteString;
  readonly revision: number;
}

/** The memory for one key of one connection in the table. */
const ENTRY_BYTES = 200;

/** The followed keys of all connections of a node. */
export class WatchTable {
  readonly parts: TableParts;
  readonly feed: ChangeFeed<Change>;
  readonly #byKey = new TextMap<Set<WatchedKeys>>();

  constructor(parts: TableParts) {
    this.parts = parts;
    this.feed = new ChangeFeed(parts, {
      isIdle: () => this.#byKey.size === 0,
      pick: (key, { revision }) => (this.#byKey.has(key) ? { key, revision } : undefined),
      changed: (changes) => {
        for (const { key, revision } of changes) this.#changed(key, revision);
      },
      gap: () => {
        for (const key of this.#byKey.keys()) this.#changed(key, Number.POSITIVE_INFINITY);
      },
    });
  }

  add(watched: WatchedKeys, keys: readonly ByteString[]): void {
    this.feed.follow(keys.map(databaseOf));
    for (const key of keys) this.#byKey.set(key, (this.#byKey.get(key) ?? new Set()).add(watched));
    this.parts.memory.count("redis-commands", keys.length * ENTRY_BYTES);
  }

  remove(watched: WatchedKeys): void {
    let count = 0;
    for (const key of watched.revisions.keys()) {
      const all = this.#byKey.get(key);
      if (all?.delete(watched) === true) count += 1;
      if (all?.size === 0) this.#byKey.delete(key);
    }
    this.parts.memory.count("redis-commands", -count * ENTRY_BYTES);
  }

  #changed(key: ByteString, revision: number): void {
    for (const watched of this.#byKey.get(key) ?? []) {
      if (revision > (watched.revisions.get(key) ?? UNSEEN)) watched.release();
    }
  }
}

/** The watched keys of one EXEC. */
export class WatchedKeys implements Watched {
  readonly revisions = new TextMap<number>();
  /** Undefined once a key may have changed, or the keys are not needed any more. */
  #table: WatchTable | undefined;
  /** The EXEC has failed, although no change is known. */
  #isInDoubt = false;

  constructor(table: WatchTable | undefined) {
    this.#table = table;
  }

  /** WATCH is executed. A key that is watched already keeps its revision. */
  see(keys: readonly ByteString[], revision: number): void {
    const { revisions } = this;
    const added = [...new TextSet(keys)].filter((key) => revisions.get(key) === UNSEEN);
    for (const key of added) revisions.set(key, revision);
    const table = this.#table;
    table?.add(this, added);
    if (table !== undefined && table.feed.revision > revision) this.release();
  }

  release(): void {
    this.#table?.remove(this);
    this.#table = undefined;
  }

  renew(): void {
    this.#table?.feed.catchUp();
    const newest = this.#table?.feed.revision ?? 0;
    for (const [key, revision] of this.revisions) {
      if (revision === UNSEEN) this.release();
      else if (revision < newest) this.revisions.set(key, newest);
    }
  }

  abort(reply: Reply): void {
    this.#table?.feed.catchUp();
    this.#isInDoubt = this.#table !== undefined;
    if (!this.#isInDoubt) reply.noList();
  }

  settle(reply: Reply, done: (isAnswered: boolean) => void): void {
    const end = (isRepeated: boolean): void => {
      if (this.#isInDoubt && !isRepeated) reply.noList();
      this.#isInDoubt = false;
      if (!isRepeated) this.release();
      done(!isRepeated);
    };
    if (this.#isInDoubt) this.#findCause(end);
    else end(false);
  }

  /** A compaction may have overtaken the EXEC on its way to the log. */
  #findCause(done: (isOnlyCompacted: boolean) => void): void {
    if (this.#table === undefined) {
      done(false);
      return;
    }
    const { feed, parts } = this.#table;
    parts.gateway.read(READ_OF_NO_KEYS, ({ kind }) => {
      const { revision, compactedRevision } = parts.gateway.reader;
      const isCompacted = [...this.revisions.values()].some((one) => one < compactedRevision);
      if (kind !== "granted" || !isCompacted) return done(false);
      parts.work(() => {
        feed.catchUp();
        if (this.#table !== undefined && feed.revision < revision) return false;
        done(this.#table !== undefined);
        return true;
      });
    });
  }
}
