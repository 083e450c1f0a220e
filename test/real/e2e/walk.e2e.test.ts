/**
 * Runs docs/three-machines.md as written, each block on its machine. The blocks for redis-cli,
 * etcdctl and Prometheus run if these programs are installed. The remedies for lost disks are left
 * to the drills (runs/drills.ts).
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { ROOT, until } from "../support/cluster-process.ts";
import { pageOf } from "../support/snippets.ts";
import { Machines, PATIENCE } from "../support/walk/machines.ts";
import {
  block,
  CERTIFICATES,
  DATA,
  ETCD,
  has,
  Nodes,
  REDIS,
  untyped,
  VARIABLES,
} from "../support/walk/nodes.ts";

const hasOpenssl = /^OpenSSL 3/u.test(
  spawnSync("openssl", ["version"], { encoding: "utf8" }).stdout,
);
const OPTIONS = { skip: hasOpenssl ? false : "needs OpenSSL 3" };

const PROMETHEUS = block("scrape_configs");

let nodes: Nodes;
let machines: Machines;
before(async () => {
  machines = await Machines.start();
  nodes = new Nodes(machines);
});
after(() => machines.close());

const type = (text: string) => machines.run(text);
const typeUntil = (text: string, wanted: RegExp) => machines.runUntil(VARIABLES + text, wanted);

test("three nodes serve three protocols, each with TLS and a token", OPTIONS, async (context) => {
  if (!machines.areApart) context.diagnostic("no network namespaces here: all on loopback");
  await nodes.found();
  const [put = "", doctor = ""] = block("raft-kv status").split(/^(?=raft-kv doctor)/mu);
  await typeUntil(put, /(?:^https:.* (?:leader|follower) .*\n){3}/mu);
  await typeUntil(doctor, /^(?!.*(?:not heard|not answer|certificate|token|TLS)).+/su);
  await type(VARIABLES + block("token create shop") + block("curl"));
  await typeUntil("raft-kv get greeting --token-file shop.token", /shop may not read/u);
  if (has("redis-cli")) {
    assert.equal(await type(REDIS), "OK\n");
    await typeUntil(REDIS.replace("shop/second", "greeting"), /NOPERM/u);
  } else context.diagnostic("redis-cli is not here");
  if (has("etcdctl")) {
    assert.match(await type(ETCD), /^shop\/first\nby HTTP\n/u);
    await typeUntil(ETCD.replace("--prefix shop/", "greeting"), /permission denied/u);
  } else context.diagnostic("etcdctl is not here");
  await type(VARIABLES + block("settings history"));
});

test("the backup job needs no more than its own token", OPTIONS, async () => {
  await type(VARIABLES + block("token create backups"));
  const job = machines.start(1, `${VARIABLES}unset RAFT_KV_TOKEN\nexec ${block("--every 1h")}`);
  const folder = join(machines.folder(1), "backups");
  await until({ what: "a backup", ...PATIENCE }, () =>
    existsSync(folder) ? readdirSync(folder).find((name) => name.endsWith(".backup")) : undefined,
  );
  assert.ok(job.kill("SIGKILL"), "the job still runs");
});

test("Prometheus reads the rules and scrapes all nodes", OPTIONS, async (context) => {
  await type(VARIABLES + block("token create prometheus"));
  if (!has("prometheus")) return context.skip("prometheus is not here");
  const folder = machines.folder(1);
  cpSync(join(ROOT, "docs/monitoring/alerts.yml"), join(folder, "alerts.yml"));
  const settings = `global: { scrape_interval: 1s }\n${PROMETHEUS}`;
  writeFileSync(join(folder, "prometheus.yml"), machines.addressed(settings));
  const where = "--config.file=prometheus.yml --storage.tsdb.path=figures";
  const server = machines.start(1, `exec prometheus ${where} --web.listen-address=10.0.0.1:9090`);
  const api = "http://10.0.0.1:9090/api/v1";
  await typeUntil(`curl -s '${api}/query?query=raft_kv_has_leader'`, /(?:"instance".*){3}/u);
  assert.match(await type(`curl -s ${api}/rules`), /"name":"RaftKvNoLeader"/u);
  server.kill("SIGKILL");
});

test("two more nodes join with the lines that member add prints", OPTIONS, async () => {
  await type(CERTIFICATES.replace("1 2 3", "4 5"));
  for (const id of [4, 5]) await nodes.install(id);
  for (const id of [4, 5]) await nodes.add(id);
  await typeUntil(block("member list"), /5 voters, all up/u);
});

test("The commands of docs/troubleshooting.md work with TLS and tokens", OPTIONS, async () => {
  const variables = pageOf("docs/troubleshooting.md").block("CURL_CA_BUNDLE");
  const page = readFileSync(join(ROOT, "docs/troubleshooting.md"), "utf8");
  const commands = new Set(page.match(/(?<=First: `)raft-kv [^`]+|(?<=`)(?:curl|etcdctl) [^`]+/gu));
  assert.ok(commands.size >= 14);
  const made = await type(`${variables}raft-kv backup --to again -o json`);
  const words: Readonly<Record<string, string>> = {
    NODE: "https://10.0.0.1:8001",
    HOST: "10.0.0.1",
    NAME: "mails",
    REVISION: String(JSON.parse(made).revision),
    PLACE: `$(curl -sH "Authorization: Bearer $RAFT_KV_TOKEN" https://10.0.0.1:8001/v1/backups | sed 's/.*"place":"//; s/".*//')`,
  };
  for (const command of commands) {
    if (command.startsWith("etcdctl") && !has("etcdctl")) continue;
    const filled = command.replaceAll(/\b[A-Z]+\b/gu, (word) => words[word] ?? word);
    // A busy machine has findings, which doctor reports with the exit code 3.
    const end = command.includes("doctor") ? " || [ $? = 3 ]" : "";
    const printed = await type(variables + filled.replace(/^curl/u, "curl -fsS") + end);
    assert.doesNotMatch(printed, /refuses the request/u, command);
  }
});

test("a node that moves its data to the systemd unit keeps that data", OPTIONS, async () => {
  await nodes.stop(2);
  await nodes.type(2, `mv ${DATA} data; mkdir ${DATA}`);
  await nodes.type(2, pageOf("docs/operations.md").block("mv -T"));
  nodes.start(2);
  await typeUntil("raft-kv get greeting --endpoint https://10.0.0.2:8001", /^hello\n$/u);
  await typeUntil(block("member list"), /5 voters, all up/u);
});

test("only the remedies of the drills are left", OPTIONS, () => {
  const remedies = ["member replace", "raft-kv verify", "restore.backup", "/^RAFT_KV_RESTORE"];
  assert.deepEqual(untyped(), remedies.map(block));
});
