/**
 * Tests tokens on real nodes: from their first start, over crashes, and when they are revoked
 * during use. A table in docs/access.md says what each token may do at both ports.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { Redis } from "ioredis";
import { KvClient, RefusedError } from "../../../clients/index.ts";
import {
  ask,
  type Cluster,
  everybodyReady,
  PATIENCE_MS,
  ROOT,
  STEADY_LEADER,
  serverScript,
  startCluster,
  until,
} from "../support/cluster-process.ts";

/**
 * Starts a cluster that has required tokens since its first start, with a client that has the admin
 * token.
 */
async function withGuardedCluster(
  use: (cluster: Cluster, admin: KvClient, adminToken: string) => Promise<void>,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-tokens-"));
  execFileSync(process.execPath, [serverScript(), "init", directory]);
  const file = join(directory, "admin-token");
  assert.equal(statSync(file).mode & 0o077, 0, "nobody else reads it");
  const token = readFileSync(file, "utf8").trim();
  const flags = ["--admin-token-file", file, ...STEADY_LEADER];
  const cluster = await startCluster({ nodes: 3, flags });
  const admin = new KvClient({ endpoints: cluster.endpoints, token, timeoutMs: PATIENCE_MS });
  try {
    await everybodyReady(cluster);
    await until({ what: "all nodes know the admin", limitMs: PATIENCE_MS }, async () => {
      const answers = await Promise.all(cluster.nodes.map(({ id }) => get(cluster, id, token)));
      return answers.every((status) => status === 404) ? true : undefined;
    });
    await use(cluster, admin, token);
    cluster.assertAlive();
  } finally {
    await admin.close();
    await cluster.endAll("SIGKILL");
    cluster.dispose();
    rmSync(directory, { recursive: true, force: true });
  }
}

function bearer(token: string | undefined): { readonly headers: Record<string, string> } {
  return { headers: token === undefined ? {} : { authorization: `Bearer ${token}` } };
}

async function get(cluster: Cluster, id: number, token?: string): Promise<number> {
  return (await ask(cluster, id, "/v1/kv/none", bearer(token))).status;
}

async function put(cluster: Cluster, id: number, key: string, token?: string): Promise<number> {
  const init = { ...bearer(token), method: "PUT", body: String(id) };
  return (await ask(cluster, id, `/v1/kv/${key}`, init)).status;
}

test("a cluster that starts with an admin's token serves nobody else, also after crashes", async () => {
  await withGuardedCluster(async (cluster, admin, adminToken) => {
    const roles = [{ prefix: "shop/", may: ["read", "write"] }] as const;
    const { token } = await admin.admin.createToken({ name: "shop", roles });
    const shop = new KvClient({ endpoints: cluster.endpoints, token: async () => token });
    await shop.put("shop/a", "1");
    await assert.rejects(shop.put("bank/a", "1"), (error) => {
      return error instanceof RefusedError && error.code === "FORBIDDEN";
    });
    await cluster.endAll("SIGKILL");
    cluster.startAll();
    // This must hold for every answer from the first one on.
    const strangers = cluster.nodes.map(async ({ id }) => {
      const seen = new Set<number>();
      await until({ what: `node ${id} refuses strangers`, limitMs: PATIENCE_MS }, async () => {
        const status = await get(cluster, id).catch(() => 0);
        seen.add(status);
        return status === 401 ? true : undefined;
      });
      seen.delete(0);
      assert.ok(
        [...seen].every((status) => status === 401 || status === 503),
        [...seen].join(),
      );
    });
    await Promise.all(strangers);
    await everybodyReady(cluster);
    assert.equal((await shop.get("shop/a"))?.value, "1");
    await shop.close();
    const log = cluster.nodes.map(({ directory }) =>
      execFileSync("find", [directory, "-type", "f"]),
    );
    for (const path of log.join("\n").split("\n").filter(Boolean)) {
      const bytes = readFileSync(path);
      assert.ok(!bytes.includes(token) && !bytes.includes(adminToken), `${path} holds a token`);
    }
  });
});

