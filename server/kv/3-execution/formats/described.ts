/** Describes a key without its value or its elements. */
import type { KvRecord } from "../../1-store/records/record.ts";
import type { StoredRecord } from "../../1-store/records/record-store.ts";
import { headIn } from "./head.ts";

/** `head` is the same as `record` if the key holds a collection, and otherwise undefined. */
export function describe(record: StoredRecord, head: StoredRecord | undefined): KvRecord {
  const { type, revision, createRevision, version, lease, expiresAt, time, principal } = record;
  const value = "";
  if (head === undefined)
    return { value, type, revision, createRevision, version, lease, expiresAt, time, principal };
  const { kind, length } = headIn(head.valueBytes);
  const collection = { kind, length };
  return {
    value,
    collection,
    type,
    revision,
    createRevision,
    version,
    lease,
    expiresAt,
    time,
    principal,
  };
}
