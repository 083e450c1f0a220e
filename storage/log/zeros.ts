/** Fills files with zeros. */
import type { FileSystemError } from "../errors.ts";
import type { Done, File } from "../file-system/file-system.ts";

/**
 * The contents of new segments, as a chunk that is never modified. Linux caches a file in pieces of
 * the size of its writes, and processes a whole piece for each later write to one of its pages:
 * pages that were written in pieces of 1 MiB took a third longer to overwrite than these.
 */
export const ZEROS = Buffer.alloc(256 * 1024);

/** Writes all chunks of a range at the same time. Reports the first error once all have ended. */
export function writeZeros(file: Pick<File, "write">, from: number, to: number, done: Done): void {
  let running = Math.ceil((to - from) / ZEROS.length);
  let failure: FileSystemError | undefined;
  for (let at = from; at < to; at += ZEROS.length) {
    file.write(ZEROS.subarray(0, Math.min(ZEROS.length, to - at)), at, (error) => {
      failure ??= error;
      running -= 1;
      if (running === 0) done(failure);
    });
  }
}