test("once a revocation is answered, no node writes for that token any more", async () => {
  await withGuardedCluster(async (cluster, admin) => {
    for (let round = 0; round < 5; round += 1) {
      const roles = [{ prefix: "", may: ["read", "write"] }] as const;
      const { token, id } = await admin.admin.createToken({ name: "busy", roles });
      let isOver = false;
      const statuses = new Set<number>();
      const writers = cluster.nodes.flatMap((node) =>
        Array.from({ length: 4 }, async () => {
          while (!isOver) statuses.add(await put(cluster, node.id, `key-${node.id}`, token));
        }),
      );
      await until({ what: "writes succeed", limitMs: PATIENCE_MS }, async () =>
        statuses.has(200) ? true : undefined,
      );
      await admin.admin.revokeToken(id);
      const { revision } = await admin.list({ prefix: "key-" });
      const late = await Promise.all(
        cluster.nodes.map((node) => put(cluster, node.id, "late", token)),
      );
      assert.deepEqual(late, [401, 401, 401]);
      isOver = true;
      await Promise.all(writers);
      assert.equal(
        (await admin.list({ prefix: "key-" })).revision,
        revision,
        "nothing came after it",
      );
      assert.ok(statuses.has(401));
      assert.ok([...statuses].every((status) => [200, 401, 503].includes(status)));
    }
  });
});

/** Sends a command, and resolves with the first line of the reply. */
function redis(address: string, lines: readonly string[]): Promise<string> {
  const [host = "", port] = address.split(":");
  return new Promise((resolve, reject) => {
    const socket = connect(Number(port), host, () =>
      socket.write(`${lines.join("\r\n")}\r\nQUIT\r\n`),
    );
    let text = "";
    socket.on("data", (bytes) => {
      text += bytes.toString("latin1");
    });
    socket.on("error", reject);
    socket.on("close", () => resolve(text.trimEnd().split("\r\n").at(-2) ?? ""));
  });
}

for (const isRevoked of [false, true]) {
  const state = isRevoked ? "revoked, and gets no" : "valid, and gets the";
  test(`the token in the file is ${state} diagnostics of a node that has lost its disk`, async () => {
    await withGuardedCluster(async (cluster, admin, adminToken) => {
      const { token } = await admin.admin.createToken({ name: "admin", admin: true });
      if (isRevoked) await admin.admin.revokeToken(1);
      // After a linearizable read, each member knows the revocation.
      for (const { id } of cluster.nodes) assert.equal(await get(cluster, id, token), 404);
      await cluster.end(3, "SIGKILL");
      rmSync(cluster.node(3).directory, { recursive: true });
      cluster.start(3);
      const headers = bearer(token).headers;
      await until({ what: "another admin is told why node 3 waits", limitMs: PATIENCE_MS }, () =>
        fetch(`http://${cluster.node(3).client}/v1/status`, { headers }).then(
          async (answer) => (await answer.text()).includes("wiped") || undefined,
          () => undefined,
        ),
      );
      for (const path of ["/v1/status", "/v1/cluster", "/v1/events", "/metrics"]) {
        const { status } = await ask(cluster, 3, path, bearer(adminToken));
        assert.equal(status, isRevoked ? 503 : 200, path);
      }
    });
  });
}

test("no diagnostic route or command shows a token the data or the names of others", async () => {
  await withGuardedCluster(async (cluster, admin, adminToken) => {
    const tokenOf = async (name: string): Promise<string> => {
      const roles = [{ prefix: `${name}/`, may: ["read", "write"] }] as const;
      return (await admin.admin.createToken({ name, roles })).token;
    };
    const { token: boss } = await admin.admin.createToken({ name: "hush-boss", admin: true });
    const other = await tokenOf("hush");
    const own = await tokenOf("blog");
    const state = await ask(cluster, 1, "/v1/status", bearer(own));
    const nodeId = Number(JSON.parse(state.body).leaderId);
    const connectAs = (password: string) => new Redis(cluster.node(nodeId).redis, { password });
    const theirs = connectAs(other);
    const mine = connectAs(own);
    try {
      await ask(cluster, nodeId, "/v1/backup", bearer(boss));
      await theirs.client("SETNAME", "hush-client");
      await theirs.eval("redis.log(redis.LOG_WARNING, 'hush-line')", 0);
      await admin.queue("hush/jobs").add("hush-job");
      await theirs.subscribe("hush/news");
      for (const path of ["events", "cluster?trend=0", "status", "members", "queues"]) {
        const { status, body } = await ask(cluster, nodeId, `/v1/${path}`, bearer(own));
        assert.equal(status, 200, path);
        assert.doesNotMatch(body, /hush/u, path);
      }
      for (const path of ["/metrics", "/v1/clients", "/v1/tokens", "/v1/backups"]) {
        assert.doesNotMatch((await ask(cluster, nodeId, path, bearer(own))).body, /hush/u, path);
      }
      for (const line of [
        "INFO all",
        "CLIENT LIST",
        "SLOWLOG GET",
        "PUBSUB CHANNELS",
        "ACL USERS",
      ]) {
        const [name = "", ...words] = line.split(" ");
        assert.doesNotMatch(String(await mine.call(name, ...words).catch(String)), /hush/u, line);
      }
    } finally {
      for (const client of [theirs, mine]) client.disconnect();
    }
    const { body: all } = await ask(cluster, nodeId, "/v1/events", bearer(adminToken));
    assert.match(all, /hush-boss.*hush-line/u);
    const { body: shown } = await ask(cluster, nodeId, "/v1/events", bearer(own));
    assert.match(shown, /"code":"other","message":"an admin call","fields":\{"status":200\}/u);
    assert.match(shown, /"code":"leading",[^}]*"term":\d+,"role":"leader"/u);
  });
});

