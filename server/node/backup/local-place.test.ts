import assert from "node:assert/strict";
import fs from "node:fs";
import { open } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { LocalPlace } from "./local-place.ts";

/** Publishes a backup as if on `platform`, and returns what was flushed. */
async function flushesOn(context: TestContext, platform: string): Promise<readonly string[]> {
  const directory = fs.mkdtempSync(join(tmpdir(), "raft-kv-place-"));
  const flushed: string[] = [];
  const flush = (fd: number) => flushed.push(fs.fstatSync(fd).isFile() ? "file" : "directory");
  const handle = await open(directory);
  await handle.close();
  context.mock.method(Object.getPrototypeOf(handle), "sync", function (this: { fd: number }) {
    flush(this.fd);
  });
  context.mock.method(fs, "fsyncSync", flush);
  syncBuiltinESMExports();
  const actual = process.platform;
  Object.defineProperty(process, "platform", { value: platform });
  context.after(() => {
    Object.defineProperty(process, "platform", { value: actual });
    context.mock.restoreAll();
    syncBuiltinESMExports();
    fs.rmSync(directory, { recursive: true });
  });
  const sink = await new LocalPlace(directory).create("today.backup");
  await sink.publish();
  assert.deepEqual(fs.readdirSync(directory), ["today.backup"]);
  return flushed;
}

test("a backup is flushed, and then its directory", async (context) => {
  assert.deepEqual(await flushesOn(context, "linux"), ["file", "directory"]);
});

test("no directory is flushed on Windows, which refuses that", async (context) => {
  assert.deepEqual(await flushesOn(context, "win32"), ["file"]);
});

function temporaryFolder(context: TestContext): string {
  const directory = fs.mkdtempSync(join(tmpdir(), "raft-kv-place-"));
  context.after(() => fs.rmSync(directory, { recursive: true }));
  return directory;
}

test("Only its owner may read a backup, or the folder that was made for it", async (context) => {
  const place = new LocalPlace(join(temporaryFolder(context), "new", "backups"));
  await (await place.create("today.backup")).publish();
  const modes = ["", "today.backup"].map((name) => fs.statSync(place.addressOf(name)).mode & 0o777);
  assert.deepEqual(modes, [0o700, 0o600]);
});

test("A backup removes what killed ones have left, and nothing else", async (context) => {
  const place = new LocalPlace(temporaryFolder(context));
  const left = ["raft-kv-a.backup.0badc0de.partial", "today.backup.0badc0de.partial"];
  const others = ["film.0badc0de.partial", "raft-kv-a.backup", "today.backup.previous"];
  const running = "raft-kv-b.backup.0badc0de.partial";
  for (const name of [...left, ...others, running]) {
    const changedS = Date.now() / 1_000 - (name === running ? 60 : 3_600);
    fs.writeFileSync(place.addressOf(name), "");
    fs.utimesSync(place.addressOf(name), changedS, changedS);
  }
  await (await place.create("today.backup")).abandon();
  assert.deepEqual(new Set(await place.list()), new Set([...others, running]));
});
