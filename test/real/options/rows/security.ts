/** Who is served at each client port, and which addresses a node refuses to open. */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { type ConnectionOptions, TLSSocket } from "node:tls";
import * as z from "zod";
import { newToken } from "../../../../server/api/access/token.ts";
import { OwnFiles, pem } from "../../../../server/platform/tls/testing/files.ts";
import { PATIENCE_MS } from "../../support/cluster-process.ts";
import type { Bench, Options, TestNode } from "../bench.ts";
import {
  calledBy,
  type Door,
  type Doors,
  dial,
  etcd,
  http,
  Line,
  PORTS,
  redis,
  tryHttp,
} from "../doors.ts";
import { assertEach, eventually } from "../expectations.ts";
import { assertOnlyEncrypted } from "../pair.ts";
import { type Group, shared } from "../row.ts";
import { ADMIN_TOKEN, writeAdminToken } from "../secrets.ts";
import { assertTokensNeeded, OK, writeEachWay } from "../writes.ts";

const NO_TLS: Options = { tlsCert: undefined, tlsKey: undefined, tlsClientCa: undefined };
const STRANGER = { ca: pem("authority.pem") };
/** The common name of this certificate is "client". */
const KNOWN = { ...STRANGER, cert: pem("client.pem"), key: pem("client-key.pem") };
const FOREIGNER = { ...KNOWN, cert: pem("foreign.pem") };
/** A node reads its certificate again every ten seconds. */
const RENEWAL_MS = 10_000;

function certificateFiles(bench: Bench): OwnFiles {
  const files = new OwnFiles({ needsClientCertificate: true });
  bench.atEnd(() => files.remove());
  return files;
}

/** The node may have no leader yet. */
const secured = shared(async (bench) => {
  const files = certificateFiles(bench);
  const node = await bench.node(1, { tls: KNOWN, token: ADMIN_TOKEN });
  node.launch({
    tlsCert: files.certificate,
    tlsKey: files.key,
    tlsClientCa: files.clientAuthorities,
    etcdCertificateTokens: "all",
    adminTokenFile: writeAdminToken(bench),
  });
  await node.listening();
  return { node, files };
});

async function securedDoors(bench: Bench): Promise<Doors> {
  const { node } = await secured(bench);
  await node.ready();
  return node.doors;
}

/** Resolves with the first line of each port's answer, or with "closed". */
async function greetEachPort(doors: Doors): Promise<Record<string, string>> {
  const greet = async (door: Door, text: string): Promise<string> => {
    const line = new Line(door);
    const answer = await line.ask(text, (received) => received.includes("\r\n"));
    line.close();
    return answer.split("\r\n")[0] ?? "";
  };
  const headers = `Host: localhost\r\nAuthorization: Bearer ${ADMIN_TOKEN}\r\n`;
  const get = (path: string): string => `GET ${path} HTTP/1.1\r\n${headers}\r\n`;
  return {
    // Health checks need no certificate.
    http: await greet(doors.http, get("/v1/kv")),
    redis: await greet(doors.redis, "PING\r\n"),
    sentinel: await greet(doors.sentinel, "PING\r\n"),
    etcd: await greet(doors.etcd, get("/version")),
  };
}

async function assertEachPortSpeaksTls({ doors }: TestNode): Promise<void> {
  const plain = await greetEachPort(calledBy({ tls: undefined }, doors));
  assertEach(plain, /^closed|^HTTP\/1\.1 400|TLS/u);
}

/** The caller has the admin's token, so only the certificate can be the reason. */
async function assertEachPortRefuses(tls: ConnectionOptions, doors: Doors): Promise<void> {
  assertEach(await greetEachPort(calledBy({ tls }, doors)), /^closed|^HTTP\/1\.1 40[13]/u);
  // A write takes the fast path, which has its own check.
  const write = await tryHttp({ ...doors.http, tls }, "PUT /v1/kv/refused", { body: "x" });
  assert.match(write, /^401 .*Clients need a certificate/u);
}

/** A handshake only succeeds if the node has the key of the certificate. */
async function presents(door: Door, name: string): Promise<boolean> {
  const socket = dial(door);
  assert.ok(socket instanceof TLSSocket);
  await once(socket, "secureConnect");
  const { fingerprint256 } = socket.getPeerCertificate();
  socket.destroy();
  return fingerprint256 === new X509Certificate(pem(`${name}.pem`)).fingerprint256;
}

async function createToken(door: Door, wanted: object): Promise<number> {
  const { status, body } = await http(door, "POST /v1/tokens", { body: JSON.stringify(wanted) });
  assert.equal(status, 201, body);
  return z.object({ id: z.number() }).parse(JSON.parse(body)).id;
}

