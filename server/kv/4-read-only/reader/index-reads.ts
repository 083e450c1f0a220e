/** Queries of an index. Elements have no history, so only the newest state can be read. */
import { assert } from "../../../../raft/index.ts";
import { passingRangeOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { KeyedRecord, RecordView } from "../../1-store/records/record-store.ts";
import type { OpenIndex } from "../../3-execution/indexes/open-index.ts";
import type { EntryRange } from "../../3-execution/indexes/tuple.ts";

/** An index as the protocols may use it. It is only valid during this turn. */
export type IndexView = Readonly<
  Pick<OpenIndex, "count" | "definition" | "entriesIn" | "keyOf" | "name" | "prefix" | "progress">
>;

export interface IndexQuery extends EntryRange {
  readonly reverse: boolean;
  readonly limit: number;
  /** The page ends with the item that reaches this size. */
  readonly bytesMax: number;
}

export interface IndexPage {
  readonly items: readonly KeyedRecord[];
  /** The size of the items' keys and values. */
  readonly bytes: number;
  /** The entry of the last item, if more items follow. */
  readonly last: ByteString | undefined;
}

export function indexPage(records: RecordView, index: IndexView, query: IndexQuery): IndexPage {
  const { limit, reverse, bytesMax } = query;
  const entries = index.entriesIn(query, limit + 1, reverse);
  const items: KeyedRecord[] = [];
  let bytes = 0;
  for (const entry of entries) {
    if (items.length === limit || bytes >= bytesMax) break;
    const key = index.keyOf(entry);
    const record = records.find(passingRangeOf(key))?.copy();
    assert(record !== undefined, "each entry of an index has its item");
    items.push({ key, record });
    bytes += key.length + record.value.length;
  }
  const last = entries.length > items.length ? entries[items.length - 1] : undefined;
  return { items, bytes, last };
}
