/** The files with secrets that `raft-kv init` and a node create. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { loadPeerSecrets } from "../replica/peer/security/peer-secret.ts";
import { runInit } from "./init.ts";

const NAMES = ["peer-secret", "admin-token"];

function newDirectory(context: TestContext): string {
  const home = fs.mkdtempSync(join(tmpdir(), "raft-kv-secrets-"));
  context.after(() => fs.rmSync(home, { recursive: true }));
  return join(home, "etc", "secrets");
}

/** Returns a list that gets the inode of each file that is flushed. */
function watchFlushes(context: TestContext): readonly number[] {
  const inodes: number[] = [];
  context.mock.method(fs, "fsyncSync", (file: number) => void inodes.push(fs.fstatSync(file).ino));
  syncBuiltinESMExports();
  context.after(() => {
    context.mock.restoreAll();
    syncBuiltinESMExports();
  });
  return inodes;
}

function assertKept(directory: string, name: string, flushed: readonly number[]): void {
  const { mode, ino } = fs.statSync(join(directory, name));
  assert.ok(flushed.includes(ino), `${name} was not flushed`);
  if (process.platform === "win32") return;
  for (const folder of [".", "..", "../.."].map((up) => join(directory, up))) {
    assert.ok(flushed.includes(fs.statSync(folder).ino), `${folder} was not flushed`);
  }
  assert.equal(mode & 0o777, 0o600, name);
  assert.equal(fs.statSync(directory).mode & 0o777, 0o700);
}

function initialized(directory: string): readonly string[] {
  assert.equal(
    runInit([directory], () => {}),
    0,
  );
  return NAMES.map((name) => fs.readFileSync(join(directory, name), "utf8"));
}

test("The secrets of `init` are flushed, and only their owner can read them", (context) => {
  const directory = newDirectory(context);
  const flushed = watchFlushes(context);
  initialized(directory);
  for (const name of NAMES) assertKept(directory, name, flushed);
});

test("`init` keeps existing secrets, and makes other ones for another cluster", (context) => {
  const directory = newDirectory(context);
  const secrets = initialized(directory);
  assert.deepEqual(initialized(directory), secrets);
  assert.equal(new Set([...secrets, ...initialized(newDirectory(context))]).size, 4);
  const settings = { peerSecretFile: join(directory, "peer-secret"), makesPeerSecret: false };
  assert.deepEqual(loadPeerSecrets(settings), [secrets[0]?.trim()]);
});

test("The peer secret that a node makes is flushed, and only its owner can read it", (context) => {
  const directory = newDirectory(context);
  const flushed = watchFlushes(context);
  loadPeerSecrets({ peerSecretFile: join(directory, "peer-secret"), makesPeerSecret: true });
  assertKept(directory, "peer-secret", flushed);
});

test("A peer secret is refused if either line is short, or if it cannot be read", (context) => {
  const directory = newDirectory(context);
  const [secret] = initialized(directory);
  const peerSecretFile = join(directory, "peer-secret");
  fs.writeFileSync(peerSecretFile, `${secret}guessable\n`);
  assert.throws(() => loadPeerSecrets({ peerSecretFile, makesPeerSecret: false }), /shorter/u);
  const unreadable = { peerSecretFile: directory, makesPeerSecret: false };
  assert.throws(() => loadPeerSecrets(unreadable), { code: "EISDIR" });
});
