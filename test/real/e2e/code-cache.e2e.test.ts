/** Tests the cache of compiled code with the built command. */
import assert from "node:assert/strict";
import { isAscii } from "node:buffer";
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { serverScript } from "../support/cluster-process.ts";

const root = mkdtempSync(join(tmpdir(), "raft-kv-code-cache-"));
after(() => rmSync(root, { recursive: true }));

/** Starts a server that ends for want of a data directory, and returns its use of the cache. */
async function start(home: string, shell = 'exec "$@"'): Promise<unknown> {
  const flags = ["--id", "1", "--data", "/dev/null/data", "--log-level", "debug"];
  const command = [process.execPath, serverScript(), "server", ...flags, "--log-format", "json"];
  const env = { ...process.env, XDG_CACHE_HOME: join(root, home) };
  const running = promisify(execFile)("sh", ["-c", shell, "sh", ...command], { env });
  const { stdout } = await running.catch((error: { readonly stdout: string }) => error);
  assert.match(stdout, /cannot start/u);
  const loaded = stdout.split("\n").find((line) => line.includes("loaded the program"));
  assert.ok(loaded !== undefined, stdout);
  return JSON.parse(loaded).cache;
}

const entriesIn = (home: string): string[] => readdirSync(join(root, home, "raft-kv"));

test("servers that start together leave one entry, which V8 accepts at the next start", async () => {
  const outcomes = await Promise.all([start("shared"), start("shared")]);
  assert.ok(outcomes.includes("written") && !outcomes.includes("unavailable"), outcomes.join());
  assert.equal(entriesIn("shared").length, 1);
  assert.equal(await start("shared"), "used");
  assert.equal(await start("shared", 'NODE_OPTIONS=--stack-trace-limit=20 "$@"'), "written");
  assert.equal(entriesIn("shared").length, 2, "other flags of V8 get their own entry");
});

test("a server starts if there is no room for its entry, and leaves no part of it", async () => {
  assert.equal(await start("full", 'ulimit -f 100; exec "$@"'), "unavailable");
  assert.deepEqual(entriesIn("full"), []);
});

test("the command's files are ASCII, so V8 keeps them in one byte per character", () => {
  const folder = dirname(serverScript());
  const files = readdirSync(folder).filter((name) => name.endsWith(".cjs"));
  assert.ok(files.includes("server-process.cjs"));
  for (const name of files) assert.ok(isAscii(readFileSync(join(folder, name))), name);
});
