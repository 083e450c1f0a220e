/**
 * The command in unusual surroundings: as process 1, frozen beside a successor, and without
 * WebAssembly.
 */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { crc32 } from "node:zlib";
import { Redis } from "ioredis";
import { PATIENCE_MS, serverScript, until } from "../support/cluster-process.ts";
import { singleNode, start } from "../support/lone-node.ts";

const home = mkdtempSync(join(tmpdir(), "raft-kv-confined-"));
after(() => rmSync(home, { recursive: true, force: true }));

function works(program: string, ...words: readonly string[]): boolean {
  return spawnSync(program, words).status === 0;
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
  const { words, data, peer } = await singleNode(home);
  execFileSync(process.execPath, [serverScript(), "init", join(home, "secrets")]);
  const secret = ["--peer-secret-file", join(home, "secrets", "peer-secret")];
  const found = ["found", "--nodes", "3", "--discover", peer, ...secret];
  assert.equal(await stoppedAt("waiting", found), 143);
  assert.equal(await stoppedAt('"serving"', words), 0);
  mkdirSync(join(data, "lock"));
  assert.equal(await stoppedAt("lock-awaited", words), 143);
  const source = await singleNode(home);
  await start(context, [process.execPath], source.words).says('"serving"');
  const backups = ["--to", join(home, "backups"), "--every", "1h", "--endpoint", source.url];
  assert.equal(await stoppedAt("at revision", ["backup", ...backups]), 143);
});

const CONTAINER = ["--net", ...UNSHARE, "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];

test("a frozen node keeps its directory from a container, and yields it to another machine", {
  skip: !works("unshare", ...CONTAINER, "true") && "needs ip, and the right to make namespaces",
}, async (context) => {
  const { words, data, url } = await singleNode(home);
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

test("without WebAssembly, a node names the cause, and prints no stack", async (context) => {
  const node = start(context, [process.execPath, "--jitless"], (await singleNode(home)).words);
  assert.equal(await node.ended, 1);
  assert.match(node.output(), /^raft-kv needs WebAssembly.*--jitless$/mu);
  assert.doesNotMatch(node.output(), /^ +at /mu);
});

test("a script says so if Lua gets no memory", async (context) => {
  const { words, redis } = await singleNode(home);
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

const HARDENED = 'mount -t tmpfs -o nosymfollow none /dev/shm && exec "$@"';

test("the disk engine starts where /dev/shm follows no links", {
  skip: !works("unshare", "--mount", "sh", "-c", HARDENED, "sh", "true") && "needs to mount",
}, async (context) => {
  const { words } = await singleNode(home);
  const launcher = ["unshare", "--mount", "sh", "-c", HARDENED, "sh", process.execPath];
  await start(context, launcher, [...words, "--engine", "disk"]).says('"serving"');
});
