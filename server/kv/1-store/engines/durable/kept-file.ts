/**
 * The list beside an engine's file (see durable-engine.ts), in the chunks of a state file:
 *
 *     kind 1 | ...
 *     1: the mark of the engine that it belongs to, which is also in that engine
 *     2: bytes of the state beside the engine
 *     3: changes: key length 2, value length 4 (all ones for a deletion), key, value
 */
import {
  type Identity,
  readStateFileSync,
  type SnapshotDescription,
  type StateFile,
  saveStateFile,
} from "../../../../../storage/index.ts";
import { wholeOf } from "../../bytes/byte-range.ts";
import { asBuffer, FieldWriter } from "../../bytes/bytes.ts";
import { bytesOf, type Change, DELETED } from "./layer.ts";

const MARK = 1;
const STATE = 2;
const CHANGES = 3;
/** Large, because each chunk waits for a turn of the loop. */
const CHUNK_BYTES = 1024 * 1024;
const FIRST_BUFFER_BYTES = 16 * 1024;
/** A few milliseconds, unless the list must hurry. Longer steps would delay an election. */
const CHANGES_PER_CHUNK = 2_000;
/** Each portion that a start reads costs a flush. */
const PORTION_BYTES = 2 * 1024 * 1024;
const CHANGE_HEADER_BYTES = 6;
const IS_DELETED = 0xffffffff;

export interface Kept {
  readonly description: SnapshotDescription;
  readonly mark: string;
  readonly state: readonly Uint8Array[];
}

/** Returns undefined if there is no intact list. */
export function readKept(file: StateFile): Kept | undefined {
  let mark = "";
  const state: Uint8Array[] = [];
  const description = readStateFileSync(file, (chunk) => {
    if (chunk[0] === CHANGES) return;
    // Copies the bytes, because the reader reuses its buffer.
    const bytes = Buffer.from(chunk.subarray(1));
    if (chunk[0] === MARK) mark = bytes.toString("latin1");
    else state.push(bytes);
  });
  return description === undefined ? undefined : { description, mark, state };
}

/** Reads the changes of an intact list in portions, because they may not fit into memory. */
export function readChanges(file: StateFile, take: (changes: readonly Change[]) => void): void {
  const changes: Change[] = [];
  let byteCount = 0;
  const description = readStateFileSync(file, (chunk) => {
    if (chunk[0] !== CHANGES) return;
    for (const change of changesIn(Buffer.from(chunk.subarray(1)))) changes.push(change);
    byteCount += chunk.length;
    if (byteCount < PORTION_BYTES) return;
    take(changes.splice(0));
    byteCount = 0;
  });
  if (description === undefined) throw new Error("its list of changes is damaged");
  take(changes);
}

export interface Keeping {
  readonly description: SnapshotDescription;
  readonly mark: string;
  readonly state: IterableIterator<Uint8Array>;
  readonly changes: Iterable<Change>;
  /** Asked once for each chunk that could be larger. */
  readonly mustHurry: () => boolean;
}

export function saveKept(
  file: StateFile,
  writer: Identity,
  keeping: Keeping,
  isCancelled: () => boolean,
  done: (error: Error | undefined) => void,
): void {
  saveStateFile(file, writer, keeping.description, chunksOf(keeping), isCancelled, done);
}

/** The chunks of changes share one buffer, because the file's writer copies each at once. */
function* chunksOf({ mark, state, changes, mustHurry }: Keeping): IterableIterator<Uint8Array> {
  yield Buffer.concat([Buffer.of(MARK), bytesOf(mark)]);
  for (const bytes of state) yield Buffer.concat([Buffer.of(STATE), bytes]);
  const writer = new FieldWriter(FIRST_BUFFER_BYTES);
  const chunk = (): Buffer => {
    const { bytes, from, to } = writer.since(0);
    return bytes.subarray(from, to);
  };
  writer.u8(CHANGES);
  let count = 0;
  for (const [key, value] of changes) {
    writer.u16(key.length);
    writer.u32(value === DELETED ? IS_DELETED : value.length);
    writer.rawLatin1(key);
    if (value !== DELETED) writer.range(wholeOf(asBuffer(value)));
    count += 1;
    const isEnough = count === CHANGES_PER_CHUNK && !mustHurry();
    if (!isEnough && writer.length < CHUNK_BYTES) continue;
    yield chunk();
    writer.truncate(1);
    count = 0;
  }
  yield chunk();
}

function* changesIn(bytes: Buffer): IterableIterator<Change> {
  let at = 0;
  while (at < bytes.length) {
    const keyAt = at + CHANGE_HEADER_BYTES;
    const valueAt = keyAt + bytes.readUInt16LE(at);
    const valueBytes = bytes.readUInt32LE(at + 2);
    const key = bytes.toString("latin1", keyAt, valueAt);
    at = valueBytes === IS_DELETED ? valueAt : valueAt + valueBytes;
    yield [key, valueBytes === IS_DELETED ? DELETED : bytes.subarray(valueAt, at)];
  }
}
