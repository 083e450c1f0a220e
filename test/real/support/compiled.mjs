/**
 * The compiled command for the end-to-end tests. It is built again if a source is newer, so that no
 * test runs old code. test/run.mjs calls this first, so that there are never two builds at the same
 * time.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const SERVER = join(ROOT, "dist", "bin", "raft-kv.cjs");
const BUILD = join(ROOT, "scripts", "build.mjs");
const COMPILED = ["raft", "storage", "server", "clients", "ui"];

let isFresh = false;

export function serverScript() {
  // A stage repeats a long run with the last release, to print its times beside ours.
  if (process.env.LONG_RUN_BUILD) return process.env.LONG_RUN_BUILD;
  // The result is stored, because the check takes 20 ms and some tests start a hundred processes.
  isFresh ||= wasBuiltLast();
  if (!isFresh) execFileSync(process.execPath, [BUILD], { stdio: "inherit" });
  isFresh = true;
  return SERVER;
}

export function isThisBuild(script) {
  return script === SERVER;
}

function wasBuiltLast() {
  const sources = COMPILED.map((folder) => newestMs(join(ROOT, folder)));
  return existsSync(SERVER) && newestMs(join(ROOT, "dist", "clients")) > Math.max(...sources);
}

function newestMs(directory) {
  const times = readdirSync(directory, { withFileTypes: true }).map((entry) => {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) return newestMs(path);
    return /(?<!\.test)\.(?:ts|js|css|html|wat)$/u.test(entry.name) ? statSync(path).mtimeMs : 0;
  });
  return Math.max(0, ...times);
}
