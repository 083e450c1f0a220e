/** A node within a program gets its options from that program, and from nowhere else. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { inspect } from "node:util";
import type { MemberOptions } from "../../../../server/node/embed/member-options.ts";
import {
  createNode,
  type KvNode,
  type NodeOptions,
} from "../../../../server/node/embed/node/create-node.ts";
import { createReplica } from "../../../../server/node/embed/replica/create-replica.ts";
import { StorageFailedError } from "../../../../storage/index.ts";
import { Bench, type TestNode } from "../bench.ts";
import { isOpen } from "../doors.ts";
import { eventually } from "../expectations.ts";
import { memberOf } from "../pair.ts";
import { ADMIN_TOKEN, writeAdminToken, writeSecret } from "../secrets.ts";

/** Starts nodes and replicas, and closes them before their directories are removed. */
class Program extends Bench {
  readonly failures: Error[] = [];
  readonly #members: { close(): Promise<void> }[] = [];

  constructor(context: TestContext) {
    super();
    context.after(async () => {
      await Promise.all(this.#members.map((member) => member.close()));
      await this.close();
    });
  }

  embed(place: TestNode, options: Partial<NodeOptions> = {}) {
    const node = createNode({ ...this.#optionsAt(place), ...options });
    this.#members.push(node);
    return node;
  }

  /** The machine adds numbers. */
  replicate(place: TestNode, options: Partial<MemberOptions> = {}) {
    let sum = 0;
    const machine = {
      apply: (added: number): number => {
        sum += added;
        return sum;
      },
      save: () => sum,
      load: (saved: number): void => {
        sum = saved;
      },
    };
    const replica = createReplica({ ...this.#optionsAt(place), ...options, machine });
    this.#members.push(replica);
    return replica;
  }

  #optionsAt(place: TestNode): MemberOptions {
    const log = { info() {}, warn() {}, error() {} };
    const onFailure = (error: Error): void => void this.failures.push(error);
    return { id: place.id, data: place.data, cluster: memberOf(place), log, onFailure };
  }
}

test("An embedded node demands tokens, and opens no HTTP port", async (context) => {
  const program = new Program(context);
  const place = await program.node();
  const settings = { adminTokenFile: writeAdminToken(program) };
  process.env["RAFT_KV_VALUE_BYTES_MAX"] = "1";
  context.after(() => delete process.env["RAFT_KV_VALUE_BYTES_MAX"]);
  const node = program.embed(place, { settings, client: { token: ADMIN_TOKEN } });
  await node.ready();
  await node.kv.put("a", "more than the environment allows");
  assert.equal(await isOpen(place.doors.http), false);

  assert.equal((await node.fetch(new Request("http://node/v1/kv/a"))).status, 401);
  await node.close();
  assert.equal(await isOpen(place.peer), false);
});

test("A mounted node gives each client's address its own share of sessions", async (context) => {
  const program = new Program(context);
  const node = program.embed(await program.node(), { settings: { insecure: true } });
  await node.ready();
  const change = { method: "PATCH", body: '{"sessionsMax":8}' };
  assert.ok((await node.fetch(new Request("http://node/v1/cluster/settings", change))).ok);
  const opens = async (remoteAddress: string): Promise<boolean> => {
    const request = new Request("http://node/v1/sessions", { method: "POST" });
    return (await node.app.fetch(request, { incoming: { socket: { remoteAddress } } })).ok;
  };
  await eventually("one client has used up its share", async () => !(await opens("203.0.113.7")));
  assert.ok(await opens("203.0.113.8"));
});

interface Visit {
  readonly address?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

const HERE = { address: "127.0.0.1", headers: { host: "localhost:3000" } };
const LOCAL: readonly Visit[] = [
  {},
  HERE,
  { address: "::1", headers: { host: "[::1]:3000" } },
  { address: "::ffff:127.0.0.1", headers: { host: "127.0.0.1" } },
];
const FOREIGN: readonly Visit[] = [
  { address: "192.0.2.7" },
  { ...HERE, address: "192.0.2.7" },
  { headers: HERE.headers },
  ...["shop.example", "localhost.example", "127.0.0.1.example"].map((host) => ({
    ...HERE,
    headers: { host },
  })),
  ...["forwarded", "x-forwarded-for", "x-forwarded-host", "x-real-ip", "via"].map((name) => ({
    ...HERE,
    headers: { ...HERE.headers, [name]: "192.0.2.7" },
  })),
];
const CALLS = ["PUT /v1/kv/a", "GET /v1/kv/a", "GET /v1/backup", "GET /v1/status", "GET /metrics"];

/** Returns the distinct statuses of `app` and `fetch`. No connection is made. */
async function statusesOf(node: KvNode, visit: Visit, calls = CALLS, more = {}): Promise<string> {
  const env = { incoming: { socket: { remoteAddress: visit.address } } };
  const statuses = new Set<number>();
  for (const answer of [node.app.fetch, node.fetch]) {
    for (const [method = "", path] of calls.map((call) => call.split(" "))) {
      const headers = { ...visit.headers, ...more };
      const init = { method, headers, body: method === "PUT" ? "x" : null };
      const response = await answer(new Request(`http://localhost${path}`, init), env);
      await response.arrayBuffer();
      statuses.add(response.ok ? 200 : response.status);
    }
  }
  return [...statuses].join();
}

test("Without tokens, an embedded node serves only this machine", async (context) => {
  const program = new Program(context);
  const node = program.embed(await program.node());
  assert.doesNotMatch(await statusesOf(node, { address: "192.0.2.7" }), /200/u, "at its start");
  await node.ready();
  for (const visit of LOCAL) assert.equal(await statusesOf(node, visit), "200", inspect(visit));
  for (const visit of FOREIGN) {
    assert.equal(await statusesOf(node, visit), "403", inspect(visit));
    assert.equal(await statusesOf(node, visit, ["GET /readyz"]), "200");
  }
});

test("An embedded node serves any visitor with a token, while tokens are on", async (context) => {
  const program = new Program(context);
  const settings = { adminTokenFile: writeAdminToken(program) };
  const node = program.embed(await program.node(), { settings });
  await node.ready();
  const headers = { authorization: `Bearer ${ADMIN_TOKEN}` };
  for (const visit of FOREIGN) {
    assert.equal(await statusesOf(node, visit, CALLS, headers), "200", inspect(visit));
    assert.equal(await statusesOf(node, visit), "401", inspect(visit));
  }
  const change = { method: "PATCH", headers, body: '{"tokensRequired":false}' };
  assert.ok((await node.fetch(new Request("http://node/v1/cluster/settings", change))).ok);
  for (const visit of FOREIGN) assert.equal(await statusesOf(node, visit), "403", inspect(visit));
});

test("With insecure, an embedded node serves any visitor, or those of its hosts", async (context) => {
  const program = new Program(context);
  const open = program.embed(await program.node(), { settings: { insecure: true } });
  const settings = { insecure: true, allowedHosts: ["shop.example"] };
  const named = program.embed(await program.node(), { settings });
  await Promise.all([open.ready(), named.ready()]);
  for (const visit of FOREIGN) assert.equal(await statusesOf(open, visit), "200", inspect(visit));
  assert.equal(await statusesOf(named, { headers: { host: "shop.example" } }), "200");
  assert.equal(await statusesOf(named, { headers: { host: "other.example" } }), "421");
  assert.equal(await statusesOf(named, {}), "200");
});

test("An embedded node refuses the writes of other web sites, as a server does", async (context) => {
  const program = new Program(context);
  const friend = "https://friend.example";
  for (const insecure of [false, true]) {
    const settings = { insecure, allowedOrigins: [friend] };
    const node = program.embed(await program.node(), { settings });
    await node.ready();
    const writes = ["PUT /v1/kv/a", "DELETE /v1/kv/a", "POST /v1/sessions"];
    for (const origin of ["https://other.example", "http://localhost:3001", "null"]) {
      for (const visit of LOCAL) {
        assert.equal(await statusesOf(node, visit, writes, { origin }), "403", origin);
      }
    }
    assert.equal(await node.kv.count(""), 0);
    for (const origin of ["http://localhost:3000", friend]) {
      assert.equal(await statusesOf(node, HERE, writes, { origin }), "200", origin);
    }
    const permitted = async (origin: string, method: string): Promise<string | null> => {
      const headers = { origin, "access-control-request-method": "PUT" };
      const response = await node.fetch(new Request("http://node/v1/status", { method, headers }));
      return response.ok ? response.headers.get("access-control-allow-origin") : null;
    };
    for (const method of ["OPTIONS", "GET"]) {
      assert.equal(await permitted(friend, method), friend);
      assert.equal(await permitted("https://other.example", method), null);
    }
  }
});

test("Each embedded member passes a request on to the leader", async (context) => {
  const program = new Program(context);
  const places = [await program.node(1), await program.node(2)];
  const cluster = places.map((place) => memberOf(place)).join();
  const settings = { peerSecretFile: writeSecret(program) };
  const nodes = places.map((place) => program.embed(place, { cluster, settings }));
  for (const node of nodes) {
    await eventually("the node takes a write that forbids forwarding", async () => {
      const write = new Request("http://node/v1/kv/a?forward=false", { method: "PUT", body: "x" });
      return (await node.fetch(write)).ok;
    });
  }
});

test("An embedded node whose disk fails tells its program, and can be closed", async (context) => {
  const program = new Program(context);
  const place = await program.node();
  const node = program.embed(place);
  await node.kv.put("a", "x");
  const { mock } = context.mock.method(fs, "write", (...given: readonly unknown[]) => {
    const done = given.at(-1);
    assert.ok(typeof done === "function");
    setImmediate(() => done(Object.assign(new Error("i/o error"), { code: "EIO", errno: -5 })));
  });
  syncBuiltinESMExports();
  try {
    const write = node.kv.put("a", "lost", { timeoutMs: 300 });
    await assert.rejects(write);
    await eventually("the program is told", () => program.failures.length > 0);
  } finally {
    mock.restore();
    syncBuiltinESMExports();
  }
  await node.close();
  assert.ok(program.failures[0] instanceof StorageFailedError);
});

test("A replica keeps its state, and its directory is not for a store", async (context) => {
  const program = new Program(context);
  const place = await program.node();
  const replica = program.replicate(place);
  assert.equal(await replica.call(2), 2);
  await replica.close();
  // The failed start must also give the directory back.
  await assert.rejects(program.embed(place).ready(), { name: "ForeignDirectoryError" });
  assert.equal(await program.replicate(place).call(3), 5);
});

test("An embedded member refuses the options that only a server can honour", async (context) => {
  const program = new Program(context);
  const place = await program.node();
  const restoring = { settings: { restore: join(place.home, "store.backup") } };
  await assert.rejects(program.replicate(place, restoring).ready(), /only the key-value store/u);
  const peerListen = `127.0.0.1:${place.peer.port}`;
  const settings = { discover: peerListen, peerListen, peerSecretFile: writeSecret(program) };
  const searching = { cluster: undefined, settings };
  await assert.rejects(program.replicate(place, searching).status(), /only for raft-kv server/u);
  await assert.rejects(
    program.embed(place, searching).fetch(new Request("http://node/livez")),
    /only for raft-kv server/u,
  );
});
