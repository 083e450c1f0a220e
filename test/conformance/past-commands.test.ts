/** `undo` and `get --history` beside expiry, and with more versions than a page holds. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { runClientCommand } from "../../clients/cli/cli.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

let kv: MemoryKv;
beforeEach(() => {
  kv = openKv(":memory:");
});
afterEach(() => kv.close());

async function run(line: string) {
  const stdout = new Collected();
  const stderr = new Collected();
  const code = await runClientCommand([...line.split(" "), "-e", "localhost:8001"], {
    env: {},
    stdout,
    stderr,
    stdin: (async function* () {})(),
    devEndpoints: () => [],
    run: async () => 0,
    ports: { fetch: (url, init) => kv.fetch(url, init) },
  });
  return [code, stdout.text, stderr.text] as const;
}

test("undo brings back the keys of a deletion, except those that have expired since", async () => {
  await kv.put("s/brief", "1", { ttl: "1s" });
  await kv.put("s/long", "1", { ttl: "1m" });
  await kv.put("s/plain", "1");
  const { revision } = await kv.deleteRange("s/");
  await kv.advance(2_000);
  assert.deepEqual(await run(`undo ${revision}`), [
    0,
    `s/long\ns/plain\nas before, revision ${revision + 1}\n`,
    "left as it is, because its earlier value has expired: s/brief\n",
  ]);
  const { items } = await kv.list();
  assert.deepEqual(
    items.map(({ key, ttlMs }) => `${key} ${ttlMs}`),
    ["s/long 58000", "s/plain undefined"],
  );
});

test("undo changes nothing if all earlier values have expired", async () => {
  await kv.put("a", "old", { ttl: "1s" });
  const { revision } = Object(await kv.put("a", "new"));
  await kv.advance(2_000);
  const [code, , complaint] = await run(`undo ${revision}`);
  assert.match(complaint, /have expired; nothing changed/u);
  assert.deepEqual([code, (await kv.get("a"))?.value], [1, "new"]);
});

test("undo does not bring back the keys of a lease that has ended", async () => {
  const lease = await kv.lease();
  const { revision } = Object(await kv.put("service", "up", { lease }));
  await lease.revoke();
  const [code, , complaint] = await run(`undo ${revision + 1}`);
  assert.match(complaint, /ended a lease/u);
  assert.deepEqual([code, await kv.get("service")], [1, undefined]);
});

test("get --history prints all versions that are kept", async () => {
  for (let version = 1; version <= 200; version += 1) await kv.put("a", String(version));
  const [code, output] = await run("get a --history -o json");
  const versions = output
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line).version);
  assert.deepEqual([code, versions], [0, Array.from({ length: 200 }, (_, at) => 200 - at)]);
});
