/**
 * Runs docs/three-machines.md as written, each block on its machine. The blocks for redis-cli,
 * etcdctl and Prometheus run if these programs are installed.
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { ROOT, until } from "../support/cluster-process.ts";
import { pageOf } from "../support/snippets.ts";
import { Machines, PATIENCE } from "../support/walk/machines.ts";

const FIRST = [1, 2, 3];
const { block, untyped } = pageOf("docs/three-machines.md");
const has = (program: string): boolean => spawnSync("which", [program]).status === 0;
const hasOpenssl = /^OpenSSL 3/u.test(
  spawnSync("openssl", ["version"], { encoding: "utf8" }).stdout,
);
const OPTIONS = { skip: hasOpenssl ? false : "needs OpenSSL 3" };

const VARIABLES = block("export RAFT_KV_ENDPOINTS");
const SERVER = block("--id $ID --cluster");
const CERTIFICATES = block("for ID in 1 2 3");
const REDIS = block("redis-cli");
const ETCD = block("etcdctl");
const PROMETHEUS = block("scrape_configs");

const nodes = new Map<number, ChildProcess>();
let machines: Machines;
before(async () => {
  machines = await Machines.start();
});
after(() => machines.close());

const type = (text: string) => machines.run(text);
const typeUntil = (text: string, wanted: RegExp) => machines.runUntil(VARIABLES + text, wanted);

function copyTo(id: number, name: string): void {
  if (id === 1) return;
  cpSync(join(machines.folder(1), name), join(machines.folder(id), name), { recursive: true });
}

function startNode(id: number, command: string): void {
  copyTo(id, "secrets");
  const settings = block("cat > node.json").replace("ID=1", `ID=${id}`);
  nodes.set(id, machines.start(id, `${settings}exec ${command}`));
}

async function stopNode(id: number, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
  const node = nodes.get(id) ?? assert.fail(`node ${id} was never started`);
  assert.ok(node.kill(signal), `node ${id} runs`);
  await once(node, "exit");
}

async function loseDisk(id: number): Promise<void> {
  await stopNode(id, "SIGKILL");
  rmSync(join(machines.folder(id), "data"), { recursive: true });
}

/** Asks the Redis and etcd ports of a node for the key that was written over HTTP. */
async function assertServes(id: number): Promise<void> {
  const at = (text: string): string => text.replace(/10\.0\.0\.\d/u, `10.0.0.${id}`);
  if (has("redis-cli")) await typeUntil(at(REDIS).replace(/set .*/u, "get shop/first"), /by HTTP/u);
  if (has("etcdctl")) await typeUntil(at(ETCD), /by HTTP/u);
}

test("three nodes serve three protocols, each with TLS and a token", OPTIONS, async (context) => {
  if (!machines.areApart) context.diagnostic("no network namespaces here: all on loopback");
  await type(block("raft-kv init") + CERTIFICATES);
  for (const id of FIRST) startNode(id, SERVER);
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
  for (const id of [4, 5]) {
    const printed = await type(VARIABLES + block("member add").replaceAll("4", `${id}`));
    const [line] = /raft-kv join .*/u.exec(printed) ?? assert.fail(printed);
    startNode(id, line);
    await assertServes(id);
  }
  await typeUntil(block("member list"), /5 voters, all up/u);
});

test("a node that lost its disk becomes a member again", OPTIONS, async () => {
  await loseDisk(3);
  await type(`${VARIABLES}raft-kv put greeting 'still here'`);
  startNode(3, SERVER);
  await typeUntil("raft-kv doctor", /raft-kv member replace 3 3=/u);
  assert.match(await type(VARIABLES + block("member replace")), /member 3 votes/u);
  await assertServes(3);
  await typeUntil(block("member list"), /5 voters, all up/u);
});

