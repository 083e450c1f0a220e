import assert from "node:assert/strict";
import fs from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { LocalPlace } from "./local-place.ts";

/** Publishes a backup as if on `platform`, and returns what was flushed. */
async function flushesOn(
  context: TestContext,
  platform: string,
  below = "",
): Promise<readonly string[]> {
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
  const sink = await new LocalPlace(join(directory, below)).create("today.backup");
  await sink.publish();
  assert.deepEqual(fs.readdirSync(join(directory, below)), ["today.backup"]);
  return flushed;
}

test("a backup is flushed, and then its directory", async (context) => {
  assert.deepEqual(await flushesOn(context, "linux"), ["file", "directory"]);
});

test("The parent of each folder that a backup creates is flushed, too", async (context) => {
  const flushed = await flushesOn(context, "linux", "new/backups");
  assert.deepEqual(flushed, ["directory", "directory", "file", "directory"]);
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

async function save(place: LocalPlace, text: string): Promise<string | undefined> {
  const sink = await place.create("today.backup");
  await sink.write(Buffer.from(text));
  return await sink.publish();
}

async function handlePrototype(place: LocalPlace): Promise<FileHandle> {
  const handle = await open(place.addressOf("other"), "w");
  await handle.close();
  return Object.getPrototypeOf(handle);
}

test("A backup is complete although the disk takes only parts of a write", async (context) => {
  const place = new LocalPlace(temporaryFolder(context));
  const prototype = await handlePrototype(place);
  context.mock.method(
    prototype,
    "write",
    async function (this: FileHandle, bytes: Buffer, at: number) {
      return { bytesWritten: fs.writeSync(this.fd, bytes, at, 1) };
    },
  );
  await save(place, "whole");
  assert.equal(fs.readFileSync(place.addressOf("today.backup"), "utf8"), "whole");
});

test("A backup whose flush fails replaces nothing", async (context) => {
  const place = new LocalPlace(temporaryFolder(context));
  await save(place, "old");
  context.mock.method(await handlePrototype(place), "sync", () => Promise.reject(new Error("EIO")));
  const sink = await place.create("today.backup");
  await assert.rejects(sink.publish(), /EIO/u);
  await sink.abandon();
  assert.equal(fs.readFileSync(place.addressOf("today.backup"), "utf8"), "old");
});

test("The previous backup is also kept on a file system without links", async (context) => {
  const place = new LocalPlace(temporaryFolder(context), { keepsPrevious: true });
  const { mock } = context.mock.method(fs.promises, "link", () =>
    Promise.reject(new Error("EPERM")),
  );
  syncBuiltinESMExports();
  context.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  for (const text of ["first", "second"]) await save(place, text);
  assert.equal(fs.readFileSync(`${await save(place, "third")}`, "utf8"), "second");
});

test("A place has the same address from any working directory, but not on any machine", () => {
  assert.equal(
    new LocalPlace("backups").address,
    `${hostname()}:${join(process.cwd(), "backups")}`,
  );
});
