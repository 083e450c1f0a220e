/**
 * The two records of a job that has moved, from feature level 14 on. They belong to the stream that
 * has the job, and exist exactly as long as its entry. Keys are shown from after the stream's id.
 *
 *     4 | 0 4 | 17 | id 16                    the first id, and then the name of the queue
 *     4 | 0 4 | 18 | digest 16 | first id 16  the present id; the digest is that of the name
 */
import { createHash } from "node:crypto";
import { type ByteRange, lengthOf, rangeOf, textOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { KeyRange, RecordView } from "../../1-store/records/record-store.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import type { Origin } from "../../2-commands/command/queue-operation.ts";
import type { EntryId } from "../../2-commands/command/stream-operation.ts";
import { type CollectionId, rangeWithPrefix } from "./element-key.ts";
import { ZERO_ID } from "./stream-id.ts";
import { NO_GROUP, partKey } from "./stream-key.ts";

type Found = Pick<RecordView, "find">;

const DIGEST_BYTES = 16;
const NO_ID = { revision: 0, ordinal: 0 };

/** The `queue` of a job that is in the queue to which it was added. */
export const OWN_QUEUE = "";

export function originKey(id: CollectionId, job: EntryId): ByteRange {
  return partKey(id, NO_GROUP, "origin", job);
}

export function allOrigins(id: CollectionId): KeyRange {
  return rangeWithPrefix(originKey(id, ""));
}

/** The name of a queue may be longer than the keys of an engine. */
export function presentIdKey(id: CollectionId, { queue, firstId }: Origin<ByteString>): ByteRange {
  const digest = createHash("sha256").update(queue, "latin1").digest();
  return partKey(id, NO_GROUP, "presentId", digest.toString("latin1", 0, DIGEST_BYTES) + firstId);
}

export function originToBytes({ queue, firstId }: Origin<ByteString>): ByteRange {
  return rangeOf(firstId + queue);
}

export function originIn(value: ByteRange): Origin<ByteString> {
  const text = textOf(value);
  return { queue: text.slice(ZERO_ID.length), firstId: text.slice(0, ZERO_ID.length) };
}

export function originOf(
  elements: Found,
  id: CollectionId,
  job: EntryId,
): Origin<ByteString> | undefined {
  const record = elements.find(originKey(id, job));
  return record && originIn(record.valueBytes);
}

export function presentIdOf(
  elements: Found,
  id: CollectionId,
  origin: Origin<ByteString>,
): EntryId | undefined {
  const record = elements.find(presentIdKey(id, origin));
  return record && textOf(record.valueBytes);
}

/** The size of both records, without the name of the queue. */
export const ORIGIN_BYTES: number = [
  originKey(NO_ID, ZERO_ID),
  presentIdKey(NO_ID, { queue: OWN_QUEUE, firstId: ZERO_ID }),
].reduce((sum, key) => sum + recordBytes(lengthOf(key), ZERO_ID.length), 0);
