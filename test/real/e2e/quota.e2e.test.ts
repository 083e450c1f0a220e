import assert from "node:assert/strict";
import { test } from "node:test";
import { errorBodySchema } from "../../../clients/contract.ts";
import { ENTRY_VALUE_BYTES_MAX } from "../../../server/platform/limits.ts";
import { ask, clientOf, PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";

const MIB = 1024 * 1024;

test("a full store refuses to grow, names the limit and takes deletes", async () => {
  const limits = { "--value-bytes-max": ENTRY_VALUE_BYTES_MAX, "--state-bytes-max": 6 * MIB };
  const flags = Object.entries(limits).flatMap(([flag, bytes]) => [flag, String(bytes)]);
  await withCluster({ nodes: 3, flags }, async (cluster) => {
    const body = "v".repeat(ENTRY_VALUE_BYTES_MAX);
    /** A busy machine may elect another leader during the test, so these requests are repeated. */
    const settled = (id: number, key: string, init: RequestInit) =>
      until({ what: `node ${id} answers for ${key}`, limitMs: PATIENCE_MS }, async () => {
        const answer = await ask(cluster, id, `/v1/kv/${key}`, init);
        return answer.status === 503 || answer.status === 504 ? undefined : answer;
      });
    const put = (id: number, key: string) => settled(id, key, { method: "PUT", body });
    assert.equal((await put(1, "a")).status, 200, "the largest value there can be");
    for (const id of [1, 2, 3]) {
      const refused = await put(id, "b");
      const { error } = errorBodySchema.parse(JSON.parse(refused.body));
      assert.deepEqual([refused.status, error.code], [507, "QUOTA_EXCEEDED"]);
      assert.deepEqual([error.retryable, error.outcome], [false, "not_applied"]);
      assert.match(error.message, /--state-bytes-max/u);
    }
    assert.equal((await settled(2, "a", { method: "DELETE" })).status, 200);
    assert.equal((await put(2, "b")).status, 200);
  });
});

test("a quota is kept to the key, over the death of a leader, and is free again by itself", async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    const kv = clientOf(cluster);
    await kv.admin.setQuota("job/", { keysMax: 50 });
    const statuses = new Map<number, number>();
    const fill = async (id: number): Promise<void> => {
      for (let job = 0; job < 60; job += 1) {
        const init = { method: "PUT", body: "x" };
        const answer = await ask(cluster, id, `/v1/kv/job/${id}-${job}`, init).catch(
          () => undefined,
        );
        const status = answer?.status ?? 0;
        statuses.set(status, (statuses.get(status) ?? 0) + 1);
      }
    };
    const filling = Promise.all(cluster.nodes.map(({ id }) => fill(id)));
    const { nodeId } = await cluster.leader(PATIENCE_MS);
    await cluster.end(nodeId, "SIGKILL");
    cluster.start(nodeId);
    await filling;
    await cluster.settled(PATIENCE_MS);
    await Promise.all(cluster.nodes.map(({ id }) => fill(id)));
    assert.equal(await kv.count("job/"), 50, JSON.stringify([...statuses]));
    const [quota] = await kv.admin.quotas();
    assert.deepEqual([quota?.keys, quota?.keysMax], [50, 50]);
    assert.equal((await kv.deleteRange({ prefix: "job/" })).deleted, 50);
    await kv.put("job/new", "x");
    assert.equal((await kv.admin.quotas())[0]?.keys, 1);
    await kv.close();
  });
});
