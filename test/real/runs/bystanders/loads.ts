/** The loads, and what each needs of its cluster. Their clients have a process of their own. */
import { fork } from "node:child_process";
import type { Cluster, ClusterNode } from "../../support/cluster-process.ts";
import { LOADS as STEADY_LOADS, Load as SteadyLoad } from "../steady/load.ts";

/** The loads whose clients are in clients.ts. */
export const OWN_LOADS = [
  "long-commands",
  "thin-link",
  "dates",
  "previous-values",
  "idle-workers",
  "cache",
  "grpc",
  "http",
  "redis",
  "overload",
] as const;

export const LOAD_NAMES = [...OWN_LOADS, ...STEADY_LOADS] as const;

export type LoadName = (typeof LOAD_NAMES)[number];

interface Needs {
  readonly mbitPerSecond?: number;
  /** A command of `raft-kv` that prepares the cluster. */
  readonly command?: readonly string[];
  /** Whether a key must keep its date. */
  readonly keepsDates?: boolean;
}

export const NEEDS: Readonly<Partial<Record<LoadName, Needs>>> = {
  "thin-link": { mbitPerSecond: 8 },
  dates: { mbitPerSecond: 28, keepsDates: true },
  cache: { command: ["quota", "page:", "--max-bytes", "20000000", "--evict", "allkeys"] },
};

export interface RunningLoad {
  /** The heavy requests that have succeeded so far. */
  finished(): number;
  stop(): void;
}

export function startLoad(name: LoadName, cluster: Cluster, node: ClusterNode): RunningLoad {
  const steadyName = STEADY_LOADS.find((one) => one === name);
  if (steadyName !== undefined) {
    const load = new SteadyLoad(cluster, steadyName);
    return { finished: () => load.answered, stop: () => load.stop() };
  }
  const clients = fork(new URL("./clients.ts", import.meta.url), [
    name,
    node.client,
    node.redis,
    node.etcd,
  ]);
  let finished = 0;
  clients.on("message", (count: number) => {
    finished = count;
  });
  return {
    finished: () => {
      if (clients.exitCode !== null) throw new Error(`the clients of ${name} have ended`);
      return finished;
    },
    stop: () => void clients.kill("SIGKILL"),
  };
}
