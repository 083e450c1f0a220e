/**
 * The unit in which bounds and the meter count. These numbers are part of the meaning of the log.
 */

/** The unit of work is the visit of one record by a scan. An engine finds ranks slowly. */
export const WORK = { find: 4, change: 8, watched: 16, rank: 128 } as const;

export const BYTES_PER_WORK = 64;
