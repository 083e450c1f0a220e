/** Carries out plans in a small git repository. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { carryOut, checkoutAt } from "./release-checkout.ts";
import type { Plan } from "./release-plan.ts";
import { scratchFolder } from "./stored-node.ts";

const REMOVED = "test/releases/old/declarations";
const PLAN: Plan = {
  removed: [REMOVED],
  renamed: { from: "test/releases/candidate", to: "test/releases/new" },
  texts: { version: "new" },
  commands: [["cp", "version", "test/releases/new/data"]],
  left: [],
};

function repository(context: TestContext): string {
  const root = scratchFolder(context);
  for (const path of ["version", REMOVED, "test/releases/candidate/data"]) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), "old");
  }
  const settings = ["user.name=a", "user.email=a@example.com", "commit.gpgsign=false"];
  for (const line of ["init --quiet", "add .", "commit --quiet --message first"]) {
    const args = [...settings.flatMap((each) => ["-c", each]), ...line.split(" ")];
    execFileSync("git", args, { cwd: root });
  }
  return root;
}

test("The commands of a plan see its edits", (context) => {
  const root = repository(context);
  carryOut(root, PLAN, () => {});
  assert.equal(checkoutAt(root).read("test/releases/new/data"), "new");
  assert.equal(existsSync(join(root, REMOVED)), false);
});

test("A command that fails leaves the checkout as it was", (context) => {
  const root = repository(context);
  const failing: Plan = { ...PLAN, commands: [...PLAN.commands, ["false"]] };
  assert.throws(() => carryOut(root, failing, () => {}), /`false` failed with code 1/u);
  assert.equal(checkoutAt(root).isClean, true);
  assert.equal(existsSync(join(root, "test/releases/new")), false);
});

test("An untracked file makes a checkout unclean, since a failure would delete it", (context) => {
  const root = repository(context);
  writeFileSync(join(root, "test/releases/notes"), "");
  assert.equal(checkoutAt(root).isClean, false);
});

test("A commit has eight digits, and a missing tag has none", (context) => {
  const { commitOf } = checkoutAt(repository(context));
  assert.match(commitOf("HEAD") ?? "", /^[\da-f]{8}$/u);
  assert.equal(commitOf("v1.0.0"), undefined);
});
