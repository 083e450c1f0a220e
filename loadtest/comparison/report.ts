/** Formats results as text, for a terminal and for docs/performance.md. */
import {
  type Measure,
  median,
  perRequest,
  perSecond,
  type Ratio,
  ratio,
  spreadText,
} from "./figures.ts";
import type { MeasuredRow, MeasuredTable } from "./run.ts";

type Cell = (row: MeasuredRow, first: MeasuredRow) => string;

const number = (value: number | undefined, digits: number): string =>
  value === undefined ? "-" : value.toFixed(digits);

const spread = (value: Ratio | undefined): string => (value === undefined ? "" : spreadText(value));

const middle =
  (measure: Measure, digits: number): Cell =>
  (row) =>
    number(median(row, measure), digits);

const worst: Cell = ({ samples }) => number(Math.max(...samples.map(({ maxMs }) => maxMs)), 0);

const COLUMNS: readonly (readonly [string, number, Cell])[] = [
  ["requests/s", 11, (row) => thousands(median(row, perSecond))],
  ["p50 ms", 8, middle(({ p50Ms }) => p50Ms, 2)],
  ["p99", 7, middle(({ p99Ms }) => p99Ms, 1)],
  ["p99.9", 7, middle(({ p999Ms }) => p999Ms, 1)],
  ["max", 6, worst],
  ["CPU us", 8, middle(perRequest("cpuMicros"), 1)],
  ["leader", 8, middle(perRequest("leaderMicros"), 1)],
  ["follower", 9, middle(perRequest("followerMicros"), 1)],
  ["flushes", 9, middle(perRequest("flushes"), 3)],
  [
    "first / this",
    23,
    (row, first) => spread(row === first ? undefined : ratio(first, row, perSecond)),
  ],
];
const NAME_WIDTH = 20;

/**
 * CPU time (of all processes, and of the main threads of the leader and the busiest follower) and
 * disk flushes are per request. "first / this" is the ratio of requests per second between the
 * first row and this one, with the minimum and maximum of all rounds.
 */
export function tableText({ title, rows }: MeasuredTable): string {
  const isAlike = new Set(rows.map(({ guarantee }) => guarantee)).size === 1;
  const names = COLUMNS.map(([name, width]) => name.padStart(width)).join("");
  const nameWidth = Math.max(NAME_WIDTH, ...rows.map(({ name }) => name.length + 1));
  const [first] = rows;
  const lines = rows.map((row) => {
    const cells = COLUMNS.map(([, width, cell]) => cell(row, first ?? row).padStart(width));
    return `${row.name.padEnd(nameWidth)}${cells.join("")}${isAlike ? "" : `  ${row.guarantee}`}`;
  });
  return [title, " ".repeat(nameWidth) + names, ...lines].join("\n");
}

function thousands(value: number | undefined): string {
  return value === undefined ? "-" : Math.round(value).toLocaleString("en-US");
}
