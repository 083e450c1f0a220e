/**
 * Tracks the snapshots and readers that pin an old state, whose versions then cannot be removed. A
 * reader is aborted if it pins too much history. A snapshot is not aborted for that reason.
 */

import { ChangeHolder, type HeldChanges } from "../1-store/records/held-changes.ts";
import type { RecordStore } from "../1-store/records/record-store.ts";
import { type History, historyOf } from "../3-execution/collections/all-stores.ts";
import type { KeyStores } from "../3-execution/collections/collections.ts";
import { visitAllChanges } from "../3-execution/collections/merged-keys.ts";
import type { Hold } from "../4-read-only/reader/key-view.ts";
import type { HistoryWindow } from "./history-window.ts";
import type { SnapshotCapture } from "./snapshot/snapshot-capture.ts";

export class Holders {
  /** Backups, exports and large reads that are being written. */
  readonly captures = new Set<Hold>();
  readonly snapshots = new Set<SnapshotCapture>();
  /** Changes that are about to be read. */
  readonly #changes = new Set<ChangeHolder>();
  /** The most history that one long entry has added, capped by the history that is still kept. */
  #longBytes = 0;

  get isSnapshotBehind(): boolean {
    for (const snapshot of this.snapshots) if (snapshot.isBehind) return true;
    return false;
  }

  longEntryAdded(historyBytes: number): void {
    this.#longBytes = Math.max(this.#longBytes, historyBytes);
  }

  holdChanges(stores: KeyStores, after: number, withCollections = false): HeldChanges {
    const records = this.#hold(stores.records, after);
    if (!withCollections) return records;
    const { heads: store } = stores.collections;
    const heads = this.#hold(store, Math.max(after, store.compactedRevision));
    const count = (): number => (stores.records.databaseCount ?? 0) + (store.databaseCount ?? 0);
    const heldCount = count();
    return {
      get isReadable() {
        return records.isReadable && heads.isReadable && count() === heldCount;
      },
      changesAfter: (...asked) => visitAllChanges({ records, heads }, ...asked),
      release: () => {
        records.release();
        heads.release();
      },
    };
  }

  #hold(records: RecordStore, after: number): HeldChanges {
    const held: ChangeHolder = new ChangeHolder(records, after, () => this.#changes.delete(held));
    this.#changes.add(held);
    return held;
  }

  releaseChanges(): void {
    for (const held of this.#changes) held.release();
  }

  /** Aborts the readers of compacted revisions or dropped values that overrun the limits. */
  tick(stores: KeyStores, isOverrun: (history: History) => boolean, window: HistoryWindow): void {
    for (const snapshot of this.snapshots) snapshot.tick();
    // While a snapshot pins the old versions, aborting other readers would free nothing.
    if (this.snapshots.size > 0 || this.captures.size + this.#changes.size === 0) return;
    // One revision may exceed the limit on history by itself, and must still be readable.
    const history = historyOf(stores);
    this.#longBytes = Math.min(this.#longBytes, history.historyBytes);
    const historyBytes = history.historyBytes - this.#longBytes;
    const isKeysOverrun = isOverrun({ ...history, historyBytes });
    const { records } = stores;
    const isValuesOverrun = isOverrun({ ...history, historyBytes: window.oldValueBytes(records) });
    const oldest = Math.max(
      isKeysOverrun || isValuesOverrun ? history.compactedRevision : 0,
      isValuesOverrun ? (records.droppedRevision ?? 0) : 0,
    );
    for (const held of this.#changes) if (held.heldRevision < oldest) held.release();
    const isElementsOverrun = isOverrun(stores.collections.elements);
    for (const capture of this.captures) {
      if (capture.heldRevision < oldest || isElementsOverrun) capture.giveUp();
    }
  }
}
