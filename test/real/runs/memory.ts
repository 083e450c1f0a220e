/**
 * Sends every request at its largest size to a follower of a cluster with little memory. Each has
 * to succeed unless memory/expected.ts lists its refusal, and no node may end or pass its memory.
 * The part `slow` has all kinds of slow clients at once. `--overwrites` is a load of its own.
 */
import { count, list, one, oneOf, onOff, program, text } from "../../../loadtest/options.ts";
import { type Cluster, serverScript, until } from "../support/cluster-process.ts";
import { ENGINES } from "../support/redis/large-cluster.ts";
import { type Attempt, type Outcome, SILENCE_MS, WAYS } from "./memory/attempt.ts";
import { escapeAttempts } from "./memory/escapes.ts";
import { isExpected } from "./memory/expected.ts";
import { largestAttempts } from "./memory/largest.ts";
import { samplePeakMiB, startWithMemories, takePeakMiB } from "./memory/nodes.ts";
import { overwrite } from "./memory/overwrites.ts";
import { redisAttempts } from "./memory/redis.ts";
import { GROUPS } from "./memory/redis-cases.ts";
import { slowAttempts } from "./memory/slow-clients.ts";
import { etcdAttempts, httpAttempts } from "./memory/web.ts";

/** The memory of each node in MiB. The first one leads. */
const CLUSTERS = { small: [512, 512, 512], mixed: [2048, 512, 512], single: [512] } as const;
const SHAPES = ["small", "mixed", "single"] as const;
const USUAL_SHAPES = ["small", "mixed"] as const;
/** The run judges memory, so the last write of a crowd may wait for all others. */
const TIMEOUT_MS = { memory: 60_000, disk: 600_000 } as const;
const OTHER_PARTS: Readonly<Record<string, typeof httpAttempts>> = {
  etcd: etcdAttempts,
  http: httpAttempts,
  largest: largestAttempts,
  escapes: escapeAttempts,
  slow: slowAttempts,
};
const PARTS = [...Object.keys(GROUPS), ...Object.keys(OTHER_PARTS)];
const CROWD = 20;
const LINES_SHOWN = 12;

export const RUN = program({
  details:
    "Prints the peak of each node's resident memory, for which it needs Linux. Ends with code 1 " +
    "if a request got no answer or an unexpected refusal, or a node ended or passed its memory. " +
    "With the disk engine, the peaks are sampled, and leave out cached pages of files.",
  options: {
    clusters: list(
      "small: three nodes of 512 MiB; mixed: the leader has 2 GiB; single: one node (small,mixed)",
      oneOf(SHAPES),
    ),
    engine: one("ENGINE", "the engine of the nodes (memory)", oneOf(ENGINES)),
    parts: list(`only these: ${PARTS.join()}`, oneOf(PARTS)),
    ways: list(`only these: ${WAYS.join()}`, oneOf(WAYS)),
    match: text("PATTERN", "only the requests whose titles match this regular expression"),
    timeout: count(
      `--request-timeout-ms of the nodes (${TIMEOUT_MS.memory}, or ${TIMEOUT_MS.disk} for disk)`,
    ),
    turn: count("only one part on one cluster; consecutive numbers take all in turn"),
    leader: onOff("sends the requests to the leader"),
    overwrites: count("only bulk overwrites of full nodes, in control groups of so many MiB"),
  },
  run: async ({ clusters = USUAL_SHAPES, parts = PARTS, ways = WAYS, match = "", ...nodes }) => {
    const { engine = "memory", leader, turn, timeout = TIMEOUT_MS[engine] } = nodes;
    const isWanted = ({ title, way }: Attempt): boolean =>
      ways.includes(way) && new RegExp(match, "u").test(title);
    const script = serverScript();
    if (nodes.overwrites !== undefined) return await runOverwrites(script, nodes.overwrites);
    const totals = { attempts: 0, faults: 0, peakMiB: 0 };
    const turns = clusters.flatMap((shape) => parts.map((part) => ({ shape, part })));
    for (const [at, { shape, part }] of turns.entries()) {
      if (turn !== undefined && turn % turns.length !== at) continue;
      console.log(`-- ${shape}: ${part}`);
      await runPart(
        CLUSTERS[shape],
        { script, engine, timeout, part, isWanted, to: leader || shape === "single" ? 1 : 2 },
        totals,
      );
    }
    const { attempts, faults, peakMiB } = totals;
    console.log(
      `${attempts} attempts, ${faults} faults; a node of 512 MiB used ${peakMiB} at most`,
    );
    return faults === 0 && attempts > 0 ? 0 : 1;
  },
});

