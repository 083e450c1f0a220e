/** Where a node listens, under which names it answers, and what it tells clients about itself. */
import assert from "node:assert/strict";
import { formatHostPort } from "../../../../server/platform/address.ts";
import type { Bench, TestNode } from "../bench.ts";
import { type Door, type Doors, http, isOpen, redis, tryHttp } from "../doors.ts";
import { assertEach, eventually } from "../expectations.ts";
import { memberOf } from "../pair.ts";
import { type Group, shared } from "../row.ts";
import { OK } from "../writes.ts";

/** Each port has a host of its own, so that a port with the host of another one is noticed. */
const HOSTS = {
  http: "127.0.0.2",
  redis: "127.0.0.3",
  sentinel: "127.0.0.4",
  etcd: "127.0.0.5",
  peer: "127.0.0.6",
} as const;
const ORIGIN = "https://app.example";

function doorOf(node: TestNode, port: keyof typeof HOSTS): Door {
  return { ...(port === "peer" ? node.peer : node.doors[port]), host: HOSTS[port] };
}

const scattered = shared(async (bench) => {
  const node = await bench.node();
  const at = (port: keyof typeof HOSTS): string => formatHostPort(doorOf(node, port));
  node.launch({
    // The defaults of the first two addresses come from this list.
    cluster: memberOf(node),
    listen: at("http"),
    peerListen: at("peer"),
    redisListen: at("redis"),
    sentinelListen: at("sentinel"),
    etcdListen: at("etcd"),
  });
  await node.listening();
  return node;
});

/** Returns the port, once it is open at its own host and at no other. */
async function assertBound(bench: Bench, port: keyof typeof HOSTS): Promise<Door> {
  const door = doorOf(await scattered(bench), port);
  assert.ok(await isOpen(door), `nothing listens at ${formatHostPort(door)}`);
  assert.ok(!(await isOpen({ ...door, host: "127.0.0.1" })), "the port is open at another host");
  return door;
}

/** No node dials these names. */
const named = shared(async (bench) => {
  const node = await bench.node();
  await node.start({
    cluster: `1=${formatHostPort(node.peer)}/own.example:8001`,
    redisAdvertise: "redis.example:6379",
    etcdAdvertise: "etcd.example:2379",
    allowedHosts: "kv.example",
    allowedOrigins: ORIGIN,
    reportedVersions: "redis=7.4.1,etcd=3.6.2",
  });
  return node.doors;
});

/** The etcd port checks the name in a write only if the write comes from a web page. */
function pageAt(host: string): Readonly<Record<string, string>> {
  return { host, origin: `http://${host}` };
}

/** Sends the headers in a write to each part of a node that parses HTTP. */
async function writeWith(doors: Doors, headers: Readonly<Record<string, string>>) {
  const etcdPut = JSON.stringify({ key: btoa("a") });
  return {
    fastPath: await tryHttp(doors.http, "PUT /v1/kv/a", { headers, body: "x" }),
    otherRoutes: await tryHttp(doors.http, "POST /v1/redis", { headers, body: '["SET","a","x"]' }),
    etcd: await tryHttp(doors.etcd, "POST /v3/kv/put", { headers, body: etcdPut }),
  };
}

export const ADDRESSES: Group = {
  title: "Addresses and names",
  rows: [
    {
      option: "listen",
      effect: "opens the HTTP port there and nowhere else",
      async observe(bench) {
        const door = await assertBound(bench, "http");
        assert.equal(await tryHttp(door, "GET /livez"), "ok");
      },
    },
    {
      option: "peerListen",
      effect: "opens the peer port there and nowhere else",
      async observe(bench) {
        await assertBound(bench, "peer");
      },
    },
    {
      option: "redisListen",
      whenIgnored: { sentinelListen: undefined },
      effect: "opens the Redis port there and nowhere else",
      async observe(bench) {
        const door = await assertBound(bench, "redis");
        await eventually("SET works", async () => (await redis(door, ["SET", "a", "x"])) === "+OK");
      },
    },
    {
      option: "sentinelListen",
      effect: "opens a port there that names the Redis port, and stores nothing",
      async observe(bench) {
        const door = await assertBound(bench, "sentinel");
        const { host, port } = doorOf(await scattered(bench), "redis");
        await eventually("the Sentinel names the Redis port", async () => {
          const reply = await redis(door, ["SENTINEL", "get-master-addr-by-name", "mymaster"]);
          return reply === `* $${host} $${port}`;
        });
        assert.match(await redis(door, ["SET", "a", "x"]), /^-ERR unknown command/u);
      },
    },
    {
      option: "etcdListen",
      effect: "opens the etcd port there and nowhere else, and the port refuses foreign names",
      async observe(bench) {
        const door = await assertBound(bench, "etcd");
        assert.match((await http(door, "GET /version")).body, /etcdserver/u);
        const headers = { host: "other.example" };
        assert.match(await tryHttp(door, "GET /metrics", { headers }), /--allowed-hosts/u);
      },
    },
    {
      option: "redisAdvertise",
      effect: "is where Sentinel clients are sent, by both ports",
      async observe(bench) {
        const doors = await named(bench);
        for (const door of [doors.sentinel, doors.redis]) {
          const reply = await redis(door, ["SENTINEL", "get-master-addr-by-name", "mymaster"]);
          assert.equal(reply, "* $redis.example $6379");
        }
      },
    },
    {
      option: "etcdAdvertise",
      effect: "is where etcd clients are sent, and the port accepts that name",
      async observe(bench) {
        const { etcd } = await named(bench);
        const call = { headers: pageAt("etcd.example"), body: "{}" };
        const { body } = await http(etcd, "POST /v3/cluster/member/list", call);
        assert.match(body, /"clientURLs":\["http:\/\/etcd\.example:2379"\]/u);
      },
    },
    {
      option: "allowedHosts",
      effect: "adds a name to the node's own at the HTTP and etcd ports",
      async observe(bench) {
        const doors = await named(bench);
        assertEach(await writeWith(doors, pageAt("kv.example")), OK);
        assertEach(await writeWith(doors, pageAt("other.example")), /--allowed-hosts/u);
        const headers = { host: "own.example" };
        assert.equal(await tryHttp(doors.http, "GET /v1/kv", { headers }), "ok");
      },
    },
    {
      option: "allowedOrigins",
      effect: "lets the pages of one site write at the HTTP and etcd ports, and read answers",
      async observe(bench) {
        const doors = await named(bench);
        assertEach(await writeWith(doors, { origin: ORIGIN }), OK);
        const foreign = "https://other.example";
        assertEach(await writeWith(doors, { origin: foreign }), /--allowed-origins/u);
        const readerFor = async (origin: string): Promise<string | undefined> => {
          const { headers } = await http(doors.http, "GET /v1/kv", { headers: { origin } });
          return headers["access-control-allow-origin"];
        };
        assert.equal(await readerFor(ORIGIN), ORIGIN);
        assert.equal(await readerFor(foreign), undefined);
      },
    },
    {
      option: "reportedVersions",
      effect: "changes the versions that Redis, Sentinel and etcd clients check",
      async observe(bench) {
        const doors = await named(bench);
        assert.match(await redis(doors.redis, ["INFO"]), /^redis_version:7\.4\.1\r$/mu);
        assert.match(await redis(doors.sentinel, ["INFO"]), /^redis_version:7\.4\.1\r$/mu);
        assert.match((await http(doors.etcd, "GET /version")).body, /"etcdserver":"3\.6\.2"/u);
      },
    },
  ],
};
