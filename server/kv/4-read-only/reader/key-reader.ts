/** The reader for protocols that support collections: it shows keys of every type. */

import { keyRangeOf, passingRangeOf, textOf } from "../../1-store/bytes/byte-range.ts";
import { databaseOf } from "../../1-store/records/database.ts";
import type { VisitChange } from "../../1-store/records/record-store.ts";
import { isKnownUnchanged } from "../../1-store/records/unchanged.ts";
import { viewsOf } from "../../3-execution/collections/all-stores.ts";
import type { KeyStores } from "../../3-execution/collections/collections.ts";
import { MergedKeys, visitAllChanges } from "../../3-execution/collections/merged-keys.ts";
import type { Expiring } from "../../3-execution/expiry/deadlines.ts";
import { viewOfQueue } from "../../3-execution/queues/limited-view.ts";
import { KeyView } from "./key-view.ts";
import { PausableReader } from "./pausable-reader.ts";
import { drawKey } from "./random-key.ts";
import type { KeyReader, PinnedReader } from "./reader.ts";
import { readerOf } from "./revision-reader.ts";

interface Present extends KeyStores {
  readonly expiring: Expiring;
}

/** `present` returns the current stores, which change when a snapshot is installed. */
export function keyReader(present: () => Present): KeyReader {
  const merged = (): MergedKeys => {
    const { records, collections } = present();
    return new MergedKeys(records, collections.heads);
  };
  return {
    get keyCount() {
      const { records, collections } = present();
      return records.size + collections.size;
    },
    get expiring() {
      const { expiring, collections } = present();
      return bothOf(expiring, collections.deadlines);
    },
    ...readerOf(merged),
    get: (key, part) => merged().get(passingRangeOf(key), part),
    randomKey: (database, share) => drawKey(present(), merged(), database, share),
    countCollections: ({ start, end, revision, limit }) => {
      let count = 0;
      const { heads } = present().collections;
      const then = revision >= heads.revision ? heads : heads.at(revision);
      then.scan(keyRangeOf(start, end), () => {
        count += 1;
        return count < limit;
      });
      return count;
    },
    countChangedCollections: ({ start, end, revision, limit }) => {
      const { heads } = present().collections;
      let count = 0;
      const visit: VisitChange = (change) => {
        if (change.revision !== revision) return false;
        const key = textOf(change.key);
        if (key >= start && (end === undefined || key < end)) count += 1;
        return count < limit;
      };
      const after = Math.max(revision - 1, heads.compactedRevision);
      heads.changesAfter(after, visit, { database: databaseOf(start) });
      return count;
    },
    pin: () => pinned(present()),
    changesAfter: (revision, visit, scope) => {
      const { records, collections } = present();
      const { heads } = collections;
      const ofHeads: typeof heads.changesAfter = (after, ...rest) =>
        heads.changesAfter(Math.max(after, heads.compactedRevision), ...rest);
      visitAllChanges({ records, heads: { changesAfter: ofHeads } }, revision, visit, scope);
    },
    pausable: (limits) => new PausableReader(present, limits),
    view: () => new KeyView(viewsOf(present()), present().collections.pausedMs),
    queue: (key, now) => {
      const { collections } = present();
      const head = collections.headOf(passingRangeOf(key));
      return head?.stream && viewOfQueue(collections, head, now);
    },
    get queueIndex() {
      return present().collections.queues;
    },
    searchQueues: (headsMax) => {
      const { queues, heads } = present().collections;
      queues.search(heads, headsMax);
    },
    isUnchanged: (start, end, revision) => {
      const { records, collections } = present();
      if (revision < records.compactedRevision) return false;
      const range = keyRangeOf(start, end);
      return [records, collections.heads].every((store) =>
        isKnownUnchanged(store, range, revision),
      );
    },
  };
}

function pinned({ records, collections }: KeyStores): PinnedReader {
  const { revision } = records;
  const values = records.hold(revision);
  const heads = collections.heads.hold(revision);
  const merged = new MergedKeys(values, heads);
  const release = (): void => {
    values.release();
    heads.release();
  };
  return { revision, ...readerOf(() => merged), release };
}

function bothOf(one: Expiring, other: Expiring): Expiring {
  const next = Math.min(one.next ?? Infinity, other.next ?? Infinity);
  return {
    next: Number.isFinite(next) ? next : undefined,
    countIn: (database) => one.countIn(database) + other.countIn(database),
  };
}
