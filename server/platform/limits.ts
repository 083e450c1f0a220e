/**
 * Size limits between members. All follow from the largest value that fits into one entry, with
 * room for the data around it: value < command < entry < frame. So everything that is appended to
 * the log can also be sent.
 */
export const KIB = 1024;
export const MIB = 1024 * KIB;

/**
 * The largest value below feature level 8. Processing it in one step takes up to 20 ms. A longer
 * one is a large value (docs/design/large.md#large-values).
 */
export const ENTRY_VALUE_BYTES_MAX = 4 * MIB;
/** The room beside a large value for its key, the name of its element, and options. */
export const NAMES_BYTES_MAX = 64 * KIB;
/** The size of a value with its key, session and principal, and the command's header. */
export const COMMAND_BYTES_MAX = ENTRY_VALUE_BYTES_MAX + 20 * KIB;
/** The size of a command that is staged in several entries. */
export const LONG_COMMAND_BYTES_MAX = 128 * MIB;
/** The range of the settings for what one command may do (kv/3-execution/limits/budget.ts). */
export const BUDGET_FLOOR = { elementsMax: 10_000, bytesMax: 8 * MIB } as const;
export const BUDGET_CEILING = { elementsMax: 1_000_000, bytesMax: 64 * MIB } as const;
/** The size of the values in one reply. */
export const REPLY_BYTES_MAX = 128 * MIB;
/**
 * Small entries, commands and results share a frame up to this size; a larger one is sent alone.
 */
export const GATHERED_BYTES_MAX = 256 * KIB;
/**
 * One entry after collected ones takes little more than half of it. The rest is for values that
 * version 0.1.0 accepted: a follower must be able to get everything in a log.
 */
export const FRAME_BYTES_MAX = 2 * ENTRY_VALUE_BYTES_MAX;

/** The log carries the reply of a forwarded script up to this size (docs/design/replica.md). */
export const LOGGED_REPLY_BYTES_MAX = MIB;

/** The frame of one forwarded long command, or of its result, with the data around each value. */
export const LONG_FRAME_BYTES_MAX = 2 * REPLY_BYTES_MAX;

/** Places for clients, where no setting says otherwise. */
export const CONNECTIONS_MAX = 10_000;
/**
 * These two are defaults of the HTTP port alone. One machine with Kubernetes or with a pool of
 * Redis connections needs more.
 */
export const CONNECTIONS_PER_ADDRESS_MAX = 256;
export const WATCHES_MAX = 10_000;

/** From this duration on, a request is kept in the slow log, where no setting says otherwise. */
export const SLOW_MS = 50;
