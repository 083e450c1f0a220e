import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer, request as send } from "node:http";
import { createServer, type Server as TcpServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { createServer as createTlsServer } from "node:tls";
import { clientOf, PATIENCE_MS, serverScript, withCluster } from "../support/cluster-process.ts";

interface Answer {
  readonly code: number;
  readonly output: string;
  readonly complaints: string;
}

/** Runs a complete command line in a shell, after the commands in `before`. */
function type(line: string, before = ""): Promise<Answer> {
  const command = `${before} node ${serverScript()} ${line}`;
  return new Promise((resolve) => {
    execFile("sh", ["-c", command], { timeout: PATIENCE_MS }, (error, output, complaints) => {
      resolve({ code: error === null ? 0 : Number(error.code ?? -1), output, complaints });
    });
  });
}

async function listen(server: TcpServer): Promise<string> {
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = server.address();
  return typeof address === "object" ? `127.0.0.1:${address?.port}` : "";
}

test("the command line says what stands at an address that is no node's", async () => {
  const talker = createServer((socket) => socket.on("error", () => undefined).end("SSH-2.0\r\n"));
  const secure = createTlsServer().on("tlsClientError", () => undefined);
  const places = [await listen(talker), await listen(secure)];
  try {
    await withCluster({ nodes: 1 }, async (cluster) => {
      const { client, peerListen } = cluster.node(1);
      const expected: readonly (readonly [string | undefined, RegExp])[] = [
        [peerListen, /is the peer port of a node; clients use another port/u],
        [places[0], /is not a raft-kv node: it does not speak HTTP/u],
        [places[1], /speaks TLS: use https:/u],
        [`https://${client}`, /does not speak TLS: use http:/u],
      ];
      for (const [address, sentence] of expected) {
        const { code, complaints } = await type(`get a --timeout 300 -e ${address}`);
        assert.equal(code, 3, complaints);
        assert.match(complaints, sentence);
      }
    });
  } finally {
    talker.close();
    secure.close();
  }
});

test("a full disk and a directory are not taken for what they are not", async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const endpoint = `-e ${cluster.node(1).client}`;
    assert.equal((await type(`put a 1 ${endpoint} > /dev/full`)).code, 5);
    assert.equal((await type(`get a ${endpoint} > /dev/full`)).code, 5);
    assert.equal((await type(`get b ${endpoint} 2> /dev/full`)).code, 1);
    const refused = await type(`put a - ${endpoint} < /`);
    assert.deepEqual([refused.code, refused.output], [2, ""]);
    assert.equal((await type(`get a ${endpoint}`)).output, "1\n");
  });
});

test("a file is checked to its end before its first record is imported", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "raft-kv-import-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "keys.ndjson");
  const lines = Array.from({ length: 300 }, (_, at) => `{"key":"k${at}","value":"1"}\n`).join("");
  await withCluster({ nodes: 1 }, async (cluster) => {
    const endpoint = `-e ${cluster.node(1).client}`;
    writeFileSync(file, `${lines}{"key":"cut`);
    const refused = await type(`import ${endpoint} < ${file}`);
    assert.equal(refused.code, 3);
    assert.match(refused.complaints, /^line 301: it is not JSON/u);
    // The second pass begins where the first did, and finds none of the keys.
    writeFileSync(file, `a title\n${lines}`);
    const imported = await type(`import ${endpoint}`, `exec < ${file}; read -r title;`);
    assert.deepEqual(
      [imported.code, imported.complaints],
      [0, "300 keys written up to line 300\n"],
    );
  });
});

test("A deletion that a signal ends says what is gone, and still ends by that signal", async (t) => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const kv = clientOf(cluster);
    for (let from = 0; from < 6_500; from += 100) {
      await kv.batch(Array.from({ length: 100 }, (_, at) => [`a/${from + at}`, "v"] as const));
    }
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
      const revision = (await cluster.leader()).revision + 1;
      let deletions = 0;
      const relay = createHttpServer((request, response) => {
        const { method, url, headers } = request;
        const isDeletion = method === "DELETE" && url?.includes("prefix") === true;
        if (isDeletion) deletions += 1;
        if (deletions === 2 && isDeletion) return void child.kill(signal);
        const passed = send(`${cluster.urlOf(1)}${url}`, { method, headers }, (answer) =>
          answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
        );
        request.pipe(passed);
      });
      t.after(() => relay.close());
      const words = ["del", "a/", "--prefix", "-e", await listen(relay)];
      const child = spawn(process.execPath, [serverScript(), ...words]);
      const [complaint, end] = await Promise.all([text(child.stderr), once(child, "exit")]);
      assert.match(complaint, /at least 2000 keys/u);
      assert.ok(complaint.includes(`revisions ${revision}; to undo all of it: `), complaint);
      // A shell ends its script only if the command has ended by the signal.
      assert.deepEqual(end, [null, signal]);
    }
    assert.equal(await kv.count("a/"), 500);
    await kv.close();
  });
});

test("a program runs while it holds a lock, and the lock is free when it has ended", async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    const endpoint = `-e ${cluster.node(1).client}`;
    const raftKv = `node ${serverScript()}`;
    const inner = `${raftKv} put last "$RAFT_KV_LOCK" ${endpoint}; exit 7`;
    const first = await type(`lock backup ${endpoint} -- sh -c '${inner}'`);
    assert.deepEqual([first.code, first.complaints], [7, ""]);
    assert.match((await type(`get last ${endpoint}`)).output, /^backup;\d+\n$/);
    assert.equal((await type(`lock backup --wait 0 ${endpoint} -- no-such-program`)).code, 127);
  });
});

test("help and version are found by every way that leads to them elsewhere", async () => {
  const help = await type("put --help");
  assert.deepEqual(await type("help put"), help);
  assert.match(help.output, /^Usage: raft-kv put /u);
  const version = await type("--version");
  assert.deepEqual(await type("-v"), version);
  const unknown = await type("kv get a");
  assert.deepEqual([unknown.code, unknown.output], [2, ""]);
  assert.match(unknown.complaints, /without kv before it/u);
  await withCluster({ nodes: 1 }, async (cluster) => {
    const endpoint = `-e ${cluster.node(1).client}`;
    assert.equal((await type(`${endpoint} --timeout 20s put a 1`)).code, 0);
    assert.equal((await type(`get a ${endpoint}`)).output, "1\n");
  });
});
