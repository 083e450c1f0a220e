/** A node that begins again within its process must not hold two states, nor serve the old one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { errorBodySchema } from "../../../clients/contract.ts";
import { GrpcClient } from "../../../server/api/etcd/testing/grpc-client.ts";
import { WATCH_REQUEST, WATCH_RESPONSE } from "../../../server/api/etcd/wire/watch-messages.ts";
import { createNode } from "../../../server/node/embed/node/create-node.ts";
import { collectGarbage } from "../../../server/node/garbage.ts";
import { Modes } from "../../../server/node/modes.ts";
import { PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";

test("A node ends and frees the state that it has replaced, and its objects keep working", (context) =>
  withCluster({ nodes: 1 }, async (cluster) => {
    await cluster.endAll("SIGTERM");
    const { peer, client, redis: redisListen, directory: data } = cluster.node(1);
    const { etcd: etcdListen, sentinel: sentinelListen } = cluster.node(1);
    const { mock } = context.mock.method(Modes.prototype, "listen");
    const ports = { redisListen, etcdListen, sentinelListen };
    const settings = { peerSecretFile: cluster.peerSecretFile, ...ports };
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

      const range = { method: "POST", body: JSON.stringify({ key: btoa("key") }) };
      assert.match(await (await fetch(`http://${etcdListen}/v3/kv/range`, range)).text(), /kvs/u);
      const grpc = new GrpcClient(Number(etcdListen.split(":")[1]));
      const stream = grpc.open("Watch/Watch");
      stream.send(WATCH_REQUEST, { create_request: { key: "key" } });
      await stream.take(WATCH_RESPONSE, 1);
      const ask = (path: string, init: RequestInit = {}): Promise<Response> =>
        node.fetch(new Request(`http://localhost/v1/${path}`, init));
      const watch = (await ask("watch?key=key")).text();
      const claim = ask("queues/jobs/claim?wait=60s", { method: "POST" });
      assert.equal((await node.kv.get("key"))?.value, "1");
      assert.equal((await ask("../metrics")).status, 200);

      const replaced = new WeakRef(modes.present.gateway.reader);
      await new Promise<void>((done) => modes.startAgain(async (same) => same, done));
      await until(
        { what: "the node is ready", limitMs: PATIENCE_MS },
        () => modes.present.gateway.isReady() || undefined,
      );
      await Promise.all([watch, stream.ended]);
      assert.equal(errorBodySchema.parse(await (await claim).json()).error.code, "STOPPING");
      assert.equal(await redis.incr("key"), 2);
      assert.equal((await node.kv.get("key"))?.value, "2");
      assert.equal((await ask("kv/key")).status, 200);
      await until({ what: "the replaced state is freed", limitMs: PATIENCE_MS }, () => {
        collectGarbage();
        return replaced.deref() === undefined || undefined;
      });
    } finally {
      redis.disconnect();
      await node.close();
    }
  }));
