/**
 * Chooses the number of seeds or rounds of a test that repeats the same thing. The gate takes the
 * small number. FULL_SIZE=1 chooses the full one, as `.ci/run all` and the planted bugs do.
 */
export function sized(small: number, full: number): number {
  return process.env["FULL_SIZE"] === "1" ? full : small;
}
