/**
 * The meaning of a feature level may change until it is released. So the log, snapshots and
 * handshakes do not contain the level, but a number for its meaning. To a build with another
 * meaning, that number is a level which it does not know. A release keeps the number for ever.
 */
const MEANINGS: ReadonlyMap<number, number> = new Map([
  // Final: release 0.3.0 stores and sends this number.
  [6, 612],
  // Final: release 0.4.0.
  [7, 705],
  // Final: release 0.5.0.
  [8, 803],
  // Final: release 0.6.0.
  [9, 905],
  // Final: release 0.7.0.
  [10, 1001],
  // Final: release 0.8.0.
  [11, 1102],
  // Final: release 1.1.0.
  [12, 1201],
  // Final: release 2.0.0.
  [13, 1305],
  // Final: release 3.0.0.
  [14, 1412],
]);

/** Converts a level to the number that is stored and sent, and that number back. */
export function swapProvisional(level: number): number {
  const own = Math.floor(level / 100);
  return MEANINGS.get(level) ?? (MEANINGS.get(own) === level ? own : level);
}

/** Returns the level of a converted number that came from a build with another meaning of it. */
export function otherMeaningOf(level: number): number | undefined {
  const own = Math.floor(level / 100);
  return MEANINGS.has(own) ? own : undefined;
}
