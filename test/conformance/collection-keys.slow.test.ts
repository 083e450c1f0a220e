/** What programs without the Redis protocol learn about keys with hashes, lists, sets, streams. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { runClientCommand } from "../../clients/cli/cli.ts";
import { KvClient } from "../../clients/kv-client.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { type Fixture, request, startFixture } from "../../server/api/http/testing/http-fixture.ts";
import { Talker } from "../../server/api/resp/testing/talker.ts";
import { encodeOperation, type Operation } from "../../server/kv/index.ts";

let fixture: Fixture;
let client: KvClient;
before(async () => {
  fixture = await startFixture();
  client = new KvClient({ endpoints: [`127.0.0.1:${fixture.port}`] });
});
after(async () => {
  await client.close();
  await fixture.close();
});

const OTHERS = "a hash, a list, a set or a stream of Redis clients";

function execute(operation: Operation<string>): Promise<unknown> {
  const { gateway } = fixture;
  return new Promise((done) =>
    gateway.submit({ command: encodeOperation(operation, {}), forward: false }, done),
  );
}

function addMember(key: string): Promise<unknown> {
  const elements = [{ name: "ann", value: "", score: 5 }];
  const how = { when: "always", than: "any" } as const;
  return execute({ kind: "set-elements", of: "sorted-set", key, elements, ...how });
}

/** Returns the exit code, the output and the error output. */
async function type(...words: readonly string[]) {
  const stdout = new Collected();
  const stderr = new Collected();
  const code = await runClientCommand([...words, "-e", `127.0.0.1:${fixture.port}`], {
    env: {},
    stdout,
    stderr,
    stdin: (async function* () {})(),
    devEndpoints: () => [],
    run: async () => 0,
  });
  return [code, stdout.text, stderr.text];
}

