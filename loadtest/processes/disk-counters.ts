/**
 * Reads Linux's counters of the block device with the temporary files. A process's own count of
 * written bytes would be too high: it has a whole folio of the page cache for each changed page.
 */
import { readFileSync, statSync } from "node:fs";
import { tmpdir } from "node:os";

const WRITTEN_SECTORS_AT = 6;
const FLUSHES_AT = 15;
const SECTOR_BYTES = 512;

interface DiskCounters {
  readonly writtenBytes: number;
  /** Undefined before Linux 5.5. */
  readonly flushes: number | undefined;
}

/** Returns undefined if the system does not provide them. */
export function diskCounters(): DiskCounters | undefined {
  const { dev } = statSync(tmpdir());
  const major = ((dev >> 8) & 0xfff) >>> 0;
  const minor = ((dev & 0xff) | ((dev >> 12) & 0xfff00)) >>> 0;
  try {
    const line = readFileSync(`/sys/dev/block/${major}:${minor}/stat`, "utf8").trim();
    const figures = line.split(/\s+/u).map(Number);
    const writtenBytes = SECTOR_BYTES * (figures[WRITTEN_SECTORS_AT] ?? Number.NaN);
    return { writtenBytes, flushes: figures[FLUSHES_AT] };
  } catch {
    return undefined;
  }
}
