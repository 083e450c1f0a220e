/** Three nodes of raft-kv or of etcd, and what an operator does with them. Nodes count from 0. */
import { tmpdir } from "node:os";
import { findProgram, outputOf } from "../../../../loadtest/processes/program.ts";
import { until } from "../../support/cluster-process.ts";
import type { Protocol } from "./pool.ts";

export const NODES = [0, 1, 2] as const;
export const POLL_MS = 250;
const READY_TIMEOUT_MS = 6_000;

export interface Data {
  readonly keys: number;
  readonly valueBytes: number;
  /** How many clients saturate a cluster with such values. */
  readonly clients: number;
}

export interface Store {
  readonly kind: "raft-kv" | "etcd";
  /** How many connections a port accepts. */
  readonly connectionsMax: number;
  address(node: number, protocol: Protocol): string;
  leader(): Promise<number>;
  fill(data: Data): Promise<void>;
  stop(node: number): Promise<void>;
  start(node: number): void;
  /** Kills the node, and deletes its data. */
  wipe(node: number): Promise<void>;
  /** Starts a wiped node as a new member, and resolves when that member votes. */
  replace(node: number, limitSeconds: number): Promise<void>;
  backUp(node: number, file: string, limitSeconds: number): Promise<void>;
  /** Returns a function that counts this event from now on. The log of etcd is not read. */
  countLogged(event: "snapshot-sent" | "leading"): () => number;
  assertAlive(): void;
  end(): void;
}

export async function untilReady(store: Store, node: number, limitSeconds: number): Promise<void> {
  // Older versions of etcd have no /readyz.
  const url = `http://${store.address(node, "http")}/${store.kind === "etcd" ? "health" : "readyz"}`;
  const limitMs = 1_000 * limitSeconds;
  await until({ what: `node ${node + 1} is ready`, limitMs, everyMs: POLL_MS }, async () => {
    store.assertAlive();
    try {
      const response = await fetch(url, { signal: AbortSignal.timeout(READY_TIMEOUT_MS) });
      await response.arrayBuffer();
      return response.ok ? true : undefined;
    } catch {
      // The node has not opened its port yet.
      return undefined;
    }
  });
}

export async function untilAllReady(store: Store, limitSeconds: number): Promise<void> {
  await Promise.all(NODES.map((node) => untilReady(store, node, limitSeconds)));
}

export async function saveSnapshot(
  address: string,
  file: string,
  limitSeconds: number,
): Promise<void> {
  const etcdctl = findProgram("etcdctl");
  if (etcdctl === undefined) throw new Error("there is no etcdctl in the PATH");
  const args = ["--endpoints", address, "snapshot", "save", file];
  await outputOf({ file: etcdctl, args, directory: tmpdir() }, limitSeconds);
}