test("A side node brings back deleted keys, and later writes stay", OPTIONS, async () => {
  const page = pageOf("docs/backup.md");
  const job = machines.start(1, `${VARIABLES}exec ${page.block("--journal").replace("10s", "1s")}`);
  await typeUntil("ls backups", /\.journal/u);
  const written = await type(`${VARIABLES}raft-kv put users/ana old; raft-kv put users/bob old`);
  const [, revision = ""] = /(\d+)\n$/u.exec(written) ?? [];
  await type(`${VARIABLES}raft-kv del users/ --prefix; raft-kv put users/bob new`);
  await typeUntil(page.block("--revision").replace("18203", revision), /^before\.backup: /u);
  const command = page.block("init side").replace("env -i", "exec env -i");
  const side = machines.start(1, `${VARIABLES}export RAFT_KV_CONFIG=node.json\n${command}`);
  await typeUntil("curl -fs http://127.0.0.1:8099/readyz && echo up", /up\n$/u);
  await type(VARIABLES + page.block("raft-kv import"));
  assert.equal(await type(`${VARIABLES}raft-kv list users/`), "users/ana\told\nusers/bob\tnew\n");
  assert.ok(side.kill("SIGKILL") && job.kill("SIGTERM"));
  await once(job, "exit");
});

test("a backup restores keys and tokens after all disks are lost", OPTIONS, async () => {
  await Promise.all([...nodes.keys()].map(loseDisk));
  assert.match(await type(block("raft-kv verify")), /\d keys/u);
  for (const id of FIRST) {
    copyTo(id, "newest.backup");
    startNode(id, block("--restore"));
  }
  // Only the journal has this key.
  await typeUntil("raft-kv get users/bob", /^new\n$/u);
  await assertServes(2);
});

test("In a restored cluster, the commands of doctor replace a lost disk", OPTIONS, async () => {
  await typeUntil(block("member list"), /1 may fail/u);
  await loseDisk(3);
  startNode(3, SERVER);
  await typeUntil("raft-kv doctor", /raft-kv join/u);
  const printed = await type(`${VARIABLES}raft-kv doctor || true`);
  assert.doesNotMatch(printed, /absent-founders|belongs to cluster/u);
  const [start = "", replace = ""] = printed.match(/(?<=`)raft-kv [^`]+/gu) ?? [];
  await stopNode(3);
  startNode(3, start);
  assert.match(await type(VARIABLES + replace), /member 3 votes/u);
  await assertServes(3);
});

test("The commands of docs/troubleshooting.md work with TLS and tokens", OPTIONS, async () => {
  const variables = pageOf("docs/troubleshooting.md").block("CURL_CA_BUNDLE");
  const page = readFileSync(join(ROOT, "docs/troubleshooting.md"), "utf8");
  const commands = new Set(page.match(/(?<=First: `)raft-kv [^`]+|(?<=`)(?:curl|etcdctl) [^`]+/gu));
  assert.ok(commands.size >= 14);
  // A restored cluster has no history yet that etcdctl could compact.
  await type(`${variables}raft-kv put later x; raft-kv put later y`);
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

/** Stands in for systemd: runs the unit's command with the unit's environment. */
function systemctl(): string {
  const unit = readFileSync(join(ROOT, "docs/deploy/raft-kv.service"), "utf8");
  const variables = unit.replaceAll("\\\n", " ").match(/(?<=^Environment=).*$/gmu) ?? [];
  const [, file] = /^EnvironmentFile=-(.*)$/mu.exec(unit) ?? [];
  const [, command] = /^ExecStart=(.*)$/mu.exec(unit) ?? [];
  return `systemctl() { cd /; exec env ${variables.join(" ")} $(cat ${file}) ${command}; }\n`;
}

test("nodes that move to the systemd unit keep their data, and need no home", OPTIONS, async () => {
  const { username } = userInfo();
  const typed = block("useradd")
    .replace(/^useradd .*$/mu, "mkdir -p /var/lib/ /etc/systemd/system")
    .replaceAll(/(?<=-[oR] )raft-kv/gu, username)
    .replace("$(npm root --global)/raft-kv", ROOT)
    .replace("systemctl", "rm -r secrets node.json; systemctl");
  for (const id of [2, 3]) {
    await stopNode(id);
    const script = `ID=${id}\n${systemctl()}${typed}`;
    machines.start(id, script.replaceAll(/\/(?:etc|var)\//gu, `${machines.folder(id)}$&`));
    await typeUntil(`raft-kv get greeting --endpoint https://10.0.0.${id}:8001`, /^still here\n$/u);
  }
  await typeUntil(block("member list"), /3 voters, all up/u);
  assert.deepEqual(untyped(), [], "every block of the page was typed");
});
