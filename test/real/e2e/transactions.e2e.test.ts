/** Tests transactions with a thousand operations on real nodes while their leader is killed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { clientOf, PATIENCE_MS, withCluster } from "../support/cluster-process.ts";

const KEYS = 1_000;
const STRETCH = sized(3, 8);
const TRANSACTIONS = 4 * STRETCH - 2;
/** The leader is killed after this many transactions, and restarted immediately. */
const KILLS = [STRETCH, 2 * STRETCH, 3 * STRETCH];

test("a thousand counters go up together, once each, over the death of their leaders", async () => {
  await withCluster({ nodes: 3, flags: [] }, async (cluster) => {
    const kv = clientOf(cluster);
    let killing: Promise<void> | undefined;
    for (let done = 0; done < TRANSACTIONS; done += 1) {
      const txn = kv.txn();
      for (let key = 0; key < KEYS; key += 1) txn.add(`n/${key}`, 1);
      const committing = txn.commit({ timeoutMs: PATIENCE_MS });
      if (KILLS.includes(done)) {
        await killing;
        killing = replaceLeader();
      }
      assert.equal((await committing).succeeded, true);
    }
    await killing;
    const { results } = await kv.txn().range({ prefix: "n/" }).commit();
    const values = results[0].map(({ value }) => value);
    assert.deepEqual([values.length, new Set(values)], [KEYS, new Set([String(TRANSACTIONS)])]);
    assert.deepEqual(await kv.deleteRange("n/"), { deleted: KEYS, revision: TRANSACTIONS + 1 });
    await kv.close();

    async function replaceLeader(): Promise<void> {
      const { nodeId } = await cluster.leader(PATIENCE_MS);
      await cluster.end(nodeId, "SIGKILL");
      cluster.start(nodeId);
      await cluster.settled(PATIENCE_MS);
    }
  });
});
