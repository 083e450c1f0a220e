/**
 * The table shows the main effect of each option. These tests show further uses of an option or a
 * part, which a node passes on when it is assembled.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { createServer } from "node:net";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { AuditLog } from "../../../../server/api/insight/audit-log.ts";
import { Insight } from "../../../../server/api/insight/index.ts";
import { nodeContext } from "../../../../server/node/node-context.ts";
import { shareFiles } from "../../../../server/node/open-files.ts";
import { formatHostPort } from "../../../../server/platform/address.ts";
import { MemoryAccount } from "../../../../server/platform/memory-account.ts";
import { pem } from "../../../../server/platform/tls/testing/files.ts";
import { NodeFileSystem, recallDirectory } from "../../../../storage/index.ts";
import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import type { Options, TestNode } from "../bench.ts";
import { beginHttp, type Door, EtcdCall, http, isOpen, Line, redis } from "../doors.ts";
import { eventually } from "../expectations.ts";
import { configOf, InnerBench } from "../inner-node.ts";
import { memberOf, planPair } from "../pair.ts";
import { ADMIN_TOKEN, writeAdminToken } from "../secrets.ts";
import { put } from "../writes.ts";
import { assertShows, KNOWN, withTls } from "./support.ts";

const HAS_IPV6 = Object.values(networkInterfaces())
  .flat()
  .some((each) => each?.address === "::1");
const MASTER = ["SENTINEL", "get-master-addr-by-name", "mymaster"];

function namedAs(host: string, { peer }: TestNode): Options {
  return { cluster: `1=${formatHostPort(peer)}/${host}:8001` };
}

function portsOf({ doors, peer }: TestNode): readonly Door[] {
  return [peer, ...Object.values(doors)];
}

test("A node warns exactly if the name in a certificate can make an admin", async (context) => {
  const bench = new InnerBench(context);
  const adminTokenFile = writeAdminToken(bench);
  const risky: Options = { ...withTls(bench), adminTokenFile, etcdCertificateTokens: "all" };
  const changes: readonly Options[] = [
    {},
    { etcdCertificateTokens: undefined },
    { etcdCertificateTokens: "none" },
    { etcdListen: undefined },
    { tlsClientCa: undefined },
    { adminTokenFile: undefined },
  ];
  const isWarned = async (change: Options): Promise<boolean> => {
    const hasTokens = !("adminTokenFile" in change);
    const place = await bench.node(1, { tls: KNOWN, token: hasTokens ? ADMIN_TOKEN : undefined });
    const { gateway } = await bench.serve(place, { ...risky, ...change });
    await eventually(
      "the token is stored",
      () => gateway().reader.system.needsTokens === hasTokens,
    );
    const { status, body } = await http(place.doors.http, "GET /v1/cluster");
    assert.equal(status, 200, body);
    return body.includes('"admin-certificate"');
  };
  const warned: Options[] = [];
  for (const change of changes) if (await isWarned(change)) warned.push(change);
  assert.deepEqual(warned, [{}]);
});

test("Both Redis ports name a host that the certificate covers", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node(1, { tls: KNOWN });
  const door = { ...place.doors.redis, host: "127.0.0.2" };
  const redisListen = formatHostPort(door);
  await bench.serve(place, { ...withTls(bench), ...namedAs("localhost", place), redisListen });
  for (const asked of [door, place.doors.sentinel]) {
    await eventually(`port ${asked.port} names localhost`, async () => {
      return (await redis(asked, MASTER)) === `* $localhost $${door.port}`;
    });
  }
});

test("Ports are announced with the node's host for clients", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node(1, { tls: KNOWN });
  const { doors, peer } = place;
  const redisListen = `0.0.0.0:${doors.redis.port}`;
  await bench.serve(place, { ...withTls(bench), ...namedAs("own.example", place), redisListen });
  await eventually("the Sentinel names the host", async () => {
    return (await redis(doors.sentinel, MASTER)) === `* $own.example $${doors.redis.port}`;
  });
  const call = { headers: { host: "own.example", origin: "https://own.example" }, body: "{}" };
  const { body } = await http(doors.etcd, "POST /v3/cluster/member/list", call);
  assert.ok(body.includes(`"clientURLs":["https://own.example:${doors.etcd.port}"]`), body);
  assert.ok(body.includes(`"peerURLs":["http://${formatHostPort(peer)}"]`), body);
  assert.doesNotMatch(body, /"isLearner":true/u);
});

test("A Redis port on all IPv6 addresses is announced with the host for clients", {
  skip: !HAS_IPV6 && "needs IPv6",
}, async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node(1, { tls: KNOWN });
  const { port } = place.doors.redis;
  const redisListen = `[::]:${port}`;
  await bench.serve(place, { ...withTls(bench), ...namedAs("own.example", place), redisListen });
  await eventually("the Sentinel names the host", async () => {
    return (await redis(place.doors.sentinel, MASTER)) === `* $own.example $${port}`;
  });
});

test("Each port judges the name in a request by its own address", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node(1, { tls: KNOWN });
  const { doors } = place;
  await bench.serve(place, { ...withTls(bench), etcdListen: `0.0.0.0:${doors.etcd.port}` });
  const call = { headers: { host: "other.example" } };
  assert.match((await http(doors.http, "GET /metrics", call)).body, /--allowed-hosts/u);
  assert.equal((await http(doors.etcd, "GET /metrics", call)).status, 200);
});

test("A recalled node waits for its cluster, and ignores its --restore", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node();
  const options = { restore: join(place.home, "gone.backup") };
  const { clusterId } = configOf(place, options);
  const directory = { fileSystem: new NodeFileSystem(), directory: place.data };
  fs.mkdirSync(place.data);
  recallDirectory(directory, { clusterId, disk: 1, foundedWith: [] });
  await bench.open(place, options);
  await assertShows(place.doors.http, "/readyz", /another disk/u);
});

test("A node tells when certificates end, and that an authority is damaged", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node(1, { tls: KNOWN });
  const tlsClientCa = join(place.home, "clients.pem");
  fs.writeFileSync(tlsClientCa, pem("authority.pem") + pem("root.pem").slice(0, 300));
  const { warnings } = await bench.serve(place, { ...withTls(bench), tlsClientCa });
  const door = place.doors.http;
  assert.match(warnings.join(), /"client-authority"/u);
  await assertShows(door, "/v1/cluster", /"code":"client-authority"/u);
  await assertShows(door, "/v1/cluster", /"certificateEndsAt":[1-9]/u);
  await assertShows(door, "/metrics", /^raft_kv_authority_left_seconds.*tls-client-ca.* [1-9]/mu);
});

test("The metrics count the clients of each port, and the flushes", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node();
  const { doors } = place;
  await bench.serve(place, { electionTimeoutMs: 750 });
  await put(doors.http, "a");
  const lines = [doors.redis, doors.redis, doors.sentinel].map((door) => new Line(door));
  const watch = () => new EtcdCall(doors.etcd, "Watch", { create_request: { key: "a" } });
  const clients = [...lines, watch(), watch()];
  try {
    for (const expected of [
      /^raft_kv_connections.*"http"\S* 1$/mu,
      /^raft_kv_connections.*"redis"\S* 3$/mu,
      /^raft_kv_connections.*"etcd"\S* 2$/mu,
      /^raft_kv_watches\S* 2$/mu,
      /^raft_kv_election_timeout_seconds\S* 0\.75$/mu,
      /^raft_kv_flush_duration_seconds_count\S* [1-9]/mu,
    ]) {
      await assertShows(doors.http, "/metrics", expected);
    }
  } finally {
    for (const client of clients) client.close();
  }
});

test("All client ports share what the limit on open files leaves", async (context) => {
  const openFiles = 200;
  const { readFileSync } = fs;
  const mocked = context.mock.method(
    fs,
    "readFileSync",
    (...given: Parameters<typeof readFileSync>) =>
      given[0] === "/proc/self/limits"
        ? `Max open files ${openFiles} 4096`
        : readFileSync(...given),
  );
  syncBuiltinESMExports();
  context.after(() => {
    mocked.mock.restore();
    syncBuiltinESMExports();
  });
  const bench = new InnerBench(context);
  const place = await bench.node();
  const { warnings } = await bench.serve(place);
  const wanted = { members: 1, ports: 4, connections: undefined, watches: undefined };
  const { connections, watches } = shareFiles(openFiles, wanted);
  assert.match(warnings.join(), /"few-open-files"/u);
  await assertShows(
    place.doors.http,
    "/v1/cluster",
    new RegExp(`"openFilesMax":${openFiles}`, "u"),
  );
  const lines: Line[] = [];
  const streams = [];
  try {
    for (let count = 1; count <= connections + 1; count += 1) {
      const line = new Line(place.doors.redis);
      lines.push(line);
      assert.equal((await line.command(["PING"])) === "+PONG", count <= connections, `${count}`);
    }
    for (let count = 1; count <= watches + 1; count += 1) {
      const stream = await beginHttp(place.doors.http, "GET /v1/watch");
      streams.push(stream);
      assert.equal(stream.statusCode === 200, count <= watches, `watch ${count}`);
    }
  } finally {
    for (const line of lines) line.close();
    for (const stream of streams) stream.destroy();
  }
});

test("A stop completes the audit log, and frees the ports and the directory", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node();
  const auditLog = join(place.home, "audit.log");
  // The log's own timer usually writes the last line first, so the file alone proves nothing.
  const closing = context.mock.method(AuditLog.prototype, "close");
  const node = await bench.serve(place, { auditLog });
  await put(place.doors.http, "last");
  await node.stop();
  assert.equal(closing.mock.callCount(), 1);
  assert.match(fs.readFileSync(auditLog, "utf8"), /"last"/u);
  for (const port of portsOf(place)) assert.equal(await isOpen(port), false, `${port.port}`);
  assert.ok(!fs.existsSync(join(place.data, "lock")), "the lock is left");
});

test("A start fails if any port is taken, and leaves nothing open", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node();
  for (const { host, port } of portsOf(place)) {
    const squatter = createServer().listen(port, host);
    await once(squatter, "listening");
    await assert.rejects(bench.open(place), /EADDRINUSE/u).finally(() => squatter.close());
    for (const each of portsOf(place)) {
      await eventually(`port ${each.port} is closed`, async () => !(await isOpen(each)));
    }
  }
});

test("A start fails without a file that an option names", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node();
  const missing = join(place.home, "missing", "file");
  const all: readonly Options[] = [
    { adminTokenFile: missing },
    { auditLog: missing },
    { ...withTls(bench), tlsClientCa: missing },
  ];
  for (const options of all) await assert.rejects(bench.open(place, options), /missing/u);
});

test("A start warns of a setting without effect, and marks a new directory", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node();
  const { warnings } = await bench.open(place, {}, { RAFT_KV_TLS_CRET: "node.pem" });
  assert.match(warnings.join(), /"event":"setting".*RAFT_KV_TLS_CRET/u);
  assert.ok(fs.existsSync(join(place.data, "actual-memory")));
});

test("The HTTP port says how to raise the limit on a body that it refuses", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node();
  await bench.serve(place, { valueBytesMax: 100 });
  const headers = { expect: "100-continue", "content-length": "101" };
  const { body } = await http(place.doors.http, "PUT /v1/kv/a", { headers });
  assert.match(body, /--value-bytes-max/u);
});

test("A node says which member it cannot reach", async (context) => {
  const bench = new InnerBench(context);
  const first = await bench.node(1);
  const second = await bench.node(2);
  await bench.open(first, { cluster: `${memberOf(first)},${memberOf(second)}` });
  await assertShows(first.doors.http, "/v1/cluster", /cannot connect to node 2/u);
});

test("A member tells others the address at which they reach it", async (context) => {
  const bench = new InnerBench(context);
  const { first, second, taps, together } = await planPair(bench);
  await Promise.all([first, second].map((place) => bench.serve(place, together)));
  const sent = String(Buffer.concat(taps[1]?.chunks ?? []));
  assert.equal(/^x-raft-from-address: (\S+)/imu.exec(sent)?.[1], taps[0]?.address);
});

test("New members whose data lies apart ask for the file of their secret", async (context) => {
  const bench = new InnerBench(context);
  const { first, second, together } = await planPair(bench);
  const { cluster } = together;
  const nodes = [await bench.open(first, { cluster }), await bench.open(second, { cluster })];
  await eventually("a node fails", () =>
    nodes.some(({ failures }) => failures.join().includes("--peer-secret-file")),
  );
});

test("The storage of a node changes no file without the lock", async (context) => {
  const place = await new InnerBench(context).node();
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  const clock = new ManualClock();
  const given = { log, version: "1.2.3", fail: assert.fail };
  const own = { nodeId: 1, electionTimeoutMs: 500, dataDirectory: place.home, openFilesMax: 1 };
  const { storage } = nodeContext(configOf(place), place.home, given, {
    insight: new Insight({ ...given, ...own, clock }),
    memory: new MemoryAccount(clock),
    stateBytesMax: 1,
    lock: { isCertain: () => false, confirm: (done) => done(false), confirmSync: () => false },
  });
  assert.throws(() => storage.fileSystem.makeDirectorySync(place.data), /ENOLCK/u);
  assert.ok(!fs.existsSync(place.data));
});

test("A Sentinel waits for others as long as the election timeout suggests", async (context) => {
  const bench = new InnerBench(context);
  const patient = await bench.node();
  await bench.serve(patient, { electionTimeoutMs: 600_000 });
  const usual = await bench.node();
  await bench.serve(usual, { electionTimeoutMs: 500 });
  const hasChosen = async ({ doors }: TestNode): Promise<boolean> =>
    /config-epoch \$[1-9]/u.test(await redis(doors.sentinel, ["SENTINEL", "master", "mymaster"]));
  await eventually("the later Sentinel chooses its own node", () => hasChosen(usual));
  assert.equal(await hasChosen(patient), false);
});

test("A start fails if the admin's file has a password in place of a token", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node();
  const adminTokenFile = join(place.home, "admin-token");
  fs.writeFileSync(adminTokenFile, "guessable");
  await assert.rejects(bench.open(place, { adminTokenFile }), /contains no token/u);
});
