/** Tests real nodes with encrypted connections between them and to clients. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import {
  clientOf,
  PATIENCE_MS,
  ROOT,
  serverScript,
  startCluster,
  until,
  withCluster,
} from "../support/cluster-process.ts";

const CERTIFICATES = join(ROOT, "server", "platform", "tls", "testing");

test("a cluster turns encryption on without a pause, and elects leaders with it", async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    const kv = clientOf(cluster);
    const marks = ["accepted", "on"].flatMap((mode) => [1, 2, 3].map((id) => [mode, id] as const));
    for (const [mode, id] of marks) {
      const writing = kv.put(`${mode}/${id}`, mode);
      await cluster.end(id, "SIGTERM");
      cluster.start(id, ["--peer-encryption", mode]);
      await cluster.settled(PATIENCE_MS);
      await writing;
    }
    const { nodeId } = await cluster.leader(PATIENCE_MS);
    await cluster.end(nodeId, "SIGKILL");
    await kv.put("last", "written by two");
    assert.equal((await kv.list()).items.length, marks.length + 1);
    cluster.start(nodeId, ["--peer-encryption", "on"]);
    await cluster.settled(PATIENCE_MS);
    await kv.close();
  });
});

test("the command line speaks to a node over TLS, and knows its authority", async () => {
  const certificate = ["--tls-cert", join(CERTIFICATES, "first.pem")];
  const flags = [...certificate, "--tls-key", join(CERTIFICATES, "first-key.pem")];
  const cluster = await startCluster({ nodes: 1, flags });
  const run = (...args: readonly string[]): string | undefined => {
    const endpoint = `https://localhost:${cluster.node(1).client.split(":")[1]}`;
    const { status, stdout } = spawnSync(
      process.execPath,
      [serverScript(), ...args, "--endpoint", endpoint, "--timeout", "1000"],
      {
        encoding: "utf8",
        env: { ...process.env, NODE_EXTRA_CA_CERTS: join(CERTIFICATES, "authority.pem") },
      },
    );
    return status === 0 ? stdout.trim() : undefined;
  };
  try {
    await until({ what: "a write over TLS", limitMs: PATIENCE_MS }, async () =>
      run("put", "a", "1"),
    );
    const read = { what: "a read over TLS", limitMs: PATIENCE_MS };
    assert.equal(await until(read, () => run("get", "a")), "1");
    cluster.assertAlive();
  } finally {
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  }
});
