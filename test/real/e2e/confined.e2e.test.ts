/**
 * The command in unusual surroundings: as process 1, frozen beside a successor, and without
 * WebAssembly.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { crc32 } from "node:zlib";
import { Redis } from "ioredis";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { createNode } from "../../../server/node/embed/node/create-node.ts";
import { PATIENCE_MS, serverScript, until } from "../support/cluster-process.ts";

const home = mkdtempSync(join(tmpdir(), "raft-kv-confined-"));
after(() => rmSync(home, { recursive: true, force: true }));

function works(program: string, ...words: readonly string[]): boolean {
  return spawnSync(program, words).status === 0;
}

/** `launcher` ends with Node.js and its flags. */
function start(context: TestContext, launcher: readonly string[], words: readonly string[]) {
  const [program = "", ...flags] = launcher;
  const child = spawn(program, [...flags, serverScript(), ...words]);
  const ended = once(child, "close").then(([code]) => code);
  context.after(() => child.kill("SIGKILL") && ended);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (bytes) => {
      output += bytes;
    });
  }
  const says = (what: string) =>
    until({ what, limitMs: PATIENCE_MS }, async () => output.includes(what) || undefined);
  return { child, ended, says, output: () => output };
}

async function singleNode() {
  const [peer, client, redis] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const data = mkdtempSync(join(home, "data-"));
  const ports = ["--cluster", `1=${peer}/${client}`, "--redis-listen", `${redis}`];
  const words = ["server", "--id", "1", "--data", data, ...ports];
  return { words, data, peer: `${peer}`, redis: `${redis}`, url: `http://${client}` };
}

const UNSHARE = ["--pid", "--fork", "--mount-proc", "--kill-child"];

