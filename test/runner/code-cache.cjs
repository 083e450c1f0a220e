/**
 * Lets the processes that tests start share V8's compiled code for the files of the command.
 * The command itself caches only the server (server/node/code-cache/), but the tests also run
 * hundreds of client commands. test/run.mjs preloads this file.
 *
 * V8 compares only the length of a source with its cache. So the cache lasts for one run of the
 * tests, and the name of an entry has the file's inode and time.
 */
const { existsSync, readFileSync, renameSync, statSync, writeFileSync } = require("node:fs");
const Module = require("node:module");
const { basename, dirname, join } = require("node:path");
const { Script } = require("node:vm");

const DIRECTORY = process.env.TEST_CODE_CACHE;
const COMMAND = join(__dirname, "..", "..", "dist", "bin");

function load(module, path) {
  const { ino, mtimeMs } = statSync(path);
  // Loaded only here, because most other processes do without it.
  const { cachedDataVersionTag } = require("node:v8");
  const entry = join(DIRECTORY, [basename(path), ino, mtimeMs, cachedDataVersionTag()].join("-"));
  const cachedData = existsSync(entry) ? readFileSync(entry) : undefined;
  const script = new Script(Module.wrap(readFileSync(path, "utf8")), {
    filename: path,
    cachedData,
  });
  script.runInThisContext()(module.exports, Module.createRequire(path), module, path, COMMAND);
  if (cachedData !== undefined) return;
  // Another process must not read half of an entry.
  writeFileSync(`${entry}.${process.pid}`, script.createCachedData());
  renameSync(`${entry}.${process.pid}`, entry);
}

const loadPlainly = require.extensions[".js"];
require.extensions[".cjs"] = (module, path) => {
  const isPart = dirname(path) === COMMAND && basename(path) !== "raft-kv.cjs";
  (isPart ? load : loadPlainly)(module, path);
};
