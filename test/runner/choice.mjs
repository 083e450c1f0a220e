/**
 * Chooses the test files, and groups them into processes. The files are searched here because Node
 * 20 does not support globs for `--test`.
 *
 * The name of a file says how the file is run:
 *
 *   x.test.ts            in `npm test`, in a process with the other files of its area
 *   x.slow.test.ts       like that, but only with all tests
 *   x.heavy.test.ts      slow, and in a process of its own
 *   x.e2e.test.ts        slow, and starts real processes
 *   x.heavy.e2e.test.ts  loads its nodes fully, so two at a time would starve each other's nodes
 *   x.short.e2e.test.ts  starts real processes in `npm test`
 *
 * The gate runs heavy and slow end-to-end tests only if gate.mjs lists them.
 */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { fileURLToPath } from "node:url";
import { IN_GATE, ONLY_AT_NIGHT } from "./gate.mjs";

export const ROOT = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const SKIPPED = new Set(["node_modules", "dist", "data", "coverage"]);
/**
 * A test that counts the open sockets or timers of its process would see those of other files. A
 * file with exports cannot become a suite (bundle.mjs).
 */
const NEEDS_OWN_PROCESS = /process\.getActiveResourcesInfo|^export /mu;

/**
 * The tests of each of these folders share one process, and those of all other folders share
 * another one. Loading and warming up the same code again costs more than most test files. A file
 * belongs to the first folder that contains it.
 */
const AREAS = [
  "test/virtual/simulation",
  "test/virtual",
  "server/api/http",
  "server/kv",
  "server/api",
  "server/replica",
  "clients",
  "storage",
  "server",
];
const OTHER_AREAS = "other folders";

/** Each of these flags keeps only some of the files. */
const FILTERS = {
  "--slow": isSlow,
  "--gate": (path) => isSlow(path) && !isBeyondGate(path),
  "--extended": (path) => isBeyondGate(path) && !ONLY_AT_NIGHT.includes(path),
  "--nightly": (path) => ONLY_AT_NIGHT.includes(path),
};
const FLAGS = ["--all", ...Object.keys(FILTERS), "--unit", "--e2e", "--record"];

function isEndToEnd(path) {
  return path.endsWith(".e2e.test.ts");
}

function isHeavy(path) {
  return path.includes(".heavy.");
}

function isSlow(path) {
  return isEndToEnd(path) ? !path.includes(".short.") : isHeavy(path) || path.includes(".slow.");
}

function isBeyondGate(path) {
  return isSlow(path) && (isEndToEnd(path) || isHeavy(path)) && !IN_GATE.includes(path);
}

function testFiles(folder = "") {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(folder, entry.name);
    if (entry.isDirectory()) {
      return SKIPPED.has(entry.name) || entry.name.startsWith(".") ? [] : testFiles(path);
    }
    return entry.name.endsWith(".test.ts") ? [path] : [];
  });
}

/** Returns groups of files, one for each process: the end-to-end tests, and all others. */
export function chosenTests(args) {
  const flags = args.filter((arg) => arg.startsWith("--"));
  const parts = args.filter((arg) => !arg.startsWith("--"));
  const unknown = flags.find((flag) => !FLAGS.includes(flag));
  if (unknown !== undefined) throw new Error(`unknown flag ${unknown}; there are ${FLAGS}`);
  const isShort = args.every((arg) => arg === "--record");
  const files = testFiles()
    .sort()
    .filter((path) => parts.length === 0 || parts.some((part) => path.includes(part)))
    .filter((path) => !isShort || !isSlow(path))
    .filter((path) => flags.every((flag) => FILTERS[flag]?.(path) ?? true));
  const kinds = flags.filter((flag) => flag === "--unit" || flag === "--e2e");
  const wants = (kind) => kinds.length === 0 || kinds.includes(kind);
  const endToEnd = wants("--e2e") ? files.filter(isEndToEnd) : [];
  const unit = wants("--unit") ? files.filter((path) => !isEndToEnd(path)) : [];
  const light = (paths) => paths.filter((path) => !isHeavy(path));
  return {
    isShort,
    isRecorded: flags.includes("--record"),
    heavy: apart(endToEnd.filter(isHeavy)),
    endToEnd: apart(light(endToEnd)),
    others: [...apart(unit.filter(isHeavy)), ...processes(light(unit))],
  };
}

function apart(paths) {
  return paths.map((path) => [path]);
}

function processes(paths) {
  const needsOwn = (path) => NEEDS_OWN_PROCESS.test(readFileSync(join(ROOT, path), "utf8"));
  const alone = paths.filter(needsOwn);
  const sharing = paths.filter((path) => !alone.includes(path));
  const groups = [...AREAS, OTHER_AREAS].map((area) => {
    return sharing.filter((path) => areaOf(path) === area);
  });
  return [...groups.filter((group) => group.length > 0), ...apart(alone)];
}

function areaOf(path) {
  return AREAS.find((area) => path.startsWith(`${area}/`)) ?? OTHER_AREAS;
}

/** Returns the folder whose tests share a process, or the file that has its own. */
export function nameOf(tests) {
  return tests.length > 1 ? areaOf(tests[0]) : tests[0];
}
