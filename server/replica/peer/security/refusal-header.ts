/**
 * Contains the reason for a refused call. The command line reads it, too, in case it called this
 * port instead of the client port.
 */
export const REFUSAL_HEADER = "x-raft-refusal";
