/** Sends small writes to the leader at a fixed rate, however long their answers take. */
import type { Cluster } from "../cluster.ts";
import { fork } from "../environment/chance.ts";
import { encode } from "./translation.ts";
import { NO_CONDITION } from "./wishes.ts";

/** Returns a function that stops the writes. */
export function writeSteadily(cluster: Cluster, everyMs: number): () => void {
  const { scheduler, ledger, seed } = cluster;
  const random = fork(seed, "steady writes");
  let isStopped = false;
  const write = (): void => {
    if (isStopped) return;
    scheduler.after(everyMs, write);
    const { leader } = cluster;
    if (leader === undefined) return;
    const value = `at ${scheduler.nowMs}`;
    const rest = { condition: NO_CONDITION, wantPrevious: false, stamp: undefined };
    const intent = { kind: "put", key: "steady", value, ...rest } as const;
    const attempt = ledger.begin(intent, ledger.seen);
    const command = encode(intent, attempt.id, random);
    cluster.submit(leader, command, true, (outcome) => ledger.told(attempt, outcome));
  };
  write();
  return () => {
    isStopped = true;
  };
}
