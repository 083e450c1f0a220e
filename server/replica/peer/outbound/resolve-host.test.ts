import assert from "node:assert/strict";
import dns from "node:dns";
import { syncBuiltinESMExports } from "node:module";
import { type TestContext, test } from "node:test";
import { HandTickedClock } from "../testing/loopback.ts";
import { HostResolver } from "./resolve-host.ts";

test("localhost is both loopback addresses, without asking anybody", async () => {
  const resolver = new HostResolver(new HandTickedClock());
  const all = await new Promise((resolve) => {
    resolver.find("localhost", "preferred", (_error, addresses) => resolve(addresses));
  });
  assert.deepEqual(all, ["127.0.0.1", "::1"]);
  assert.deepEqual(resolver.furtherSources("localhost"), []);
  resolver.close();
});

/** Returns who is asked when three connections need `host` at once. No server is involved. */
async function askedFor(t: TestContext, host: string, settings: string): Promise<string[]> {
  const asked: string[] = [];
  type Done = (error: null, found: readonly unknown[]) => void;
  t.mock.method(dns.Resolver.prototype, "resolve4", (_host: string, done: Done) => {
    asked.push("as it stands");
    setImmediate(done, null, ["10.0.0.1"]);
  });
  t.mock.method(dns, "lookup", (_host: string, _options: unknown, done: Done) => {
    asked.push("with the search list");
    setImmediate(done, null, [{ address: "10.0.0.1", family: 4 }]);
  });
  syncBuiltinESMExports();
  const resolver = new HostResolver(new HandTickedClock(), settings);
  const find = () =>
    new Promise((resolve) => resolver.find(host, "preferred", (_, [ip]) => resolve(ip)));
  const found = await Promise.all([find(), find(), find()]);
  t.mock.restoreAll();
  syncBuiltinESMExports();
  assert.deepEqual(found, ["10.0.0.1", "10.0.0.1", "10.0.0.1"]);
  return asked;
}

const OF_A_POD = "search kv.svc.cluster.local cluster.local\noptions timeout:1 ndots:5\n";

test("a short name is asked once, and never without the search list", async (t) => {
  for (const [host, settings] of [
    ["raft-kv-0.raft-kv-members", OF_A_POD],
    ["raft-kv-0.raft-kv-members.kv.svc", OF_A_POD],
    ["node1", ""],
  ] as const) {
    assert.deepEqual(await askedFor(t, host, settings), ["with the search list"], host);
    assert.deepEqual(new HostResolver(new HandTickedClock(), settings).furtherSources(host), []);
  }
});

test("a full name is asked once, and without the thread pool", async (t) => {
  for (const [host, settings] of [
    ["raft-kv-0.raft-kv-members.kv.svc.cluster.local", OF_A_POD],
    ["node1.example.", OF_A_POD],
    ["node1.example", "# options ndots:5\n"],
  ] as const) {
    assert.deepEqual(await askedFor(t, host, settings), ["as it stands"], host);
  }
});
