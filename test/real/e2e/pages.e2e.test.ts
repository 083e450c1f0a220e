/** Runs the blocks of the operators' pages that show no output, and checks their effects. */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { buildSync } from "esbuild";
import { findIdentity, NodeFileSystem, setAside } from "../../../storage/index.ts";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { skipWithoutProgram } from "../support/programs.ts";
import { pageOf } from "../support/snippets.ts";
import { IMPORT_CLIENT, Reader } from "../support/walk/reader.ts";

const skip = skipWithoutProgram("curl");
const FOUNDERS = [1, 2, 3];
const access = pageOf("docs/access.md");
const operations = pageOf("docs/operations.md");

let reader: Reader;

beforeEach(async () => {
  reader = await Reader.start();
});
afterEach(() => reader.close());

/** Types in a shell that has only the variable which operations.md sets. */
const typeUntil = (text: string, wanted: RegExp): Promise<string> =>
  reader.machines.runUntil(operations.block("member list").replace(/^raft-kv .*/mu, text), wanted);

async function startFounders(command: string): Promise<readonly ChildProcess[]> {
  await reader.machines.run(operations.block("/dev/urandom"));
  const secret = (id: number): string => join(reader.machines.folder(id), "peer-secret");
  for (const id of [2, 3, 4]) cpSync(secret(1), secret(id));
  return FOUNDERS.map((id) => {
    const advertise = `--advertise 10.0.0.${id}:9001/10.0.0.${id}:8001`;
    const own = command.replace("--id 1", `--id ${id}`).replace(/--advertise \S+/u, advertise);
    return reader.start(id, own);
  });
}

async function haveVoters(count: number): Promise<void> {
  const wanted = new RegExp(`${count} voters, all up`, "u");
  await reader.machines.runUntil(operations.block("member list"), wanted);
}

test("operations.md: three founders start, and members come and go", { skip }, async () => {
  const server = operations.block("--cluster");
  const [, , third] = await startFounders(server);
  await haveVoters(3);
  // A busy leader refuses a change, and the page says that the command can be repeated.
  const printed = await typeUntil(operations.block("member add"), /raft-kv join/u);
  const [cluster] = /@\S+/u.exec(printed) ?? assert.fail(printed);
  reader.start(4, operations.block("raft-kv join").replace("@8c1f…", cluster));
  await haveVoters(4);
  await typeUntil(`${operations.block("member remove").trimEnd()} && echo done`, /done\n$/u);
  await haveVoters(3);

  assert.ok(third !== undefined);
  assert.ok(third.kill("SIGKILL"));
  await once(third, "exit");
  rmSync(join(reader.machines.folder(3), "data"), { recursive: true });
  reader.start(3, server.replace("--id 1", "--id 3"));
  await typeUntil("raft-kv doctor", /raft-kv member replace/u);
  await typeUntil(operations.block("member replace"), /member 3 votes/u);
  await haveVoters(3);
});

test("operations.md: nodes with --discover become a cluster", { skip }, async () => {
  await startFounders(operations.block("--advertise"));
  await reader.machines.run(operations.block("raft-kv found"));
  await haveVoters(3);
});

test("access.md: the command line and the client present a certificate", { skip }, async () => {
  const server = access.block("server … --tls-cert");
  await reader.startAlone(server.replace("…", "… --tls-client-ca authority.pem"));
  const printed = await reader.runProgram(`${IMPORT_CLIENT}import { readFileSync } from "node:fs";
    const endpoints = "${reader.url}";
    const files = ["client.pem", "client-key.pem", "authority.pem"];
    const [cert, key, ca] = files.map((file) => readFileSync(file, "utf8"));
    ${access.block("tlsFetch")}
    console.log((await kv.put("a", "1")).version);
    await kv.close();`);
  assert.equal(printed, "1\n");
  assert.match(await reader.type(access.block("raft-kv backup")), /today\.backup: 1 key/u);
});

test("access.md: a new cluster needs tokens from its start", { skip }, async () => {
  const [init = "", server = "", ...rest] = access.block("raft-kv init").split(/(?<!\\)\n/u);
  await reader.machines.run(init);
  await reader.startAlone(server);
  const variables = `export NODE_EXTRA_CA_CERTS=authority.pem\n${rest.join("\n")}`;
  const token = await reader.type(variables + access.block("token create shop"));
  const [secret] = /rkv_\S+/u.exec(token) ?? assert.fail(token);
  const put = `curl -s --cacert authority.pem -X PUT -d 1 ${reader.url}/v1/kv/shop/a`;
  assert.match(await reader.type(put), /UNAUTHENTICATED/u);
  assert.match(await reader.type(`${put} -H 'Authorization: Bearer ${secret}'`), /"version":1/u);
});