async function runOverwrites(script: string, memoryMiB: number): Promise<number> {
  const peakMiB = await overwrite(script, memoryMiB);
  console.log(
    peakMiB === undefined
      ? "SKIPPED: only root can make a control group, and not in every container"
      : `no node ended; the leader used ${peakMiB} MiB at most, with the cached pages of its program`,
  );
  return 0;
}

interface Choice {
  readonly script: string;
  readonly engine: string;
  readonly timeout: number;
  readonly part: string;
  readonly isWanted: (attempt: Attempt) => boolean;
  readonly to: number;
}

async function runPart(
  memories: readonly number[],
  { script, engine, timeout, part, isWanted, to }: Choice,
  totals: Record<"attempts" | "faults" | "peakMiB", number>,
): Promise<void> {
  const cluster = await startWithMemories(script, memories, timeout, engine);
  const node = cluster.node(to);
  const attempts = OTHER_PARTS[part]?.(node) ?? redisAttempts(node, part, engine);
  const peakTakers = cluster.nodes.map(({ id }) => {
    const { pid } = cluster.process(id);
    return engine === "disk" ? samplePeakMiB(pid) : () => takePeakMiB(pid);
  });
  try {
    for await (const attempt of attempts) {
      if (!isWanted(attempt)) continue;
      await attempt.prepare();
      const sinceMs = performance.now();
      const clients = attempt.way === "crowd" ? CROWD : 1;
      const outcomes = await Promise.all(Array.from({ length: clients }, attempt.send));
      await allApplied(cluster, attempt);
      const peaks = peakTakers.map((take) => take());
      const isFault =
        peaks.some((peak, at) => peak > (memories[at] ?? 0)) ||
        !isExpected(part, attempt, outcomes);
      totals.attempts += 1;
      totals.faults += isFault ? 1 : 0;
      totals.peakMiB = Math.max(totals.peakMiB, ...peaks.filter((_, at) => memories[at] === 512));
      const ms = performance.now() - sinceMs;
      if (!isFault && ms < 100) continue;
      const figures = `${ms.toFixed(0).padStart(6)} ms  ${peaks.join(" ")} MiB`;
      const verdict = `${isFault ? "FAULT " : ""}${summary(outcomes)}`;
      console.log(`${figures}  ${attempt.way.padEnd(6)} ${attempt.title}: ${verdict}`);
      for (const { id } of isFault ? cluster.nodes : []) {
        console.log(cluster.process(id).lines.slice(-LINES_SHOWN).join("\n"));
      }
    }
  } catch (error) {
    totals.faults += 1;
    console.log(`FAULT ${error}`);
  } finally {
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  }
}

/** A follower's peak may come after the reply. */
async function allApplied(cluster: Cluster, { way, title }: Attempt): Promise<void> {
  const what = `all nodes have applied ${title} (${way})`;
  await until({ what, limitMs: SILENCE_MS, everyMs: 50 }, async () => {
    try {
      cluster.assertAlive();
    } catch (cause) {
      throw new Error(`${title} (${way}): ${cause}`, { cause });
    }
    const statuses = await Promise.all(cluster.nodes.map(({ id }) => cluster.status(id)));
    const revisions = new Set(statuses.map((status) => status?.revision));
    return revisions.size === 1 && !revisions.has(undefined) ? true : undefined;
  });
}

function summary(outcomes: readonly Outcome[]): string {
  const counts = new Map<string, number>();
  for (const { kind, text } of outcomes) {
    const name = `${kind} ${text.slice(0, 120)}`.trim();
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return [...counts].map(([name, count]) => (count > 1 ? `${count} ${name}` : name)).join("; ");
}
