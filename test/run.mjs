/**
 * Runs the tests on two cores.
 *
 *   npm test                          what covers each part once
 *   npm run test:all                  everything
 *   node test/run.mjs server/replica  all tests whose path has this in it; several parts may be given
 *   node test/run.mjs --slow          all that `npm test` leaves out
 *   node test/run.mjs --gate          those slow tests that the gate runs
 *   node test/run.mjs --extended      those that a release adds; --nightly: the rest
 *   node test/run.mjs --unit          all that start no processes; --e2e: all that do
 *   node test/run.mjs --shard=2/4     the second of four equally long parts of the chosen tests
 *   node test/run.mjs --record        also stores how long each file took (runner/durations.mjs)
 *
 * End-to-end tests start real processes and mostly wait for them. So two of them run at the same
 * time as one process with other tests, and only one of those that load their nodes fully.
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { run } from "node:test";
import { serverScript } from "./real/support/compiled.mjs";
import { bundle } from "./runner/bundle.mjs";
import { nameOf, ROOT } from "./runner/choice.mjs";
import { longestFirst, record, secondsByFile } from "./runner/durations.mjs";
import { Report } from "./runner/report.mjs";
import { chosenShard } from "./runner/shards.mjs";
import { V8_FLAGS } from "./runner/v8-flags.mjs";

/** The limit for tests that hang. On two slow cores, the longest process takes a third of it. */
const PROCESS_TIMEOUT_MS = 1_200_000;
const HINT =
  "These were the short tests. All of them: npm run test:all. Those of one part: " +
  "node test/run.mjs server/replica";

/**
 * Runs one process of tests after another, each from the first queue that is not empty. Resolves
 * with the seconds of each file.
 */
async function work(queues, report) {
  const measured = [];
  for (;;) {
    const next = queues.find((queue) => queue.length > 0)?.shift();
    if (next === undefined) return measured;
    // A process is reported when it has ended, so that the lines of two processes do not mix.
    const events = [];
    const startedAtMs = performance.now();
    // On Node.js 24, the option `timeout` ends only a test, and leaves its process running.
    const stream = run({ files: [next.file], signal: AbortSignal.timeout(PROCESS_TIMEOUT_MS) });
    for await (const event of stream) events.push(event);
    // Node.js reports a file without tests as a test that has passed.
    if (events.some(({ type, data }) => type === "test:pass" && data.name === next.file)) {
      throw new Error(`${next.name} ran no tests`);
    }
    const durationMs = performance.now() - startedAtMs;
    report.add(next.name, events, durationMs);
    measured.push(...secondsByFile(next.tests, events, durationMs));
  }
}

/** Every Node.js process that a test starts inherits these variables. */
function shareCompiledCode(directory) {
  const preload = `--require ${JSON.stringify(join(ROOT, "test", "runner", "code-cache.cjs"))}`;
  process.env.NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ""} ${preload}`;
  process.env.TEST_CODE_CACHE = directory;
  process.env.XDG_CACHE_HOME = directory;
}

async function main() {
  const chosen = chosenShard(process.argv.slice(2));
  const groups = [chosen.heavy, chosen.endToEnd, chosen.others].flatMap(longestFirst);
  // The tests run in separate processes, which get the arguments of this one.
  process.execArgv.push("--enable-source-maps", ...V8_FLAGS);
  // Tests call no other machine, and reading a system's certificates doubles the start of Node.js.
  delete process.env.NODE_EXTRA_CA_CERTS;
  // The directory must be inside the project, so that the tests can find packages.
  mkdirSync(join(ROOT, "node_modules", ".cache"), { recursive: true });
  const directory = mkdtempSync(join(ROOT, "node_modules", ".cache", "tests-"));
  process.on("exit", () => rmSync(directory, { recursive: true }));
  shareCompiledCode(directory);
  const report = new Report(groups.length, !chosen.isShort);
  const files = await bundle(groups, directory);
  const queue = groups.map((tests, index) => ({ name: nameOf(tests), tests, file: files[index] }));
  const heavy = queue.splice(0, chosen.heavy.length);
  const endToEnd = queue.splice(0, chosen.endToEnd.length);
  const others = queue;
  // Builds the server first, because two builds at the same time would break running tests.
  if (heavy.length + endToEnd.length > 0) serverScript();
  const measured = await Promise.all([
    work([heavy, endToEnd, others], report),
    work([endToEnd, others], report),
    work([others, endToEnd], report),
  ]);
  if (chosen.isRecorded) record(measured.flat());
  process.exitCode = (await report.end(chosen.isShort ? HINT : undefined)) ? 0 : 1;
}

await main();
