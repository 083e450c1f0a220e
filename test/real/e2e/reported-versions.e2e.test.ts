/** What libraries check at their first contact with a new cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { createNode } from "../../../server/node/embed/node/create-node.ts";
import { withCluster } from "../support/cluster-process.ts";

const CASES = [
  { given: {}, redis: "7.4.0", etcd: "3.6.17", etcdcluster: "3.6.0" },
  {
    given: { reportedVersions: "redis=8.0.0,etcd=3.7.2" },
    redis: "8.0.0",
    etcd: "3.7.2",
    etcdcluster: "3.7.0",
  },
] as const;

for (const { given, redis, etcd, etcdcluster } of CASES) {
  test(`An empty node reports Redis ${redis}, etcd ${etcd}, and a size to divide by`, () =>
    withCluster({ nodes: 1 }, async (cluster) => {
      await cluster.endAll("SIGTERM");
      const own = cluster.node(1);
      const ports = { redisListen: own.redis, sentinelListen: own.sentinel, etcdListen: own.etcd };
      const settings = { peerSecretFile: cluster.peerSecretFile, ...ports, ...given };
      const members = `1=${own.peer}/${own.client}`;
      const node = createNode({ id: 1, cluster: members, data: own.directory, settings });
      const clients = [own.redis, own.sentinel].map((at) => new Redis(at, { lazyConnect: true }));
      const ask = async (path: string, init: RequestInit = {}) =>
        Object(await (await fetch(`http://${own.etcd}${path}`, init)).json());
      try {
        await node.ready();
        const status = await ask("/v3/maintenance/status", { method: "POST", body: "{}" });
        assert.ok(Number(status.dbSize) > 0, "etcdctl divides by dbSize");
        assert.equal(status.version, etcd);
        assert.deepEqual(await ask("/version"), { etcdserver: etcd, etcdcluster });
        for (const client of clients) {
          assert.ok((await client.info()).includes(`redis_version:${redis}\r\n`));
          assert.ok(JSON.stringify(await client.call("HELLO")).includes(`"${redis}"`));
        }
      } finally {
        for (const client of clients) client.disconnect();
        await node.close();
      }
    }));
}
