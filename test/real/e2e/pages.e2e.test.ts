/**
 * Runs the blocks of the manual that show no output, and checks their effects. Only placeholders,
 * addresses and the data directory differ from the pages.
 */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { buildSync, transformSync } from "esbuild";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { pem } from "../../../server/platform/tls/testing/files.ts";
import { findIdentity, NodeFileSystem, setAside } from "../../../storage/index.ts";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { ROOT } from "../support/cluster-process.ts";
import { skipWithoutProgram } from "../support/programs.ts";
import { pageOf } from "../support/snippets.ts";
import { Machines } from "../support/walk/machines.ts";

const skip = skipWithoutProgram("curl");
const FOUNDERS = [1, 2, 3];
const CLIENT = 'import { KvClient } from "raft-kv/client";\n';
const access = pageOf("docs/access.md");
const operations = pageOf("docs/operations.md");

let machines: Machines;
/** The URL of the first node. */
let url = "";

beforeEach(async () => {
  machines = await Machines.start();
  const packages = join(machines.folder(1), "node_modules");
  mkdirSync(packages);
  symlinkSync(ROOT, join(packages, "raft-kv"));
  write("node.pem", pem("first.pem"));
  write("node-key.pem", pem("first-key.pem"));
  for (const name of ["authority.pem", "client.pem", "client-key.pem"]) write(name, pem(name));
});
afterEach(() => machines.close());

function write(name: string, text: string): void {
  writeFileSync(join(machines.folder(1), name), text, { mode: 0o700 });
}

const withOwnData = (text: string): string => text.replaceAll("/var/lib/raft-kv", "data");
const inShell = (text: string): string => `export RAFT_KV_ENDPOINTS=${url}\n${withOwnData(text)}`;
const type = (text: string): Promise<string> => machines.run(inShell(text));
const start = (id: number, text: string) => machines.start(id, `exec ${withOwnData(text)}`);

function runProgram(text: string): Promise<string> {
  write("program.mjs", transformSync(text, { loader: "ts" }).code);
  return type(`'${process.execPath}' program.mjs`);
}

async function ready(): Promise<void> {
  await machines.runUntil(`curl -fs --cacert authority.pem ${url}/readyz && echo up`, /up\n$/u);
}

/** Starts a cluster of one node at the address that the test certificates name. */
async function startAlone(command = "raft-kv server …"): Promise<ChildProcess> {
  const [peer, client] = await freePorts(2);
  url = `${command.includes("--tls-cert") ? "https" : "http"}://127.0.0.1:${client}`;
  const own = `--data data --listen 127.0.0.1:${client} --peer-listen 127.0.0.1:${peer}`;
  const node = start(1, command.replace("…", `--id 1 ${own}`));
  await ready();
  return node;
}

async function startFounders(command: string): Promise<void> {
  url = "http://10.0.0.1:8001";
  await type(operations.block("/dev/urandom"));
  const secret = (id: number): string => join(machines.folder(id), "peer-secret");
  for (const id of [2, 3, 4]) cpSync(secret(1), secret(id));
  for (const id of FOUNDERS) {
    const advertise = `--advertise 10.0.0.${id}:9001/10.0.0.${id}:8001`;
    start(id, command.replace("--id 1", `--id ${id}`).replace(/--advertise \S+/u, advertise));
  }
}

async function haveVoters(count: number): Promise<void> {
  await ready();
  await machines.runUntil(inShell("raft-kv member list"), RegExp(`${count} voters, all up`, "u"));
}

test("operations.md: three founders start, and a fourth member joins", { skip }, async () => {
  await startFounders(operations.block("--cluster"));
  await haveVoters(3);
  const [add = "", joining = ""] = operations.block("member add").split("\n");
  // A busy leader refuses the change, and the page says that the command can be repeated.
  const printed = await machines.runUntil(inShell(add), /raft-kv join/u);
  const [cluster] = /@\S+/u.exec(printed) ?? assert.fail(printed);
  start(4, joining.replace("@8c1f…", cluster));
  await haveVoters(4);
});

test("operations.md: nodes with --discover become a cluster", { skip }, async () => {
  await startFounders(operations.block("--advertise"));
  await type(operations.block("raft-kv found"));
  await haveVoters(3);
});

