/** The formats of the records in results. */
import { list, type PortableFormat, STRING, struct, UINT } from "../../1-store/bytes/format.ts";
import type { KvRecord } from "../../1-store/records/record.ts";
import { readRecord, writeRecord } from "../../1-store/records/record-codec.ts";
import type { KeyedRecord } from "../../1-store/records/record-store.ts";

export const RECORD: PortableFormat<KvRecord> = { write: writeRecord, read: readRecord };

const ITEM: PortableFormat<KeyedRecord> = struct({ key: STRING, record: RECORD });

export const ITEMS = list(UINT, ITEM);
