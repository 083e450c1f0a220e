/**
 * Chooses the test files, and groups them into processes. The files are searched here because Node
 * 20 does not support globs for `--test`.
 */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export const ROOT = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const SKIPPED = new Set(["node_modules", "dist", "data", "coverage"]);
/**
 * A test that counts the open sockets or timers of its process would see those of other files. A
 * file with exports cannot become a suite (bundle.mjs).
 */
const NEEDS_OWN_PROCESS = /process\.getActiveResourcesInfo|^export /mu;

/**
 * The tests of each of these folders share one process, and those of all other folders share
 * another one. Loading and warming up the same code again costs more than most test files. The
 * folders that take longest come first.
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

/** The end-to-end tests of `npm test`. All others take more than a few seconds each. */
const SHORT_END_TO_END = ["test/real/e2e/essentials.e2e.test.ts"];

/** The seeds of the simulator and the lab. They use no real clock, so they may be kept waiting. */
const SEEDS = ["test/virtual/simulation/simulation.test.ts", "test/virtual/lab/lab.test.ts"];

/**
 * Files whose tests take long, and only run with `npm run test:all`. Each has its own process. The
 * longest ones come first, because one of them at the end would use only one core.
 */
const LONG = [
  ...SEEDS,
  "test/meta/planted/planted.test.ts",
  "test/virtual/import-dry-run.test.ts",
  "test/virtual/limits/long-work.test.ts",
  "test/virtual/limits/slow-checkpoints.test.ts",
  "test/virtual/limits/long-work-expiry.test.ts",
  "test/virtual/discovery/discovery.test.ts",
  "server/kv/1-store/engine-store/engine-store.test.ts",
  "server/kv/5-machine/compaction.test.ts",
  "server/kv/1-store/packed/packed-store.test.ts",
  "server/kv/1-store/memory/memory-store.test.ts",
  "test/judges/model/model.test.ts",
  "raft/simulation.test.ts",
  "test/judges/linearizability/random-history.test.ts",
  "server/kv/5-machine/memory.test.ts",
  "server/node/backup/journal.test.ts",
  "test/judges/trace/trace.test.ts",
  "test/virtual/limits/real-sizes.test.ts",
  "test/virtual/limits/random.test.ts",
  "test/counts/counts.test.ts",
  "test/virtual/simulation/workload/clientele.test.ts",
  "test/virtual/redis-tracking.test.ts",
];

/**
 * More files that only run with `npm run test:all`: random inputs, limits and timeouts. In a process
 * of its own, each would spend much of its time until V8 has optimized the code of its area.
 */