test("access.md: the command line and the client present a certificate", { skip }, async () => {
  const server = access.block("server … --tls-cert");
  await startAlone(server.replace("…", "… --tls-client-ca authority.pem"));
  const printed = await runProgram(`${CLIENT}import { readFileSync } from "node:fs";
    const endpoints = "${url}";
    const files = ["client.pem", "client-key.pem", "authority.pem"];
    const [cert, key, ca] = files.map((file) => readFileSync(file, "utf8"));
    ${access.block("tlsFetch")}
    console.log((await kv.put("a", "1")).version);
    await kv.close();`);
  assert.equal(printed, "1\n");
  assert.match(await type(access.block("raft-kv backup")), /today\.backup: 1 key/u);
});

test("access.md: a new cluster needs tokens from its start", { skip }, async () => {
  const [init = "", server = "", ...rest] = access.block("raft-kv init").split(/(?<!\\)\n/u);
  await machines.run(init);
  await startAlone(server);
  const token = await type(`export NODE_EXTRA_CA_CERTS=authority.pem\n${rest.join("\n")}`);
  const [secret] = /rkv_\S+/u.exec(token) ?? assert.fail(token);
  const put = `curl -s --cacert authority.pem -X PUT -d 1 ${url}/v1/kv/shop/a`;
  assert.match(await type(put), /UNAUTHENTICATED/u);
  assert.match(await type(`${put} -H 'Authorization: Bearer ${secret}'`), /"version":1/u);
});

test("access.md: a running cluster gets tokens, roles, limits and quotas", { skip }, async () => {
  await startAlone();
  await type(access.block("tokens=on"));
  assert.match(await type(`curl -s ${url}/v1/kv/a`), /UNAUTHENTICATED/u);
  const asAnn = (text: string) => type(`export RAFT_KV_TOKEN=$(cat ann.token)\n${text}`);
  await asAnn(access.block("role staff") + access.block("token limit"));
  assert.match(await asAnn("raft-kv token list"), /^1\tann.*100 requests\/s\n2\tann.*staff/u);
  const quotas = await asAnn(access.block("quota").replaceAll("\n", "\nraft-kv quota\n"));
  assert.equal(quotas, "shop/\t0/10000000 bytes\t0/1000 keys\n");
});

test("sizing.md and redis.md: each application gets a token and a quota", { skip }, async () => {
  await startAlone();
  await type(pageOf("docs/sizing.md").block("token create").replace("ID", "1"));
  await type(pageOf("docs/redis.md").block("token create"));
  const shown = await type("raft-kv token list; raft-kv quota");
  assert.match(shown, /^1\tshop\tread,write:shop\/.*200 requests.*\n2\tcache\tread,write@1:/u);
  assert.match(shown, /^shop\/\t0\/500000000 bytes/mu);
  assert.match(shown, /0\/104857600 bytes/u);
});

