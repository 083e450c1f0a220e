/**
 * Tests credentials for backups in a bucket, which must be found where other S3 tools find them.
 * The machine's role is requested from a server of this test, never from the address of a cloud's
 * metadata service.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { ask, PATIENCE_MS, serverScript, withCluster } from "../support/cluster-process.ts";

const CREDENTIALS = "/latest/meta-data/iam/security-credentials/";
const CAN_PROXY = process.allowedNodeEnvironmentFlags.has("--use-env-proxy");
const KEY_VARIABLES = {
  HOME: "/nowhere",
  AWS_EC2_METADATA_DISABLED: "true",
  AWS_ACCESS_KEY_ID: "key",
  AWS_SECRET_ACCESS_KEY: "not-a-secret",
};

interface Listening {
  readonly url: string;
  readonly server: Server;
}

function listen(listener: RequestListener): Promise<Listening> {
  const server = createServer(listener);
  return new Promise((resolve) => {
    server.listen(0, "127.0.0.1", () => {
      const { port } = server.address() as AddressInfo;
      resolve({ url: `http://127.0.0.1:${port}`, server });
    });
  });
}

/** Starts a server without any objects, which records the credentials of each request. */
async function withBucket(use: (url: string, keys: readonly string[]) => Promise<void>) {
  const keys: string[] = [];
  const { url, server } = await listen(({ headers }, response) => {
    const [, key = "none"] = /Credential=([^/]+)/u.exec(headers.authorization ?? "") ?? [];
    keys.push(key);
    response.writeHead(404).end("<Error><Code>NoSuchKey</Code></Error>");
  });
  try {
    await use(url, keys);
  } finally {
    server.close();
  }
}

/**
 * Runs `raft-kv verify` on an object, without the S3 settings of this machine. Resolves with its
 * error output.
 */
function verify(variables: Readonly<Record<string, string>>): Promise<string> {
  const strangers = Object.keys(process.env).filter((name) => !name.startsWith("AWS_"));
  const env = {
    ...Object.fromEntries(strangers.map((name) => [name, process.env[name]])),
    HOME: "/nowhere",
    AWS_EC2_METADATA_DISABLED: "true",
    ...variables,
  };
  const words = [serverScript(), "verify", "s3://bucket/today.backup"];
  return new Promise((resolve) => {
    execFile(process.execPath, words, { env, timeout: PATIENCE_MS }, (_error, _output, complaint) =>
      resolve(complaint),
    );
  });
}

test("a key in the environment, in a profile and of a machine's role opens a bucket", async () => {
  const home = mkdtempSync(join(tmpdir(), "raft-kv-home-"));
  mkdirSync(join(home, ".aws"));
  const lines = (name: string, key: string) =>
    `[${name}]\naws_access_key_id = ${key}\naws_secret_access_key = not-a-secret\n`;
  const profiles = `${lines("default", "of-default")}${lines("backups", "of-profile")}`;
  writeFileSync(join(home, ".aws", "credentials"), profiles);
  const machine = await listen(({ method, url }, response) => {
    if (method === "PUT" && url === "/latest/api/token") return response.end("a token");
    if (url === CREDENTIALS) return response.end("backups");
    if (url !== `${CREDENTIALS}backups`) return response.writeHead(404).end();
    const Expiration = new Date(Date.now() + 3_600_000).toISOString();
    const key = { AccessKeyId: "of-role", SecretAccessKey: "not-a-secret", Token: "session" };
    return response.end(JSON.stringify({ Code: "Success", Type: "AWS-HMAC", ...key, Expiration }));
  });
  try {
    await withBucket(async (AWS_ENDPOINT_URL, keys) => {
      const environment = { AWS_ACCESS_KEY_ID: "of-variables", AWS_SECRET_ACCESS_KEY: "no-secret" };
      const role = {
        AWS_EC2_METADATA_DISABLED: "false",
        AWS_EC2_METADATA_SERVICE_ENDPOINT: machine.url,
      };
      const ways = [environment, { HOME: home }, { HOME: home, AWS_PROFILE: "backups" }, role];
      for (const variables of ways) {
        const complaint = await verify({ AWS_ENDPOINT_URL, ...variables });
        assert.match(complaint, /answered with status 404, NoSuchKey/u);
        // The log of a scheduled backup must not have additional advice from a library.
        assert.equal(complaint.trim().split("\n").length, 1, complaint);
      }
      assert.deepEqual(keys, ["of-variables", "of-default", "of-profile", "of-role"]);
      const complaint = await verify({ AWS_ENDPOINT_URL });
      assert.match(complaint, /there are no credentials: set AWS_ACCESS_KEY_ID/u);
      assert.equal(keys.length, ways.length);
    });
  } finally {
    machine.server.close();
    rmSync(home, { recursive: true });
  }
});

