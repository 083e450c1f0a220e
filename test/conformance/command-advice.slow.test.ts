/** `undo` keeps leases, and messages name the real cause and a command that is safe to paste. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { fileURLToPath } from "node:url";
import { runClientCommand } from "../../clients/cli/cli.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { failure } from "../../clients/testing/fake-cluster.ts";
import { harness } from "../../clients/testing/harness.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

let kv: MemoryKv;
beforeEach(() => {
  kv = openKv(":memory:");
});
afterEach(() => kv.close());

async function run(...words: readonly string[]) {
  const stdout = new Collected();
  const stderr = new Collected();
  const code = await runClientCommand([...words, "-e", "localhost:8001"], {
    env: {},
    stdout,
    stderr,
    stdin: (async function* () {})(),
    devEndpoints: () => [],
    run: async () => 0,
    ports: { fetch: (url, init) => kv.fetch(url, init) },
  });
  return { code, said: stderr.text };
}

for (const [size, value] of [
  ["small", "1"],
  ["large", "x".repeat(1_048_576)],
] as const) {
  test(`undo gives a ${size} value its lease again, and leaves out one whose lease has ended`, async () => {
    const living = await kv.lease();
    const ended = await kv.lease();
    await kv.put("s/ended", value, { lease: ended });
    await kv.put("s/living", value, { lease: living });
    await kv.put("s/plain", "1");
    const { revision } = await kv.deleteRange("s/");
    await ended.revoke();
    const { code, said } = await run("undo", `${revision}`);
    assert.deepEqual(
      [code, /^left as it is, .* lease .*: s\/ended\n$/u.test(said)],
      [0, true],
      said,
    );
    assert.deepEqual((await kv.listKeys()).items, ["s/living", "s/plain"]);
    await living.revoke();
    assert.deepEqual((await kv.listKeys()).items, ["s/plain"]);
  });
}

test("undo changes nothing if the only earlier value has ended with its lease", async () => {
  const lease = await kv.lease();
  await kv.put("a", "old", { lease });
  const { revision } = await kv.put("a", "new");
  await lease.revoke();
  assert.equal((await run("undo", `${revision}`)).code, 1);
  assert.equal((await kv.get("a"))?.value, "new");
});

test("suggested commands quote their names", async () => {
  const file = `@${fileURLToPath(import.meta.url)}`;
  const advice = [
    [["token", "create", "ann", "--role", "a;b"], "raft-kv role 'a;b' --allow"],
    [["token", "create", "bob", "--role", "staff"], "raft-kv role staff --allow"],
    [["put", "it's $(a)", file], "put 'it'\\''s $(a)' - < "],
    [["import", "my keys.json"], "import < 'my keys.json'"],
  ] as const;
  for (const [words, command] of advice) {
    const { said } = await run(...words);
    assert.ok(said.includes(command), said);
  }
});

test("the error for a date names a plus sign that has become a space", async () => {
  const add = async (at: string) =>
    (await kv.fetch(`http://localhost/v1/queues/q?at=${at}`, { method: "POST", body: "1" })).text();
  assert.match(await add("2040-01-31T09:00:00+01:00"), /write \+ as %2B/u);
  assert.match(await add("2040-01-31T09:00:00"), /with a time zone/u);
  assert.match(await add("2040-01-31T09:00:00%2B01:00"), /"id"/u);
});

test("a timeout names the leader's refusal, and not a later redirect", async () => {
  const { client, cluster, clock } = harness();
  let tries = 0;
  cluster.fault = () => failure(++tries === 2 ? "DISK_FULL" : "NOT_LEADER");
  const error = await clock.settle(client.get("a").catch((thrown: unknown) => thrown));
  assert.deepEqual([Object(error).code, Object(error).cause.code], ["TIMEOUT", "DISK_FULL"]);
});
