/** Tests that the engine on disk is joined to the lock, the write reserve and the process. */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  FileSystemError,
  LockLostError,
  NodeFileSystem,
  WriteReserve,
} from "../../storage/index.ts";
import { LmdbFiles } from "../kv/1-store/engines/lmdb.ts";
import { SystemClock } from "../platform/clock.ts";
import { createLoggerOn } from "../platform/logger.ts";
import { takeDataDirectory } from "./data-directory.ts";
import { chooseStore, withStore } from "./kept-state.ts";

const MONITOR = "uncaughtExceptionMonitor";

async function nodeIn(context: TestContext) {
  const data = mkdtempSync(join(tmpdir(), "raft-kv-kept-"));
  const clock = new SystemClock();
  const log = createLoggerOn(
    { write: () => {} },
    { level: "info", format: "json", nodeId: 1 },
    { isTerminal: false, hasColour: false },
  );
  const failures: Error[] = [];
  const fail = (error: Error) => void failures.push(error);
  const settings = { id: 1, data, members: [], overriddenData: [], hasRestoreFlag: false };
  const lock = await takeDataDirectory(settings, { log, clock, fail });
  context.after(async () => {
    await lock.release();
    rmSync(data, { recursive: true, force: true });
  });
  const fileSystem = new NodeFileSystem();
  const writeReserve = new WriteReserve({ fileSystem, directory: data, clock });
  const storage = { fileSystem, directory: data, clusterId: "c", nodeId: 1, writeReserve };
  const node = { config: { engine: "disk", data }, storage, log, fail, lock: lock.check };
  return { node, data, clock, failures };
}

function enginesOf(context: TestContext, node: Parameters<typeof chooseStore>[0]) {
  const engines = chooseStore(node).engines ?? assert.fail("the store has no engines");
  context.after(() => new Promise<void>((done) => engines.close(done)));
  return engines;
}

test("A node that has lost its lock fails, and its engine opens no file", async (context) => {
  const { node, data, clock, failures } = await nodeIn(context);
  const engines = enginesOf(context, node);
  rmSync(data, { recursive: true });
  // A lock that was renewed a moment ago is not checked.
  const laterMs = clock.now() + 3_600_000;
  context.mock.method(clock, "now", () => laterMs);
  assert.throws(() => engines.open(), LockLostError);
  assert.ok(failures[0] instanceof LockLostError);
  assert.equal(existsSync(data), false);
});

test("The write reserve gives way to an engine that finds no space", async (context) => {
  const { node, data } = await nodeIn(context);
  const full = new FileSystemError("open", data, "ENOSPC");
  const opening = context.mock.method(LmdbFiles.prototype, "open");
  opening.mock.mockImplementationOnce(() => assert.fail(full));
  const freeing = context.mock.method(node.storage.writeReserve, "free", () => true);
  enginesOf(context, node).open();
  assert.deepEqual([freeing.mock.callCount(), opening.mock.callCount()], [1, 2]);
  assert.equal(statSync(join(data, "engine")).mode & 0o777, 0o700);
});

test("An error that ends the process removes the file of the engine", async (context) => {
  const { node, data } = await nodeIn(context);
  const others = process.listeners(MONITOR);
  enginesOf(context, node).open();
  const file = join(data, "engine", "1");
  assert.ok(existsSync(file));
  for (const listener of process.listeners(MONITOR).filter((each) => !others.includes(each))) {
    listener(new Error("an invariant is broken"), "uncaughtException");
  }
  assert.equal(existsSync(file), false);
});

test("A store that was lent is closed, also after a failure", async (context) => {
  const { node } = await nodeIn(context);
  const others = process.listeners(MONITOR);
  const lending = withStore(node, () => Promise.reject(new Error("the backup is damaged")));
  await assert.rejects(lending, /the backup is damaged/u);
  assert.deepEqual(process.listeners(MONITOR), others);
});
