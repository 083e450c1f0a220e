/**
 * Tests answers that are not from the cluster: from captive portals, proxies, and nodes of another
 * cluster.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { KvClientError, TimeoutError, UnexpectedResponseError } from "../errors.ts";
import { KvClient } from "../kv-client.ts";
import { BAD_GATEWAY, FakeCluster, type FakeResponse, failure } from "../testing/fake-cluster.ts";
import { type Harness, NODES, rejection, surveyedHarness } from "../testing/harness.ts";

const HTML = { "content-type": "text/html" };
const PORTAL: FakeResponse = {
  status: 200,
  body: "<html>please log in</html>",
  cluster: null,
  headers: HTML,
};

function at(node: string) {
  return ({ endpoint }: { readonly endpoint: string }) => endpoint.endsWith(node);
}

test("a portal's page is no value, and no error takes long", async () => {
  const h = surveyedHarness();
  h.cluster.fault = () => PORTAL;
  const { client } = h;
  for (const ask of [() => client.getBytes("a"), () => client.get("a"), () => client.list()]) {
    const error = await h.clock.settle(rejection(ask()));
    assert.ok(error instanceof UnexpectedResponseError);
    assert.match(error.message, /^http:\/\/n\d:800\d: .* comes from a server that is not raft-kv$/);
  }
  assert.ok(h.clock.now() < 1_000, `${h.clock.now()} ms`);
});

test("a server that answers everything with 200 and a page gives no bytes", async (context) => {
  const variants = [{}, { "cache-control": "no-store" }, HTML];
  let headers = {};
  const server = createServer((_, response) => {
    response.sendDate = false;
    response.writeHead(200, headers).end("<html>please log in</html>");
  }).listen(0, "127.0.0.1");
  context.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const endpoints = `127.0.0.1:${Object(server.address()).port}`;
  for (headers of variants) {
    for (const json of ["value", "text"] as const) {
      const kv = new KvClient({
        endpoints,
        json,
        session: false,
        retry: { delayMsMax: 1, delayMsMin: 1 },
      });
      const reads = [() => kv.getBytes("a"), () => kv.journal(0), () => kv.backup().next()];
      for (const read of [...reads, () => kv.exportLines().next(), () => kv.watch({}).next()]) {
        await assert.rejects(read, /comes from a server that is not raft-kv$/u, String(read));
      }
      await kv.close();
    }
  }
});

test("behind a proxy that takes our headers away, a page can be a value", async () => {
  const { clock, client, cluster } = surveyedHarness();
  cluster.fault = ({ path }) =>
    stripped(path === "/v1/status" ? { status: 200, body: { clusterId: "ours" } } : PORTAL);
  const bytes = await clock.settle(client.getBytes("a"));
  assert.equal(new TextDecoder().decode(bytes), PORTAL.body);
});

test("a page that says that nothing is there does not make a key absent", async () => {
  const h = surveyedHarness();
  h.cluster.fault = () => ({ ...PORTAL, status: 404, body: "<html>not found</html>" });
  assert.ok(
    (await h.clock.settle(rejection(h.client.get("a")))) instanceof UnexpectedResponseError,
  );
});

test("a route that does not exist does not make a key absent", async () => {
  const h = surveyedHarness();
  h.cluster.fault = () => failure("NO_SUCH_ROUTE");
  const error = await rejection(h.client.get("a"));
  assert.equal(error instanceof Error && "code" in error && error.code, "NO_SUCH_ROUTE");
});

test("one wrong address among right ones does no harm", async () => {
  const h = surveyedHarness();
  h.cluster.leader = NODES[2];
  h.cluster.fault = (request) => (at(NODES[0])(request) ? PORTAL : undefined);
  await h.clock.settle(h.client.put("a", "1"));
  assert.deepEqual(h.cluster.applied, ["PUT a 1"]);
});

test("a proxy that has lost its node is asked again until the deadline", async () => {
  const h = surveyedHarness({ timeoutMs: 3_000 });
  h.cluster.fault = () => BAD_GATEWAY;
  assert.ok((await h.clock.settle(rejection(h.client.get("a")))) instanceof TimeoutError);
  assert.ok(h.clock.now() > 2_500);
});

for (const session of [true, false]) {
  const how = session ? "in a session" : "without a session";
  test(`A write ${how} that is too large for a proxy is not applied`, async () => {
    for (const [status, advice] of [
      [413, /client_max_body_size/u],
      [414, /large_client_header_buffers/u],
      [431, /large_client_header_buffers/u],
    ] as const) {
      const h = surveyedHarness({ session });
      await h.clock.settle(h.client.put("a", "1"));
      h.cluster.fault = ({ method }) => (method === "PUT" ? { ...PORTAL, status } : undefined);
      const error = await h.clock.settle(rejection(h.client.put("a", "2")));
      assert.ok(error instanceof UnexpectedResponseError);
      assert.deepEqual([error.outcome, error.status], ["not_applied", status]);
      assert.match(error.message, advice);
    }
  });
}

test("A proxy's timeout leaves a write unknown, also if the next try is too large", async () => {
  for (const [next, advice] of [
    [504, /proxy_read_timeout/u],
    [413, /client_max_body_size/u],
  ] as const) {
    const h = surveyedHarness({ timeoutMs: 3_000 });
    const statuses = [504];
    h.cluster.fault = ({ method }) =>
      method === "PUT" ? { ...PORTAL, status: statuses.pop() ?? next } : undefined;
    const error = await h.clock.settle(rejection(h.client.put("a", "1")));
    assert.ok(error instanceof KvClientError);
    assert.equal(error.outcome, "unknown");
    assert.match(error.message, advice);
  }
});

test("a proxy is left alone for as long as it asks for when it is asked too much", async () => {
  const h = surveyedHarness();
  const headers = { "retry-after": "2" };
  const tooMany: FakeResponse = { status: 429, body: "slow down", cluster: null, headers };
  h.cluster.fault = () => (h.cluster.seen.length === 1 ? tooMany : undefined);
  await h.clock.settle(h.client.get("a"));
  assert.equal(h.clock.now(), 2_000);
});

test("a proxy's wish to wait is no reason not to ask another address", async () => {
  const h = surveyedHarness();
  const down: FakeResponse = { ...BAD_GATEWAY, headers: { "retry-after": "3600" } };
  h.cluster.leader = NODES[1];
  h.cluster.fault = (request) => (at(NODES[0])(request) ? down : undefined);
  await h.clock.settle(h.client.put("a", "1"));
  assert.deepEqual(h.cluster.applied, ["PUT a 1"]);
  assert.ok(h.clock.now() < 100, `${h.clock.now()} ms`);
});

/** Creates a client whose node n1 names a leader address that now belongs to another cluster. */
function withStrayHint(options: { readonly session: boolean }): Harness & { other: FakeCluster } {
  const other = new FakeCluster("moved:8001");
  const h = surveyedHarness({ endpoints: [NODES[0]], ...options });
  h.cluster.leader = "moved:8001";
  h.cluster.fault = (request) =>
    at("moved:8001")(request) ? { ...other.serve(request), cluster: "another" } : undefined;
  return { ...h, other };
}

