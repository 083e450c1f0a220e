/**
 * Runs one seed: a cluster of random shape with a few random faults and active clients. Then the
 * faults end, and everything must heal. Any error becomes a Violation that says how to reproduce
 * it.
 */
import { drawHashSecret } from "../../../server/kv/1-store/hashes/keyed-hash.ts";
import type { KvReader } from "../../../server/kv/index.ts";
import type { AppendOperation } from "../../judges/appends/append-history.ts";
import { faultOf } from "../../judges/appends/check-appends.ts";
import { NotLinearizableError, requireLinearizable } from "../../judges/linearizability/index.ts";
import { type Overheard, overhear } from "../../judges/trace/overhear.ts";
import { writeBesideLoad } from "./checks/bystanders.ts";
import { watchGrowth } from "./checks/growth.ts";
import { commitBesideSickNodes } from "./checks/healthy-majority.ts";
import { requireWholeGroups, requireWholeQueues } from "./checks/last-queues.ts";
import { converge, healAndAgree } from "./checks/liveness.ts";
import { loseMajority } from "./checks/outage-cost.ts";
import { changeLeader } from "./checks/planned-change.ts";
import { commitWhileSlow } from "./checks/slow-liveness.ts";
import { replaceThinLeader } from "./checks/thin-leader.ts";
import { promised, require, Violation, type ViolationKind } from "./checks/violation.ts";
import { Cluster } from "./cluster.ts";
import { chance, fork } from "./environment/chance.ts";
import { drawFaults, drawManners, type FaultKind, Faults } from "./faults/faults.ts";
import {
  drawBuiltPerStep,
  drawLongShape,
  drawShape,
  drawsLargeValues,
  drawsLongKeys,
} from "./shape.ts";
import type { Tally } from "./tally.ts";
import {
  type Clientele,
  createClients,
  drawClientele,
  plainClientele,
} from "./workload/clientele.ts";

export interface SimulationOptions {
  readonly seed: number;
  /** Replaces the faults that the seed would choose. */
  readonly faults?: readonly FaultKind[] | undefined;
  /** The duration of the faults. */
  readonly durationMs?: number | undefined;
  /** Replaces the number of nodes that the seed would choose. */
  readonly nodes?: number | undefined;
  /** Whether to use only bare clients that do not list keys. */
  readonly plainClients?: boolean | undefined;
  /** Whether to leave out the client with indexes, if the seed has one. */
  readonly noIndexes?: boolean | undefined;
  readonly trace?: boolean | undefined;
}

export interface SimulationRun {
  readonly seed: number;
  readonly nodes: number;
  readonly faults: readonly FaultKind[];
  readonly durationMs: number;
  readonly plainClients: boolean;
  readonly noIndexes: boolean;
  readonly tally: Tally;
  readonly hash: string;
  readonly lines: readonly string[];
  readonly virtualMs: number;
  readonly events: number;
  /**
   * The number of log entries. `terms` counts terms with a leader, and `judged` counts answers that
   * were checked against the order.
   */
  readonly entries: number;
  readonly terms: number;
  readonly judged: number;
  readonly violation: Violation | undefined;
  readonly appends: readonly AppendOperation[];
  /** The steps of each node's Raft core, checked against the rules of the paper. */
  readonly traces: Overheard;
}

const DEFAULT_DURATION_MS = 12_000;
/** The maximum rate of a clock (faults.ts). */
const CLOCK_RATE_MAX = 1.5;
/** These faults strike a healed cluster, because their checks depend on which nodes are healthy. */
const LATER_FAULTS: readonly (readonly [FaultKind, (cluster: Cluster) => Promise<void>])[] = [
  ["sick-minority", commitBesideSickNodes],
  ["lost-majority", loseMajority],
  ["all-slow", commitWhileSlow],
];

