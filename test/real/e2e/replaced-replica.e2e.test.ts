/** A node that begins again within its process must not hold two states. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { createNode } from "../../../server/node/embed/node/create-node.ts";
import { collectGarbage } from "../../../server/node/garbage.ts";
import { Modes } from "../../../server/node/modes.ts";
import { PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";

test("A node frees the state of a replica that it has replaced", (context) =>
  withCluster({ nodes: 1 }, async (cluster) => {
    await cluster.endAll("SIGTERM");
    const { peer, client, redis: redisListen, directory: data } = cluster.node(1);
    const { mock } = context.mock.method(Modes.prototype, "listen");
    const settings = { peerSecretFile: cluster.peerSecretFile, redisListen };
    const node = createNode({ id: 1, cluster: `1=${peer}/${client}`, data, settings });
    const redis = new Redis(redisListen, { lazyConnect: true });
    try {
      await node.ready();
      const modes = mock.calls[0]?.this;
      assert.ok(modes instanceof Modes);
      assert.equal(await redis.eval("return redis.call('SET', 'key', 1)", 0), "OK");
      assert.equal(await redis.blpop("list", 0.01), null);
      assert.equal(
        (await node.fetch(new Request("http://localhost/v1/watch?from=0&wait=10s"))).status,
        200,
      );

      const replaced = new WeakRef(modes.present.gateway.reader);
      await new Promise<void>((done) => modes.startAgain(async (same) => same, done));
      await until(
        { what: "the node is ready", limitMs: PATIENCE_MS },
        () => modes.present.gateway.isReady() || undefined,
      );
      assert.equal(await redis.incr("key"), 2);
      await until({ what: "the replaced state is freed", limitMs: PATIENCE_MS }, () => {
        collectGarbage();
        return replaced.deref() === undefined || undefined;
      });
    } finally {
      redis.disconnect();
      await node.close();
    }
  }));
