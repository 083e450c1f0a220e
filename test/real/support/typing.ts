/** Runs commands as an operator would type them. */
import { execFile } from "node:child_process";
import { dirname } from "node:path";
import { type Cluster, PATIENCE_MS, serverScript } from "./cluster-process.ts";

export interface Typed {
  readonly code: number;
  readonly output: string;
  readonly complaint: string;
}

/** The environment of an operator's shell. */
export function surroundings(cluster: Cluster) {
  const env = { ...process.env, RAFT_KV_ENDPOINTS: cluster.endpoints.join() };
  return { env, cwd: dirname(cluster.node(1).directory) };
}

export function type(cluster: Cluster, ...words: readonly string[]): Promise<Typed> {
  const settings = { ...surroundings(cluster), timeout: PATIENCE_MS };
  return new Promise((resolve) => {
    const args = [serverScript(), ...words];
    execFile(process.execPath, args, settings, (error, output, complaint) => {
      // A command that its timeout has ended has no exit code.
      const code = error === null ? 0 : Number(error.code ?? -1);
      resolve({ code, output, complaint });
    });
  });
}
