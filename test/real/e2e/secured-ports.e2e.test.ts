/**
 * One real node with TLS, client certificates and tokens. The tests of each port get these as
 * arguments, so only a whole node shows that the options reach every port.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { connect as connectSecurely } from "node:tls";
import { KvClient } from "../../../clients/index.ts";
import { type TlsOptions, tlsFetch } from "../../../clients/tls.ts";
import { createCluster } from "../../../loadtest/processes/cluster.ts";
import { newToken } from "../../../server/api/access/token.ts";
import { encode } from "../../../server/api/resp/testing/talker.ts";
import { say, writing } from "../../../server/api/testing/three-ports.ts";
import { OwnFiles, pem } from "../../../server/platform/tls/testing/files.ts";
import { type Cluster, PATIENCE_MS, serverScript } from "../support/cluster-process.ts";

const PORTS = ["client", "redis", "sentinel", "etcd"] as const;
type Port = (typeof PORTS)[number];

const ADMIN = newToken();
const ANONYMOUS: TlsOptions = { ca: pem("authority.pem") };
const TRUSTED: TlsOptions = { ...ANONYMOUS, cert: pem("client.pem"), key: pem("client-key.pem") };
const FOREIGN: TlsOptions = { ...TRUSTED, cert: pem("foreign.pem") };
/** The common name of the trusted certificate. */
const NAME = "client";

const SERVED = /^HTTP\/1.1 200 |^\+OK\r\n\+(?:OK|PONG)\r\n$/u;
/** Only the HTTP port answers a client without a trusted certificate, for the sake of probes. */
const NO_CERTIFICATE = /^$|^HTTP\/1.1 401 .*Clients need a certificate/su;
const NO_TOKEN = /^HTTP\/1.1 401 |^HTTP\/1.1 400 .*user name is empty|^-NOAUTH |^-WRONGPASS /su;

const directory = mkdtempSync(join(tmpdir(), "raft-kv-secured-"));
const files = new OwnFiles({ needsClientCertificate: true });
let cluster: Cluster;
let admin: KvClient;

before(async () => {
  const tokenFile = join(directory, "admin-token");
  writeFileSync(tokenFile, ADMIN, { mode: 0o600 });
  const flags = [
    ["--tls-cert", files.certificate],
    ["--tls-key", files.key],
    ["--tls-client-ca", `${files.clientAuthorities}`],
    ["--admin-token-file", tokenFile],
  ].flat();
  const node = { script: serverScript(), flags, etcd: true, sentinel: true };
  cluster = await createCluster({ ...node, nodes: 1, scheme: "https" });
  cluster.start(1, ["--etcd-certificate-tokens", "none"]);
  const access = { token: ADMIN, fetch: tlsFetch(TRUSTED), timeoutMs: PATIENCE_MS };
  admin = new KvClient({ endpoints: cluster.urlOf(1), ...access });
  await admin.put("ready", "yes");
});

after(async () => {
  await admin.close();
  cluster.dispose();
  files.remove();
  rmSync(directory, { recursive: true });
});

/** Tries to write the key, or to ping the Sentinel. Without `tls`, the request is plain text. */
async function tryPort(port: Port, key: string, tls?: TlsOptions, token?: string): Promise<string> {
  const [host = "", number] = cluster.node(1)[port].split(":");
  const address = { host, port: Number(number) };
  const socket: Socket = tls ? connectSecurely({ ...address, ...tls }) : connect(address);
  // A refused handshake ends the connection with an error, and the answer is then empty.
  socket.on("error", () => socket.destroy());
  const answer = await say(socket, requestOf(port, key, token));
  socket.destroy();
  return answer;
}

function requestOf(port: Port, key: string, token: string | undefined): string {
  const extras = token === undefined ? {} : { token };
  if (port !== "sentinel") return writing(port === "client" ? "http" : port, key, extras);
  return (token === undefined ? "" : encode(["AUTH", token])) + encode(["PING"]);
}

for (const port of PORTS) {
  test(`The ${port} port serves a client with a certificate and a token`, async () => {
    assert.match(await tryPort(port, `served/${port}`, TRUSTED, ADMIN), SERVED);
  });

  test(`The ${port} port serves no plain text`, async () => {
    assert.doesNotMatch(await tryPort(port, "refused", undefined, ADMIN), SERVED);
    assert.equal(await admin.get("refused"), undefined);
  });

  test(`The ${port} port serves no client without a trusted certificate`, async () => {
    for (const tls of [ANONYMOUS, FOREIGN]) {
      assert.match(await tryPort(port, "refused", tls, ADMIN), NO_CERTIFICATE);
    }
    assert.equal(await admin.get("refused"), undefined);
  });

  test(`The ${port} port serves no client without a valid token`, async () => {
    for (const token of [undefined, newToken()]) {
      assert.match(await tryPort(port, "refused", TRUSTED, token), NO_TOKEN);
    }
    assert.equal(await admin.get("refused"), undefined);
  });
}

test("With --etcd-certificate-tokens none, a certificate's name stands for no token", async () => {
  await admin.admin.createToken({ name: NAME, admin: true });
  assert.match(await tryPort("etcd", "refused", TRUSTED), NO_TOKEN);
  assert.equal(await admin.get("refused"), undefined);

  // By default, the same request is served.
  await cluster.end(1, "SIGTERM");
  cluster.start(1);
  await admin.put("ready", "again");
  assert.match(await tryPort("etcd", "by-name", TRUSTED), SERVED);
});
