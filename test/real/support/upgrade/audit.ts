/** Judges what clients saw during an upgrade, and what the nodes hold afterwards. */
import { checkHistory, describeVerdict } from "../../../judges/linearizability/index.ts";
import { differences, onceProblems, shortened } from "../../runs/chaos/audit.ts";
import type { Workload } from "../../runs/chaos/workload.ts";
import { type Cluster, type OwnState, readAll } from "../cluster-process.ts";

/** The problems that were found, by kind. */
export type Problems = Readonly<Record<string, readonly string[]>>;

export function errorsOf(workload: Workload, operations = Infinity): readonly string[] {
  const history = workload.recorder.history().slice(0, operations);
  return history.flatMap(({ outcome, input }, at) => {
    return outcome === "ok" ? [] : [`operation ${at}, ${input.kind}: ${outcome}`];
  });
}

export async function audit(cluster: Cluster, workload: Workload): Promise<Problems> {
  await workload.readEverything();
  const verdict = checkHistory(workload.recorder.history());
  const { revision } = await cluster.leader();
  const states = new Map<number, OwnState>();
  for (const { id } of cluster.nodes) states.set(id, await readAll(cluster, id, revision));
  return {
    "lost or doubled writes": [...states.values()].flatMap((state) =>
      onceProblems(workload.once, state),
    ),
    "violations of linearizability":
      verdict.kind === "linearizable" ? [] : [describeVerdict(verdict)],
    "differences between nodes": differences(states),
  };
}

/** Returns the exit code. */
export function report(problems: Problems): number {
  for (const [kind, found] of Object.entries(problems)) {
    console.log(`${found.length} ${kind}`);
    for (const problem of shortened(found)) console.log(`  ${problem}`);
  }
  return Object.values(problems).every(({ length }) => length === 0) ? 0 : 1;
}
