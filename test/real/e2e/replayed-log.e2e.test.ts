/** A start reads the log into memory, and must free those entries once they are applied. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { writeByRedis } from "../../../loadtest/loads/redis-writes.ts";
import { DEFAULT_RAFT_CONFIG } from "../../../raft/index.ts";
import { createNode } from "../../../server/node/embed/node/create-node.ts";
import { collectGarbage } from "../../../server/node/garbage.ts";
import { DurableStorage } from "../../../storage/index.ts";
import { PATIENCE_MS, startCluster, until } from "../support/cluster-process.ts";

const VALUE_BYTES = 50_000;
const { tailBytesMax } = DEFAULT_RAFT_CONFIG;
const WITHOUT_SNAPSHOTS = ["--snapshot-every-entries=1000000", "--snapshot-every-bytes=1GiB"];

function bytesOf(commands: readonly (Uint8Array | undefined)[]): number {
  return commands.reduce((bytes, data) => bytes + (data?.length ?? 0), 0);
}

/** Resolves with the data of each command that the next start in this process restores. */
async function restoredCommands(context: TestContext): Promise<readonly WeakRef<Uint8Array>[]> {
  const { mock } = context.mock.getter(DurableStorage.prototype, "restored");
  const patience = { what: "the node reads its log", limitMs: PATIENCE_MS };
  const { entries } = await until(patience, () => mock.calls[0]?.result);
  mock.restore();
  mock.resetCalls();
  const commands = entries.flatMap((entry) => (entry.type === "command" ? [entry.data] : []));
  assert.ok(bytesOf(commands) > 2 * tailBytesMax, "the log is longer than its tail in memory");
  return commands.map((data) => new WeakRef(data));
}

for (const [nodes, who] of [
  [1, "A leader"],
  [2, "A node without new writes"],
] as const) {
  test(`${who} frees the entries that it has replayed`, async (context) => {
    const cluster = await startCluster({ nodes, flags: WITHOUT_SNAPSHOTS });
    context.after(() => cluster.dispose());
    await cluster.settled(PATIENCE_MS);
    const { redis: address, directory: data } = cluster.node(1);
    const count = Math.ceil((2.5 * tailBytesMax) / VALUE_BYTES);
    await writeByRedis({ address, count, valueBytes: VALUE_BYTES });
    // The commit index reaches the disk with the next entry.
    await writeByRedis({ address, count: 1, valueBytes: 1 });
    await cluster.endAll("SIGKILL");

    const restoring = restoredCommands(context);
    const members = cluster.nodes.map(({ id, peer, client }) => `${id}=${peer}/${client}`);
    const settings = { peerSecretFile: cluster.peerSecretFile };
    const node = createNode({ id: 1, cluster: members.join(), data, settings });
    try {
      const commands = await restoring;
      await until({ what: "only the log's tail is in memory", limitMs: PATIENCE_MS }, () => {
        collectGarbage();
        return bytesOf(commands.map((data) => data.deref())) <= tailBytesMax || undefined;
      });
    } finally {
      await node.close();
    }
  });
}