for (const session of [true, false]) {
  const how = session ? "in a session" : "without a session";
  test(`a write ${how} never goes into another cluster, whatever a hint says`, async () => {
    const { clock, client, cluster, other } = withStrayHint({ session });
    await clock.settle(client.put("a", "1"));
    await clock.settle(client.put("a", "2"));
    assert.deepEqual(other.applied, []);
    assert.deepEqual(cluster.applied, ["PUT a 1", "PUT a 2"]);
  });
}

test("A restored cluster, which knows the session, applies no write or claim", async () => {
  const { clock, client, cluster } = surveyedHarness({ endpoints: [NODES[0]], timeoutMs: 3_000 });
  await clock.settle(client.put("a", "1"));
  const served: string[] = [];
  cluster.fault = (request) => {
    const meant = request.headers.get("x-raft-kv-cluster") ?? "restored";
    if (meant !== "restored") return { ...failure("OTHER_CLUSTER"), cluster: "restored" };
    if (request.method !== "GET") served.push(request.path);
    return { ...cluster.serve(request), cluster: "restored" };
  };
  for (const write of [
    () => client.put("a", "2"),
    () => client.queue("q").receive(),
    () => client.database(1).put("a", "2"),
  ]) {
    const error = await clock.settle(rejection(write()));
    assert.ok(error instanceof UnexpectedResponseError);
    assert.equal(error.outcome, "not_applied");
    assert.match(error.message, /restore/u);
  }
  assert.deepEqual(served, []);

  cluster.fault = () => undefined;
  await clock.settle(client.put("a", "3"));
  assert.deepEqual(cluster.applied, ["PUT a 1", "PUT a 3"]);
});

