/** Feature levels at which tests run. Production code asks for features instead. */

export const HISTORY_LEVEL = 3;
/** The level of release 0.2.0. */
export const COLLECTIONS_LEVEL = 5;
/** The level of release 0.3.0. */
export const LEVEL_6 = 6;
/** The level of release 0.4.0. */
export const LEVEL_7 = 7;
/** The level of release 0.5.0. */
export const LEVEL_8 = 8;
/** The level of release 0.6.0. */
export const LEVEL_9 = 9;
/** The level of release 0.7.0. */
export const LEVEL_10 = 10;
/** The level of release 0.8.0. */
export const LEVEL_11 = 11;
/** The level of release 1.1.0. */
export const LEVEL_12 = 12;
/** The level of release 2.0.0. */
export const LEVEL_13 = 13;
/** The level that no release has yet. */
export const LEVEL_14 = 14;
