/**
 * The meaning of a feature level may change until it is released. So the log, snapshots and
 * handshakes do not contain the level, but a number for its meaning. To a build with another
 * meaning, that number is a level which it does not know. A release keeps the number for ever.
 */
const LEVEL = 6;

/** Final: release 0.3.0 stores and sends this number. */
const MEANING = 612;

/** Converts a level to the number that is stored and sent, and that number back. */
export function swapProvisional(level: number): number {
  if (level === LEVEL) return MEANING;
  return level === MEANING ? LEVEL : level;
}

/** Whether a converted number came from a build before 0.3.0 with another meaning of level 6. */
export function isOfOtherMeaning(level: number): boolean {
  return Math.floor(level / 100) === LEVEL;
}
