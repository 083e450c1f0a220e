import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { Readable } from "node:stream";
import { type TestContext, test } from "node:test";
import { CLUSTER_HEADER } from "../contract.ts";
import { Collected, STATUS } from "../testing/command-line.ts";
import { nodeRuntime } from "../transport/connections/runtime.ts";
import { runClientCommand } from "./cli.ts";
import { ownFetch } from "./fetches.ts";

const skip = nodeRuntime() === undefined && "this version of Node.js uses fetch";

/** The server answers nothing. */
async function listening(context: TestContext) {
  const server = createServer().listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  return { server, url: `http://127.0.0.1:${Object(server.address()).port}` };
}

for (const [env, agent] of [
  [{}, "raft-kv"],
  [{ NODE_USE_ENV_PROXY: "1" }, "node"],
  [{ NODE_OPTIONS: "--use-env-proxy" }, "node"],
] as const) {
  test(`a command with ${JSON.stringify(env)} sends as ${agent}`, { skip }, async (context) => {
    const { server, url } = await listening(context);
    const agents = new Set<unknown>();
    server.on("request", ({ headers }, response) => {
      agents.add(headers["user-agent"]);
      response.writeHead(200, { [CLUSTER_HEADER]: "c", connection: "close" });
      response.end(JSON.stringify(STATUS));
    });
    const code = await runClientCommand(["status", "-e", url, "--timeout", "5m"], {
      env,
      stdin: Readable.from([]),
      stdout: new Collected(),
      stderr: new Collected(),
      devEndpoints: () => [],
      run: async () => 0,
    });
    assert.deepEqual([code, [...agents]], [0, [agent]]);
  });
}

test("a signal ends a request, whether it fires before or after the send", {
  skip,
}, async (context) => {
  const { server, url } = await listening(context);
  const fetch = ownFetch({}) ?? assert.fail("there are no own connections");
  const controller = new AbortController();
  const { signal } = controller;
  const init = { method: "GET", headers: {}, body: null, redirect: "manual", signal } as const;
  const refused = assert.rejects(fetch(`${url}/`, init), { name: "AbortError" });
  const [{ socket }] = await once(server, "request");
  controller.abort();
  await Promise.all([refused, once(socket, "close")]);
  await assert.rejects(fetch(`${url}/`, init), { name: "AbortError" });
});
