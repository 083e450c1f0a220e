/** The token of a backup job at the Redis and etcd ports. For HTTP: backup-right.test.ts. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { GrpcClient } from "../etcd/testing/grpc-client.ts";
import { NOTHING } from "../etcd/wire/kv-messages.ts";
import { encode } from "../resp/testing/talker.ts";
import {
  giveToken,
  httpRequest,
  openPorts,
  requireToken,
  say,
  writing,
} from "../testing/three-ports.ts";

const KEY = btoa("shop/a");

async function opened(context: TestContext) {
  const ports = await openPorts(context, { connectionsMax: 32 });
  const token = await giveToken(ports.gateway, { name: "job", backup: true });
  const { shop } = await requireToken(ports.gateway);
  await ports.ask("etcd", writing("etcd", "shop/a", { token: shop }));
  return { ...ports, token, shop };
}

test("a token for backups saves a snapshot at the etcd port, and another token does not", async (context) => {
  const { servers, token, shop } = await opened(context);
  const client = new GrpcClient(servers.etcd.port);
  const snapshotWith = async (token: string) => {
    const stream = client.open("Maintenance/Snapshot", { token });
    stream.send(NOTHING, {});
    stream.finish();
    const { text } = await stream.ended;
    return [text, Buffer.concat(stream.messages).includes("shop/a")];
  };
  assert.deepEqual(await snapshotWith(token), ["", true]);
  assert.deepEqual(await snapshotWith(shop), ["etcdserver: permission denied", false]);
  await client.close();
});

test("a token for backups reads and changes nothing else at the etcd port", async (context) => {
  const { gateway, ask, token } = await opened(context);
  const { revision } = gateway.reader;
  for (const [path, body] of Object.entries({
    "kv/range": { key: KEY },
    "kv/put": { key: KEY },
    "kv/deleterange": { key: KEY },
    "kv/txn": { compare: [{ key: KEY, target: "VERSION", version: 1 }] },
    "kv/compaction": { revision },
    watch: { create_request: { key: KEY } },
    "lease/grant": { TTL: 60 },
    "lease/revoke": { ID: 1 },
    "lock/lock": { name: KEY, lease: 1 },
    "election/campaign": { name: KEY, lease: 1 },
    "election/leader": { name: KEY },
    "maintenance/hashkv": {},
  })) {
    const request = httpRequest(`POST /v3/${path}`, JSON.stringify(body), { token });
    assert.match(await ask("etcd", request), /permission denied/u, path);
  }
  assert.equal(gateway.reader.revision, revision);
});

test("a token for backups reads and changes nothing at the Redis port", async (context) => {
  const { gateway, dial, token } = await opened(context);
  const { revision } = gateway.reader;
  const socket = await dial("redis");
  assert.match(await say(socket, encode(["HELLO", "2", "AUTH", "job", token])), /^\*/u);
  for (const command of [
    "GET shop/a",
    "SET shop/a 1",
    "DEL shop/a",
    "DUMP shop/a",
    "HGETALL shop/h",
    "KEYS *",
    "SCAN 0",
    "RANDOMKEY",
    "DBSIZE",
    "FLUSHDB",
    "FLUSHALL",
    "SLOWLOG GET",
    "PUBLISH shop/c 1",
    "SUBSCRIBE shop/c",
    "PSUBSCRIBE __keyspace@0__:*",
    "EVAL return(redis.call('GET','shop/a')) 0",
  ]) {
    socket.removeAllListeners("data").removeAllListeners("close");
    assert.match(await say(socket, encode(command.split(" "))), /^-.*NOPERM/u, command);
  }
  assert.equal(gateway.reader.revision, revision);
});
