import assert from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_7, LEVEL_8 } from "../../../kv/testing/levels.ts";
import { httpRequest, openPorts } from "../../testing/three-ports.ts";
import { FakeGateway } from "../testing/fake-gateway.ts";

test("a quota that evicts is refused until the upgrade is finished", async (context) => {
  const { gateway, ask } = await openPorts(context, {}, FakeGateway.at(LEVEL_7));
  const put = (body: object) => ask("http", httpRequest("PUT /v1/quotas", JSON.stringify(body)));
  assert.match(await put({ keysMax: 1, evict: "allkeys" }), /UPGRADING.*raft-kv upgrade finish/u);
  assert.deepEqual(gateway.reader.quotas, []);
  assert.match(await put({ keysMax: 1 }), /^HTTP\/1.1 200/u);
  gateway.raiseLevel(LEVEL_8);
  assert.match(await put({ keysMax: 1, evict: "allkeys" }), /^HTTP\/1.1 200/u);
  assert.equal(gateway.reader.evicts, true);
});