function everywhere({ doors, peer }: TestNode): Options {
  return {
    listen: `0.0.0.0:${doors.http.port}`,
    redisListen: `0.0.0.0:${doors.redis.port}`,
    sentinelListen: `0.0.0.0:${doors.sentinel.port}`,
    etcdListen: `0.0.0.0:${doors.etcd.port}`,
    peerListen: `0.0.0.0:${peer.port}`,
  };
}

export const SECURITY: Group = {
  title: "Certificates and tokens",
  rows: [
    {
      option: "tlsCert",
      whenIgnored: NO_TLS,
      effect: "makes each client port refuse plain text, and present that certificate",
      async observe(bench) {
        const { node } = await secured(bench);
        await assertEachPortSpeaksTls(node);
        const doors = await securedDoors(bench);
        for (const port of PORTS) assert.ok(await presents(doors[port], "first"), port);
        const members = await http(doors.etcd, "POST /v3/cluster/member/list", { body: "{}" });
        assert.match(members.body, /"clientURLs":\["https:/u);
        const metrics = await http(doors.http, "GET /metrics");
        assert.match(metrics.body, /^raft_kv_certificate_left_seconds\S* [1-9]/mu);
      },
    },
    {
      option: "tlsClientCa",
      effect: "makes each client port serve only the clients of that authority",
      async observe(bench) {
        const doors = await securedDoors(bench);
        await assertEachPortRefuses(STRANGER, doors);
        await assertEachPortRefuses(FOREIGNER, doors);
        assertEach(await writeEachWay(doors), OK);
      },
    },
    {
      option: "adminTokenFile",
      effect: "makes each way to the store demand a token, and admit that one",
      async observe(bench) {
        const doors = await securedDoors(bench);
        await assertTokensNeeded(doors);
        assertEach(await writeEachWay(doors), OK);
        const guessing = calledBy({ token: newToken() }, doors);
        assertEach(await writeEachWay(guessing), /^401|WRONGPASS|invalid auth token/u);
        assert.match(await redis(guessing.sentinel, ["PING"]), /^-WRONGPASS/u);
        assert.equal(await redis(doors.sentinel, ["PING"]), "+PONG");
      },
    },
    {
      option: "etcdCertificateTokens",
      effect: "lets a certificate stand for the token of its name, also for an admin's",
      async observe(bench) {
        const doors = await securedDoors(bench);
        const byName = { ...doors.etcd, token: undefined };
        const write = (key: string): Promise<string> => etcd(byName, "Put", { key, value: "x" });
        const admin = await createToken(doors.http, { name: "client", admin: true });
        assert.equal(await write("bank/a"), "ok");
        await http(doors.http, `DELETE /v1/tokens/${admin}`);
        const roles = [{ prefix: "shop/", may: ["read", "write"] }];
        await createToken(doors.http, { name: "client", roles });
        assert.equal(await write("shop/a"), "ok");
        assert.match(await write("bank/a"), /permission denied/u);
        assert.match(
          await redis({ ...doors.redis, token: undefined }, ["GET", "shop/a"]),
          /NOAUTH/u,
        );
      },
    },
    {
      option: "insecure",
      effect: "opens addresses for other machines that tokens or TLS alone do not open",
      async observe(bench) {
        const node = await bench.node(1, { token: ADMIN_TOKEN });
        const { certificate: tlsCert, key: tlsKey } = certificateFiles(bench);
        const withTokens = { ...everywhere(node), adminTokenFile: writeAdminToken(bench) };
        const withTls = { ...everywhere(node), tlsCert, tlsKey };
        for (const [options, peerEncryption] of [
          [withTokens, "off"],
          [withTls, "accepted"],
        ] as const) {
          const refusal = await node.outcomeOf({ ...options, peerEncryption });
          for (const port of ["", "redis-", "sentinel-", "etcd-", "peer-"]) {
            assert.match(refusal, new RegExp(`--${port}listen 0\\.0\\.0\\.0.*--insecure`, "u"));
          }
          assert.equal((await node.process.ended).code, 2);
        }
        assert.equal(await node.outcomeOf({ ...withTokens, insecure: true }), "serves");
        await node.ready();
        assertEach(await writeEachWay(node.doors), OK);
        // The option does not change the default of a peer port that others can reach.
        await assertOnlyEncrypted(node);
        await node.stop("SIGKILL");
      },
    },
    {
      option: "tlsKey",
      whenIgnored: NO_TLS,
      effect: "is read again with a renewed certificate, which each client port then presents",
      async observe(bench) {
        const { node, files } = await secured(bench);
        await assertEachPortSpeaksTls(node);
        files.use("second");
        for (const port of PORTS) {
          const isRenewed = (): Promise<boolean> => presents(node.doors[port], "second");
          await eventually(`the ${port} port is renewed`, isRenewed, RENEWAL_MS + PATIENCE_MS);
        }
        await assertEachPortRefuses(STRANGER, node.doors);
        assertEach(await writeEachWay(await securedDoors(bench)), OK);
      },
    },
  ],
};
