/** The node whose power is cut. The host runs the same one on copies of its files. */
import assert from "node:assert/strict";
import { ServiceProcess } from "../../../../loadtest/processes/service-process.ts";
import { PATIENCE_MS, until } from "../../support/cluster-process.ts";
import { untilReady } from "./calls.ts";
import { installedScript, type Rig } from "./rig.ts";

export type Engine = "memory" | "disk";

/** The usual timers would take much of an emulated CPU. */
export const PATIENT_ENVIRONMENT: readonly string[] = [
  "RAFT_KV_TICK_MS=200",
  "RAFT_KV_HEARTBEAT_MS=1s",
  "RAFT_KV_ELECTION_TIMEOUT_MS=5s",
  "RAFT_KV_REQUEST_TIMEOUT_MS=60s",
];

/** Small files and frequent snapshots bring every kind of write into a short run. */
export function serverCommand({ hostPort, peerPort }: Rig, engine: Engine): string {
  return [
    `server --id 1 --cluster 1=127.0.0.1:${peerPort}/127.0.0.1:${hostPort} --engine ${engine}`,
    "--insecure --log-format json --state-bytes-max 64MiB",
    "--segment-bytes 128KiB --log-tail-entries 5",
    "--snapshot-every-bytes 64KiB --snapshot-every-entries 25",
  ].join(" ");
}

/** A node must not take the traces of a power cut for damage. */
export function assertNoComplaint(log: string): void {
  const complaint = /^.*(?:"level":"(?:error|fatal)"|"event":"[\w-]*damaged").*/mu.exec(log);
  if (complaint !== null) throw new Error(`the node complains: ${complaint[0]}`);
}

/** Runs `use` while a node on the host serves that data directory. */
export async function withHostNode(
  rig: Rig,
  engine: Engine,
  directory: string,
  use: (url: string) => Promise<void>,
): Promise<void> {
  const url = `http://127.0.0.1:${rig.hostPort}`;
  const lines: string[] = [];
  const node = new ServiceProcess({
    name: "node",
    script: installedScript(rig),
    args: [...serverCommand(rig, engine).split(" "), "--data", directory],
    onLine: (line) => lines.push(line),
  });
  try {
    await untilReady(url, () => assert.ok(node.isRunning, `no start:\n${node.lastWords()}`));
    await use(url);
    // A stop waits for the check of the files that the start has skipped.
    node.signal("SIGTERM");
    const { code } = await until({ what: "the node stops", limitMs: PATIENCE_MS }, () => node.exit);
    assert.equal(code, 0, node.lastWords());
  } finally {
    node.signal("SIGKILL");
    await node.ended;
  }
  assertNoComplaint(lines.join("\n"));
}