test("client.md: each program has the effect that the page describes", { skip }, async () => {
  const { block, untyped } = pageOf("docs/client.md");
  await startAlone();
  const moved = (text: string): string => text.replaceAll(/127\.0\.0\.1:800\d/gu, url);
  assert.equal(await runProgram(moved(block("greeting"))), "hello\n");
  const spied = await runProgram(`${CLIENT}${moved(block("traced"))}
    const versions = { revision: 1, createRevision: 1, version: 1 };
    const record = { key: "k", value: "mock", type: "text", ...versions };
    globalThis.fetch = async () => Response.json(record);
    console.log((await traced.get("k")).value);`);
  assert.equal(spied, "mock\n");
  write("users.csv", "key,value\nusers/ana,31\n");
  const connect = `${CLIENT}const kv = new KvClient({ edition: "2027b", endpoints: "${url}" });`;
  const printed = await runProgram(`${connect}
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
    symlinkSync(join(ROOT, "node_modules", name), join(machines.folder(1), "node_modules", name));
  }
  const values = await runProgram(`${connect}
    ${block("updateJson")}
    ${block("superjson")}
    console.log(cart, ann.value.roles, ann.value.joined instanceof Date);
    await kv.close();
    ${block("catch")}`);
  assert.equal(values, "[ 'lamp', 'desk' ] Set(1) { 'admin' } true\nnot counted: CLIENT_CLOSED\n");
  const sold = await runProgram(`${connect}
    await kv.putJson("stock/pears", { count: 3 });
    ${block(".putItem(")}
    console.log((await stock.get("pears")).value, (await orders.get("2")).value);
    await kv.close();`);
  assert.equal(sold, "{ count: 2 } { fruit: 'pears' }\n");
  write("watch.mjs", connect + block("kv.watch"));
  start(1, `'${process.execPath}' watch.mjs > changes`);
  await machines.runUntil(`curl -s -X PUT -d blue ${url}/v1/kv/config/a; cat changes`, /'blue'/u);
  const install = /^npm install "\$\(npm pack --allow-git=all git\+\S+ \| tail -n 1\)"\n$/u;
  assert.match(untyped().join(""), install, "only this line needs a network");
});

test("engines.md: a module passes the check, and stores a node's keys", { skip }, async () => {
  const { block } = pageOf("docs/engines.md");
  const printed = await runProgram(`import { test } from "node:test";
    import { SkipListEngine as MyEngine } from "raft-kv/engine";
    ${block("checkEngine")}`);
  assert.match(printed, /pass 1\n/u);
  buildSync({
    stdin: {
      contents: `const MyEngine = require("raft-kv/engine").SkipListEngine;\n${block("exports")}`,
      resolveDir: machines.folder(1),
    },
    bundle: true,
    platform: "node",
    outfile: join(machines.folder(1), "my-engine.cjs"),
  });
  await startAlone("raft-kv server … --engine ./my-engine.cjs");
  assert.equal(await type("raft-kv put a 1; raft-kv get a"), "revision 1\n1\n");
});

test("recipes.md and moving.md: a locked script writes, and records move", { skip }, async () => {
  const { block } = pageOf("docs/moving.md");
  await startAlone();
  write("backup.sh", '#!/bin/sh\nraft-kv put users/ana "$RAFT_KV_LOCK"\n');
  await type(pageOf("docs/recipes.md").block("./backup.sh"));
  await type(`${block("export users/")}raft-kv del users/ana\n${block("--existing skip")}`);
  assert.match(await type("raft-kv get users/ana"), /^backup/u);
});

test("moving.md: DUMP and RESTORE copy a key to a Redis", {
  skip: skip || skipWithoutProgram("redis-server"),
}, async () => {
  const [ours, theirs] = await freePorts(2);
  start(1, `redis-server --bind 127.0.0.1 --port ${theirs}`);
  await startAlone(`raft-kv server … --redis-listen 127.0.0.1:${ours}`);
  await machines.runUntil(`redis-cli -p ${theirs} ping`, /PONG/u);
  const line = pageOf("docs/moving.md").block("dump KEY");
  await type(`redis-cli -p ${ours} set KEY value`);
  await type(line.replace("-p 63791", `-p ${ours}`).replace("-p 6379", `-p ${theirs}`));
  assert.equal(await type(`redis-cli -p ${theirs} get KEY`), "value\n");
});

test("backup.md: a mistake is undone, and a disk becomes a backup", { skip }, async () => {
  const { block } = pageOf("docs/backup.md");
  // The report of the backup is revision 2.
  const early = (words: string) => block(words).replace("18203", "1").replace("18204", "3");
  const node = await startAlone();
  await type("raft-kv put users/ana right; raft-kv backup --to backups; raft-kv del users/ana");
  // `raft-kv diff` exits with 1 if there are differences.
  const undone = await type(`set +e\n${early("undo")}raft-kv get users/ana`);
  assert.match(undone, /\tright\n- users\/ana\tright\n.*revision 4\nright\n$/su);
  assert.match(await type(early("--revision")), /before\.backup: 1 key at revision 1/u);
  assert.ok(node.kill("SIGTERM"));
  await once(node, "exit");
  assert.match(await type(block("rescued.backup")), /1 keys? at revision 4/u);

  const fileSystem = new NodeFileSystem();
  const directory = join(machines.folder(1), "data");
  const identity = findIdentity(fileSystem, directory) ?? assert.fail("the node has an identity");
  const unused = { clock: new ManualClock(), onFailure: assert.fail, mintIncarnation: assert.fail };
  setAside({ ...identity, ...unused, fileSystem, directory }, 0);
  assert.match(await type(block("diverged-")), /1 keys? at revision 4/u);
});

test("of access.md and operations.md, only the installation of systemd's unit is left", {
  skip,
}, () => {
  const left = [...access.untyped(), ...operations.untyped()];
  assert.deepEqual(left, [operations.block("systemctl")]);
});
