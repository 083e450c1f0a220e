/**
 * Runs the quick start, whose first steps README.md repeats, as a new user would: every command in
 * order on a new cluster must give the output that the page shows. Only the ports differ, and the
 * first command is checked but not run. The program of README.md is also compiled and run.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/cluster-process.ts";
import { newcomer, START, skip } from "../support/newcomer.ts";
import { pageOf, snippetsOf } from "../support/snippets.ts";

/**
 * Replaces the values that differ between runs: durations, times and process ids. Writes before all
 * members have met have no time.
 */
function shape(answer: string): string {
  return answer
    .replaceAll(/\d+\.\d+ s\b/gu, "# s")
    .replaceAll(/,"time":\d{13}/gu, "")
    .replaceAll(/pid \d+/gu, "pid #")
    .replaceAll(JOB_ID, "#");
}

const JOB_ID = /\d{13}-\d+(?:\.\d+)?/gu;

const QUICK_START = snippetsOf("docs/index.md");

test("README.md repeats the first steps of the quick start", () => {
  assert.deepEqual(snippetsOf("README.md").slice(0, 2), QUICK_START.slice(0, 2));
});

test("The program of README.md compiles, and prints what the page shows", async (context) => {
  const [program, ...others] = snippetsOf("README.md").slice(2);
  assert.ok(program?.language === "ts" && others.length === 0);
  const [, runner = "", file = ""] = pageOf("README.md").inline("npx ").split(" ");
  const { cluster, directory, moved, type } = await newcomer(context);
  const path = asProgram(moved(program.text), directory, file);
  const tool = (name: string): string => join(ROOT, "node_modules", ".bin", name);
  assert.equal(await type(tool(runner), path), program.answer);
  // The compiler would keep the nodes from their work on a busy machine.
  cluster.kill("SIGINT");
  await once(cluster, "close");
  const options = "--ignoreConfig --noEmit --strict --module nodenext --types node".split(" ");
  assert.equal(await type(tool("tsc"), ...options, path), "\n");
});

test("whoever types docs/index.md line by line gets the answers that it prints", {
  skip,
}, async (context) => {
  const [start, write, watch, inBrowser, ...others] = QUICK_START;
  assert.equal(start?.text, `${START}\n`);
  // quick-start.e2e.test.ts runs the two watches, which never end.
  assert.match(`${watch?.text}${inBrowser?.text}`, /^curl -N .*\nnew EventSource.*\n$/u);
  assert.ok(write !== undefined);
  const { cluster, directory, moved, type } = await newcomer(context);
  const typed: string[] = [];
  for (const { language, text, answer } of [write, ...others]) {
    let printed = "";
    if (language === "sh") {
      for (const line of moved(text).trimEnd().split("\n")) {
        // The reader types the receipt that the cluster has printed.
        const id = printed.match(JOB_ID)?.at(-1) ?? "";
        printed += await type("sh", "-c", line.replace(JOB_ID, id));
      }
    } else {
      assert.equal(language, "ts");
      printed = await type(process.execPath, asProgram(moved(text), directory));
    }
    assert.equal(shape(printed), shape(moved(answer ?? "")), text);
    typed.push(language);
    // The page has its reader repeat the write for the watch.
    if (text === write.text) await type("sh", "-c", moved(text));
  }
  assert.deepEqual([...new Set(typed)], ["sh", "ts"]);
  cluster.kill("SIGINT");
  assert.deepEqual(await once(cluster, "close"), [0, null]);
});

/** Creates a project with the packages of the checkout, and writes the program into it. */
function asProgram(text: string, directory: string, name = "example.mjs"): string {
  const packages = join(directory, "node_modules");
  mkdirSync(packages);
  symlinkSync(ROOT, join(packages, "raft-kv"));
  symlinkSync(join(ROOT, "node_modules", "zod"), join(packages, "zod"));
  writeFileSync(join(directory, "package.json"), JSON.stringify({ type: "module" }));
  const path = join(directory, name);
  writeFileSync(path, text);
  return path;
}