test("a read is not answered by another cluster", async () => {
  const { clock, client, other } = withStrayHint({ session: true });
  other.records.set("a", {
    value: "stray",
    type: "text",
    revision: 1,
    createRevision: 1,
    version: 1,
  });
  assert.equal(await clock.settle(client.get("a")), undefined);
});

test("answers that somebody wrote for a test need no headers", async () => {
  const numbers = { revision: 7, createRevision: 7, version: 1 };
  const fetch = async (url: string, { method }: { readonly method: string }) => {
    const isSession = url.includes("/v1/sessions");
    const record = { key: "a", value: "canned", type: "text", ...numbers };
    const body = isSession ? { id: "s1", ttlMs: 60_000 } : method === "PUT" ? numbers : record;
    const text = JSON.stringify({ key: "a", ...body });
    return {
      status: 200,
      headers: { get: () => null },
      text: async () => text,
      arrayBuffer: async () => Uint8Array.of(1, 2).buffer,
    };
  };
  const kv = new KvClient({ endpoints: NODES, fetch });
  assert.equal((await kv.get("a"))?.value, "canned");
  assert.deepEqual(await kv.getBytes("a"), Uint8Array.of(1, 2));
  assert.equal((await kv.put("a", "1")).ok, true);
  await kv.close();
});

test("A write names no cluster if a proxy has removed every header of the answers", async () => {
  const { clock, client, cluster } = surveyedHarness({ endpoints: [NODES[0]] });
  cluster.fault = (request) => ({ ...cluster.serve(request), cluster: null });
  for (const value of ["1", "2"]) await clock.settle(client.put("a", value));
  assert.deepEqual(cluster.applied, ["PUT a 1", "PUT a 2"]);
  assert.ok(cluster.seen.every(({ headers }) => !headers.has("x-raft-kv-cluster")));
});

/** Returns the response after a proxy has removed all headers that it does not know. */
function stripped(response: FakeResponse): FakeResponse {
  return { ...response, cluster: null, headers: { "cache-control": "no-store" } };
}

for (const session of [true, false]) {
  const how = session ? "in a session" : "without a session";
  test(`behind a proxy that takes our headers away, a write ${how} stays in its cluster`, async () => {
    const { clock, client, cluster, other } = withStrayHint({ session });
    cluster.fault = (request) => {
      const isStray = at("moved:8001")(request);
      if (request.path.startsWith("/v1/status")) {
        return stripped({ status: 200, body: { clusterId: isStray ? "another" : "ours" } });
      }
      return isStray ? stripped(other.serve(request)) : stripped(cluster.serve(request));
    };
    await clock.settle(client.put("a", "1"));
    await clock.settle(client.put("a", "2"));
    assert.equal((await clock.settle(client.get("a")))?.value, "2");
    assert.deepEqual(other.applied, []);
    assert.deepEqual(cluster.applied, ["PUT a 1", "PUT a 2"]);
  });
}

test("an address behind such a proxy may change hands: then it is left", async () => {
  const other = new FakeCluster(NODES[0]);
  const h = surveyedHarness({ endpoints: [NODES[0]], timeoutMs: 3_000 });
  let now = { cluster: h.cluster, clusterId: "ours" };
  h.cluster.fault = (request) =>
    request.path.startsWith("/v1/status")
      ? stripped({ status: 200, body: { clusterId: now.clusterId } })
      : stripped(now.cluster.serve(request));
  await h.clock.settle(h.client.put("a", "1"));
  now = { cluster: other, clusterId: "another" };
  const error = await h.clock.settle(rejection(h.client.put("a", "2")));
  assert.ok(error instanceof KvClientError);
  assert.deepEqual(other.applied, []);
});

test("a node that serves nobody does not say which cluster the caller meant", async () => {
  const h = surveyedHarness();
  h.cluster.leader = NODES[2];
  const wiped: FakeResponse = { ...failure("NO_LEADER"), cluster: "founded anew" };
  h.cluster.fault = (request) => (at(NODES[0])(request) ? wiped : undefined);
  await h.clock.settle(h.client.put("a", "1"));
  assert.equal((await h.clock.settle(h.client.get("a")))?.value, "1");
  assert.deepEqual(h.cluster.applied, ["PUT a 1"]);
});
