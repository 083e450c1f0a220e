/** Reads a checkout for the plan of a release, and carries the plan out whole or not at all. */
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findProgram } from "../../loadtest/processes/program.ts";
import { FEATURE_LEVEL_MAX } from "../../server/kv/index.ts";
import { type Checkout, FOLDER, type Plan } from "./release-plan.ts";

/** A `write.sh` whose node cannot start would wait for ever. */
const COMMAND_LIMIT_MS = 600_000;

function git(root: string, ...args: readonly string[]): string {
  return execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim();
}

export function checkoutAt(root: string): Checkout {
  return {
    files: git(root, "ls-files").split("\n"),
    isClean: git(root, "status", "--porcelain", "--untracked-files=all") === "",
    level: FEATURE_LEVEL_MAX,
    read: (path) => readFileSync(join(root, path), "utf8"),
    commitOf: (name) => {
      const args = ["rev-parse", "--quiet", "--verify", "--short=8", `${name}^{commit}`];
      return spawnSync("git", args, { cwd: root, encoding: "utf8" }).stdout.trim() || undefined;
    },
    hasProgram: (name) => findProgram(name) !== undefined,
  };
}

/** The checkout was clean when the plan was made, so after a failure git can restore it. */
export function carryOut(root: string, plan: Plan, announce: (command: string) => void): void {
  const { removed, renamed, texts, commands } = plan;
  try {
    for (const path of removed) rmSync(join(root, path));
    if (renamed !== undefined) renameSync(join(root, renamed.from), join(root, renamed.to));
    for (const [path, text] of Object.entries(texts)) writeFileSync(join(root, path), text);
    for (const command of commands) {
      announce(command.join(" "));
      run(root, command);
    }
  } catch (error) {
    git(root, "checkout", "--quiet", "HEAD", "--", FOLDER, ...Object.keys(texts));
    git(root, "clean", "--quiet", "--force", "-d", "--", FOLDER);
    throw error;
  }
}

export function run(root: string, [program, ...args]: Plan["commands"][number]): void {
  const { status, signal, error } = spawnSync(program, args, {
    cwd: root,
    stdio: ["ignore", "ignore", "inherit"],
    timeout: COMMAND_LIMIT_MS,
  });
  if (status === 0) return;
  const cause = error?.message ?? signal ?? `code ${status}`;
  throw new Error(`\`${[program, ...args].join(" ")}\` failed with ${cause}`);
}
