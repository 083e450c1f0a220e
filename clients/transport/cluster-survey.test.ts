import assert from "node:assert/strict";
import { test } from "node:test";
import { UnexpectedResponseError } from "../errors.ts";
import type { KvClient } from "../kv-client.ts";
import type { KvClientOptions } from "../options.ts";
import { FakeCluster, type Fault, failure } from "../testing/fake-cluster.ts";
import { NODES, rejection, surveyedHarness } from "../testing/harness.ts";

const [N1, N2, N3] = NODES;

/** n2 leads. The node at `stray` has founded a cluster of its own. */
function withStray(stray: string, options: Partial<KvClientOptions> = {}) {
  const h = surveyedHarness(options);
  const other = new FakeCluster(stray);
  const faults = new Map<string, Fault>();
  h.cluster.leader = N2;
  h.cluster.members = NODES.filter((node) => node !== stray);
  other.members = [stray];
  h.cluster.fault = (request) => {
    const { host } = new URL(request.endpoint);
    return (
      faults.get(host) ??
      (host === stray ? { ...other.serve(request), cluster: "stray" } : undefined)
    );
  };
  const strayWrites = () =>
    h.cluster.seen.filter(
      ({ endpoint, method, path, body }) =>
        endpoint.endsWith(stray) &&
        method !== "GET" &&
        !path.startsWith("/v1/sessions") &&
        // A watch reads its revision with an empty transaction.
        body !== '{"then":[]}',
    );
  return { ...h, faults, strayWrites };
}

const FIRST_CALLS: Readonly<Record<string, (client: KvClient) => Promise<unknown>>> = {
  read: (client) => client.get("a"),
  "stale read": (client) => client.get("a", { consistency: "stale" }),
  watch: (client) => client.watch({}).next(),
  write: (client) => client.put("a", "1"),
  lock: (client) => client.elect("job"),
  "change of a setting": (client) => client.admin.changeSettings({ historyMs: 1 }),
};

for (const session of [true, false]) {
  const how = session ? "with sessions" : "without sessions";

  test(`${how}, every call fails if the endpoints belong to two clusters`, async () => {
    for (const [name, call] of Object.entries(FIRST_CALLS)) {
      for (const [stray, down] of [[N1], [N3], [N1, N3]] as const) {
        const { clock, client, cluster, faults, strayWrites } = withStray(stray, { session });
        if (down !== undefined) faults.set(down, "hang");
        const error = await clock.settle(rejection(call(client)));
        assert(error instanceof UnexpectedResponseError, name);
        assert.match(error.message, new RegExp(`different clusters.*${stray} to stray`, "u"));
        assert.deepEqual([error.outcome, cluster.applied, strayWrites()], ["not_applied", [], []]);
      }
    }
  });
}

test("an outage does not settle a conflict", async () => {
  const { clock, client, faults } = withStray(N1, { endpoints: [N1, N2] });
  await clock.settle(rejection(client.get("a")));
  faults.set(N2, "refused");
  assert((await clock.settle(rejection(client.get("a")))) instanceof UnexpectedResponseError);
});

test("a stray node does not win while the others elect a leader", async () => {
  const { clock, client, cluster } = withStray(N1);
  cluster.leader = undefined;
  const error = await clock.settle(rejection(client.get("a")));
  assert.match(String(error), /belong to different clusters/u);
});

test("a wiped node that does not serve makes no conflict", async () => {
  const { clock, client, cluster, faults } = withStray(N1, { endpoints: [N1, N2] });
  faults.set(N1, { ...failure("NO_LEADER"), cluster: "stray" });
  await clock.settle(client.put("a", "1"));
  assert.deepEqual(cluster.applied, ["PUT a 1"]);
});

test("if all endpoints are members, the survey is one request to the first", async () => {
  const { clock, client, cluster } = surveyedHarness();
  cluster.fault = ({ endpoint }) => (endpoint.endsWith(N1) ? undefined : "hang");
  await clock.settle(client.get("a"));
  await clock.settle(client.get("b"));
  assert.deepEqual(
    cluster.seen.map(({ path }) => path.split("?")[0]),
    ["/v1/kv/a", "/v1/status", "/v1/kv/b"],
  );
  assert.equal(clock.now(), 0);
});

test("under other names, an endpoint that is down delays only the first call, and briefly", async () => {
  const cases = [
    { endpoints: NODES, fault: "refused", delayMs: 0 },
    { endpoints: NODES, fault: "hang", delayMs: 50 },
    { endpoints: [N1, N3], fault: "hang", delayMs: 500 },
  ] as const;
  for (const { endpoints, fault, delayMs } of cases) {
    const { clock, client, cluster } = surveyedHarness({ endpoints });
    cluster.members = ["10.0.0.1:8001", "10.0.0.2:8001", "10.0.0.3:8001"];
    cluster.fault = ({ endpoint }) => (endpoint.endsWith(N3) ? fault : undefined);
    await clock.settle(client.put("a", "1"));
    await clock.settle(client.put("a", "2"));
    assert.equal(clock.now(), delayMs);
  }
});
