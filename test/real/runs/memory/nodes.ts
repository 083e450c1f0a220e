/** Nodes with the heap and the limit on the state that containers would give them. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createCluster } from "../../../../loadtest/processes/cluster.ts";
import { STATE_SHARE } from "../../../../server/node/memory-share.ts";
import { type Cluster, PATIENCE_MS, until } from "../../support/cluster-process.ts";

const MIB = 1024 * 1024;
const SAMPLE_MS = 10;

/** Node.js gives the heap half of a container's memory. Node 1 leads. */
export async function startWithMemories(
  script: string,
  memories: readonly number[],
  timeoutMs: number,
  engine = "memory",
): Promise<Cluster> {
  const stateBytes = Math.floor(Math.min(...memories) * MIB * STATE_SHARE);
  const flags = ["--state-bytes-max", `${stateBytes}`, "--election-timeout-ms", "2000"];
  flags.push("--request-timeout-ms", `${timeoutMs}`, "--engine", engine);
  const options = { script, nodes: memories.length, etcd: true, flags };
  useAllocatorOfImage();
  const cluster = await createCluster(options);
  for (const [at, memory] of memories.entries()) {
    cluster.start(at + 1, [], [`--max-old-space-size=${memory / 2}`]);
  }
  await until({ what: "node 1 leads", limitMs: PATIENCE_MS }, async () => {
    if ((await cluster.settled(PATIENCE_MS)).nodeId === 1) return true;
    const body = JSON.stringify({ to: 1 });
    await (await fetch(`${cluster.urlOf(1)}/v1/cluster/transfer`, { method: "POST", body })).text();
    return undefined;
  });
  return cluster;
}

/** Nodes that start from now on get the settings of the Dockerfile. */
export function useAllocatorOfImage(): void {
  Object.assign(process.env, { MALLOC_MMAP_THRESHOLD_: MIB, MALLOC_TRIM_THRESHOLD_: 8 * MIB });
}

/** Returns the peak since the last call. */
export function takePeakMiB(pid: number): number {
  const peak = statusMiB(pid, "VmHWM");
  writeFileSync(`/proc/${pid}/clear_refs`, "5");
  return peak;
}

/**
 * Linux counts the cached pages of the disk engine's files in the peak, although a container drops
 * them when it needs the memory. So this takes samples of the rest, and adds the program's own
 * files. Returns a function like `takePeakMiB`.
 */
export function samplePeakMiB(pid: number): () => number {
  const programMiB = statusMiB(pid, "RssFile");
  let peak = 0;
  const timer = setInterval(() => {
    // This process reaps the node, so the node cannot vanish between the two calls.
    if (existsSync(`/proc/${pid}`)) peak = Math.max(peak, statusMiB(pid, "RssAnon"));
    else clearInterval(timer);
  }, SAMPLE_MS).unref();
  return () => {
    const taken = Math.max(peak, statusMiB(pid, "RssAnon"));
    peak = 0;
    return programMiB + taken;
  };
}

function statusMiB(pid: number, field: string): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return Math.ceil(Number(new RegExp(`^${field}:\\s+(\\d+)`, "mu").exec(status)?.[1]) / 1024);
}
