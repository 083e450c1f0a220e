/**
 * An item of the history section: the change of one key by one revision.
 *
 *     0 (1) | item of the keys section
 *     cause of a deletion (1) | key length 2, key | revision 8 | time 8 | principal 8
 */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { FieldReader, FieldWriter } from "../../1-store/bytes/bytes.ts";
import { SnapshotFormatError } from "../../1-store/errors.ts";
import type { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { addRecord } from "../../1-store/hashes/state-hash.ts";
import { deletionCauseOf, deletionCode } from "../../1-store/records/record-codec.ts";
import type { LoadedStore, RecordChange } from "../../1-store/records/record-store.ts";
import { readKeyItem, writeKeyItem } from "./snapshot-format.ts";

const PUT = 0;

export function writeChange(writer: FieldWriter, change: RecordChange): void {
  if (change.kind === "put") {
    writer.u8(PUT);
    writeKeyItem(writer, change.record);
    return;
  }
  const { key, revision, time, principal } = change;
  writer.u8(deletionCode(change.cause));
  writer.u16(key.to - key.from);
  writer.range(key);
  writer.uint(revision);
  writer.uint(time);
  writer.uint(principal);
}

/**
 * Updates the hash from the records at `first` to those at the end of history. Records that were
 * both written and replaced in between are skipped, because they would be added and subtracted.
 */
export function hashChange(
  sum: HashSum,
  change: RecordChange,
  first: number,
  isFinal: boolean,
): void {
  if (change.previous !== undefined && change.previous.revision <= first) {
    addRecord(sum, change.previous, -1);
  }
  if (change.kind === "put" && isFinal) addRecord(sum, change.record);
}

/** Reads one item of the history section, and applies its change to `records`. */
export function replayChange(reader: FieldReader, records: LoadedStore): void {
  const code = reader.u8();
  if (code === PUT) {
    const { key, numbers, value } = readKeyItem(reader);
    checkOrder(numbers.revision, records);
    records.replay(key, value, numbers);
    return;
  }
  const cause = deletionCauseOf(code);
  if (cause === undefined) throw new SnapshotFormatError(`a deletion has the cause ${code}`);
  const key: ByteRange = reader.range(reader.u16());
  const revision = reader.uint();
  checkOrder(revision, records);
  if (records.find(key) === undefined) throw new SnapshotFormatError("an absent key is deleted");
  records.remove(key, revision, { cause, time: reader.uint(), principal: reader.uint() });
}

function checkOrder(revision: number, records: LoadedStore): void {
  const isLater = revision >= records.revision && revision > records.compactedRevision;
  if (!isLater) throw new SnapshotFormatError("changes are not in the order of their revisions");
}