export async function simulate(options: SimulationOptions): Promise<SimulationRun> {
  const { seed } = options;
  drawHashSecret(fork(seed, "hash"));
  const durationMs = options.durationMs ?? DEFAULT_DURATION_MS;
  const faults = options.faults ?? drawFaults(seed);
  const drawn = drawShape(seed);
  // This fault damages engines, so there must be some.
  const mixesEngines = drawn.mixesEngines || faults.includes("engine-rot");
  // Only a node that began alone can found its cluster again.
  const nodes = options.nodes ?? (faults.includes("wiped-founder") ? 1 : drawn.nodes);
  const hasLong = faults.includes("long-commands") || faults.includes("interrupted-work");
  const long = hasLong ? drawLongShape(seed) : undefined;
  const sizes = { hasLongKeys: drawsLongKeys(seed), hasLargeValues: drawsLargeValues(seed) };
  const hasImages = chance(fork(seed, "images"), 0.5);
  const hasAmpleDisk = sizes.hasLargeValues || chance(fork(seed, "ample disk"), 0.4);
  const machines = { hasImages, hasAmpleDisk, builtPerStep: drawBuiltPerStep(seed) };
  // An ample disk then keeps the log of members that are away.
  const largeSnapshotBytes = chance(fork(seed, "kept log"), 0.5) ? 0 : undefined;
  const snapshots = { ...drawn.snapshots, largeSnapshotBytes };
  const shape = { ...drawn, ...sizes, ...machines, snapshots, nodes, mixesEngines, long };
  const { plainClients = false, noIndexes = false } = options;
  const clientele = plainClients
    ? plainClientele(shape.clients)
    : { ...drawClientele(seed, shape.clients), ...(noIndexes ? { hasIndexClient: false } : {}) };
  const cluster = new Cluster(seed, shape, options.trace === true);
  const failed = (error: unknown): Violation => asViolation(error, cluster.scheduler.nowMs);
  const ears = overhear();
  let violation = await run(cluster, clientele, faults, durationMs).then(() => undefined, failed);
  const traces = ears.stop();
  // The judge of traces would take the nodes of a second cluster for those of the first.
  if (faults.includes("load"))
    violation ??= await writeBesideLoad(cluster).then(() => undefined, failed);
  if (faults.includes("load") && chance(fork(seed, "uneven links"), 0.25))
    violation ??= await replaceThinLeader(seed).then(() => undefined, failed);
  if (faults.includes("stop") && chance(fork(seed, "planned"), 0.5))
    violation ??= await changeLeader(seed).then(() => undefined, failed);
  // A caller of the core may have caught the error as one of its own.
  if (traces.broken !== undefined) violation ??= new Violation(traces.broken);
  const { tally, trace, scheduler, ledger } = cluster;
  tally.count("traces judged", traces.traces);
  tally.count("steps judged", traces.steps);
  tally.count("records expired", ledger.expired);
  tally.add(ledger.specification.fieldTally);
  tally.add(ledger.specification.indexes.tally);
  for (const [what, count] of ledger.specification.lanes.judge.seen)
    tally.count(`lanes: ${what}`, count);
  tally.count("keys evicted", ledger.specification.evicted);
  tally.count("items popped", cluster.queues.popped);
  tally.count("entries delivered", cluster.groups.delivered);
  tally.count("lock handed over", ledger.specification.handOvers);
  return {
    seed,
    nodes: shape.nodes,
    faults,
    durationMs,
    plainClients,
    noIndexes,
    tally,
    hash: trace.hash,
    lines: trace.lines,
    virtualMs: scheduler.nowMs,
    events: scheduler.executed,
    entries: ledger.lastIndex,
    terms: ledger.terms,
    judged: ledger.judged,
    violation,
    appends: cluster.appends.operations,
    traces,
  };
}