test("access.md: a running cluster gets tokens, roles, limits and quotas", { skip }, async () => {
  await reader.startAlone();
  await reader.type(access.block("tokens=on"));
  assert.match(await reader.type(`curl -s ${reader.url}/v1/kv/a`), /UNAUTHENTICATED/u);
  const asAnn = (text: string) => reader.type(`export RAFT_KV_TOKEN=$(cat ann.token)\n${text}`);
  await asAnn(access.block("role staff") + access.block("token limit"));
  assert.match(await asAnn("raft-kv token list"), /^1\tann.*100 requests\/s\n2\tann.*staff/u);
  const quotas = await asAnn(access.block("quota").replaceAll("\n", "\nraft-kv quota\n"));
  assert.equal(quotas, "shop/\t0/10000000 bytes\t0/1000 keys\n");
  await asAnn(access.block("apiserver"));
  assert.match(await asAnn("raft-kv token list"), /^3\tapiserver\t.*compact/mu);
});

test("sizing.md: an application gets a token and a quota", { skip }, async () => {
  await reader.startAlone();
  await reader.type(pageOf("docs/sizing.md").block("token create").replace("ID", "1"));
  const shown = await reader.type("raft-kv token list; raft-kv quota");
  assert.match(shown, /^1\tshop\tread,write:shop\/.*200 requests/u);
  assert.match(shown, /^shop\/\t0\/500000000 bytes/mu);
});

test("engines.md: a module passes the check, and stores a node's keys", { skip }, async () => {
  const { block } = pageOf("docs/engines.md");
  const printed = await reader.runProgram(`import { test } from "node:test";
    import { SkipListEngine as MyEngine } from "raft-kv/engine";
    ${block("checkEngine")}`);
  assert.match(printed, /pass 1\n/u);
  buildSync({
    stdin: {
      contents: `const MyEngine = require("raft-kv/engine").SkipListEngine;\n${block("exports")}`,
      resolveDir: reader.machines.folder(1),
    },
    bundle: true,
    platform: "node",
    outfile: join(reader.machines.folder(1), "my-engine.cjs"),
  });
  await reader.startAlone("raft-kv server … --engine ./my-engine.cjs");
  assert.equal(await reader.type("raft-kv put a 1; raft-kv get a"), "revision 1\n1\n");
});

test("backup.md and operations.md: undo, and backups from a disk", { skip }, async () => {
  const { block, inline } = pageOf("docs/backup.md");
  // The report of the backup is revision 2.
  const early = (words: string) => block(words).replace("18203", "1").replace("18204", "3");
  const node = await reader.startAlone();
  await reader.type(
    "raft-kv put users/ana right; raft-kv backup --to backups; raft-kv del users/ana",
  );
  const copy = inline("cp backups").replace("NAME", "$(ls backups)");
  assert.match(await reader.type(`${copy}; raft-kv verify before.backup`), /1 key at revision 1/u);
  // `raft-kv diff` exits with 1 if there are differences.
  const undone = await reader.type(`set +e\n${early("undo")}raft-kv get users/ana`);
  assert.match(undone, /\tright\n- users\/ana\tright\n.*revision 4\nright\n$/su);
  assert.match(await reader.type(early("--revision")), /before\.backup: 1 key at revision 1/u);
  assert.ok(node.kill("SIGTERM"));
  await once(node, "exit");
  assert.match(await reader.type(block("rescued.backup")), /1 keys? at revision 4/u);

  const fileSystem = new NodeFileSystem();
  const directory = join(reader.machines.folder(1), "data");
  const identity = findIdentity(fileSystem, directory) ?? assert.fail("the node has an identity");
  const unused = { clock: new ManualClock(), onFailure: assert.fail, mintIncarnation: assert.fail };
  setAside({ ...identity, ...unused, fileSystem, directory }, 0);
  assert.match(await reader.type(operations.block("diverged-")), /1 keys? at revision 4/u);
});

test("every block of access.md and operations.md has run", { skip }, () => {
  const left = [...access.untyped(), ...operations.untyped()];
  assert.deepEqual(left, [operations.block("mv -T")], "walk.e2e.test.ts runs this block");
});
