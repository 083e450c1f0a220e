/** Runs twemproxy in front of two clusters as the manual says. Only the addresses differ. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";
import { skipWithoutProgram } from "../support/programs.ts";
import { snippetsOf } from "../support/snippets.ts";

const skip = skipWithoutProgram("nutcracker") || skipWithoutProgram("redis-cli");
const REFUSED = ["multi", "xadd s 1-1 a b", "blpop l 1", "publish c m", "scan 0"];

function blockWith(part: string) {
  const block = snippetsOf("docs/proxies.md").find(({ text }) => text.includes(part));
  assert.ok(block !== undefined, `the page has no "${part}"`);
  return block;
}

function type(lines: string): string {
  const options = { encoding: "utf8", timeout: PATIENCE_MS } as const;
  const { stdout, stderr } = spawnSync("sh", ["-ec", lines], options);
  return stdout + stderr;
}

function ask(address: string, command: string): string {
  return type(`redis-cli -u redis://${address} ${command}`).trim();
}

/** Resolves with the proxy's port once the proxy answers. */
async function startProxy(context: TestContext, first: string, second: string): Promise<string> {
  const cwd = mkdtempSync(join(tmpdir(), "raft-kv-twemproxy-"));
  context.after(() => rmSync(cwd, { recursive: true, force: true }));
  const [port = "", statistics = ""] = (await freePorts(2)).map(String);
  const settings = blockWith("servers:")
    .text.replace("6380", port)
    .replace("10.0.1.1:6379", first)
    .replace("10.0.2.1:6379", second);
  writeFileSync(join(cwd, "shards.yml"), settings);
  const start = blockWith("nutcracker").text.replace("6381", statistics);
  const proxy = spawn("sh", ["-c", `exec ${start}`], {
    cwd,
    stdio: ["ignore", "ignore", "inherit"],
  });
  context.after(() => proxy.kill("SIGKILL"));
  await until({ what: "the proxy answers", limitMs: PATIENCE_MS }, async () => {
    return ask(`127.0.0.1:${port}`, "ping") === "PONG" || undefined;
  });
  return port;
}

test("twemproxy spreads keys over two clusters as the manual says", { skip }, (context) =>
  withCluster({ nodes: 1 }, (one) =>
    withCluster({ nodes: 1 }, async (other) => {
      const shards = [one.node(1).redis, other.node(1).redis] as const;
      const port = await startProxy(context, ...shards);
      const { text, answer } = blockWith("mget");
      assert.equal(type(text.replaceAll("6380", port)), answer);
      assert.deepEqual(
        new Set(shards.map((shard) => ask(shard, "keys '*'"))),
        new Set(["{ann}:cart\n{ann}:order", "{bob}:cart"]),
      );

      const proxy = `127.0.0.1:${port}`;
      const across = `eval "return redis.call('EXISTS', KEYS[2])" 2 '{ann}:cart' '{bob}:cart'`;
      assert.equal(ask(proxy, across), "0", "a script sees only the cluster of its first key");
      for (const command of REFUSED) {
        assert.match(ask(proxy, command), /Server closed the connection/u, command);
      }
    }),
  ),
);
