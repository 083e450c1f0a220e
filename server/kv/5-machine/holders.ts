/**
 * Tracks the snapshots and readers that pin an old state, whose versions then cannot be removed. A
 * reader is aborted if it pins too much history. A snapshot is not aborted for that reason.
 */

import { ChangeHolder, type HeldChanges } from "../1-store/records/held-changes.ts";
import type { RecordStore } from "../1-store/records/record-store.ts";
import { historyOf } from "../3-execution/collections/all-stores.ts";
import type { KeyStores } from "../3-execution/collections/collections.ts";
import { visitAllChanges } from "../3-execution/collections/merged-keys.ts";
import type { Hold } from "../4-read-only/reader/key-view.ts";
import type { HistoryWindow } from "./history-window.ts";
import { BackupCapture, type BackupRoom } from "./snapshot/backup-capture.ts";
import type { SnapshotCapture } from "./snapshot/snapshot-capture.ts";
import type { KvStateCapture } from "./snapshot/state-capture.ts";

export class Holders {
  /** Exports and large reads that are being written. */
  readonly captures = new Set<Hold>();
  readonly snapshots = new Set<SnapshotCapture>();
  readonly #backups = new Set<BackupCapture>();
  /** Changes that are about to be read. */
  readonly #changes = new Set<ChangeHolder>();
  /** The most history that one long entry has added, capped by the history that is still kept. */
  #longBytes = 0;
  readonly #window: HistoryWindow;

  constructor(window: HistoryWindow) {
    this.#window = window;
  }

  get isSnapshotBehind(): boolean {
    for (const snapshot of this.snapshots) if (snapshot.isBehind) return true;
    return false;
  }

  get isShortOfMemory(): boolean {
    for (const snapshot of this.snapshots) if (snapshot.isShortOfMemory) return true;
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

  /** `capture` pins the state, and calls its argument when the state is released. */
  holdBackup(
    stores: KeyStores,
    room: BackupRoom,
    capture: (onRelease: () => void) => KvStateCapture,
  ): BackupCapture {
    const held = capture(() => this.#backups.delete(backup));
    const { heldRevision } = held;
    const { records, collections } = stores;
    const oldBytes = historyOf(stores).historyBytes + (records.replacedPieces?.total ?? 0);
    const backup: BackupCapture = new BackupCapture(held, {
      stateBytes: records.recordBytes + collections.recordBytes + oldBytes,
      ...room,
      pinsMoreThan: (bytes) =>
        this.#backups.has(backup) && heldRevision < this.#oldestStateWithin(stores, bytes),
    });
    this.#backups.add(backup);
    return backup;
  }

  /** Aborts the readers of compacted revisions or dropped values that overrun the limits. */
  tick(stores: KeyStores, pinnedBytesMax: () => number): void {
    for (const snapshot of this.snapshots) snapshot.tick();
    const readers = this.captures.size + this.#backups.size + this.#changes.size;
    // While a snapshot pins the old versions, aborting other readers would free nothing.
    if (this.snapshots.size > 0 || readers === 0) return;
    this.#longBytes = Math.min(this.#longBytes, historyOf(stores).historyBytes);
    // The old versions that a backup pins must not count against the other readers.
    let bytesMax = pinnedBytesMax();
    for (const backup of this.#backups) bytesMax = Math.max(bytesMax, backup.pinnedBytesMax);
    const oldest = this.#oldestWithin(stores, bytesMax);
    for (const held of this.#changes) if (held.heldRevision < oldest) held.release();
    const oldestState = this.#oldestStateWithin(stores, bytesMax);
    for (const capture of this.captures) if (capture.heldRevision < oldestState) capture.giveUp();
    for (const backup of this.#backups) backup.giveUpIfOverrun();
  }

  /** Returns the oldest revision that can be held without pinning more than `bytes`. */
  #oldestWithin(stores: KeyStores, bytes: number): number {
    const { records } = stores;
    const { compactedRevision, historyBytes, revisionBefore } = historyOf(stores);
    if (this.#window.oldValueBytes(records) > bytes) {
      return Math.max(compactedRevision, records.droppedRevision ?? 0);
    }
    // One revision may exceed the limit on history by itself, and must still be readable.
    const allowedBytes = bytes + this.#longBytes;
    if (historyBytes <= allowedBytes) return 0;
    // The excess may be what an earlier holder has left, which is only trimmed gradually.
    return Math.min(compactedRevision, revisionBefore(allowedBytes));
  }

  /** The same for a holder of elements, too, whose old versions belong to no revision. */
  #oldestStateWithin(stores: KeyStores, bytes: number): number {
    const isOverrun = stores.collections.elements.historyBytes > bytes;
    return isOverrun ? Number.POSITIVE_INFINITY : this.#oldestWithin(stores, bytes);
  }
}
