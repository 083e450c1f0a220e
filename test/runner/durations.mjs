/**
 * How many seconds each test file took on two slow cores. The longest processes start first, so that
 * no core is idle at the end of a run. The numbers only decide the order and the shards;
 * `--record` renews them.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./choice.mjs";

const FILE = join(ROOT, "test", "runner", "durations.json");
/** Shorter files are not stored, and count as `SECONDS_UNKNOWN`. */
const SECONDS_MIN = 1;
const SECONDS_UNKNOWN = 0.2;

const STORED = JSON.parse(readFileSync(FILE, "utf8"));

export function secondsOf(files) {
  return files.reduce((sum, file) => sum + (STORED[file] ?? SECONDS_UNKNOWN), 0);
}

/** Sorts groups of test files, each of which is one process. */
export function longestFirst(groups) {
  return groups.toSorted((one, other) => secondsOf(other) - secondsOf(one));
}

/** Returns the seconds of each file of a process. Files that share a process are suites. */
export function secondsByFile(files, events, durationMs) {
  if (files.length === 1) return [[files[0], durationMs / 1000]];
  return events
    .filter(({ type, data }) => type === "test:pass" && files.includes(data.name))
    .map(({ data }) => [data.name, data.details.duration_ms / 1000]);
}

/** Stores the pairs of `secondsByFile`, and keeps the numbers of files that did not run. */
export function record(measured) {
  const kept = [...new Map([...Object.entries(STORED), ...measured])]
    .filter(([file, seconds]) => seconds >= SECONDS_MIN && existsSync(join(ROOT, file)))
    .map(([file, seconds]) => [file, Math.round(seconds)])
    .sort(([one], [other]) => (one < other ? -1 : 1));
  writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(kept), null, 2)}\n`);
}
