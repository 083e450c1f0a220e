import assert from "node:assert/strict";
import { request } from "node:http";
import { type TestContext, test } from "node:test";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import type { PortOptions } from "./testing/etcd-port.ts";
import { closeServer, startServer, withPort } from "./testing/etcd-port.ts";
import { PUT_REQUEST, PUT_RESPONSE } from "./wire/kv-messages.ts";

const PUT = "POST /v3/kv/put";
const CALLS = [PUT, "POST /v3/kv/range", "POST /v3/watch", "POST /v3/auth/authenticate"];
const KEY = '{"key":"YQ=="}';
const REBOUND = ["Host: page.example:23791", "Origin: http://page.example:23791"];

async function start(context: TestContext, options: PortOptions = {}) {
  const gateway = new FakeGateway();
  const server = await startServer(gateway, options);
  context.after(() => closeServer(server));
  // Unlike fetch, node:http can send any Host.
  const statusOf = (line: string, lines: readonly string[]) =>
    new Promise<number | undefined>((resolve, reject) => {
      const [method, path] = line.split(" ");
      const headers = Object.fromEntries(lines.map((each) => each.split(": ")));
      const call = { host: "127.0.0.1", port: server.port, method, path, headers, agent: false };
      request(call, (answer) => resolve(answer.resume().statusCode))
        .on("error", reject)
        .end(method === "POST" ? KEY : undefined);
    });
  return { gateway, statusOf };
}

test("a page of another site can make no call, and changes nothing", async (context) => {
  const { gateway, statusOf } = await start(context);
  const pages = [
    REBOUND,
    ["Origin: http://page.example"],
    ["Origin: http://localhost:3000"],
    // A sandboxed frame, a file, and a page with `Referrer-Policy: no-referrer`.
    ["Origin: null"],
    ["Host: page.example:23791", "Origin: null"],
  ];
  for (const headers of pages) {
    for (const call of CALLS) {
      assert.equal(await statusOf(call, headers), 403, `${call} ${headers}`);
    }
  }
  assert.equal(await statusOf("GET /v3/kv/range", ["Host: page.example"]), 501);
  assert.equal(await statusOf("GET /metrics", ["Host: page.example"]), 403);
  assert.equal(gateway.submitted, 0);
});

test("a program may call the node by any name", async (context) => {
  const { statusOf } = await start(context, { allowedHosts: ["kv.example"] });
  for (const host of ["etcd-0.etcd.svc:2379", "10.1.2.3:2379", "etcd-endpoints://0xc000/a:1"]) {
    // The fetch of Node.js sends Sec-Fetch-Mode, although it is no browser.
    const headers = [`Host: ${host}`, "Sec-Fetch-Mode: cors"];
    for (const line of [PUT, "GET /version", "GET /livez"]) {
      assert.equal(await statusOf(line, headers), 200, `${line} ${host}`);
    }
  }
});

test("the hosts and origins that an operator allows are accepted", async (context) => {
  const allowed = { allowedHosts: ["page.example"], allowedOrigins: ["https://app.example"] };
  const { statusOf } = await start(context, allowed);
  assert.equal(await statusOf(PUT, REBOUND), 200);
  assert.equal(await statusOf(PUT, ["Origin: https://app.example"]), 200);
  assert.equal(await statusOf(PUT, ["Origin: http://app.example"]), 403);
  assert.equal(await statusOf("GET /metrics", ["Host: page.example"]), 200);
});

test("over HTTP/2, too, a page is refused and a program may use any name", async () => {
  await withPort(async ({ client }) => {
    const put = (headers: Readonly<Record<string, string>>) =>
      client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], { key: "a" }, headers);
    const origin = "https://page.example";
    for (const answer of [
      await put({ origin }),
      await put({ origin, ":authority": "page.example" }),
    ]) {
      assert.equal("code" in answer && answer.code, 7);
    }
    assert.ok("header" in (await put({ ":authority": "etcd-0.etcd.svc:2379" })));
  });
});