const SLOW = [
  "clients/import/read-import.test.ts",
  "clients/import/redis-records.test.ts",
  "clients/transport/call-slots.test.ts",
  "clients/transport/exactly-once.test.ts",
  "loadtest/bench.test.ts",
  "server/api/etcd/connections.test.ts",
  "server/api/etcd/damaged-requests.test.ts",
  "server/api/etcd/extreme-requests.test.ts",
  "server/api/http/direct/both-ways.test.ts",
  "server/api/http/direct/direct-connections.test.ts",
  "server/api/http/fuzz.test.ts",
  "server/api/http/redis/routes.test.ts",
  "server/api/http/response/large-answers.test.ts",
  "server/api/insight/queue-figures.test.ts",
  "server/api/resp/channels/notifications.test.ts",
  "server/api/resp/commands/connection.test.ts",
  "server/api/resp/commands/value-parts.test.ts",
  "server/api/resp/compared.test.ts",
  "server/api/resp/connection/request-memory.test.ts",
  "server/api/resp/dump/dump.test.ts",
  "server/api/resp/execution/large-reads.test.ts",
  "server/api/resp/keys/key-limits.test.ts",
  "server/api/resp/keys/random-key.test.ts",
  "server/api/resp/memory.test.ts",
  "server/api/resp/scripts/interpreter.test.ts",
  "server/api/resp/tracking/modes.test.ts",
  "server/api/watch/large-revision.test.ts",
  "server/api/watch/model.test.ts",
  "server/kv/1-store/engine-store/long-key-engine.test.ts",
  "server/kv/1-store/engine-store/stored-pieces.test.ts",
  "server/kv/1-store/engines/lasting/block-file.test.ts",
  "server/kv/1-store/engines/lasting/lasting-engine.test.ts",
  "server/kv/1-store/engines/lasting/lasting-engines.test.ts",
  "server/kv/1-store/hashes/state-hash.test.ts",
  "server/kv/1-store/memory/tree.test.ts",
  "server/kv/3-execution/collections/collections.test.ts",
  "server/kv/3-execution/collections/counted.test.ts",
  "server/kv/3-execution/collections/limits-meaning.test.ts",
  "server/kv/3-execution/collections/lists.test.ts",
  "server/kv/3-execution/collections/meaning.test.ts",
  "server/kv/3-execution/collections/old-versions.test.ts",
  "server/kv/3-execution/collections/refused-cheaply.test.ts",
  "server/kv/3-execution/collections/replicas.test.ts",
  "server/kv/3-execution/collections/too-much.test.ts",
  "server/kv/3-execution/collections/whole-keys.test.ts",
  "server/kv/3-execution/operations/meaning.test.ts",
  "server/kv/3-execution/sessions/exactly-once.test.ts",
  "server/kv/3-execution/sessions/keyed-answers.test.ts",
  "server/kv/3-execution/system/budget.test.ts",
  "server/kv/4-views/draft/draft-elements.test.ts",
  "server/kv/4-views/dry-run/memory-trial.test.ts",
  "server/kv/4-views/dry-run/meter.test.ts",
  "server/kv/5-machine/large-values.test.ts",
  "server/kv/5-machine/model.test.ts",
  "server/kv/5-machine/snapshot/archive.test.ts",
  "server/kv/5-machine/value-limits.test.ts",
  "server/node/backup/etcd/etcd-snapshot.test.ts",
  "server/node/backup/object-store.test.ts",
  "server/node/image-file.test.ts",
  "server/platform/tls/first-byte.test.ts",
  "server/replica/peer/encoding/peer-codec.test.ts",
  "server/replica/peer/inbound/strangers.test.ts",
  "server/replica/peer/security/encryption.test.ts",
  "server/replica/peer/security/peer-secret.test.ts",
  "server/replica/peer/security/seal.test.ts",
  "server/replica/peer/vouching/voucher.test.ts",
  "storage/array-model.test.ts",
  "storage/bit-flip.test.ts",
  "storage/crash.test.ts",
  "storage/fault.test.ts",
  "storage/log/covered-log.test.ts",
  "storage/repair/rebuild.test.ts",
  "storage/repair/repair.test.ts",
  "test/conformance/collection-keys.test.ts",
  "test/conformance/collections.test.ts",
  "test/conformance/queue-claims.test.ts",
  "test/conformance/queue-operations.test.ts",
  "test/conformance/queue-streams.test.ts",
  "test/conformance/queue-transactions.test.ts",
  "test/conformance/queues.test.ts",
  "test/judges/linearizability/verify.test.ts",
  "test/long/runs.test.ts",
  "test/meta/limits-page.test.ts",
  "test/meta/monitoring.test.ts",
  "test/virtual/bulk-commands.test.ts",
  "test/virtual/bulk.test.ts",
  "test/virtual/divergence.test.ts",
  "test/virtual/failover.test.ts",
  "test/virtual/founding.test.ts",
  "test/virtual/guest.test.ts",
  "test/virtual/lagging.test.ts",
  "test/virtual/limits/budget.test.ts",
  "test/virtual/limits/cache.test.ts",
  "test/virtual/limits/failed-checkpoints.test.ts",
  "test/virtual/limits/long-scripts.test.ts",
  "test/virtual/limits/postponed.test.ts",
  "test/virtual/limits/snapshots.test.ts",
  "test/virtual/limits/whole.test.ts",
  "test/virtual/locks/locks.test.ts",
  "test/virtual/locks/outages.test.ts",
  "test/virtual/long-keys.test.ts",
  "test/virtual/network/peer-links.test.ts",
  "test/virtual/order.test.ts",
  "test/virtual/outlived.test.ts",
  "test/virtual/playground.test.ts",
  "test/virtual/redis-elections.test.ts",
  "test/virtual/rolling-upgrade.test.ts",
  "test/virtual/simulation/checks/growth.test.ts",
  "test/virtual/simulation/collections.test.ts",
  "test/virtual/simulation/faults/disputes.test.ts",
  "test/virtual/simulation/full-disks.test.ts",
  "test/virtual/simulation/long-commands.test.ts",
  "test/virtual/simulation/membership.test.ts",
  "test/virtual/simulation/snapshots.test.ts",
  "test/virtual/stopping.test.ts",
  "test/virtual/turns.test.ts",
];

/** End-to-end tests that load their nodes fully. Two at a time would starve each other's nodes. */
const HEAVY_END_TO_END = [
  "test/real/e2e/upgrade.e2e.test.ts",
  "test/real/e2e/long-work.e2e.test.ts",
  "test/real/e2e/chaos.e2e.test.ts",
  "test/real/e2e/redis-large.e2e.test.ts",
  "test/real/e2e/small-nodes.e2e.test.ts",
  "test/real/e2e/redis-queues.e2e.test.ts",
  "test/real/e2e/queue-exactly-once.e2e.test.ts",
  "test/real/e2e/large-values.e2e.test.ts",
];

