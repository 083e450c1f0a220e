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
