/** The rows in which an operator does something while clients saturate the cluster. */
import { rmSync } from "node:fs";
import { mkdtemp, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Load } from "./load.ts";
import { NODES, saveSnapshot, untilReady } from "./store.ts";
import { type Finding, secondsOf, type Trial, targetOf } from "./trial.ts";

const WARM_UP_MS = 2_000;

interface Operation {
  /** Is done under the load, but not timed. */
  readonly prepare?: () => Promise<void>;
  readonly run: () => Promise<void>;
  readonly limitSeconds: number;
}

/** The figure is the time of the operation. */
function underLoad(trial: Trial, { prepare, run, limitSeconds }: Operation): Promise<Finding> {
  return Load.saturating(targetOf(trial)).during(async (load) => {
    await sleep(WARM_UP_MS);
    await prepare?.();
    const before = load.counts.succeeded;
    const faults: string[] = [];
    const seconds = await secondsOf(() =>
      run().catch((error: unknown) => faults.push(String(error))),
    );
    const figure = `${faults.length === 0 ? "" : "not in "}${seconds.toFixed(0)} s`;
    const { succeeded, refused, unanswered } = load.counts;
    if (faults.length === 0 && seconds > limitSeconds) faults.push(`more than ${limitSeconds} s`);
    if (succeeded === before) faults.push("no write has succeeded meanwhile");
    const rate = Math.round((succeeded - before) / seconds);
    const details = [`${rate} writes a second, ${refused} refused, ${unanswered} unanswered`];
    return { figure, details, faults };
  });
}

export function restart(trial: Trial, node: number, downSeconds: number): Promise<Finding> {
  const { store, limits } = trial;
  return underLoad(trial, {
    prepare: async () => {
      await store.stop(node);
      await sleep(1_000 * downSeconds, undefined, { signal: trial.signal });
      store.start(node);
    },
    run: () => untilReady(store, node, limits.readySeconds),
    limitSeconds: limits.readySeconds,
  });
}

/**
 * Step 2 of docs/upgrading.md, with the leader last. Clients leave a node before it stops, as
 * behind a load balancer.
 */
export async function rollingRestart(trial: Trial): Promise<Finding> {
  const { leader, loaded, follower } = trial;
  const findings: Finding[] = [];
  for (const node of [...NODES.filter((each) => each !== leader), leader]) {
    const finding = await restart(
      { ...trial, loaded: node === loaded ? follower : loaded },
      node,
      0,
    );
    findings.push(finding);
    if (finding.faults.length > 0) break;
  }
  return {
    figure: findings.map(({ figure }) => figure).join(", "),
    details: findings.flatMap(({ details }) => details),
    faults: findings.flatMap(({ faults }) => faults),
  };
}

export async function replace(trial: Trial): Promise<Finding> {
  const { store, follower, limits } = trial;
  const sent = store.countLogged("snapshot-sent");
  const finding = await underLoad(trial, {
    prepare: () => store.wipe(follower),
    run: () => store.replace(follower, limits.voteSeconds),
    limitSeconds: limits.voteSeconds,
  });
  const snapshots = sent();
  if (snapshots <= limits.snapshots) return finding;
  return { ...finding, faults: [...finding.faults, `${snapshots} snapshots were sent`] };
}

export async function backUp(trial: Trial, node: number, by: "own" | "etcdctl"): Promise<Finding> {
  const { store, data } = trial;
  const limitSeconds = trial.limits.backupSeconds;
  const directory = await mkdtemp(join(tmpdir(), "raft-kv-busy-"));
  const remove = (): void => rmSync(directory, { recursive: true, maxRetries: 5 });
  process.once("exit", remove);
  const file = join(directory, "backup");
  const run = async (): Promise<void> => {
    if (by === "own") await store.backUp(node, file, limitSeconds);
    else await saveSnapshot(store.address(node, "grpc"), file, limitSeconds);
    const { size } = await stat(file);
    if (size < data.keys * data.valueBytes) throw new Error(`the backup has only ${size} bytes`);
  };
  try {
    return await underLoad(trial, { run, limitSeconds });
  } finally {
    process.removeListener("exit", remove);
    remove();
  }
}
