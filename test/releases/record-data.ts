/**
 * Writes every kind of data (every-kind.ts) with the build of a release, and saves it in each form
 * that the release has: a data directory with the files of the disk engine, a backup with a
 * journal, and an export. `reported.json` gets the hashes and the contents that the running node
 * reported.
 *
 *     npx tsx test/releases/record-data.ts FOLDER BUILD...
 *
 * BUILD is raft-kv.cjs of the release. Each further build takes over the node and raises its level,
 * and the journal goes on. The keys below `old/` are in the snapshot, the engine's file and the
 * backup. The others are in the log and the journal.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { gzipSync } from "node:zlib";
import * as z from "zod";
import { freePorts } from "../../loadtest/processes/free-ports.ts";
import { ServiceProcess } from "../../loadtest/processes/service-process.ts";
import { PATIENCE_MS, until } from "../real/support/cluster-process.ts";
import { KINDS, type Writer } from "./every-kind.ts";
import { withRedis } from "./protocols.ts";
import {
  LEVEL_WITHOUT_EXPORTED_COLLECTIONS,
  type Moment,
  momentSchema,
  plainContents,
  type Reported,
  repliesTo,
} from "./reported.ts";
import { STORED } from "./stored-node.ts";

const [folder, ...builds] = process.argv.slice(2).map((path) => resolve(path));
assert(folder !== undefined && builds[0] !== undefined, "give a folder and at least one build");
const last = builds.at(-1) ?? builds[0];
const home = mkdtempSync(join(tmpdir(), "raft-kv-record-"));
process.chdir(home);
const [client, peer, redis = "", etcd] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
const env = { ...process.env, RAFT_KV_ENDPOINTS: client };

/** The numbers of entries between two snapshots. */
const OFTEN = 10;
const NEVER = 1_000_000;

const statusSchema = z.object({
  revision: z.int(),
  snapshotIndex: z.int(),
  hash: z.object({ index: z.int(), version: z.int(), value: z.string() }),
});

function command(build: string, line: string): string {
  return execFileSync(process.execPath, [build, ...line.split(" ")], { env, encoding: "utf8" });
}

function eventually(what: string, holds: () => Promise<boolean>): Promise<unknown> {
  return until({ what, limitMs: PATIENCE_MS }, async () => (await holds()) || undefined);
}

const sessions: string[] = [];

const http: Writer["http"] = async (line, body, { headers = {}, status } = {}) => {
  const [method = "", target = ""] = line.split(" ");
  const url = target.startsWith("/v3/") ? `http://${etcd}${target}` : `http://${client}${target}`;
  const bytes = body === undefined ? null : Buffer.from(body);
  const response = await fetch(url, { method, headers, body: bytes });
  const text = await response.text();
  assert(status === undefined ? response.ok : response.status === status, `${line}: ${text}`);
  const json = text === "" ? {} : JSON.parse(text);
  if (target === "/v1/sessions" && method === "POST") sessions.push(json.id);
  return json;
};

async function status(): Promise<z.output<typeof statusSchema>> {
  return statusSchema.parse(await http("GET /v1/status"));
}

/** The first build of 0.1.0 has no command for backups, and its data stays at level 0. */
function hasBackups(build: string): boolean {
  return command(build, "--help").includes("backup");
}

function levelOf(build: string): number {
  if (!hasBackups(build)) return 0;
  return momentSchema.parse(JSON.parse(command(build, "backup level.backup -o json"))).featureLevel;
}

async function start(build: string, snapshotEvery: number): Promise<ServiceProcess> {
  const help = command(build, "server --help");
  const known = [`--redis-listen ${redis}`, `--etcd-listen ${etcd}`, "--engine disk"].filter(
    (flag) => help.includes(`${flag.split(" ")[0]} `),
  );
  const line = [
    `server --id 1 --cluster 1=${STORED.peerAddress}/${client} --peer-listen ${peer} --data node1`,
    `--token ${STORED.token} --segment-bytes 64KiB --snapshot-every-entries ${snapshotEvery}`,
    "--log-tail-entries 1",
    ...known,
  ];
  const node = new ServiceProcess({ name: "node", script: build, args: line.join(" ").split(" ") });
  await eventually("the node is ready", async () => {
    assert(node.isRunning, node.lastWords());
    return (await fetch(`http://${client}/readyz`).catch(() => undefined))?.ok === true;
  });
  return node;
}

async function stop(node: ServiceProcess, signal: NodeJS.Signals): Promise<void> {
  node.signal(signal);
  await node.ended;
}

/** The commands that read the collections written so far. */
const reads: string[] = [];

