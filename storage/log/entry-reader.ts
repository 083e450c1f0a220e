/** Reads old entries from a segment, with the same checks as a start. */
import type { Entry, LogIndex } from "../../raft/index.ts";
import { CorruptionError, type FileSystemError, MalformedError } from "../errors.ts";
import type { File, FileSystem } from "../file-system/file-system.ts";
import { decodeBatch } from "./batch-codec.ts";
import type { EntryPlace } from "./entry-places.ts";
import { decodeRecords } from "./record-codec.ts";
import { classifySector, PAGE_BYTES, pagesFor, SECTOR_BYTES } from "./sector.ts";

type Read = (error: Error | undefined, entries: readonly Entry[]) => void;

/** Returns the entries from `from` to the end of the place. */
export function readEntries(
  fileSystem: FileSystem,
  path: string,
  place: EntryPlace,
  from: LogIndex,
  done: Read,
): void {
  fileSystem.open(path, { access: "read" }, (openError, file) => {
    if (file === undefined) {
      done(openError, []);
      return;
    }
    const bytes = Buffer.allocUnsafeSlow(place.end - place.offset);
    file.read(bytes, place.offset, (readError, bytesRead) => {
      closeAndTell(
        file,
        readError,
        () => {
          const entries = entriesIn(bytes.subarray(0, bytesRead), path, place);
          return entries.slice(from - place.firstIndex, place.lastIndex - place.firstIndex + 1);
        },
        done,
      );
    });
  });
}

function closeAndTell(
  file: File,
  readError: FileSystemError | undefined,
  decode: () => readonly Entry[],
  done: Read,
): void {
  file.close((closeError) => {
    const error = readError ?? closeError;
    if (error !== undefined) {
      done(error, []);
      return;
    }
    let entries: readonly Entry[];
    try {
      entries = decode();
    } catch (damage) {
      if (!(damage instanceof CorruptionError)) throw damage;
      done(damage, []);
      return;
    }
    done(undefined, entries);
  });
}

/**
 * The entries are contiguous from the place's first index on: an entry at index i replaces all from
 * i on.
 */
function entriesIn(bytes: Buffer, path: string, place: EntryPlace): readonly Entry[] {
  const entries: Entry[] = [];
  let at = 0;
  while (at < bytes.length) {
    const count = sectorsOfBatch(bytes, at, path, place);
    try {
      decodeRecords(decodeBatch(bytes, at, count).records, (record) => {
        if (record.kind !== "entry") return;
        entries.length = Math.max(0, record.entry.index - place.firstIndex);
        entries.push(record.entry);
      });
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      throw new CorruptionError(path, place.offset + at, error.message);
    }
    at += pagesFor(count) * PAGE_BYTES;
  }
  return entries;
}

function sectorsOfBatch(bytes: Buffer, at: number, path: string, place: EntryPlace): number {
  const first = classifySector(bytes, at, place.segment);
  const count = first.state === "ours" ? first.count : 1;
  for (let index = 0; index < count; index += 1) {
    const sectorAt = at + index * SECTOR_BYTES;
    const sector = classifySector(bytes, sectorAt, place.segment);
    if (sector.state === "ours" && sector.index === index && sector.count === count) continue;
    const reason = sector.state === "damaged" ? sector.reason : "a sector that was durable is gone";
    throw new CorruptionError(path, place.offset + sectorAt, reason);
  }
  return count;
}