/** Returns the rows of the table: the kind of token, with `yes` or `no` for each action. */
function documented(): Readonly<Record<string, readonly string[]>> {
  const text = readFileSync(join(ROOT, "docs", "access.md"), "utf8");
  const rows = (text.match(/^\| (?:no|the) .*token.*\| (?:yes|no) \|$/gmu) ?? []).map((row) => {
    const [name = "", ...cells] = row.split("|").slice(1, -1);
    return [name.trim(), cells.map((cell) => cell.trim())] as const;
  });
  return Object.fromEntries(rows);
}

test("each token does what the manual says, over HTTP and as a Redis client", async () => {
  await withGuardedCluster(async (cluster, admin, adminToken) => {
    const roles = [{ prefix: "own/", may: ["read", "write"] }] as const;
    const own = await admin.admin.createToken({ name: "own", roles });
    const gone = await admin.admin.createToken({ name: "gone", roles });
    await admin.admin.revokeToken(gone.id);
    await admin.put("own/k", "1");
    await admin.put("other/k", "1");
    const { id, redis: port } = cluster.node(2);
    const tokens = new Map([
      ["no token", undefined],
      ["the token of a role, for its keys", own.token],
      ["the token of a role, for others", own.token],
      ["the token of an admin", adminToken],
      ["the token that was revoked", gone.token],
    ]);
    const tried = [...tokens].map(async ([who, token]) => {
      const key = who.endsWith("others") ? "other/k" : "own/k";
      const login = token === undefined ? [] : [`AUTH ${token}`];
      const created = await ask(cluster, id, "/v1/tokens", {
        ...bearer(token),
        method: "POST",
        body: '{"name":"x","roles":[{"prefix":"x","may":["read"]}]}',
      });
      const done = [
        (await ask(cluster, id, `/v1/kv/${key}`, bearer(token))).status === 200,
        (await put(cluster, id, key, token)) === 200,
        created.status === 201,
        !(await redis(port, [...login, `GET ${key}`])).startsWith("-"),
        !(await redis(port, [...login, `SET ${key} 2`])).startsWith("-"),
      ];
      return [who, done.map((isDone) => (isDone ? "yes" : "no"))] as const;
    });
    assert.deepEqual(Object.fromEntries(await Promise.all(tried)), documented());
  });
});

test("a token that asks without an end gets what it may, and costs no more than that", async () => {
  await withGuardedCluster(async (cluster, admin) => {
    const roles = [{ prefix: "", may: ["read", "write"] }] as const;
    // Low enough for a busy machine to reach.
    const limits = { requestsPerSecond: 5 };
    const noisy = await admin.admin.createToken({ name: "noisy", roles, limits });
    const answers = new Map<number, number>();
    let isOver = false;
    const beganMs = performance.now();
    const loops = Array.from({ length: 20 }, async () => {
      while (!isOver) {
        const status = await put(cluster, 1, "noise", noisy.token);
        answers.set(status, (answers.get(status) ?? 0) + 1);
      }
    });
    for (let done = 0; done < 10; done += 1) await admin.put("quiet", `${done}`);
    await pause(2_000);
    isOver = true;
    await Promise.all(loops);
    const seconds = (performance.now() - beganMs) / 1_000;
    assert.deepEqual([...answers.keys()].sort(byNumber), [200, 429]);
    assert.ok((answers.get(200) ?? 0) <= 5 * (seconds + 1), "no more than it may");
    // Each of the token's connections gets at most ten such refusals per second.
    assert.ok((answers.get(429) ?? 0) <= 20 * 10 * (seconds + 1), "its refusals are few");
    await admin.admin.limitToken(noisy.id, {});
    await until({ what: "the limit is gone", limitMs: PATIENCE_MS }, async () => {
      const more = Array.from({ length: 60 }, () => put(cluster, 1, "noise", noisy.token));
      return (await Promise.all(more)).every((status) => status === 200) ? true : undefined;
    });
  });
});

function byNumber(one: number, other: number): number {
  return one - other;
}
