/**
 * Runs the files of docs/proxies.md in front of nodes with TLS and tokens, and nginx with its
 * defaults, whose failures must say what to configure.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { KvClient } from "../../../clients/index.ts";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { findProgram, Program } from "../../../loadtest/processes/program.ts";
import { sized } from "../../../raft/testing/sized.ts";
import { newToken } from "../../../server/api/access/token.ts";
import { browse, skip as withoutBrowser } from "../support/browser.ts";
import { PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";
import {
  CERTIFICATES,
  type Front,
  skipWithout,
  startDocumented,
  startProxy,
} from "../support/proxy/balancers.ts";
import { secured } from "../support/secured.ts";

const ETCDCTL = findProgram("etcdctl") ?? "";
const skip = skipWithout("nginx") || skipWithout("haproxy") || (ETCDCTL === "" && "needs etcdctl");
const AUTHORITY = join(CERTIFICATES, "authority.pem");
const LARGE = "v".repeat(2 * 1024 * 1024);
const TOKEN = newToken();

/** The client would go directly to the leader, which real networks often do not allow. */
function clientBehind(context: TestContext, endpoint: string, token?: string): KvClient {
  const kv = new KvClient({
    endpoints: endpoint,
    token,
    timeoutMs: PATIENCE_MS,
    fetch: (url, init) => {
      const refused = Object.assign(new Error("behind the proxy"), { code: "ECONNREFUSED" });
      return url.startsWith(endpoint) ? fetch(url, init) : Promise.reject(refused);
    },
  });
  context.after(() => kv.close());
  return kv;
}

/** A client of each protocol, with a watch over HTTP and one over gRPC. */
function clientsBehind(context: TestContext, { name, client, redis: address, etcd }: Front) {
  const kv = clientBehind(context, `https://${client}`, TOKEN);
  const tls = { ca: readFileSync(AUTHORITY) };
  const redis = new Redis(`rediss://${address}`, { password: TOKEN, tls });
  // The library reconnects, and a command that fails for good rejects.
  redis.on("error", () => {});
  context.after(() => redis.disconnect());
  const flags = ["--endpoints", `https://${etcd}`, "--cacert", AUTHORITY, `--user=admin:${TOKEN}`];
  const args = [...flags, "watch", "--prefix", `${name}/`, "--rev", "1"];
  const grpcWatch = new Program({ file: ETCDCTL, args, directory: tmpdir() });
  context.after(() => grpcWatch.end());
  const httpWatch = kv.watch({ prefix: `${name}/`, from: 0 });
  const patience = (what: string) => ({ what: `${name}: ${what}`, limitMs: PATIENCE_MS });
  /** A write that meets the loss of its node fails, and its client repeats it. */
  const repeated = async (what: string, write: () => Promise<unknown>): Promise<void> => {
    let failure: unknown;
    const attempt = () =>
      write().catch((error) => {
        failure = error;
      });
    await until(patience(what), attempt).catch((error) => assert.fail(`${error}: ${failure}`));
  };
  return {
    kv,
    async writeAndWatch(round: string): Promise<void> {
      const key = (protocol: string): string => `${name}/${round}/${protocol}`;
      await kv.put(key("http"), "1");
      await repeated("Redis", () => redis.set(key("redis"), "1"));
      await repeated("gRPC", () =>
        promisify(execFile)(ETCDCTL, [...flags, "put", key("grpc"), "1"]),
      );
      const missing = new Set(["http", "redis", "grpc"].map(key));
      await until(patience("the watch over gRPC"), () => {
        grpcWatch.assertAlive();
        return [...missing].every((each) => grpcWatch.hasPrinted(each)) || undefined;
      });
      while (missing.size > 0) {
        const { value } = await httpWatch.next();
        for (const change of value?.kind === "change" ? value.changes : []) {
          if (change.type === "put") missing.delete(String(change.entry.key));
        }
      }
    },
  };
}

/** Sends what a browser sends when the dashboard at `origin` saves a value. */
function saveAsDashboard(origin: string, headers = {}): Promise<Response> {
  const init = { method: "PUT", body: "1", headers: { Origin: origin, ...headers } };
  return fetch(`${origin}/v1/kv?key=saved`, init);
}

/** A waiter whose departure the proxy hides would get the lock. */
async function assertWaiterLeaves(kv: KvClient, origin: string, name: string): Promise<void> {
  const url = `${origin}/v1/locks/${name}`;
  const headers = { Authorization: `Bearer ${TOKEN}` };
  const untilWaiting = (count: number): Promise<true> =>
    until({ what: `${name}: ${count} waiters`, limitMs: PATIENCE_MS }, async () => {
      const { waiting } = Object(await (await fetch(url, { headers })).json());
      return waiting === count || undefined;
    });
  await kv.lock(name, async () => {
    const leaving = new AbortController();
    const body = JSON.stringify({ owner: "gone", ttl: "1h", wait: "60s" });
    const init = { method: "POST", headers, body, signal: leaving.signal };
    const left = assert.rejects(fetch(url, init));
    await untilWaiting(1);
    leaving.abort();
    await left;
    await untilWaiting(0);
  });
}

