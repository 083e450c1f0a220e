/**
 * The meaning of feature level 6 may change until it is released. So the log, snapshots and
 * handshakes do not contain the 6, but a number for its present meaning. To a build with another
 * meaning, that number is a level which it does not know.
 */
const LEVEL = 6;

/** Raise it by one with each change of what level 6 means. The release deletes this file. */
const MEANING = 612;

/** Converts a level to the number that is stored and sent, and that number back. */
export function swapProvisional(level: number): number {
  if (level === LEVEL) return MEANING;
  return level === MEANING ? LEVEL : level;
}

/** Whether a converted number came from a build with another meaning of level 6. */
export function isOfOtherMeaning(level: number): boolean {
  return Math.floor(level / 100) === LEVEL;
}