async function run(
  cluster: Cluster,
  clientele: Clientele,
  kinds: readonly FaultKind[],
  durationMs: number,
): Promise<void> {
  const { seed, scheduler } = cluster;
  const clients = createClients(cluster, drawManners(seed, kinds), clientele);
  const faults = new Faults(cluster, clients, kinds, durationMs);
  watchGrowth(cluster);
  await scheduler.playUntil(durationMs);
  faults.end();
  await healAndAgree(cluster, clients);
  for (const [kind, check] of LATER_FAULTS) {
    if (!kinds.includes(kind)) continue;
    await check(cluster);
    await converge(cluster);
  }
  requireLinearizable(cluster.history.history());
  requireGrowingLists(cluster);
  requireWholeQueues(cluster, readerOf(cluster));
  requireWholeGroups(cluster, readerOf(cluster));
  cluster.ledger.checkClusterTime(scheduler.nowMs, CLOCK_RATE_MAX);
}

/**
 * Final reads must see all appended values. A missing value that was acknowledged is a lost write.
 */
function requireGrowingLists(cluster: Cluster): void {
  const { appends } = cluster;
  const { operations } = appends;
  const reader = readerOf(cluster);
  for (const list of new Set(operations.map((operation) => operation.list))) {
    const record = reader.get(list);
    appends.done(appends.begin(list, undefined), record?.value.toString().trim().split(" ") ?? []);
  }
  const fault = faultOf(operations);
  promised("not-linearizable", fault === undefined, () => `${fault}`);
}

/** The members have agreed on one state by now, but one that joined since may still be empty. */
function readerOf({ members }: Cluster): KvReader {
  const machines = members.flatMap(({ process }) => process?.machine ?? []);
  const reader = machines.sort((one, other) => other.appliedIndex - one.appliedIndex)[0]?.reader;
  require(reader !== undefined, () => "no member is left to read the lists from");
  return reader;
}

/** A failed assertion of production code counts as a violation, too. */
function asViolation(error: unknown, atMs: number): Violation {
  const message = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
  return new Violation(`at ${atMs.toFixed(3)} ms: ${message}`, kindOf(error), { cause: error });
}

function kindOf(error: unknown): ViolationKind {
  if (error instanceof Violation) return error.kind;
  if (!(error instanceof NotLinearizableError)) return "crash";
  return error.verdict.kind === "undecided" ? "undecided" : "not-linearizable";
}

/** Returns the command that repeats a run. */
export function replayCommand(run: SimulationRun): string {
  const { seed, nodes, faults, durationMs, plainClients, noIndexes } = run;
  const flags = [`--seed ${seed}`];
  if (nodes !== drawShape(seed).nodes) flags.push(`--nodes ${nodes}`);
  if (plainClients) flags.push("--plain-clients");
  if (noIndexes) flags.push("--no-indexes");
  flags.push(`--faults ${faults.length === 0 ? "none" : faults.join(",")}`);
  if (durationMs !== DEFAULT_DURATION_MS) flags.push(`--duration ${durationMs}`);
  return `npm run long -- simulate ${flags.join(" ")} --trace`;
}

/**
 * Searches for a smaller run that still fails: with simpler clients, then fewer faults, then less
 * time.
 */
export async function shrink(failed: SimulationRun): Promise<SimulationRun> {
  const { seed, nodes, noIndexes } = failed;
  let smallest = failed;
  const stillFails = async (change: Partial<SimulationOptions>): Promise<boolean> => {
    const { faults, durationMs, plainClients } = smallest;
    const run = await simulate({
      seed,
      nodes,
      faults,
      durationMs,
      plainClients,
      noIndexes,
      ...change,
    });
    if (run.violation === undefined) return false;
    smallest = run;
    return true;
  };
  if (!smallest.plainClients) await stillFails({ plainClients: true });
  for (let isSmaller = true; isSmaller; ) {
    isSmaller = false;
    for (const kind of smallest.faults) {
      isSmaller = await stillFails({ faults: smallest.faults.filter((other) => other !== kind) });
      if (isSmaller) break;
    }
  }
  for (;;) {
    const durationMs = Math.floor(smallest.durationMs / 2);
    if (durationMs < 250 || !(await stillFails({ durationMs }))) return smallest;
  }
}
