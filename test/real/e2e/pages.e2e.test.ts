/** Runs the blocks of the operators' pages that show no output, and checks their effects. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync } from "node:fs";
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

const inShell = (text: string): string => `export RAFT_KV_ENDPOINTS=${reader.url}\n${text}`;

async function startFounders(command: string): Promise<void> {
  reader.url = "http://10.0.0.1:8001";
  await reader.type(operations.block("/dev/urandom"));
  const secret = (id: number): string => join(reader.machines.folder(id), "peer-secret");
  for (const id of [2, 3, 4]) cpSync(secret(1), secret(id));
  for (const id of FOUNDERS) {
    const advertise = `--advertise 10.0.0.${id}:9001/10.0.0.${id}:8001`;
    reader.start(
      id,
      command.replace("--id 1", `--id ${id}`).replace(/--advertise \S+/u, advertise),
    );
  }
}

async function haveVoters(count: number): Promise<void> {
  await reader.untilReady();
  await reader.machines.runUntil(
    inShell("raft-kv member list"),
    RegExp(`${count} voters, all up`, "u"),
  );
}

test("operations.md: three founders start, and a fourth member joins", { skip }, async () => {
  await startFounders(operations.block("--cluster"));
  await haveVoters(3);
  const [add = "", joining = ""] = operations.block("member add").split("\n");
  // A busy leader refuses the change, and the page says that the command can be repeated.
  const printed = await reader.machines.runUntil(inShell(add), /raft-kv join/u);
  const [cluster] = /@\S+/u.exec(printed) ?? assert.fail(printed);
  reader.start(4, joining.replace("@8c1f…", cluster));
  await haveVoters(4);
});

test("operations.md: nodes with --discover become a cluster", { skip }, async () => {
  await startFounders(operations.block("--advertise"));
  await reader.type(operations.block("raft-kv found"));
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
  const token = await reader.type(`export NODE_EXTRA_CA_CERTS=authority.pem\n${rest.join("\n")}`);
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

test("backup.md: a mistake is undone, and a disk becomes a backup", { skip }, async () => {
  const { block } = pageOf("docs/backup.md");
  // The report of the backup is revision 2.
  const early = (words: string) => block(words).replace("18203", "1").replace("18204", "3");
  const node = await reader.startAlone();
  await reader.type(
    "raft-kv put users/ana right; raft-kv backup --to backups; raft-kv del users/ana",
  );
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
  assert.match(await reader.type(block("diverged-")), /1 keys? at revision 4/u);
});

test("of access.md and operations.md, only the installation of systemd's unit is left", {
  skip,
}, () => {
  const left = [...access.untyped(), ...operations.untyped()];
  assert.deepEqual(left, [operations.block("systemctl")]);
});
