/** The rows of the table. */
import { backUp, replace, restart, rollingRestart } from "./operations.ts";
import { overload } from "./overload.ts";
import type { Protocol } from "./pool.ts";
import { type Finding, type Trial, WIDE } from "./trial.ts";

export const ROW_NAMES = [
  "restart",
  "replace",
  "backup",
  "leader-backup",
  "etcdctl",
  "rolling",
  "overload",
  "retries",
] as const;
export type RowName = (typeof ROW_NAMES)[number];

export interface Row {
  readonly title: string;
  readonly protocol: Protocol;
  readonly run: (trial: Trial) => Promise<Finding>;
}

const ROWS: Readonly<Record<RowName, Omit<Row, "protocol">>> = {
  restart: {
    title: "a follower that was down is ready",
    run: (trial) => restart(trial, trial.follower, trial.seconds),
  },
  replace: { title: "a replaced member votes", run: replace },
  backup: { title: "a backup at a follower", run: (trial) => backUp(trial, trial.follower, "own") },
  "leader-backup": {
    title: "a backup at the leader",
    run: (trial) => backUp(trial, trial.leader, "own"),
  },
  etcdctl: {
    title: "`etcdctl snapshot save` at the leader",
    run: (trial) => backUp(trial, trial.leader, "etcdctl"),
  },
  rolling: { title: "a rolling restart: each node is ready", run: rollingRestart },
  overload: {
    title: "twice the capacity",
    run: (trial) => overload(trial, { times: 2, retries: 0, share: trial.limits.share }),
  },
  retries: {
    title: "three times the capacity, with retries",
    run: (trial) => overload(trial, { times: 3, retries: 2, share: WIDE.share }),
  },
};

const TITLES = { grpc: "gRPC", http: "HTTP", redis: "Redis" } as const;

/** An overload is tried with each protocol, and the other rows with the first. */
export function rowsOf(names: readonly RowName[], protocols: readonly Protocol[]): readonly Row[] {
  return names.flatMap((name) => {
    const { title, run } = ROWS[name];
    return name === "overload" || name === "retries"
      ? protocols.map((protocol) => ({ title: `${title}: ${TITLES[protocol]}`, protocol, run }))
      : protocols.slice(0, 1).map((protocol) => ({ title, protocol, run }));
  });
}
