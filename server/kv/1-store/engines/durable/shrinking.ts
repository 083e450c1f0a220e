/**
 * Gives the free pages of a file back, which the file would otherwise only reuse. A start copies
 * the entries to a new file, because no checkpoint changes the old one then.
 */
import type { BlockFile } from "./block-file.ts";
import type { DiskSpace } from "./disk-map.ts";
import { type Change, textOf } from "./layer.ts";

/** Old versions come and go, so a fuller file would soon grow again. */
const USED_PART_MAX = 1 / 3;
const GAIN_BYTES_MIN = 16 * 1024 * 1024;
/** The pages of the copy may be less full, and the log needs room, too. */
const ROOM_TIMES = 2;
const PORTION_BYTES = 1024 * 1024;
const EVERYTHING = { start: Buffer.alloc(0), end: Buffer.of(255, 255), reverse: false };

export function isWorthShrinking({ fileBytes, usedBytes }: DiskSpace): boolean {
  return usedBytes <= USED_PART_MAX * fileBytes && fileBytes - usedBytes >= GAIN_BYTES_MIN;
}

/** Throws rather than fill the disk, which would make the writes of other programs fail. */
export function requireRoomForCopy({ usedBytes, freeDiskBytes }: DiskSpace): void {
  const neededBytes = ROOM_TIMES * usedBytes;
  if (freeDiskBytes() < neededBytes) throw new Error(`a copy needs ${neededBytes} free bytes`);
}

/** Verifies each entry on the way. The copy is durable afterwards. */
export function copyEntries(source: BlockFile, target: BlockFile): void {
  const portion: Change[] = [];
  let byteCount = 0;
  source.scan(EVERYTHING, (key, value) => {
    if (byteCount >= PORTION_BYTES) {
      target.load(portion.splice(0).values());
      byteCount = 0;
    }
    portion.push([textOf(key), value]);
    byteCount += key.length + value.length;
    return true;
  });
  // The last portion is never empty, and its flush covers the earlier ones.
  target.absorbSync(portion.values());
}
