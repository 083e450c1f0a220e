/**
 * Lints planted files with biome.json. A wrong pattern there, or an override that replaces the
 * options of another one, would switch a rule off without any message.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const BIOME = join(ROOT, "node_modules", "@biomejs", "biome", "bin", "biome");

/** A star stands for the name of the planted file. */
const RAFT = ["raft/*.ts"];
const SERVING = ["storage/log/*.ts", "server/api/http/*.ts", "clients/*.ts", "ui/dashboard/*.ts"];
const DEV = "server/node/dev/*.ts";
const LOADTEST = "loadtest/*.ts";
const TESTS = ["test/*.ts", "raft/*.test.ts", "raft/testing/*.ts", "server/kv/testing/a/*.ts"];
const TIMELESS = [...RAFT, ...SERVING];
const PRODUCTION = [...TIMELESS, DEV, LOADTEST];
const ALL = [...PRODUCTION, ...TESTS];

const calls = (count: number): string => "a();\n".repeat(count);
const functionOf = (lines: number): string => `export function f() {\n${calls(lines - 2)}}`;
const explained = "/**\n * Why.\n */\n// Why.\na(); // Why.\n\n";

const RAFT_GLOBALS = "Buffer Date Promise crypto fetch globalThis performance process require";

/** Each code is planted in all places, and the rule must refuse it in exactly those of its row. */
const PLANTED: readonly (readonly [rule: string, code: string, places: readonly string[]])[] = [
  ...[...RAFT_GLOBALS.split(" "), "console", "queueMicrotask"].map(
    (name) => ["noRestrictedGlobals", `a(${name});`, RAFT] as const,
  ),
  ["noRestrictedGlobals", "export type A = Promise<void>;", RAFT],
  ["noRestrictedGlobals", "setTimeout(a, 1);", TIMELESS],
  ["noRestrictedGlobals", "setInterval(a, 1);", TIMELESS],
  ["noRestrictedGlobals", "setImmediate(a);", TIMELESS],
  ["noRestrictedGlobals", "socket.setTimeout(entry.process);", []],
  ["noRestrictedImports", 'import { setTimeout as a } from "node:timers/promises";', TIMELESS],
  ["noRestrictedImports", 'import { setInterval } from "node:timers";', TIMELESS],
  ["noJsRestrictedProperties", "Date.now();", SERVING],
  ["noJsRestrictedProperties", "performance.now();", SERVING],
  ["noJsRestrictedProperties", "process.hrtime.bigint();", SERVING],
  ["noJsRestrictedProperties", "Math.random();", [...RAFT, ...TESTS]],
  ["noConsole", "console.log(1);", [...TIMELESS, DEV]],
  ["noExplicitAny", "const a: any = 1;", ALL],
  ["noExplicitAny", "a(b as any);", ALL],
  ["noExplicitAny", "f<any>();", ALL],
  ["useImportExtensions", 'import "./0";', PRODUCTION],
  ["noExcessiveLinesPerFunction", functionOf(70), []],
  ["noExcessiveLinesPerFunction", functionOf(71), PRODUCTION],
  ["noExcessiveLinesPerFile", `a();\n${explained.repeat(499)}`, []],
  ["noExcessiveLinesPerFile", calls(501), PRODUCTION],
  ["noExcessiveLinesPerFile", calls(800), PRODUCTION],
  ["noExcessiveLinesPerFile", calls(801), ALL],
];

test("each rule of biome.json refuses its code in its folders, and only there", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-lint-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  copyFileSync(join(ROOT, "biome.json"), join(directory, "biome.json"));
  for (const [at, [, code]] of PLANTED.entries()) {
    for (const place of ALL) {
      const file = join(directory, place.replace("*", `${at}`));
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, code);
    }
  }
  const args = [BIOME, "lint", "--reporter=github", "--max-diagnostics=none"];
  const { stdout } = spawnSync(process.execPath, args, { cwd: directory, encoding: "utf8" });
  const errors = stdout.split("\n").filter((line) => line.startsWith("::error "));
  for (const [at, [rule, code, places]] of PLANTED.entries()) {
    const ofRule = errors.filter((line) => line.includes(`/${rule},`)).join("\n");
    const refusing = ALL.filter((place) => ofRule.includes(`/${place.replace("*", `${at}`)},`));
    assert.deepEqual(new Set(refusing), new Set(places), `${rule}: ${code.slice(0, 80)}`);
  }
});
