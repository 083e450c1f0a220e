/**
 * Runs the quick start, whose first steps README.md repeats, as a new user would: every command in
 * order on a new cluster must give the output that the page shows. Only the ports differ, and the
 * first command is checked but not run.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/cluster-process.ts";
import { newcomer, START, skip } from "../support/newcomer.ts";
import { snippetsOf } from "../support/snippets.ts";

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
  assert.deepEqual(snippetsOf("README.md"), QUICK_START.slice(0, 2));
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

/** Creates a project with the package installed, and writes the program into it. */
function asProgram(text: string, directory: string): string {
  const packages = join(directory, "node_modules");
  mkdirSync(packages);
  symlinkSync(ROOT, join(packages, "raft-kv"));
  const path = join(directory, "example.mjs");
  writeFileSync(path, text);
  return path;
}
