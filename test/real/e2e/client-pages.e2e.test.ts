/** Runs the blocks of the client's pages that show no output, and checks their effects. */
import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { ROOT } from "../support/cluster-process.ts";
import { skipWithoutProgram } from "../support/programs.ts";
import { pageOf } from "../support/snippets.ts";
import { IMPORT_CLIENT, Reader } from "../support/walk/reader.ts";

const skip = skipWithoutProgram("curl");

let reader: Reader;

beforeEach(async () => {
  reader = await Reader.start();
});
afterEach(() => reader.close());

const moved = (text: string): string => text.replaceAll(/127\.0\.0\.1:800\d/gu, reader.url);

const withClient = (text: string): string =>
  `${IMPORT_CLIENT}const kv = new KvClient({ endpoints: "${reader.url}" });
  ${text}`;

test("client.md: each program has the effect that the page describes", { skip }, async () => {
  const { block, untyped } = pageOf("docs/client.md");
  await reader.startAlone();
  assert.equal(await reader.runProgram(moved(block("greeting"))), "hello\n");
  const sell = withClient(`${block(".else()")}
    console.log(succeeded, await kv.counter("sold").get());
    await kv.close();`);
  assert.equal(await reader.runProgram(sell), "true 1\n");
  assert.equal(await reader.runProgram(sell), "taken by ann\nfalse 1\n");
  for (const name of ["superjson", "zod"]) {
    symlinkSync(
      join(ROOT, "node_modules", name),
      join(reader.machines.folder(1), "node_modules", name),
    );
  }
  const change = withClient(`${block("updateJson")}
    await kv.put("prices/desk", "90");
    ${block("getMany")}
    console.log(lamp, desk.value);
    ${block("superjson")}
    console.log(cart, (await kv.get("cart/ann")).ttlMs > 0);
    console.log(ann.value.roles, ann.value.joined instanceof Date);
    await kv.close();
    ${block("catch")}`);
  assert.equal(
    await reader.runProgram(change),
    "undefined 90\n[ 'lamp', 'desk' ] true\nSet(1) { 'admin' } true\nnot counted: CLIENT_CLOSED\n",
  );
  reader.write("watch.mjs", withClient(block("kv.watch")));
  reader.start(1, `'${process.execPath}' watch.mjs > changes`);
  await reader.machines.runUntil(
    `curl -s -X PUT -d blue ${reader.url}/v1/kv/config/a; cat changes`,
    /'blue'/u,
  );
  assert.deepEqual(untyped(), ["exact", "traced"].map(block), "a later test runs these blocks");
});

test("client-reference.md: a file is imported", { skip }, async () => {
  const { block, untyped } = pageOf("docs/client-reference.md");
  await reader.startAlone();
  reader.write("users.csv", "key,value\nusers/ana,31\n");
  const program = withClient(`${block("importLines")}await kv.close();`);
  assert.match(await reader.runProgram(program), /^(?:1\n)+$/u);
  assert.equal(await reader.type("raft-kv get users/ana"), "31\n");
  assert.deepEqual(untyped(), []);
});

test("client.md: a mock sees a call, and a large number survives", { skip }, async () => {
  const { block } = pageOf("docs/client.md");
  await reader.startAlone();
  const spied = await reader.runProgram(`${IMPORT_CLIENT}${moved(block("traced"))}
    const versions = { revision: 1, createRevision: 1, version: 1 };
    const record = { key: "k", value: "mock", type: "text", ...versions };
    globalThis.fetch = async () => Response.json(record);
    console.log((await traced.get("k")).value);`);
  assert.equal(spied, "mock\n");
  const program = withClient(`
    await kv.put("chat", '{"id":106242075399214372653}', { type: "json" });
    ${moved(block("exact"))}
    const { version, value } = await exact.get("chat");
    console.log(version, value);
    await Promise.all([kv.close(), exact.close()]);`);
  assert.equal(await reader.runProgram(program), '2 {"id":106242075399214372653}\n');
});

test("cache.md: the commands set two quotas that evict", { skip }, async () => {
  await reader.startAlone();
  await reader.type(pageOf("docs/cache.md").block("raft-kv quota"));
  const program = withClient(`
    for (const quota of await kv.admin.quotas()) console.log(quota.evict);
    await kv.close();`);
  const policies = (await reader.runProgram(program)).trim().split("\n");
  assert.deepEqual(new Set(policies), new Set(["allkeys", "volatile"]));
});

test("recipes.md: a script writes while it holds a lock", { skip }, async () => {
  await reader.startAlone();
  reader.write("backup.sh", '#!/bin/sh\nraft-kv put users/ana "$RAFT_KV_LOCK"\n');
  await reader.type(pageOf("docs/recipes.md").block("./backup.sh"));
  assert.match(await reader.type("raft-kv get users/ana"), /^backup/u);
});