test("Both documented proxies serve all protocols, also after the leader's loss", {
  skip,
}, async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-proxies-"));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  writeFileSync(join(directory, "token"), TOKEN, { mode: 0o600 });
  const { scheme, flags: tls } = secured();
  const flags = [...tls, "--admin-token-file", join(directory, "token")];
  await withCluster({ nodes: 3, etcd: true, scheme, flags, token: TOKEN }, async (cluster) => {
    const all = [];
    for (const name of ["nginx", "haproxy"] as const) {
      const front = await startDocumented(context, name, cluster);
      const clients = clientsBehind(context, front);
      all.push(clients);
      await clients.writeAndWatch("before");
      const origin = `https://${front.client}`;
      assert.match(
        await (await fetch(origin, { headers: { Accept: "text/html" } })).text(),
        /<script/u,
      );
      const authorized = { Authorization: `Bearer ${TOKEN}`, Cookie: "c".repeat(7_000) };
      assert.equal((await saveAsDashboard(origin, authorized)).ok, true, name);
      const nodeOf = async (): Promise<unknown> =>
        Object(await (await fetch(`${origin}/v1/cluster`, { headers: authorized })).json()).nodeId;
      assert.deepEqual([await nodeOf(), await nodeOf()], new Array(2).fill(await nodeOf()), name);
      await assertWaiterLeaves(clients.kv, origin, name);
      const longKey = `a//${"k".repeat(8_000)}`;
      await clients.kv.put(longKey, LARGE);
      const read = await fetch(`${origin}/v1/kv/${longKey}`, { headers: authorized });
      assert.equal((await read.text()).includes(LARGE), true, `${name}: ${read.status}`);
    }
    const { nodeId } = await cluster.leader();
    await cluster.end(nodeId, "SIGKILL");
    await Promise.all(all.map((clients) => clients.writeAndWatch("without")));
    // At full size, each connection loses its node, wherever the proxy has led it.
    for (const { id: next } of cluster.running.slice(0, sized(0, 2))) {
      for (const { id } of cluster.nodes) if (!cluster.process(id).isRunning) cluster.start(id);
      await cluster.settled(PATIENCE_MS);
      await cluster.end(next, "SIGKILL");
      await Promise.all(all.map((clients) => clients.writeAndWatch(`without-${next}`)));
    }
    await Promise.all(all.map(({ kv }) => kv.close()));
  });
});

async function startNginx(context: TestContext, node: string, more = ""): Promise<string> {
  const [port = 0] = await freePorts(1);
  const server = `listen 127.0.0.1:${port}; location / { proxy_pass ${node}; ${more} }`;
  await startProxy(context, "nginx", `events {}\nhttp { server { ${server} } }`, port);
  return `http://127.0.0.1:${port}`;
}

test("The dashboard explains a watch that is buffered or cut, and a proxy without a node", {
  skip: skipWithout("nginx") || withoutBrowser,
}, async (context) => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const node = cluster.urlOf(1);
    const buffering = await startNginx(context, node, "proxy_ignore_headers X-Accel-Buffering;");
    const cutting = await startNginx(context, node, "proxy_read_timeout 2s;");
    await browse(async (page) => {
      await page.goto(`${buffering}/#/watch/`);
      await page.getByText("proxy_buffering off").waitFor();
      await page.goto(`${cutting}/#/watch/`);
      await page.getByText("If a proxy keeps cutting it").waitFor();
      await cluster.end(1, "SIGKILL");
      await page.getByText("A proxy answered with status 502").first().waitFor();
    });
  });
});

test("The failures behind nginx's defaults say what to configure", {
  skip: skipWithout("nginx"),
}, async (context) => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const origin = await startNginx(context, cluster.urlOf(1));
    const refused = await saveAsDashboard(origin);
    assert.equal(refused.status, 403);
    assert.match(await refused.text(), /proxy_set_header Host \$http_host/u);
    const kv = clientBehind(context, origin);
    await assert.rejects(kv.put("large", LARGE), {
      code: "UNEXPECTED_RESPONSE",
      outcome: "not_applied",
      status: 413,
      message: /client_max_body_size/u,
    });
    assert.equal((await kv.put("small", "1")).ok, true);
    await kv.close();
    await cluster.end(1, "SIGKILL");
    const late = clientBehind(context, origin).get("small", { timeoutMs: 1_000 });
    await assert.rejects(late, { status: 502, message: /check the nodes/u });
  });
});
