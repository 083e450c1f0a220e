import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { CALLS } from "../openapi/document.ts";
import { errorCode, type Fixture, request, startFixture } from "../testing/http-fixture.ts";

let fixture: Fixture;
before(async () => {
  fixture = await startFixture();
});
after(() => fixture.close());

function ask(line: string, cluster: string, body = "") {
  return request(fixture.port, line, [`X-Raft-Kv-Cluster: ${cluster}`], body);
}

test("Every write that names another cluster is refused", async () => {
  const writes = CALLS.filter(({ method }) => method !== "GET");
  assert.ok(writes.length > 20);
  for (const { method, path } of writes) {
    const line = `${method} ${path.replaceAll(/\{[^}]*\}/gu, "1")}`;
    const answer = await ask(line, "former");
    assert.equal(answer.status, 421, line);
    assert.match(answer.body, /OTHER_CLUSTER/u, line);
  }
});

test("A write that names the node's own cluster is applied", async () => {
  assert.equal((await ask("PUT /v1/kv/a", "test", "1")).status, 200);
});

test("A node that is not ready invites a retry, since it may have lost its disk", async (context) => {
  context.mock.method(fixture.gateway, "isReady", () => false);
  const answer = await ask("PUT /v1/kv/b", "former", "1");
  assert.deepEqual([answer.status, errorCode(answer)], [503, "STARTING"]);
});
