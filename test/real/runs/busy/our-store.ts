/** A cluster of raft-kv, operated with the commands of the manual. */
import { appendFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { writeByRedis } from "../../../../loadtest/loads/redis-writes.ts";
import { createCluster } from "../../../../loadtest/processes/cluster.ts";
import { outputOf } from "../../../../loadtest/processes/program.ts";
import type { Store } from "./store.ts";

export interface OurOptions {
  readonly script: string;
  readonly flags: readonly string[];
  readonly logFile: string | undefined;
  /** Ends the commands under way. */
  readonly signal: AbortSignal;
}

const PORTS = { grpc: "etcd", http: "client", redis: "redis" } as const;
/** Leaves the open files to the connections of the load. */
const FEW_WATCHES = "--max-watches=100";
const SETTINGS_SECONDS = 30;

export async function startOurStore(options: OurOptions): Promise<Store> {
  const { script, flags, logFile, signal } = options;
  const lines: string[] = [];
  const onLine = (_id: number, line: string): void => {
    lines.push(line);
    if (logFile !== undefined) appendFileSync(logFile, `${line}\n`);
  };
  const cluster = await createCluster({
    script,
    flags: [FEW_WATCHES, ...flags],
    onLine,
    nodes: 3,
    etcd: true,
  });
  cluster.startAll();
  await cluster.settled();
  const [, connections] = /"connections":(\d+)/u.exec(lines.join()) ?? [];
  if (connections === undefined) throw new Error("no node has logged its limit on connections");
  const address: Store["address"] = (node, protocol) => cluster.node(node + 1)[PORTS[protocol]];
  const leader = async (): Promise<number> => (await cluster.leader()).nodeId - 1;
  const command = async (
    node: number,
    limitSeconds: number,
    ...words: readonly string[]
  ): Promise<void> => {
    const args = [script, ...words, "--endpoint", address(node, "http")];
    await outputOf({ file: process.execPath, args, directory: tmpdir() }, limitSeconds, signal);
  };
  return {
    kind: "raft-kv",
    connectionsMax: Number(connections),
    address,
    leader,
    fill: async ({ keys, valueBytes }) => {
      const node = await leader();
      // No client of this run compacts the history, as Kubernetes would.
      await command(node, SETTINGS_SECONDS, "settings", "history=5m");
      await writeByRedis({ address: address(node, "redis"), count: keys, valueBytes });
    },
    stop: async (node) => {
      const { code } = await cluster.end(node + 1, "SIGTERM");
      if (code !== 0) throw new Error(`node ${node + 1} stopped with the code ${code}`);
    },
    start: (node) => void cluster.start(node + 1),
    wipe: async (node) => {
      await cluster.end(node + 1, "SIGKILL");
      await rm(cluster.node(node + 1).directory, { recursive: true });
    },
    replace: async (node, limitSeconds) => {
      const { id, peer, client } = cluster.node(node + 1);
      const asked = await leader();
      cluster.start(id);
      await command(asked, limitSeconds, "member", "replace", `${id}`, `${id}=${peer}/${client}`);
    },
    backUp: (node, file, limitSeconds) => command(node, limitSeconds, "backup", file),
    countLogged: (event) => {
      const from = lines.length;
      return () => lines.slice(from).filter((line) => line.includes(`"event":"${event}"`)).length;
    },
    assertAlive: () => cluster.assertAlive(),
    end: () => cluster.dispose(),
  };
}
