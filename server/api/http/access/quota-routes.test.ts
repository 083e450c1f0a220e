import assert from "node:assert/strict";
import { test } from "node:test";
import { httpRequest, openPorts } from "../../testing/three-ports.ts";

test("a quota evicts only if its body says so", async (context) => {
  const { gateway, ask } = await openPorts(context);
  const put = (body: object) => ask("http", httpRequest("PUT /v1/quotas", JSON.stringify(body)));
  assert.match(await put({ keysMax: 1 }), /^HTTP\/1.1 200/u);
  assert.equal(gateway.reader.evicts, false);
  assert.match(await put({ keysMax: 1, evict: "allkeys" }), /^HTTP\/1.1 200/u);
  assert.equal(gateway.reader.evicts, true);
});