/** The longest other end-to-end tests, beginning with the longest. */
const LONGEST_END_TO_END = [
  "test/real/e2e/troubles.e2e.test.ts",
  "test/real/e2e/repair.e2e.test.ts",
  "test/real/e2e/dashboard.e2e.test.ts",
  "test/real/e2e/dashboard-states.e2e.test.ts",
  "test/real/e2e/package.e2e.test.ts",
  "test/real/e2e/backup.e2e.test.ts",
  "test/real/e2e/client.e2e.test.ts",
  "test/real/e2e/playground.e2e.test.ts",
  "test/real/e2e/bulk.e2e.test.ts",
  "test/real/e2e/lagging.e2e.test.ts",
  "test/real/e2e/discovery.e2e.test.ts",
  "test/real/e2e/faults.e2e.test.ts",
  "test/real/e2e/redis-bullmq.e2e.test.ts",
];

const FLAGS = ["--all", "--slow", "--unit", "--e2e", "--seeds", "--no-seeds"];

export function isEndToEnd(path) {
  return path.endsWith(".e2e.test.ts");
}

function testFiles(folder = "") {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) {
      return SKIPPED.has(entry.name) || entry.name.startsWith(".") ? [] : testFiles(path);
    }
    return entry.name.endsWith(".test.ts") ? [path] : [];
  });
}

/** If a list had files that no longer exist, their renamed versions would count as short tests. */
function checkLists(files) {
  const gone = [
    ...SHORT_END_TO_END,
    ...LONG,
    ...SLOW,
    ...HEAVY_END_TO_END,
    ...LONGEST_END_TO_END,
  ].find((path) => !files.includes(path));
  if (gone !== undefined) throw new Error(`test/runner/choice.mjs names ${gone}, which is gone`);
}

/** Returns groups of files, one for each process: the end-to-end tests, and all others. */
export function chosenTests(args) {
  const flags = args.filter((arg) => arg.startsWith("--"));
  const parts = args.filter((arg) => !arg.startsWith("--"));
  const unknown = flags.find((flag) => !FLAGS.includes(flag));
  if (unknown !== undefined) throw new Error(`unknown flag ${unknown}; there are ${FLAGS}`);
  const all = testFiles().sort();
  checkLists(all);
  const isShort = parts.length === 0 && flags.length === 0;
  const files = all
    .filter((path) => parts.length === 0 || parts.some((part) => path.includes(part)))
    .filter((path) => !isShort || isForEverybody(path))
    .filter((path) => !flags.includes("--slow") || !isForEverybody(path))
    .filter((path) => !flags.includes(SEEDS.includes(path) ? "--no-seeds" : "--seeds"));
  const kinds = flags.filter((flag) => flag === "--unit" || flag === "--e2e");
  const wants = (kind) => kinds.length === 0 || kinds.includes(kind);
  const endToEnd = wants("--e2e") ? files.filter(isEndToEnd) : [];
  const unit = wants("--unit") ? files.filter((path) => !isEndToEnd(path)) : [];
  return {
    isShort,
    mayBeKeptWaiting: flags.includes("--seeds"),
    heavy: HEAVY_END_TO_END.filter((path) => endToEnd.includes(path)).map((path) => [path]),
    endToEnd: longestFirst(endToEnd)
      .filter((path) => !HEAVY_END_TO_END.includes(path))
      .map((path) => [path]),
    others: [
      ...LONG.filter((path) => unit.includes(path)).map((path) => [path]),
      ...processes(unit.filter((path) => !LONG.includes(path))),
    ],
  };
}

function isForEverybody(path) {
  if (isEndToEnd(path)) return SHORT_END_TO_END.includes(path);
  return !LONG.includes(path) && !SLOW.includes(path);
}

function longestFirst(endToEnd) {
  const longest = LONGEST_END_TO_END.filter((path) => endToEnd.includes(path));
  return [...longest, ...endToEnd.filter((path) => !longest.includes(path))];
}

function processes(paths) {
  const needsOwn = (path) => NEEDS_OWN_PROCESS.test(readFileSync(join(ROOT, path), "utf8"));
  const alone = paths.filter(needsOwn);
  const sharing = paths.filter((path) => !alone.includes(path));
  const groups = [...AREAS, OTHER_AREAS].map((area) => {
    return sharing.filter((path) => areaOf(path) === area);
  });
  return [...groups.filter((group) => group.length > 0), ...alone.map((path) => [path])];
}

function areaOf(path) {
  return AREAS.find((area) => path.startsWith(`${area}/`)) ?? OTHER_AREAS;
}

/** Returns the folder whose tests share a process, or the file that has its own. */
export function nameOf(tests) {
  return tests.length > 1 ? areaOf(tests[0]) : tests[0];
}
