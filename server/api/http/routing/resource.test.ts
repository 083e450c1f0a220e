import assert from "node:assert/strict";
import { test } from "node:test";
import { PATHS } from "../app.ts";
import { exchange, request, startFixture } from "../testing/http-fixture.ts";
import { Resource } from "./resource.ts";

test("a route without a right does not compile", () => {
  const route = { method: "GET", path: "/a", id: "a", summary: "A", answers: [] } as const;
  new Resource("Nodes").add({ ...route, right: "token" }, (c) => c.text("a"));
  // @ts-expect-error The right is missing.
  new Resource("Nodes").add(route, (c) => c.text("a"));
});

test("a target finds its declared path without being normalised", () => {
  const expected = {
    "/v1/kv/../status": "/v1/kv/:key",
    "/v1/kv/a//b%FF?raw": "/v1/kv/:key",
    "/v1/kv?db=1&key=..": "/v1/kv/:key",
    "/v1/kv?keys": "/v1/kv",
    "/v1/locks/renew": "/v1/locks/:name",
    "/v1/locks/a%2Frenew": "/v1/locks/:name",
    "/v1/locks/a/b/renew": "/v1/locks/:name/renew",
    "/v1/%6Bv/a?raw": "/v1/%6Bv/a",
  };
  for (const [target, path] of Object.entries(expected)) assert.equal(PATHS.resolve(target), path);
});

test("HEAD gets the headers of GET, each once and in the same spelling", async (t) => {
  const { port, close } = await startFixture({ allowedOrigins: ["https://app.example"] });
  t.after(close);
  await request(port, "PUT /v1/kv/a", [], "1");
  const linesOf = async (method: string): Promise<ReadonlySet<string>> => {
    const rest = "/v1/kv/a?raw HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    const [head = ""] = (await exchange(port, `${method} ${rest}`)).split("\r\n\r\n");
    return new Set(head.split("\r\n").filter((line) => !line.startsWith("Date:")));
  };
  assert.deepEqual(await linesOf("HEAD"), await linesOf("GET"));
});
