/** Sends small writes to the leader at a fixed rate, however long their answers take. */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { Cluster } from "../cluster.ts";
import { fork } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { Attempt } from "./operation.ts";
import { encode } from "./translation.ts";
import { NO_CONDITION } from "./wishes.ts";

/** Returns a function that stops the writes. */
export function writeSteadily(cluster: Cluster, everyMs: number): () => void {
  const random = fork(cluster.seed, "steady writes");
  let isStopped = false;
  const write = (): void => {
    if (isStopped) return;
    cluster.scheduler.after(everyMs, write);
    writeOnce(cluster, cluster.leader, random, () => {});
  };
  write();
  return () => {
    isStopped = true;
  };
}

/** Does nothing without a node. `applied` is called only if the write is acknowledged. */
export function writeOnce(
  cluster: Cluster,
  node: SimulatedNode | undefined,
  random: SeededRandom,
  applied: (attempt: Attempt) => void,
  valueBytes = 0,
): void {
  if (node === undefined) return;
  const { scheduler, ledger } = cluster;
  const value = `at ${scheduler.nowMs}`.padEnd(valueBytes);
  const rest = { condition: NO_CONDITION, wantPrevious: false, stamp: undefined };
  const intent = { kind: "put", key: "steady", value, ...rest } as const;
  const attempt = ledger.begin(intent, ledger.seen);
  cluster.submit(node, encode(intent, attempt.id, random), true, (outcome) => {
    ledger.told(attempt, outcome);
    if (outcome.kind === "applied") applied(attempt);
  });
}
