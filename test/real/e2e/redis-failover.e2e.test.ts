/** Tests the settings in docs/redis-libraries.md that let a client survive the loss of its node. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { PATIENCE_MS, ROOT, withCluster } from "../support/cluster-process.ts";
import { snippetsOf } from "../support/snippets.ts";

/**
 * Follows the lines of the document. It prints the port of its node, and reads again on request.
 */
const PROGRAM = `
redis.on("error", () => {});
await redis.set("greeting", "hello");
console.log(redis.stream.remotePort);
process.stdin.once("data", async () => {
  console.log(await redis.get("greeting"));
  process.exit();
});
`;

test("a Redis client that has all addresses goes on when its node is killed", async () => {
  const snippet =
    snippetsOf("docs/redis-libraries.md").find(({ text }) => text.includes('"ioredis"'))?.text ??
    "";
  await withCluster({ nodes: 3 }, async (cluster) => {
    await cluster.settled(PATIENCE_MS);
    const ports = [1, 2, 3].map((id) => cluster.node(id).redis.split(":")[1] ?? "");
    const addressed = snippet
      .replace(/\["10.*\]/u, JSON.stringify(ports))
      .replace("({ host, port: 6379 })", '({ host: "127.0.0.1", port: Number(host) })');
    assert.notEqual(addressed, snippet);
    const child = spawn(process.execPath, ["--input-type=module", "-e", addressed + PROGRAM], {
      cwd: ROOT,
      stdio: ["pipe", "pipe", "inherit"],
      timeout: PATIENCE_MS,
    });
    const said = createInterface(child.stdout)[Symbol.asyncIterator]();
    const port = String((await said.next()).value);
    const id = ports.indexOf(port) + 1;
    assert.ok(id > 0, port);
    cluster.process(id).signal("SIGKILL");
    await cluster.process(id).exited;
    child.stdin.write("again\n");
    assert.equal((await said.next()).value, "hello");
    cluster.start(id);
    await cluster.settled(PATIENCE_MS);
  });
});
