/**
 * Runs whole replicas with a simulated clock, network and disk, each run from one seed. Every
 * invariant must hold, the history must be linearizable, and the cluster must heal after the
 * faults.
 *
 * SIMULATION_SEEDS=n sets the number of seeds, and SIMULATION_FROM=n the first one. run.ts repeats
 * a single seed. Rare faults need more seeds, which `.ci/run nightly` tries.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as letSignalsIn } from "node:timers/promises";
import { sized } from "../../../raft/testing/sized.ts";
import { Cluster } from "./cluster.ts";
import { drawFaults, FAULT_EFFECTS, FAULT_KINDS } from "./faults/faults.ts";
import { holds } from "./holds.ts";
import { drawShape } from "./shape.ts";
import { type SimulationRun, simulate } from "./simulation.ts";
import { Tally } from "./tally.ts";
import { BATCH_USES } from "./workload/batch-traffic.ts";

const SEEDS = Number(process.env["SIMULATION_SEEDS"] ?? 80);
/** After so many seeds, the test ends as soon as everything wanted has happened. */
const SEEDS_MIN = Number(process.env["SIMULATION_SEEDS"] ?? sized(16, 80));
const FROM = Number(process.env["SIMULATION_FROM"] ?? 1);
/**
 * The duration of the faults in each run. More seeds find more than longer runs. `npm run soak`
 * uses runs that are half as long again.
 */
const DURATION_MS = 8_000;
/** With fewer runs than this, some kinds of fault may be missing. */
const SEEDS_OF_ALL_FAULTS = 80;
const DETERMINISM_SEEDS = [3, 14, 37, 64, 71].slice(0, sized(2, 5));
/** The requests that must have occurred besides plain reads and writes. */
const STORE_USES = [
  "transaction answered",
  "operation answered",
  "settle answered",
  "library: transfer",
  "library: append",
  "past read",
  "past read: compacted",
  "past read: ahead",
  "records expired",
  "keys evicted",
  "lock handed over",
  "watch events",
  "watch snapshots",
  "watch compacted",
  "items popped",
  "entries delivered",
  "redis: jobs got, new",
  "redis: jobs got, others",
  "script answered",
  "script had run before",
  "draft of short scripts",
  "draft of a long script",
  "fields: expired",
  "fields: the last one ended its hash",
  "fields: their hash expired",
  "fields: spared before effects",
  "fields: deadlines in a copy",
  "fields: deadlines in a rename",
  "fields: deadlines in a snapshot",
  "fields: deadlines in an image or an engine",
  "fields: refused, over-quota",
  "fields: commands in a pipeline",
  "fields: commands in MULTI",
  "fields: commands in a script",
  "indexes: later step, ready",
  "indexes: later step, failed",
  "indexes: restored, building",
  "indexes: refused, duplicate",
  "indexes: refused, not-json",
  "indexes: the holder of a value is replaced",
  "indexes: query, count",
  "indexes: query, later page",
  "indexes: query, INDEX_BUILDING",
  "went on with an image",
  "a node without a state was asked",
];

/** Enough for any election without faults. */
const ELECTION_MS = 2_500;

/** The results by seed, for tests that repeat a seed. */
const runs = new Map<number, SimulationRun>();

/** Wiped disks have the rarest effects, so their seeds are the first of the further ones. */
function orderedSeeds(): readonly number[] {
  const seeds = Array.from({ length: SEEDS }, (_, at) => FROM + at);
  const rank = (seed: number): number => {
    if (seed < FROM + SEEDS_MIN) return 0;
    return drawFaults(seed).some((kind) => kind.startsWith("wiped-")) ? 1 : 2;
  };
  return seeds.sort((one, other) => rank(one) - rank(other));
}

