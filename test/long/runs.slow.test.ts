import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { mock, test } from "node:test";
import { NAMES, startRun } from "./runs.ts";

const { scripts } = JSON.parse(
  readFileSync(new URL("../../package.json", import.meta.url), "utf8"),
);

test("the most common long runs have a script of their own", () => {
  const named = NAMES.filter((name) => name in scripts);
  assert.deepEqual(named, ["chaos", "soak", "lab", "planted"]);
  for (const name of named) assert.equal(scripts[name], `${scripts.long} ${name}`);
});

test("each long run says its options without a run", async (t) => {
  const printed = mock.method(console, "log", () => {});
  t.after(() => mock.restoreAll());
  for (const name of NAMES) {
    assert.equal(await startRun([name, "--help"]), 0);
    const help = String(printed.mock.calls.at(-1)?.arguments);
    assert.ok(help.startsWith(`npm run long -- ${name} [options]\n`), help);
    assert.match(help, /\n {2}--\w/u);
  }
});

test("without a name they are listed, and a mistyped one is told the right one", async (t) => {
  const printed = mock.method(console, "log", () => {});
  const complained = mock.method(console, "error", () => {});
  t.after(() => mock.restoreAll());
  assert.equal(await startRun([]), 0);
  const list = String(printed.mock.calls[0]?.arguments);
  for (const name of NAMES) assert.match(list, new RegExp(`^ {2}${name} +\\w`, "mu"));
  assert.equal(await startRun(["sook"]), 2);
  assert.match(
    String(complained.mock.calls[0]?.arguments),
    /^unknown run sook; did you mean soak/u,
  );
});