test("a key with a collection is not called free", async () => {
  await addMember("board");
  const { status, body } = await request(fixture.port, "GET /v1/kv/board");
  assert.equal(status, 404);
  assert.match(body, /"NOT_FOUND","message":"The key has no value, but a collection/u);
  const without = `board has ${OTHERS}, and no value: get --collections prints it\n`;
  assert.deepEqual(await type("get", "board"), [1, "", without]);
  assert.deepEqual(await type("get", "board", "--collections"), [0, "ann\t5\n", ""]);
  assert.equal((await type("get", "board", "--collections", "--raw"))[0], 2);
  const [, , refused] = await type("put", "board", "x", "--if-absent");
  assert.equal(refused, `condition failed: the key has ${OTHERS}\n`);
  assert.deepEqual(await type("get", "free"), [1, "", "no such key: free\n"]);
});

test("a list has collections only on request, and otherwise says that it lacks them", async () => {
  await addMember("lists/board");
  await client.put("lists/color", "blue");
  const told = `1 more key has ${OTHERS}: see list --collections\n`;
  const board = "lists/board\t(sorted-set of 1)\n";
  const color = "lists/color\tblue\n";
  assert.deepEqual(await type("list", "lists/"), [0, color, told]);
  assert.deepEqual(await type("list", "lists/", "--count"), [0, "1\n", told]);
  const all = ["list", "lists/", "--collections"];
  assert.deepEqual(await type(...all), [0, board + color, ""]);
  assert.deepEqual(await type(...all, "--reverse"), [0, color + board, ""]);
  assert.deepEqual(await type(...all, "--count"), [0, "2\n", ""]);
  const past = ["--revision", String(fixture.gateway.reader.revision)];
  assert.deepEqual(await type("list", "lists/", ...past), [0, color, told]);
  assert.equal((await type(...all, ...past))[0], 2);
  assert.deepEqual(await type("list", "lists/c"), [0, "lists/color\tblue\n", ""]);
});

test("a listed record names its lease, so that an import does not make it permanent", async () => {
  const lease = await client.lease({ ttl: "1m" });
  await client.put("services/a", "up", { lease });
  const [, listed] = await type("list", "services/", "-o", "json");
  assert.equal(JSON.parse(String(listed)).leaseId, String(lease.id));
  const record = (await client.get("services/a")) ?? assert.fail("the key exists");
  assert.equal((await client.put("services/b", "up", record)).ok, true);
  await lease.revoke();
});

test("a listed record has its deadline, so that a later import does not revive it", async () => {
  const beforeMs = Date.now();
  await client.put("visits/a", "1", { ttl: "1h" });
  const [, listed] = await type("list", "visits/", "-o", "json");
  const { expiresAt, ttlMs } = JSON.parse(String(listed));
  assert.ok(expiresAt >= beforeMs + ttlMs && expiresAt <= Date.now() + ttlMs, String(listed));
});

test("a deletion of nothing prints no revision, since that is another write's", async () => {
  assert.deepEqual(await type("del", "nothing/", "--prefix"), [1, "0 deleted\n", ""]);
});

test("an update of a key with a collection fails at once", async () => {
  await addMember("updated");
  let calls = 0;
  const update = client.update("updated", () => {
    calls += 1;
    return String(calls);
  });
  await assert.rejects(update, {
    code: "INVALID_ARGUMENT",
    message: /use changeElements/u,
  });
  assert.equal(calls, 1);
  await assert.rejects(
    client.update("updated", () => null),
    { code: "INVALID_ARGUMENT" },
  );
  assert.equal(await client.update("updated", () => undefined), undefined);
});

test("undo does not say that a collection is back which a value has replaced", async () => {
  await addMember("replaced");
  await new Talker(fixture.gateway).command("SET", "replaced", "gone");
  const { revision } = fixture.gateway.reader;
  const refused = `replaced had ${OTHERS}, which only a backup can restore; nothing changed\n`;
  assert.deepEqual(await type("undo", String(revision)), [1, "", refused]);
  assert.equal((await client.get("replaced"))?.value, "gone");
});

test("diff and undo say that a collection was deleted", async () => {
  await addMember("removed");
  const { revision } = fixture.gateway.reader;
  await new Talker(fixture.gateway).command("DEL", "removed");
  const told = `1 more key had ${OTHERS} at revision ${revision}, which diff does not compare\n`;
  assert.deepEqual(await type("diff", String(revision), "removed"), [0, "", told]);
  const [code, , said] = await type("undo", String(revision + 1));
  assert.equal(code, 1);
  assert.match(String(said), /a hash, a list.*only a backup can restore/u);
});

test("undo refuses a revision that also changed a collection", async () => {
  const refused = [1, "", `that revision also changed ${OTHERS}; nothing changed\n`];
  const { gateway } = fixture;
  await addMember("jobs");
  await client.put("name", "ann");
  await execute({ kind: "rename", key: "jobs", to: "name", isReplacing: true });
  assert.deepEqual(await type("undo", String(gateway.reader.revision)), refused);
  assert.equal(gateway.reader.withCollections.get("name")?.collection?.kind, "sorted-set");

  const move = "return redis.call('set', 'taken', redis.call('zpopmin', 'name')[1])";
  assert.equal(await new Talker(gateway).command("EVAL", move, "0"), "+OK\r\n");
  assert.deepEqual(await type("undo", String(gateway.reader.revision)), refused);
  assert.equal((await client.get("taken"))?.value, "ann");

  const { revision } = await client.put("plain", "x");
  await addMember("later");
  assert.equal((await type("undo", String(revision)))[0], 0);
});

test("undo does not replace a collection that was stored since", async () => {
  await client.put("reused", "old");
  const { revision } = await client.delete("reused");
  await addMember("reused");
  assert.equal((await type("undo", String(revision)))[0], 1);
  assert.ok(fixture.gateway.reader.withCollections.get("reused")?.collection);
});

test("the past is counted as it was", async () => {
  await addMember("past");
  const { revision } = fixture.gateway.reader;
  await client.delete("past", { collections: true });
  const counted = (at: number) => client.admin.countCollections({ prefix: "past", revision: at });
  assert.deepEqual([await counted(revision), await counted(revision + 1)], [1, 0]);
  await assert.rejects(
    client.exportLines({ prefix: "past", revision }).next(),
    /1 key has a hash/u,
  );
});

test("an import ends at a key with a collection, or leaves it out", {
  timeout: 20_000,
}, async () => {
  await addMember("import/b");
  const lines = async function* () {
    for (const name of ["a", "b", "c"]) yield `{"key":"import/${name}","value":"x"}\n`;
  };
  const progress = async (options: { readonly existing?: "skip"; readonly timeoutMs: number }) => {
    const { written, skipped } = (await client.importLines(lines(), options).next()).value ?? {};
    return { written, skipped };
  };
  const refused = { message: "line 2: its key exists already: import/b" };
  await assert.rejects(progress({ timeoutMs: 5_000 }), refused);
  const skipping = { existing: "skip", timeoutMs: 5_000 } as const;
  assert.deepEqual(await progress(skipping), { written: 2, skipped: 1 });
});

test("undo refuses a transaction that added or acknowledged a job", async () => {
  const refused = [1, "", `that revision also changed ${OTHERS}; nothing changed\n`];
  const ordered = await client.txn().put("order", "new").enqueue("orders", 1).commit();
  assert.deepEqual(await type("undo", String(ordered.revision)), refused);
  const [job] = await client.queue("orders").receive();
  const txn = client.txn().put("order", "done");
  const finished = await txn.acknowledge("orders", job?.receipt ?? "").commit();
  assert.deepEqual(await type("undo", String(finished.revision)), refused);
  assert.equal((await client.get("order"))?.value, "done");
});
