/** The lines that `npm run bench -- commands` prints. */

export interface Measured {
  readonly name: string;
  /** The number of elements, or of jobs. */
  readonly size: number;
  /** The microseconds of Redis, and then those of each build. */
  readonly micros: readonly number[];
}

const WORST_SHOWN = 10;
const HIGH_RATIO = 10;

export function headingOf(builds: readonly string[]): string {
  return lineOf("row", "size", ["Redis", ...builds.flatMap((build) => [build, "ratio"])]);
}

export function textOf({ name, size, micros: [redis = 0, ...builds] }: Measured): string {
  const cells = builds.flatMap((micros) => [timeOf(micros), (micros / redis).toFixed(1)]);
  return lineOf(name, `${size}`, [timeOf(redis), ...cells]);
}

/** `column` counts the builds from 0. */
export function summaryOf(table: readonly Measured[], column: number): string {
  const ratios = table
    .map(({ name, size, micros }) => ({
      name: `${name} of ${size}`,
      ratio: (micros[column + 1] ?? 0) / (micros[0] ?? 0),
    }))
    .toSorted((one, other) => other.ratio - one.ratio);
  const logs = ratios.reduce((sum, { ratio }) => sum + Math.log(ratio), 0);
  const mean = Math.exp(logs / ratios.length).toFixed(1);
  const high = ratios.filter(({ ratio }) => ratio > HIGH_RATIO).length;
  return [
    `geometric mean ${mean}; ${high} of ${ratios.length} rows above ${HIGH_RATIO}; the worst:`,
    ...ratios
      .slice(0, WORST_SHOWN)
      .map(({ name, ratio }) => `${ratio.toFixed(1).padStart(10)}  ${name}`),
  ].join("\n");
}

function timeOf(micros: number): string {
  return `${micros.toFixed(1)} us`;
}

function lineOf(name: string, size: string, cells: readonly string[]): string {
  return name.padEnd(26) + size.padStart(7) + cells.map((cell) => cell.padStart(14)).join("");
}
