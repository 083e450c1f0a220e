/** A node within a program gets its options from that program, and from nowhere else. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { MemberOptions } from "../../../../server/node/embed/member-options.ts";
import { createNode, type NodeOptions } from "../../../../server/node/embed/node/create-node.ts";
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
  const node = program.embed(await program.node());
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
