/** Tests what commands say behind a proxy that is set up wrongly. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { commandLine } from "../testing/command-line.ts";
import { FakeClock } from "../testing/fake-clock.ts";
import { BAD_GATEWAY } from "../testing/fake-cluster.ts";
import { EXIT } from "./context.ts";

const env = { RAFT_KV_ENDPOINTS: "127.0.0.1:8001" };

test("A value that is too large for the proxy is not applied, and the limit is named", async () => {
  const { run, cluster } = commandLine({ env });
  cluster.fault = ({ method }) => (method === "PUT" ? { ...BAD_GATEWAY, status: 413 } : undefined);
  const [code, , complaints] = await run("put a 1");
  assert.equal(code, EXIT.notApplied);
  assert.match(complaints, /client_max_body_size/u);
});

test("Doctor does not take a proxy without nodes for a wrong address", async () => {
  const { run, cluster } = commandLine({ env });
  cluster.fault = () => BAD_GATEWAY;
  assert.match((await run("doctor"))[1], /status 502.*If it is a proxy, check the nodes/u);
});

test("A watch that does not begin says so once, and keeps trying", async () => {
  const clock = new FakeClock();
  const { run, cluster } = commandLine({ env }, { clock });
  const changes = [{ type: "delete", cause: "write", key: "a" }];
  const body = `event: change\ndata: ${JSON.stringify({ revision: 1, time: 0, changes })}\n\n`;
  cluster.fault = ({ path }) => {
    if (!path.startsWith("/v1/watch")) return undefined;
    return clock.now() < 30_000 ? "hang" : { status: 200, body };
  };
  const [code, , complaints] = await run("watch --limit 1");
  assert.equal(code, EXIT.ok);
  assert.match(complaints, /^The watch has not begun.*proxy_buffering off\)\.\n$/u);
});
