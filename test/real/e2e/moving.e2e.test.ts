/** Runs docs/moving.md as a user would who has data in another store. */
import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { PATIENCE_MS, serverScript, withCluster } from "../support/cluster-process.ts";
import { RedisServer } from "../support/redis/redis-server.ts";
import { compare, DATABASES, eachPage, fill } from "../support/redis/whole-data.ts";
import { typePage } from "../support/typed-page.ts";

const KEYS = 1_500;

/** The output of the other stores' programs: etcdctl 3.4, consul 1.7 and redis-cli 7.0. */
const ETCD =
  '{"header":{"cluster_id":14841639068965178418,"member_id":10276657743932975437,"revision":5,' +
  '"raft_term":2},"kvs":[' +
  '{"key":"YXBwL2NvbG9y","create_revision":2,"mod_revision":2,"version":1,"value":"Ymx1ZQ=="},' +
  '{"key":"YXBwL2VtcHR5","create_revision":3,"mod_revision":3,"version":1},' +
  '{"key":"YXBwL2xlYXNlZA==","create_revision":5,"mod_revision":5,"version":1,"value":"eA==",' +
  '"lease":7587899784045016840}],"count":3}';
const CONSUL = `[
\t{
\t\t"key": "shop/color",
\t\t"flags": 0,
\t\t"value": "cmVk"
\t},
\t{
\t\t"key": "shop/size",
\t\t"flags": 0,
\t\t"value": "MTA="
\t}
]`;
const REDIS =
  "UkVESVMwMDEw+glyZWRpcy12ZXIGNy4wLjE1+gpyZWRpcy1iaXRzwED6BWN0aW1lwqPILGv6CHVzZWQtbWVtwgCL" +
  "DgD6DnJlcGwtc3RyZWFtLWRiwAD6B3JlcGwtaWQoMzFmMDU1MWY1ZjZjYzQ5MmNlNTg0OGNlMGNkOTRjOWQxODkz" +
  "ZWRkY/oLcmVwbC1vZmZzZXTAAPoIYW9mLWJhc2XAAP4A+wEAAAhncmVldGluZwVoZWxsb/8a2r6fT4qfxg==";

test("whoever types docs/moving.md has the data of the other stores here", () =>
  typePage("docs/moving.md", {
    etcdctl: `cat <<'END'\n${ETCD}\nEND`,
    consul: `cat <<'END'\n${CONSUL}\nEND`,
    // Called with --rdb FILE.
    "redis-cli": `echo '${REDIS}' | base64 -d > "$2"`,
  }));

test("a Redis moves here by an import and by MIGRATE, and back by DUMP", {
  skip: spawnSync("redis-server", ["--version"]).error !== undefined && "redis-server is missing",
}, async () => {
  const servers = [await RedisServer.start(), await RedisServer.start()] as const;
  const old = new Redis(servers[0].path);
  const next = new Redis(servers[1].path);
  try {
    await withCluster({ nodes: 1 }, async (cluster) => {
      const address = cluster.node(1).redis;
      const [host = "", port = ""] = address.split(":");
      const here = new Redis(address);
      try {
        await fill(old, 0, KEYS);
        const lines = `redis-cli -s ${servers[0].path} --rdb - | "$0" "$1" import --fast`;
        const env = { ...process.env, RAFT_KV_ENDPOINTS: cluster.urlOf(1) };
        await old.config("SET", "repl-diskless-sync-delay", "0");
        await promisify(execFile)("sh", ["-c", lines, process.execPath, serverScript()], { env });
        assert.equal(await compare(old, here), KEYS);

        // Redis then examines each listpack completely.
        await next.config("SET", "sanitize-dump-payload", "yes");
        await eachPage(here, next, async (keys) => {
          const copy = async (key: Buffer) => {
            const [payload, leftMs] = await Promise.all([here.dumpBuffer(key), here.pttl(key)]);
            await next.restore(key, Math.max(0, leftMs), payload);
          };
          await Promise.all(keys.map(copy));
        });
        assert.equal(await compare(old, next), KEYS);

        await here.flushall();
        for (const database of DATABASES) {
          await old.select(database);
          const keys = await old.keysBuffer("*");
          await old.call("MIGRATE", host, port, "", database, PATIENCE_MS, "COPY", "KEYS", ...keys);
        }
        assert.equal(await compare(old, here), KEYS);
      } finally {
        here.disconnect();
      }
    });
  } finally {
    for (const client of [old, next]) client.disconnect();
    for (const server of servers) server.stop();
  }
});