test(`every promise holds over at least ${SEEDS_MIN} seeds`, async (t) => {
  const tally = new Tally();
  const startedUs = process.cpuUsage();
  let virtualMs = 0;
  let judged = 0;
  const wanted = [...FAULT_KINDS, ...FAULT_EFFECTS, ...STORE_USES, ...BATCH_USES];
  const silent = (): readonly string[] => wanted.filter((kind) => tally.of(kind) === 0);
  for (const [at, seed] of orderedSeeds().entries()) {
    if (at >= SEEDS_MIN && silent().length === 0) break;
    const run = await holds({ seed, durationMs: DURATION_MS });
    if (DETERMINISM_SEEDS.includes(seed)) runs.set(seed, run);
    tally.add(run.tally);
    virtualMs += run.virtualMs;
    judged += run.judged;
    // A run never waits for the event loop, so signals that stop the tests would be ignored without
    // this.
    await letSignalsIn();
  }
  const { user, system } = process.cpuUsage(startedUs);
  const cpuMs = (user + system) / 1000;
  const seconds = `${Math.round(virtualMs / 1000)} virtual seconds in ${Math.round(cpuMs)} ms of CPU`;
  t.diagnostic(`${seconds}: ${Math.round(virtualMs / cpuMs)} times real time, ${judged} answers`);
  t.diagnostic(tally.report());
  if (SEEDS < SEEDS_OF_ALL_FAULTS) return;
  assert.deepEqual(silent(), [], "every kind of fault strikes and does harm, and all is asked for");
  const answered = tally.of("write answered");
  assert.ok(answered > 10 * tally.of("write unknown"), "most writes are answered");
});

test("a node without peers refuses a damaged disk, and goes on with a restored one", async () => {
  const faults = ["bit-rot", "lost-file"] as const;
  for (const seed of [1, 2, 6]) {
    const { tally } = await holds({ seed, nodes: 1, faults, durationMs: 4_000 });
    assert.ok(tally.of("start refused by damage, alone") > 0, `seed ${seed}`);
  }
});

test("two runs of one seed are the same, event for event, and a trace changes nothing", async () => {
  const hashes = new Set<string>();
  for (const seed of DETERMINISM_SEEDS) {
    const options = { seed, durationMs: DURATION_MS };
    const first = runs.get(seed) ?? (await simulate(options));
    const second = await simulate({ ...options, trace: true });
    assert.ok(first.entries > 1, `seed ${seed} does something`);
    assert.equal(second.hash, first.hash, `seed ${seed}`);
    assert.equal(second.events, first.events, `seed ${seed}`);
    assert.ok(second.lines.length > first.entries, `seed ${seed} leaves a trace`);
    hashes.add(first.hash);
  }
  assert.equal(hashes.size, DETERMINISM_SEEDS.length, "seeds differ");
});

function quietCluster(): Cluster {
  const shape = { ...drawShape(1), nodes: 3, diskMsMax: 0.5, pieceMs: 0, usesWire: false };
  return new Cluster(1, shape, false);
}

function runUntil(cluster: Cluster, isDone: () => boolean): void {
  const endMs = cluster.scheduler.nowMs + ELECTION_MS;
  while (!isDone() && cluster.scheduler.nowMs < endMs) cluster.scheduler.runFor(0.05);
  assert.ok(isDone());
}

test("a cluster that stops between its first election and its first commit elects again", () => {
  const cluster = quietCluster();
  const { nodes, network } = cluster;
  const links = nodes.flatMap(({ id }) => nodes.map((other) => [id, other.id] as const));
  runUntil(cluster, () => cluster.leader !== undefined);
  for (const [from, to] of links) network.cut(from, to);
  const leader = cluster.leader;
  runUntil(cluster, () => (leader?.durable.lastIndex ?? 0) > 0);
  const lastIndexes = nodes.map(({ durable }) => durable.lastIndex).sort((a, b) => a - b);
  assert.deepEqual(lastIndexes, [0, 0, 1], "only the leader's disk holds an entry");
  for (const node of nodes) node.crash("nothing");
  // Messages in transit are lost because of the cut.
  cluster.scheduler.runFor(50);
  for (const [from, to] of links) network.mend(from, to);
  for (const node of nodes) node.start();
  runUntil(cluster, () => cluster.leader !== undefined);
});
