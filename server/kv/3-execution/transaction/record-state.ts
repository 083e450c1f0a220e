/** The records of the state, and the data derived from them. */
import type { HashSum } from "../../1-store/hashes/hash-sum.ts";
import type { LoadedStore, OpenStore } from "../../1-store/records/record-store.ts";
import { type Collections, openKeys } from "../collections/collections.ts";
import { Book } from "../coordination/book.ts";
import { LeaseTable } from "../coordination/lease-table.ts";
import type { Deadlines } from "../expiry/deadlines.ts";
import { SystemSpace } from "../system/system-space.ts";

export interface RecordState {
  readonly records: LoadedStore;
  readonly collections: Collections;
  readonly deadlines: Deadlines;
  readonly leases: LeaseTable;
  readonly book: Book;
  readonly system: SystemSpace;
}

/** Returns a state without records. `sum` covers them together with other items. */
export function emptyRecords(sum: HashSum, open: OpenStore): RecordState {
  const system = new SystemSpace(sum);
  const leases = new LeaseTable(sum);
  const book = new Book(sum);
  return { ...openKeys(open, sum), leases, book, system };
}
