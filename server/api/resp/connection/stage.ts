/** How far a connection is closed. A connection may skip stages, but never returns to one. */
const STAGES = [
  "open",
  // The client has closed its sending side, so it may have gone.
  "half-closed",
  // All input has arrived. The connection ends once that input is answered.
  "input-over",
  // The connection ends after the commands that are in progress.
  "stopping",
  "over",
] as const;

export type Stage = (typeof STAGES)[number];

export function later(one: Stage, other: Stage): Stage {
  return STAGES.indexOf(one) > STAGES.indexOf(other) ? one : other;
}
