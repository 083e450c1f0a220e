/**
 * The contents of new segments, as a chunk that is never modified. Linux caches a file in pieces of
 * the size of its writes, and processes a whole piece for each later write to one of its pages:
 * pages that were written in pieces of 1 MiB took a third longer to overwrite than these.
 */
export const ZEROS = Buffer.alloc(256 * 1024);
