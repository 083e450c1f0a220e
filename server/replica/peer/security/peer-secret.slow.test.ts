import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import fs, { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { loadPeerSecrets, PeerSecretError } from "./peer-secret.ts";

const ONE = "0123456789abcdef01234567";
const OTHER = "76543210fedcba9876543210";

function inDirectory(use: (directory: string) => void): void {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-secret-"));
  try {
    use(directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

test("the first node on a machine makes the secret, for its owner alone; all others read it", () => {
  inDirectory((directory) => {
    const settings = { peerSecretFile: join(directory, "data/peer-secret"), makesPeerSecret: true };
    const secrets = loadPeerSecrets(settings);
    assert.equal(secrets.length, 1);
    assert.ok((secrets[0]?.length ?? 0) >= 43);
    assert.deepEqual(loadPeerSecrets(settings), secrets);
    assert.deepEqual(loadPeerSecrets({ ...settings, makesPeerSecret: false }), secrets);
    assert.equal(statSync(settings.peerSecretFile).mode & 0o777, 0o600);
    assert.deepEqual(readdirSync(join(directory, "data")), ["peer-secret"]);
  });
});

test("a new secret is on the disk before it has its name: no power cut leaves an empty file", (t) => {
  inDirectory((directory) => {
    const flush = t.mock.method(fs, "fsyncSync");
    loadPeerSecrets({ peerSecretFile: join(directory, "peer-secret"), makesPeerSecret: true });
    assert.equal(flush.mock.callCount(), 1);
  });
});

test("where the file may not be made, the way out is named", (t) => {
  inDirectory((directory) => {
    const refuse = () => {
      throw Object.assign(new Error("EACCES: permission denied"), { code: "EACCES", errno: -13 });
    };
    t.mock.method(fs, "fsyncSync", refuse);
    const settings = { peerSecretFile: join(directory, "peer-secret"), makesPeerSecret: true };
    assert.throws(
      () => loadPeerSecrets(settings),
      (error) => error instanceof PeerSecretError && /--peer-secret-file/u.test(error.message),
    );
  });
});

test("nodes that start at the same moment come to one secret", async () => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-secret-"));
  const module = fileURLToPath(new URL("peer-secret.ts", import.meta.url));
  const settings = { peerSecretFile: join(directory, "peer-secret"), makesPeerSecret: true };
  const code =
    `import { loadPeerSecrets } from ${JSON.stringify(module)};` +
    `process.stdout.write(loadPeerSecrets(${JSON.stringify(settings)}).join());`;
  const args = ["--import", "tsx", "--input-type=module", "--eval", code];
  try {
    const runs = [1, 2, 3].map(() => promisify(execFile)(process.execPath, args));
    const told = (await Promise.all(runs)).map(({ stdout }) => stdout);
    assert.equal(new Set(told).size, 1, told.join(" "));
    assert.deepEqual([...loadPeerSecrets(settings)], [told[0]]);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("a file that is missing, empty or guessable is refused with what to type", () => {
  inDirectory((directory) => {
    const settings = { peerSecretFile: join(directory, "secret"), makesPeerSecret: false };
    const refused = (pattern: RegExp) =>
      assert.throws(
        () => loadPeerSecrets(settings),
        (error) => error instanceof PeerSecretError && pattern.test(error.message),
      );
    refused(/there is no peer secret at .*umask 077; head -c 32/u);
    for (const [content, pattern] of [
      ["", /has 0 lines/u],
      [`${ONE}\n${OTHER}\n${ONE}x\n`, /has 3 lines/u],
      ["hunter2\n", /shorter than 24 characters/u],
    ] as const) {
      writeFileSync(settings.peerSecretFile, content);
      refused(pattern);
    }
  });
});

test("two secrets are taken while one is replaced", () => {
  inDirectory((directory) => {
    const settings = { peerSecretFile: join(directory, "secret"), makesPeerSecret: false };
    writeFileSync(settings.peerSecretFile, `${ONE}\r\n\n  ${OTHER}\n`);
    assert.deepEqual(loadPeerSecrets(settings), [ONE, OTHER]);
  });
});