test("A large backup uses the proxy exactly if Node.js can, and is told to", async (context) => {
  const reached: string[] = [];
  const serve = async (name: string): Promise<string> => {
    const { url, server } = await listen((request, response) => {
      if (request.method === "PUT") reached.push(name);
      request.resume().on("end", () => response.writeHead(200, { etag: '"1"' }).end());
    });
    context.after(() => server.close());
    return url;
  };
  const variables = {
    ...KEY_VARIABLES,
    AWS_ENDPOINT_URL: await serve("bucket"),
    HTTP_PROXY: await serve("proxy"),
  };
  await withCluster({ nodes: 1, flags: [] }, async (cluster) => {
    // From 2 MiB on, the S3 client would take a new agent for the request.
    const body = randomBytes(3_000_000).toString("base64");
    assert.ok((await ask(cluster, 1, "/v1/kv/large", { method: "PUT", body })).status < 300);
    const { client } = cluster.node(1);
    const words = [serverScript(), "backup", "--to", "s3://bucket/kv", "--endpoint", client];
    for (const proxying of [
      { NO_PROXY: client },
      { NO_PROXY: client, NODE_USE_ENV_PROXY: "1" },
      { NO_PROXY: "127.0.0.1", NODE_USE_ENV_PROXY: "1" },
    ]) {
      const settings = { env: { ...variables, ...proxying }, timeout: PATIENCE_MS };
      await promisify(execFile)(process.execPath, words, settings);
    }
  });
  assert.deepEqual(reached, ["bucket", CAN_PROXY ? "proxy" : "bucket", "bucket"]);
});

async function triesTunnelsAgain(context: TestContext): Promise<void> {
  const faults: ((socket: Duplex) => void)[] = [
    (socket) => socket.end("HTTP/1.1 503 Service Unavailable\r\n\r\n"),
    (socket) => socket.end(),
    (socket) => context.after(() => socket.destroy()),
    (socket) => socket.end("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n"),
  ];
  const proxy = await listen(() => {});
  context.after(() => proxy.server.close());
  let tunnels = 0;
  proxy.server.on("connect", (_, socket) => faults[tunnels++]?.(socket));
  const env = {
    ...KEY_VARIABLES,
    AWS_ENDPOINT_URL: proxy.url.replace("http:", "https:"),
    HTTPS_PROXY: proxy.url.replace("//", "//ann:password@"),
    NODE_USE_ENV_PROXY: "1",
  };
  const words = [serverScript(), "verify", "s3://bucket/one.backup"];
  const settings = { env, timeout: 3 * PATIENCE_MS };
  await assert.rejects(promisify(execFile)(process.execPath, words, settings), {
    killed: false,
    stderr: /^(?!.*password).*cannot be reached.* 407 /su,
  });
  assert.equal(tunnels, faults.length);
}

// Node.js 20 opens no tunnels, so it has nothing to test.
if (CAN_PROXY)
  test("A tunnel that fails or hangs is tried again, unless it is forbidden", triesTunnelsAgain);
