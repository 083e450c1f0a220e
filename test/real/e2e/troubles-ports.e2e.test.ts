/**
 * Checks on real nodes that `raft-kv doctor` and the alerts report ports with too many clients,
 * failing requests or doubtful certificates.
 */
import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Redis } from "ioredis";
import { tlsFetch } from "../../../clients/tls.ts";
import { createCluster } from "../../../loadtest/processes/cluster.ts";
import { newToken } from "../../../server/api/access/token.ts";
import {
  ask,
  clientOf,
  PATIENCE_MS,
  ROOT,
  serverScript,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import {
  alerts,
  buildWithClock,
  complains,
  directoryFor,
  scrapeAll,
} from "../support/troubles/causes.ts";

const CERTIFICATES = join(ROOT, "server", "platform", "tls", "testing");

/**
 * A node closes connections that are silent for five seconds, and on a busy machine the doctor may
 * take longer to start. So this node has longer timeouts.
 */
function patientNode(context: TestContext): readonly string[] {
  const path = join(directoryFor(context), "patient.cjs");
  const script = `
    const http = require("node:http");
    const { createServer } = http;
    http.createServer = (options, ...others) =>
      createServer({ ...options, headersTimeout: 600_000, requestTimeout: 600_000 }, ...others);`;
  writeFileSync(path, script);
  return ["--require", path];
}

test("nearly no open files left", async (context) => {
  const hosts = {
    address: () => "127.0.0.1",
    enter: () => ["sh", "-c", 'ulimit -n 3000 && exec "$@"', "sh"],
  };
  const flags = ["--max-connections", "4000"];
  const nodeFlags = patientNode(context);
  await withCluster({ nodes: 1, hosts, flags, nodeFlags }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    const { client, redis } = cluster.node(1);
    const dial = (address: string): Socket =>
      connect(Number(address.split(":")[1]), "127.0.0.1").on("error", () => {});
    const callers: Socket[] = [];
    try {
      // Linux drops connections that the node has not accepted when its queue of them is full, and
      // the caller still takes them for open. A node accepts in order: when it answers on a new
      // connection, the queue is empty.
      while (callers.length < 2_720) {
        // The two ports share the files. A request that has begun has the longer timeouts.
        for (let count = 0; count < 136; count += 1) {
          callers.push(dial(redis), dial(client));
          callers.at(-1)?.write("GET /");
        }
        await ask(cluster, 1, "/livez", { headers: { connection: "close" } });
      }
      await complains(cluster.endpoints, "open-files");
      await alerts(cluster, calm, "RaftKvOpenFiles");
    } finally {
      for (const caller of callers) caller.destroy();
    }
  });
});

test("a certificate and its authority that end soon", async (context) => {
  const endsAt = Date.parse("2126-11-27T05:24:32Z");
  const script = buildWithClock(directoryFor(context), endsAt - 2 * 86_400_000 - Date.now());
  const chain = join(directoryFor(context), "chain.pem");
  for (const name of ["first.pem", "authority.pem"]) {
    appendFileSync(chain, readFileSync(join(CERTIFICATES, name)));
  }
  const certificate = ["--tls-cert", chain];
  const flags = [...certificate, "--tls-key", join(CERTIFICATES, "first-key.pem")];
  const cluster = await createCluster({ nodes: 1, flags, script });
  context.after(() => cluster.dispose());
  cluster.startAll();
  const secure = cluster.endpoints.map((endpoint) => `https://${endpoint}`);
  const env = { NODE_EXTRA_CA_CERTS: join(CERTIFICATES, "authority.pem") };
  await complains(secure, "certificate", env);
  const send = tlsFetch({ ca: readFileSync(env.NODE_EXTRA_CA_CERTS, "utf8") });
  const init = { method: "GET", headers: {}, body: null, redirect: "manual" } as const;
  const scrape = async () => [
    await (await send(`${secure[0]}/metrics`, { ...init, signal: context.signal })).text(),
  ];
  await alerts(cluster, [], "RaftKvCertificate", scrape);
  await alerts(cluster, [], "RaftKvCertificateExpires", scrape);
  await alerts(cluster, [], "RaftKvAuthority", scrape);
});

test("a port that turns clients away", async () => {
  await withCluster({ nodes: 1, flags: ["--max-watches", "1"] }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    const watch = () => fetch(`http://${cluster.node(1).client}/v1/watch?key=a`);
    const first = await watch();
    const second = await watch();
    assert.deepEqual([first.status, second.status], [200, 503]);
    await Promise.all([first.body?.cancel(), second.text()]);
    await complains(cluster.endpoints, "clients-refused");
    await alerts(cluster, calm, "RaftKvClientsRefused");
  });
});

test("requests that fail, requests that are slow, and an audit log that cannot be written", async (context) => {
  const audit = join(directoryFor(context), "audit.log");
  await withCluster({ nodes: 1, flags: ["--audit-log", audit] }, async (cluster) => {
    const kv = clientOf(cluster);
    const redis = new Redis(`redis://${cluster.node(1).redis}`);
    context.after(() => redis.disconnect());
    await kv.admin.setQuota("app:", { keysMax: 1 });
    await kv.close();
    await redis.set("app:first", 1);
    await assert.rejects(redis.set("app:second", 1), /OOM/u);
    const calm = await scrapeAll(cluster);
    await until(
      { what: "the refusal is audited", limitMs: PATIENCE_MS },
      () =>
        /"keys":\["app:second"\],"outcome":"full"/u.exec(readFileSync(audit, "utf8")) ?? undefined,
    );
    rmSync(audit);
    mkdirSync(audit);
    for (let count = 0; count < 10; count += 1) await assert.rejects(redis.set("app:second", 1));
    await alerts(cluster, calm, "RaftKvRequestsFail");
    await alerts(cluster, calm, "RaftKvAuditLog");
    await assert.rejects(redis.eval("while true do end", 0));
    const slow = await scrapeAll(cluster);
    await assert.rejects(redis.eval("while true do end", 0));
    await alerts(cluster, slow, "RaftKvSlowRequests");
  });
});

test("certificates that can name an admin", async (context) => {
  const token = newToken();
  const tokenFile = join(directoryFor(context), "token");
  writeFileSync(tokenFile, token, { mode: 0o600 });
  const file = (name: string): string => join(CERTIFICATES, `${name}.pem`);
  const flags = [
    "--tls-cert",
    file("first"),
    "--tls-key",
    file("first-key"),
    "--tls-client-ca",
    file("authority"),
    "--admin-token-file",
    tokenFile,
    "--etcd-certificate-tokens",
    "all",
    "--etcd-listen",
    "127.0.0.1:0",
  ];
  const cluster = await createCluster({ nodes: 1, flags, script: serverScript() });
  context.after(() => cluster.dispose());
  cluster.startAll();
  const endpoints = [`https://${cluster.node(1).client}`];
  const certificates = {
    RAFT_KV_CLIENT_CA: file("authority"),
    RAFT_KV_CLIENT_CERT: file("client"),
    RAFT_KV_CLIENT_KEY: file("client-key"),
  };
  await complains(endpoints, "admin-certificate", { ...certificates, RAFT_KV_TOKEN: token });
  await complains(endpoints, "refused", { ...certificates, RAFT_KV_TOKEN: newToken() });
});
