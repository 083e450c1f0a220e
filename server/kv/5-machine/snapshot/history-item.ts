/**
 * An item of the history section: the change of one key by one revision.
 *
 *     0 (1) | item of the keys section
 *     1 (1) | key length 2, key | numbers | count 4 | offset 4 and length 4 of each edit | bytes
 *     cause of a deletion (1) | key length 2, key | revision 8 | time 8 | principal 8
 *
 * From level 8 on, a large value is written as edits of the previous version, if that is possible.
 * The edits depend on the bytes alone, and not on the pieces that a replica shares.
 */

import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { FieldReader } from "../../1-store/bytes/bytes.ts";
import { SnapshotFormatError } from "../../1-store/errors.ts";
import type { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { addRecord } from "../../1-store/hashes/state-hash.ts";
import { changedLeaves, type LeafSearch } from "../../1-store/pieces/piece-tree.ts";
import { editedValue, inPieces, PiecedValue } from "../../1-store/pieces/pieced-value.ts";
import { isLarge } from "../../1-store/records/large-value.ts";
import { deletionCauseOf, deletionCode, readNumbers } from "../../1-store/records/record-codec.ts";
import type {
  LoadedStore,
  RecordChange,
  StoredRecord,
} from "../../1-store/records/record-store.ts";
import type { ItemWriter } from "./item-writer.ts";
import { readKeyItem, writeKeyAndNumbers, writeKeyItem } from "./snapshot-format.ts";

const PUT = 0;
const EDITS = 1;

export function writeChange(writer: ItemWriter, change: RecordChange): void {
  if (change.kind === "put") {
    const { record, previous } = change;
    if (writer.hasEdits && previous !== undefined && isEditOf(previous, record)) {
      writeEdits(writer, record, previous);
      return;
    }
    writer.u8(PUT);
    writeKeyItem(writer, record);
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

/** No edit shortens a value. */
function isEditOf(previous: StoredRecord, record: StoredRecord): boolean {
  const { valueBytes } = previous;
  if (!isLarge(valueBytes) || previous.isDropped === true || record.isDropped === true)
    return false;
  return lengthOf(record.valueBytes) >= lengthOf(valueBytes);
}

function writeEdits(writer: ItemWriter, record: StoredRecord, previous: StoredRecord): void {
  const changed = changedLeaves(
    inPieces(record.valueBytes).root,
    inPieces(previous.valueBytes).root,
  );
  writer.u8(EDITS);
  writeKeyAndNumbers(writer, record);
  writer.leaves = withPlacesWritten(writer, changed);
}

function* withPlacesWritten(writer: ItemWriter, search: LeafSearch): LeafSearch {
  const changed = yield* search;
  writer.u32(changed.length);
  for (const { start, node } of changed) {
    writer.u32(start);
    writer.u32(node.length);
  }
  return changed;
}

function replayEdits(reader: FieldReader, records: LoadedStore): void {
  const key = reader.range(reader.u16());
  const numbers = readNumbers(reader);
  checkOrder(numbers.revision, records);
  let value = records.find(key)?.valueBytes;
  if (!(value instanceof PiecedValue)) throw new SnapshotFormatError("an edit has no large value");
  const edits: { readonly offset: number; readonly length: number }[] = [];
  for (let left = reader.u32(); left > 0; left -= 1) {
    edits.push({ offset: reader.u32(), length: reader.u32() });
  }
  for (const { offset, length } of edits) {
    if (offset > lengthOf(value)) throw new SnapshotFormatError("an edit is beyond its value");
    value = editedValue(value, { offset, bytes: reader.range(length) });
  }
  records.replay(key, value, numbers);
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
export function replayChange(reader: FieldReader, records: LoadedStore, hasPieces: boolean): void {
  const code = reader.u8();
  if (code === EDITS && hasPieces) {
    replayEdits(reader, records);
    return;
  }
  if (code === PUT) {
    const { key, numbers, value } = readKeyItem(reader, hasPieces);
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
