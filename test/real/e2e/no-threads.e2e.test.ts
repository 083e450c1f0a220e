/**
 * Nodes on a system that allows no more threads. Embedded nodes start every kind of thread that
 * separate nodes do, and one more.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import threads from "node:worker_threads";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { createNode } from "../../../server/node/embed/node/create-node.ts";

const IDS = [1, 2];

/** Throws like Node.js when `pids.max` or `ulimit -u` is reached. */
function refuseThread(): never {
  throw Object.assign(new Error("EAGAIN"), { code: "ERR_WORKER_INIT_FAILED" });
}

test("nodes that cannot start a thread warn once for each thread, and serve", async (context) => {
  context.mock.method(threads, "Worker", refuseThread);
  syncBuiltinESMExports();
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-no-threads-"));
  const ports = await freePorts(2 * IDS.length);
  const cluster = IDS.map((id) => {
    return `${id}=127.0.0.1:${ports[2 * id - 2]}/127.0.0.1:${ports[2 * id - 1]}`;
  }).join();
  const settings = { peerSecretFile: join(directory, "secret") };
  const warnings: string[] = [];
  const nodes = IDS.map((id) => {
    const warn = (fields: Readonly<Record<string, unknown>>): void => {
      if (JSON.stringify(fields).includes("EAGAIN")) warnings.push(`${id} ${fields["event"]}`);
    };
    const log = { info: () => {}, warn, error: () => {} };
    return createNode({ id, cluster, data: join(directory, `${id}`), settings, log });
  });
  context.after(async () => {
    await Promise.all(nodes.map((node) => node.close()));
    rmSync(directory, { recursive: true, force: true });
  });

  await Promise.all(nodes.map((node) => node.ready()));
  for (const [at, { kv }] of nodes.entries()) {
    await kv.put("writer", `${at}`);
    assert.equal((await kv.get("writer"))?.value, `${at}`);
  }
  assert.deepEqual(
    warnings.sort((one, other) => one.localeCompare(other)),
    ["1 block-watch-failed", "1 vouching-failed", "2 block-watch-failed", "2 vouching-failed"],
  );
});