test("process 1 ends at SIGTERM while it waits, and stops gracefully once it serves", {
  skip: !works("unshare", ...UNSHARE, "true") && "needs the right to make namespaces",
}, async (context) => {
  const stoppedAt = async (text: string, words: readonly string[]): Promise<unknown> => {
    const { child, says } = start(context, ["unshare", ...UNSHARE, process.execPath], words);
    await says(text);
    const inner = Number(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8"));
    assert.ok(inner > 1);
    process.kill(inner, "SIGTERM");
    const patience = { what: "the process ends", limitMs: PATIENCE_MS };
    return await until(patience, async () => child.exitCode ?? undefined);
  };
  const { words, data, peer } = await singleNode();
  execFileSync(process.execPath, [serverScript(), "init", join(home, "secrets")]);
  const secret = ["--peer-secret-file", join(home, "secrets", "peer-secret")];
  const found = ["found", "--nodes", "3", "--discover", peer, ...secret];
  assert.equal(await stoppedAt("waiting", found), 143);
  assert.equal(await stoppedAt('"serving"', words), 0);
  mkdirSync(join(data, "lock"));
  assert.equal(await stoppedAt("lock-awaited", words), 143);
  const source = await singleNode();
  await start(context, [process.execPath], source.words).says('"serving"');
  const backups = ["--to", join(home, "backups"), "--every", "1h", "--endpoint", source.url];
  assert.equal(await stoppedAt("at revision", ["backup", ...backups]), 143);
});

const CONTAINER = ["--net", ...UNSHARE, "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];

test("a frozen node keeps its directory from a container, and yields it to another machine", {
  skip: !works("unshare", ...CONTAINER, "true") && "needs ip, and the right to make namespaces",
}, async (context) => {
  const { words, data, url } = await singleNode();
  const statusOf = (init: RequestInit = {}): Promise<number | "no answer"> =>
    fetch(`${url}/v1/kv/a`, init).then(
      ({ status }) => status,
      () => "no answer",
    );
  const put = { method: "PUT", body: "x" };
  // Without flock, the node keeps a socket file, which this test can hide.
  const first = start(context, ["env", "PATH=/nowhere", process.execPath], words);
  const patience = { what: "a write succeeds", limitMs: PATIENCE_MS };
  await until(patience, async () => (await statusOf(put)) === 200 || undefined);
  first.child.kill("SIGSTOP");
  const refused = { what: "the second node gives up", limitMs: PATIENCE_MS };
  const second = start(context, ["unshare", ...CONTAINER, process.execPath], words);
  await second.says("lock-awaited");
  assert.equal(await until(refused, async () => second.child.exitCode ?? undefined), 1);
  await second.ended;
  assert.match(second.output(), /is in use by process/u);
  first.child.kill("SIGCONT");
  await until(patience, async () => (await statusOf(put)) === 200 || undefined);

  first.child.kill("SIGSTOP");
  // To another machine, a socket file says as little as a missing one.
  for (const name of readdirSync(data)) if (name.endsWith(".sock")) rmSync(join(data, name));
  const answers = Promise.all([statusOf(put), statusOf()]);
  const third = start(context, ["unshare", ...CONTAINER, process.execPath], words);
  await third.says("lock-awaited");
  await third.says('"serving"');
  third.child.kill("SIGKILL");
  await third.ended;
  const contents = () =>
    readdirSync(data, { withFileTypes: true }).map((entry) => [
      entry.name,
      entry.isFile() && crc32(readFileSync(join(data, entry.name))),
    ]);
  const before = contents();
  first.child.kill("SIGCONT");
  assert.deepEqual(await answers, ["no answer", "no answer"]);
  assert.equal(await first.ended, 1);
  assert.match(first.output(), /the lock of .* is lost/u);
  assert.deepEqual(contents(), before);
});

test("an embedded node that has lost its directory answers nothing, and can be closed", async (t) => {
  const { data, peer, url } = await singleNode();
  const failures: Error[] = [];
  const log = { info: () => {}, warn: () => {}, error: () => {} };
  const onFailure = (error: Error): void => void failures.push(error);
  const cluster = `1=${peer}/${new URL(url).host}`;
  const node = createNode({ id: 1, cluster, data, log, onFailure });
  t.after(() => node.close());
  await node.ready();
  const ask = async (init: RequestInit = {}): Promise<number> =>
    (await node.fetch(new Request("http://localhost/v1/kv/a", init))).status;
  assert.equal(await ask({ method: "PUT", body: "x" }), 200);
  // The machine wakes from an hour's sleep, during which another one has taken the directory.
  const { now } = Date;
  t.mock.method(Date, "now", () => now() + 3_600_000);
  writeFileSync(join(data, "lock-owner"), "the successor");
  const answers = Promise.all([ask(), ask({ method: "PUT", body: "y" })]);
  await until({ what: "the node fails", limitMs: PATIENCE_MS }, async () => failures[0]);
  assert.match(String(failures[0]), /the lock of .* is lost/u);
  await node.close();
  for (const status of await answers) assert.ok(status >= 500, `${status}`);
  assert.equal(readFileSync(join(data, "lock-owner"), "utf8"), "the successor");
  assert.ok(existsSync(join(data, "lock")));
});

test("an embedded node whose lock was removed fails once, and can be created again", async (t) => {
  const { data, peer, url } = await singleNode();
  const failures: Error[] = [];
  const log = { info: () => {}, warn: () => {}, error: () => {} };
  const onFailure = (error: Error): void => void failures.push(error);
  const options = { id: 1, cluster: `1=${peer}/${new URL(url).host}`, data, log, onFailure };
  const node = createNode(options);
  t.after(() => node.close());
  await node.kv.put("a", "kept");
  rmSync(join(data, "lock"), { recursive: true });
  await until({ what: "the node fails", limitMs: PATIENCE_MS }, async () => failures[0]);
  await node.close();
  const again = createNode(options);
  t.after(() => again.close());
  assert.equal((await again.kv.get("a"))?.value, "kept");
  assert.equal(failures.length, 1);
});

test("without WebAssembly, a node names the cause, and prints no stack", async (context) => {
  const node = start(context, [process.execPath, "--jitless"], (await singleNode()).words);
  assert.equal(await node.ended, 1);
  assert.match(node.output(), /^raft-kv needs WebAssembly.*--jitless$/mu);
  assert.doesNotMatch(node.output(), /^ +at /mu);
});

test("a script says so if Lua gets no memory", async (context) => {
  const { words, redis } = await singleNode();
  // Whether `ulimit -v` has this effect depends on the version of Node.js.
  const refusal = `WebAssembly.Instance = new Proxy(WebAssembly.Instance, { construct(Real, given) {
    if (!given[1].wasi_snapshot_preview1) return new Real(...given);
    throw new RangeError("WebAssembly.Instance(): Out of memory: Cannot allocate Wasm memory");
  } });`;
  const preload = join(home, "refusal.cjs");
  writeFileSync(preload, refusal);
  await start(context, [process.execPath, "--require", preload], words).says('"serving"');
  const client = new Redis(redis);
  try {
    await assert.rejects(client.eval("return 1", 0), /too little address space/u);
    assert.equal(await client.set("a", "1"), "OK");
  } finally {
    client.disconnect();
  }
});

for (const engine of ["memory", "disk"]) {
  test(`only probes and stale reads pass while the check of the lock hangs: ${engine}`, {
    skip: process.platform !== "linux" && "needs a named pipe",
  }, async (context) => {
    const { words, data, url } = await singleNode();
    const flags = ["--engine", engine, "--lease-drift-bound", "0.1"];
    // The signal moves the wall clock, as a suspension does, so that the lock must be checked.
    const suspension = `data:text/javascript,process.on("SIGURG", () => {
      const { now } = Date; Date.now = () => now() + 60_000; console.log("suspended"); })`;
    const nfs = `data:text/javascript,import fs from "node:fs"; const { statfsSync } = fs;
      fs.statfsSync = (path) => ({ ...statfsSync(path), type: 0x6969 })`;
    const launcher = [process.execPath, "--import", suspension, "--import", nfs];
    const node = start(context, launcher, [...words, ...flags]);
    const statusOf = async (path: string, init: RequestInit = {}): Promise<number> =>
      (await fetch(`${url}${path}`, { ...init, signal: AbortSignal.timeout(PATIENCE_MS) })).status;
    const put = (key: string) => statusOf(`/v1/kv/${key}`, { method: "PUT", body: "x" });
    const patience = { what: "a write succeeds", limitMs: PATIENCE_MS };
    await node.says('"serving"');
    await until(patience, async () => (await put("a")) === 200 || undefined);
    // A read of a named pipe hangs like that of a file whose server does not answer.
    const owner = join(data, "lock-owner");
    renameSync(owner, `${owner}.kept`);
    execFileSync("mkfifo", [owner]);
    const pipe = openSync(owner, "r+");
    node.child.kill("SIGURG");
    await node.says("suspended");
    const answered: number[] = [];
    const held = [statusOf("/v1/kv/a"), put("b")].map(async (call) => answered.push(await call));
    const unready = { ...patience, what: "the node is not ready" };
    await until(unready, async () => (await statusOf("/readyz")) === 503 || undefined);
    assert.equal(await statusOf("/livez"), 200);
    assert.equal(await statusOf("/v1/kv/a?consistency=stale"), 200);
    assert.equal(await statusOf("/v1/kv/b?consistency=stale"), 404);
    assert.deepEqual(answered, []);
    renameSync(`${owner}.kept`, owner);
    closeSync(pipe);
    await Promise.all(held);
    assert.deepEqual(answered, [200, 200]);
  });
}

const HARDENED = 'mount -t tmpfs -o nosymfollow none /dev/shm && exec "$@"';

test("the disk engine starts where /dev/shm follows no links", {
  skip: !works("unshare", "--mount", "sh", "-c", HARDENED, "sh", "true") && "needs to mount",
}, async (context) => {
  const { words } = await singleNode();
  const launcher = ["unshare", "--mount", "sh", "-c", HARDENED, "sh", process.execPath];
  await start(context, launcher, [...words, "--engine", "disk"]).says('"serving"');
});
