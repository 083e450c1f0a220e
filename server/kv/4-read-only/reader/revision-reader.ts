/** The records of one revision for protocols, as copies that can be kept. */
import { keyRangeOf, passingRangeOf } from "../../1-store/bytes/byte-range.ts";
import type { RecordStore, RecordView } from "../../1-store/records/record-store.ts";
import { countPage, listPage } from "./list-page.ts";
import type { PinnedReader, RevisionReader } from "./reader.ts";

export function revisionReader(records: RecordStore, revision: number): RevisionReader {
  const view = records.at(revision);
  return {
    revision,
    ...readerOf(() => view),
    countByChanges: (start, end) => view.countByChanges?.(keyRangeOf(start, end)),
    pin: () => pinnedReader(records, revision),
  };
}

export function pinnedReader(records: RecordStore, revision: number): PinnedReader {
  const held = records.hold(revision);
  return { revision, ...readerOf(() => held), release: () => held.release() };
}

/** `view` is called again for each read. */
export function readerOf(
  view: () => Pick<RecordView, "count" | "find" | "scan">,
): Omit<RevisionReader, "pin" | "revision"> {
  return {
    get: (key) => view().find(passingRangeOf(key))?.copy(),
    list: (query) => listPage(view(), query),
    count: (query) => countPage(view(), query),
    countKeys: (start, end) => view().count(keyRangeOf(start, end)),
  };
}
