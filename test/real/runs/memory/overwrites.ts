/**
 * Bulk overwrites outrun nearly full nodes with little CPU time, while a follower is down. Each
 * node has a control group, so the kernel ends a node that passes its memory.
 */
import { randomBytes } from "node:crypto";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { createCluster } from "../../../../loadtest/processes/cluster.ts";
import { limitCpu, limitMemory } from "../../../../loadtest/processes/control-group.ts";
import { SeededRandom } from "../../../../raft/index.ts";
import { encode } from "../../../../server/api/resp/testing/talker.ts";
import { STATE_SHARE } from "../../../../server/node/memory-share.ts";
import { type Cluster, PATIENCE_MS } from "../../support/cluster-process.ts";
import { takePeakMiB, useAllocatorOfImage } from "./nodes.ts";

const MIB = 1024 * 1024;
const VALUE = randomBytes(5_000).toString("hex");
const BATCH_KEYS = 100;
/** Large values have a history of their own. */
const LARGE_WRITE = ["SET", "large", VALUE.repeat(BATCH_KEYS)];
/** Values take this part of the limit on the data, which is then 95 % full. */
const VALUES_SHARE = 0.925;
const LITTLE_CPU = { quotaMs: 25, periodMs: 100 };
const RETRY_MS = 50;
const SEED = 1;

/** Returns the leader's peak in MiB, or undefined without control groups. Throws for a fault. */
export async function overwrite(script: string, memoryMiB: number): Promise<number | undefined> {
  const ids = [1, 2, 3];
  const memories = ids.map((id) => limitMemory(`raft-kv-memory-${id}`, memoryMiB * MIB));
  // With version 2, a process has only one group, so the same name gives that group both limits.
  const cpus = ids.map((id) => limitCpu(`raft-kv-memory-${id}`, LITTLE_CPU));
  const groups = [...memories, ...cpus];
  useAllocatorOfImage();
  const cluster = await createCluster({
    script,
    nodes: ids.length,
    flags: [`--memory-bytes=${memoryMiB}MiB`, "--election-timeout-ms=1500", "--peer-encryption=on"],
    hosts: { address: () => "127.0.0.1", enter: (id) => memories[id - 1]?.enter ?? [] },
  });
  try {
    if (groups.includes(undefined)) return undefined;
    for (const id of ids) cluster.start(id);
    const { nodeId: leader } = await cluster.settled(PATIENCE_MS);
    const valueBytes = memoryMiB * MIB * STATE_SHARE * VALUES_SHARE;
    const batches = Math.floor(valueBytes / VALUE.length / BATCH_KEYS);
    let filled = 0;
    await write(cluster, leader, { clients: 4, count: batches }, () => batch(() => filled++));
    for (const id of ids) cpus[id - 1]?.add(cluster.process(id).pid);
    await cluster.end((leader % ids.length) + 1, "SIGKILL");
    await write(cluster, leader, { clients: 3, count: 80 }, () => LARGE_WRITE);
    const load = { clients: 32, count: 2 * batches };
    const random = new SeededRandom(SEED);
    const scattered = (): readonly string[] => batch(() => random.below(filled));
    await write(cluster, leader, load, scattered);
    await write(cluster, leader, load, (at) => (at % 2 === 0 ? scattered() : LARGE_WRITE));
    cluster.assertAlive();
    return takePeakMiB(cluster.process(leader).pid);
  } finally {
    await cluster.endAll("SIGKILL");
    cluster.dispose();
    for (const group of groups) group?.remove();
  }
}

function batch(nextKey: () => number): readonly string[] {
  const numbers = Array.from({ length: BATCH_KEYS }, nextKey);
  return ["MSET", ...numbers.flatMap((number) => [`key:${number}`, VALUE])];
}

/** Repeats each command until the node accepts it. */
async function write(
  cluster: Cluster,
  id: number,
  { clients, count }: { readonly clients: number; readonly count: number },
  commandAt: (at: number) => readonly string[],
): Promise<void> {
  let next = 0;
  let acceptedMs = performance.now();
  const client = async (): Promise<void> => {
    const { hostname, port } = new URL(`redis://${cluster.node(id).redis}`);
    const socket = connect(Number(port), hostname);
    const replies = socket[Symbol.asyncIterator]();
    while (next < count) {
      const command = Buffer.from(encode(commandAt(next++)), "latin1");
      for (;;) {
        socket.write(command);
        const { done, value } = await replies.next();
        if (done === true) throw new Error(`node ${id} has closed a connection`);
        if (String(value).startsWith("+OK")) break;
        cluster.assertAlive();
        if (performance.now() - acceptedMs > PATIENCE_MS)
          throw new Error(`only refusals: ${value}`);
        await sleep(RETRY_MS);
      }
      acceptedMs = performance.now();
    }
    socket.destroy();
  };
  await Promise.all(Array.from({ length: clients }, client));
}
