/** The formats of the records in results. */
import { list, type PortableFormat, STRING, struct, UINT } from "../format.ts";
import type { KvRecord } from "../store/record.ts";
import { readRecord, writeRecord } from "../store/record-codec.ts";
import type { KeyedRecord } from "../store/record-store.ts";

export const RECORD: PortableFormat<KvRecord> = { write: writeRecord, read: readRecord };

const ITEM: PortableFormat<KeyedRecord> = struct({ key: STRING, record: RECORD });

export const ITEMS = list(UINT, ITEM);