async function writeEveryKind(build: string, level: number, at: string): Promise<void> {
  const writer: Writer = {
    http,
    etcd: (path, request) => http(`POST /v3/${path}`, JSON.stringify(request)),
    redis: (...lines) =>
      withRedis(redis, async (ask) => {
        for (const line of lines) assert.doesNotMatch(await ask(line), /^-/u, line);
      }),
    command: (line) => void command(build, line),
  };
  for (const kind of KINDS.filter(({ since }) => since <= level)) {
    await kind.write(writer, at);
    reads.push(...(kind.reads?.(at) ?? []));
  }
}

/** Writes a key, and returns the state right after that entry. */
function mark(featureLevel: number): Promise<Moment> {
  return until({ what: "no other entry comes between", limitMs: PATIENCE_MS }, async () => {
    const before = await status();
    await http("PUT /v1/kv/mark", `level ${featureLevel}`);
    const { revision, hash } = await status();
    const { index, ...rest } = hash;
    return index === before.hash.index + 1
      ? { index, revision, featureLevel, hash: rest }
      : undefined;
  });
}

const backups = (): readonly string[] =>
  readdirSync("backups").filter((name) => name.endsWith(".backup"));

/** Makes a backup, and keeps a journal until the moment that `write` returns. */
async function journaled(build: string, write: () => Promise<Moment>): Promise<Moment> {
  mkdirSync("backups", { recursive: true });
  const earlier = backups();
  // The cluster remembers the host and the place of a backup, which must not name this machine.
  const line = "backup --to /proc/self/cwd/backups --every 6h --journal 1s";
  writeFileSync("host.cjs", 'require("node:os").hostname = () => "host";');
  const args = ["--require", "./host.cjs", build, ...line.split(" ")];
  const job = spawn(process.execPath, args, { env, stdio: "inherit" });
  process.once("exit", () => job.kill());
  await eventually("a backup is made", async () => backups().length > earlier.length);
  const moment = await write();
  const [first] = [...earlier, ...backups()];
  const rewind = `rewind backups/${first} rewound.backup --revision ${moment.revision} -o json`;
  await eventually("the journal has the moment", async () => {
    return spawnSync(process.execPath, [build, ...rewind.split(" ")]).status === 0;
  });
  const rewound = momentSchema.parse(JSON.parse(command(build, "verify rewound.backup -o json")));
  assert.deepEqual(rewound, moment, "the release itself rewinds to the state of its node");
  job.kill();
  await once(job, "exit");
  // With a later backup, `rewind` would not need the journal before it.
  for (const name of backups()) if (name !== first) rmSync(join("backups", name));
  return moment;
}

function pack(name: string): void {
  const left = ["lock*", "*-lock", "*reserve-*", "peer-secret", "image"];
  const options = ["--owner=0", "--group=0", ...left.map((pattern) => `--exclude=${pattern}`)];
  execFileSync("tar", ["-czf", `${folder}/${name}.tar.gz`, ...options, name]);
}

let node = await start(builds[0], OFTEN);
await writeEveryKind(builds[0], levelOf(builds[0]), "old");
const written = await status();
await eventually("a snapshot has the old keys", async () => {
  await http("PUT /v1/kv/filler", "x".repeat(20_000));
  await http("DELETE /v1/kv/filler");
  return (await status()).snapshotIndex >= written.hash.index;
});

const moments: Moment[] = [];
for (const build of builds) {
  await stop(node, "SIGTERM");
  node = await start(build, NEVER);
  const write = async (): Promise<Moment> => {
    if (build !== builds[0]) command(build, "upgrade finish");
    const level = levelOf(build);
    await writeEveryKind(build, level, `new${level}`);
    // Without sessions, the first build's hash is the one that later builds compute.
    if (!hasBackups(last)) for (const id of sessions) await http(`DELETE /v1/sessions/${id}`);
    return await mark(level);
  };
  moments.push(hasBackups(build) ? await journaled(build, write) : await write());
}

const databases = reads.some((read) => !read.startsWith("0 ")) ? [0, 3] : [0];
const plain = await plainContents(`http://${client}`, databases);
const collections = reads.length === 0 ? {} : await repliesTo(`http://${client}`, redis, reads);
const reported: Reported = { moments, contents: { ...plain, collections } };
mkdirSync(folder, { recursive: true });
writeFileSync(join(folder, "reported.json"), `${JSON.stringify(reported, undefined, 2)}\n`);
if (hasBackups(last)) {
  const isLimited = moments.at(-1)?.featureLevel === LEVEL_WITHOUT_EXPORTED_COLLECTIONS;
  const lines = command(last, isLimited ? "export --strings-only" : "export");
  writeFileSync(join(folder, "export.ndjson.gz"), gzipSync(lines));
  pack("backups");
}
await stop(node, "SIGKILL");
pack("node1");
rmSync(home, { recursive: true });
