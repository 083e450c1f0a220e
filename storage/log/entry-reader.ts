/** Reads old entries from a segment, with the same checks as a start. */
import type { Entry, LogIndex } from "../../raft/index.ts";
import { CorruptionError, MalformedError } from "../errors.ts";
import type { Done, FileSystem } from "../file-system/file-system.ts";
import { decodeBatch } from "./batch-codec.ts";
import type { EntryPlace } from "./entry-places.ts";
import { decodeRecords } from "./record-codec.ts";
import {
  classifySector,
  gatherIfIntact,
  gatherPayload,
  PAGE_BYTES,
  pagesFor,
  SECTOR_BYTES,
  SECTOR_PAYLOAD_BYTES,
} from "./sector.ts";

type Read = (error: Error | undefined, entries: readonly Entry[]) => void;

/**
 * The buffer of the last read, until the next collection. Entries are copies, and a new buffer for
 * each read would cost page faults and full collections.
 */
let spare: WeakRef<ArrayBufferLike> | undefined;

function takeBuffer(byteCount: number): Buffer {
  const memory = spare?.deref();
  spare = undefined;
  const fits = memory !== undefined && memory.byteLength >= byteCount;
  return fits ? Buffer.from(memory, 0, byteCount) : Buffer.allocUnsafeSlow(byteCount);
}

/**
 * Returns the entries from `from` to the end of the place. They do not wait until the file is
 * `closed`, which takes another pass of the event loop.
 */
export function readEntries(
  fileSystem: FileSystem,
  path: string,
  place: EntryPlace,
  from: LogIndex,
  done: Read,
  closed: Done,
): void {
  fileSystem.open(path, { access: "read" }, (openError, file) => {
    if (file === undefined) {
      done(openError, []);
      closed(undefined);
      return;
    }
    const bytes = takeBuffer(place.end - place.offset);
    file.read(bytes, place.offset, (readError, bytesRead) => {
      file.close(closed);
      const read = readError ?? entriesOrDamage(bytes.subarray(0, bytesRead), path, place);
      spare = new WeakRef(bytes.buffer);
      const { firstIndex, lastIndex } = place;
      if (read instanceof Error) done(read, []);
      else done(undefined, read.slice(from - firstIndex, lastIndex - firstIndex + 1));
    });
  });
}

function entriesOrDamage(
  bytes: Buffer,
  path: string,
  place: EntryPlace,
): readonly Entry[] | CorruptionError {
  try {
    return entriesIn(bytes, path, place);
  } catch (damage) {
    if (damage instanceof CorruptionError) return damage;
    throw damage;
  }
}

/**
 * The entries are contiguous from the place's first index on: an entry at index i replaces all from
 * i on.
 */
function entriesIn(bytes: Buffer, path: string, place: EntryPlace): readonly Entry[] {
  const entries: Entry[] = [];
  let at = 0;
  while (at < bytes.length) {
    const payload = payloadOfBatch(bytes, at, path, place);
    try {
      decodeRecords(decodeBatch(payload).records, (record) => {
        if (record.kind !== "entry") return;
        entries.length = Math.max(0, record.entry.index - place.firstIndex);
        entries.push(record.entry);
      });
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      throw new CorruptionError(path, place.offset + at, error.message);
    }
    at += pagesFor(payload.length / SECTOR_PAYLOAD_BYTES) * PAGE_BYTES;
  }
  return entries;
}

function payloadOfBatch(bytes: Buffer, at: number, path: string, place: EntryPlace): Buffer {
  const first = classifySector(bytes, at, place.segment);
  const count = first.state === "ours" ? first.count : 1;
  const isFirst = first.state === "ours" && first.index === 0;
  const intact = isFirst ? gatherIfIntact(bytes, at, count) : undefined;
  if (intact !== undefined) return intact;
  for (let index = 0; index < count; index += 1) {
    const sectorAt = at + index * SECTOR_BYTES;
    const sector = classifySector(bytes, sectorAt, place.segment);
    if (sector.state === "ours" && sector.index === index && sector.count === count) continue;
    const reason = sector.state === "damaged" ? sector.reason : "a sector that was durable is gone";
    throw new CorruptionError(path, place.offset + sectorAt, reason);
  }
  return gatherPayload(bytes, at, count);
}
