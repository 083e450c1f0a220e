/** Functions that act on the stores of values, heads and elements together. */

import { addLanes, type Lanes } from "../../1-store/hashes/hash-sum.ts";
import type {
  HeldView,
  LoadedStore,
  RecordStore,
  RecordView,
} from "../../1-store/records/record-store.ts";
import type { Collections, KeyStores } from "./collections.ts";

/** The history of values and heads, seen as one. */
export type History = Pick<
  RecordStore,
  "compactedRevision" | "historyBytes" | "revision" | "revisionBefore"
>;

export function historyOf({ records, collections: { heads } }: KeyStores): History {
  const { revision, compactedRevision } = records;
  const historyBytes = records.historyBytes + heads.historyBytes;
  return {
    revision,
    compactedRevision,
    historyBytes,
    // Each store keeps a share of `bytes` in proportion to the size of its history.
    revisionBefore: (bytes) => {
      const part = bytes / Math.max(1, historyBytes);
      const ofHeads =
        heads.historyBytes === 0 ? 0 : heads.revisionBefore(heads.historyBytes * part);
      return Math.max(records.revisionBefore(records.historyBytes * part), ofHeads);
    },
  };
}

/**
 * Estimates the size of the old versions in all stores. For a store that does not count them by
 * themselves, that is the size of its history without its current records.
 */
export function oldBytesOf({ records, collections }: KeyStores): number {
  const of = (store: RecordStore): number =>
    (store.oldBytes ?? store.historyBytes - store.recordBytes) + (store.replacedPieces?.total ?? 0);
  return of(records) + of(collections.heads) + of(collections.elements);
}

/** See `LoadedStore.setFilling`. */
export function setAllFilling(
  { records, collections }: { readonly records: LoadedStore; readonly collections: Collections },
  isFilling: boolean,
): void {
  records.setFilling?.(isFilling);
  collections.heads.setFilling?.(isFilling);
}

/** Makes older revisions unreadable. */
export function compactAll({ records, collections }: KeyStores, revision: number): void {
  records.compact(revision);
  collections.compact(revision);
}

/** The values, the heads of collections and their elements, at one moment. */
export type Views<View = RecordView> = Readonly<Record<"elements" | "heads" | "records", View>>;

export function viewsOf({ records, collections: { heads, elements } }: KeyStores): Views {
  return { records, heads, elements };
}

/** The records of a snapshot. With history: those of the compacted revision, and later changes. */
export interface HeldRecords extends Views<HeldView> {
  readonly elementCount: number;
  /** The hash of records that stay in an engine's file, but are part of the state. */
  readonly elsewhere?: Lanes | undefined;
}

/** Holds the records at `revision`, with the changes since then, and the present elements. */
export function holdAll(
  { records, collections }: KeyStores,
  revision = records.revision,
): HeldRecords {
  const { heads, elements } = collections;
  return {
    records: records.hold(revision),
    heads: heads.hold(revision),
    elements: elements.hold(elements.revision),
    elementCount: elements.size,
  };
}

export function releaseAll({ records, heads, elements }: Views<HeldView>): void {
  for (const view of [records, heads, elements]) view.release();
}

/** For a state whose records are stored elsewhere. */
const NO_RECORDS: HeldView = {
  revision: Number.POSITIVE_INFINITY,
  find: () => undefined,
  scan: () => {},
  count: () => 0,
  changesBetween: () => {},
  release: () => {},
};

/**
 * Writes data that is only in memory to an engine. Returns a stand-in for the records, which has
 * only their hash, since they stay in the engine or in an image.
 */
export function keepAll(
  { records, collections }: KeyStores,
  hasCollections: boolean,
): HeldRecords | undefined {
  const lanes = records.noteNumbers?.();
  if (lanes === undefined) return undefined;
  const { heads, elements } = collections;
  const others = hasCollections ? [heads.noteNumbers?.(), elements.noteNumbers?.()] : [];
  const elsewhere = others.reduce(addLanes, lanes);
  const nothing = { records: NO_RECORDS, heads: NO_RECORDS, elements: NO_RECORDS };
  return { ...nothing, elementCount: 0, elsewhere };
}

/** Called when other stores replace these. Held revisions stay readable until they are released. */
export function closeAll({ records, collections }: KeyStores): void {
  records.close();
  collections.heads.close();
  collections.elements.close();
}
