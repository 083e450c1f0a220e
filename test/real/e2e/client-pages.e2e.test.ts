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

test("client.md: each program has the effect that the page describes", { skip }, async () => {
  const { block, untyped } = pageOf("docs/client.md");
  await reader.startAlone();
  const moved = (text: string): string => text.replaceAll(/127\.0\.0\.1:800\d/gu, reader.url);
  assert.equal(await reader.runProgram(moved(block("greeting"))), "hello\n");
  const spied = await reader.runProgram(`${IMPORT_CLIENT}${moved(block("traced"))}
    const versions = { revision: 1, createRevision: 1, version: 1 };
    const record = { key: "k", value: "mock", type: "text", ...versions };
    globalThis.fetch = async () => Response.json(record);
    console.log((await traced.get("k")).value);`);
  assert.equal(spied, "mock\n");
  reader.write("users.csv", "key,value\nusers/ana,31\n");
  const connect = `${IMPORT_CLIENT}const kv = new KvClient({ edition: "2027b", endpoints: "${reader.url}" });`;
  const printed = await reader.runProgram(`${connect}
    while ((await kv.put("stock/apples", "5")).revision < 7);
    ${block(".ifRevision(")}
    console.log(succeeded, (await kv.get("stock/apples")).value);
    ${block("importLines")}
    await kv.put("chat", '{"id":106242075399214372653}', { type: "json" });
    ${moved(block("exact"))}
    const { version, value } = await exact.get("chat");
    console.log(version, value, (await kv.get("users/ana")).value);
    await Promise.all([kv.close(), exact.close()]);`);
  assert.match(printed, /^true 4\n(?:1\n)+2 \{"id":106242075399214372653\} 31\n$/u);
  for (const name of ["superjson", "zod"]) {
    symlinkSync(
      join(ROOT, "node_modules", name),
      join(reader.machines.folder(1), "node_modules", name),
    );
  }
  const values = await reader.runProgram(`${connect}
    ${block("updateJson")}
    ${block("superjson")}
    console.log(cart, ann.value.roles, ann.value.joined instanceof Date);
    await kv.close();
    ${block("catch")}`);
  assert.equal(values, "[ 'lamp', 'desk' ] Set(1) { 'admin' } true\nnot counted: CLIENT_CLOSED\n");
  const sold = await reader.runProgram(`${connect}
    await kv.putJson("stock/pears", { count: 3 });
    ${block(".putItem(")}
    console.log((await stock.get("pears")).value, (await orders.get("2")).value);
    await kv.close();`);
  assert.equal(sold, "{ count: 2 } { fruit: 'pears' }\n");
  reader.write("watch.mjs", connect + block("kv.watch"));
  reader.start(1, `'${process.execPath}' watch.mjs > changes`);
  await reader.machines.runUntil(
    `curl -s -X PUT -d blue ${reader.url}/v1/kv/config/a; cat changes`,
    /'blue'/u,
  );
  const install = /^npm install "\$\(npm pack --allow-git=all git\+\S+ \| tail -n 1\)"\n$/u;
  assert.match(untyped().join(""), install, "only this line needs a network");
});

test("recipes.md: a script writes while it holds a lock", { skip }, async () => {
  await reader.startAlone();
  reader.write("backup.sh", '#!/bin/sh\nraft-kv put users/ana "$RAFT_KV_LOCK"\n');
  await reader.type(pageOf("docs/recipes.md").block("./backup.sh"));
  assert.match(await reader.type("raft-kv get users/ana"), /^backup/u);
});
