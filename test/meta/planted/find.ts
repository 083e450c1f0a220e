/**
 * Runs a finder on one copy of the sources, in a separate process. A finder that hangs or dies
 * without a report has not found the bug, because a report must say what is wrong.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { bundleOne } from "../../runner/bundle.mjs";
import { V8_FLAGS } from "../../runner/v8-flags.mjs";
import type { Finder } from "./planted-bug.ts";
import type { SeedFinder, SeedRange, SeedVerdict } from "./seeds.ts";

/** The maximum number of seeds for a finder. */
const SEEDS_MAX = 1000;
const FINDER_MS_MAX = 900_000;

/** Without --test, there is only one process to kill. */
const FLAGS = ["--test-reporter=tap", ...V8_FLAGS];
const FAILED = /^ *not ok \d+ - (.*)\n/mu;

const running = new Set<ChildProcess>();

/** Ends all finders, because their results are no longer needed. */
export function stopFinders(): void {
  for (const child of running) child.kill("SIGKILL");
}

export type Verdict =
  | {
      readonly kind: "found";
      readonly by: string;
      /** The seed that found the bug; undefined if a test of the normal suite found it. */
      readonly seed: number | undefined;
      readonly message: string;
    }
  /** The finder completed its run without finding anything. */
  | { readonly kind: "clean"; readonly by: string; readonly message: string }
  /** The finder hung or died, or its output proves nothing. */
  | { readonly kind: "silent"; readonly by: string; readonly message: string };

/**
 * Returns the finder's result for the copy at `root`. Seeded finders run `count` seeds from `from`
 * on.
 */
export async function ask(
  finder: Finder,
  root: string,
  from = 1,
  count = SEEDS_MAX,
): Promise<Verdict> {
  if (finder.kind === "test") return askTests(finder.file, root);
  return askSeeds(finder, { finder, from, count }, root);
}

function nameOf(finder: Finder): string {
  switch (finder.kind) {
    case "test":
      return finder.file;
    case "swarm":
      return "core swarm";
    case "traces":
      return "traces";
    case "simulation":
      return finder.faults === undefined
        ? "simulation"
        : `simulation (${finder.faults.join(", ")})`;
  }
}

async function askSeeds(finder: SeedFinder, range: SeedRange, root: string): Promise<Verdict> {
  const by = nameOf(finder);
  const run = await runFile(root, "test/meta/planted/seeds.ts", [JSON.stringify(range)]);
  const verdict = verdictIn(run.output);
  if (verdict === undefined) return { kind: "silent", by, message: endOf(run) };
  if (verdict.kind === "clean") {
    return { kind: "clean", by, message: `${verdict.seeds} seeds are clean` };
  }
  return { kind: "found", by, seed: verdict.seed, message: verdict.message };
}

function verdictIn(output: string): SeedVerdict | undefined {
  const line = output.split("\n").find((text) => text.startsWith('{"kind":'));
  return line === undefined ? undefined : JSON.parse(line);
}

async function askTests(file: string, root: string): Promise<Verdict> {
  const run = await runFile(root, file, [], FAILED);
  // The innermost test that failed is reported first.
  const failed = FAILED.exec(run.output)?.[1];
  if (failed !== undefined) return { kind: "found", by: file, seed: undefined, message: failed };
  if (run.exitCode === 0) return { kind: "clean", by: file, message: "all tests pass" };
  return { kind: "silent", by: file, message: endOf(run) };
}

interface Run {
  readonly exitCode: number | undefined;
  readonly output: string;
  readonly errors: string;
}

function endOf({ exitCode, errors }: Run): string {
  if (exitCode === undefined) return `no end after ${FINDER_MS_MAX / 1000} s`;
  const lines = errors.trim().split("\n");
  const reason = lines.find((line) => /error/iu.test(line)) ?? lines.at(-1) ?? "";
  return `ended with ${exitCode} and no report: ${reason.trim()}`;
}

/** Bundles the file first, because loading the modules takes longer than finding most bugs. */
async function runFile(
  root: string,
  file: string,
  args: readonly string[],
  enough?: RegExp,
): Promise<Run> {
  const bundled = join(root, `${randomUUID()}.mjs`);
  await bundleOne(join(root, file), bundled);
  try {
    return await runNode(root, [bundled, ...args], enough);
  } finally {
    rmSync(bundled);
  }
}

/** Ends the process once its output has `enough`: after a failure, later tests may hang. */
function runNode(root: string, args: readonly string[], enough?: RegExp): Promise<Run> {
  const { NODE_TEST_CONTEXT: _ours, ...env } = process.env;
  const child = spawn(process.execPath, [...FLAGS, ...args], {
    cwd: root,
    env: { ...env, FULL_SIZE: "1" },
    stdio: ["ignore", "pipe", "pipe"],
  });
  running.add(child);
  const output = textOf(child.stdout);
  const errors = textOf(child.stderr);
  child.stdout.on("data", () => {
    if (enough?.test(output()) === true) child.kill("SIGKILL");
  });
  return new Promise((resolve, reject) => {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      child.kill("SIGKILL");
    }, FINDER_MS_MAX);
    child.once("error", reject);
    child.once("close", (code) => {
      clearTimeout(timer);
      running.delete(child);
      const exitCode = isLate ? undefined : (code ?? -1);
      resolve({ exitCode, output: output(), errors: errors() });
    });
  });
}

/** Collects a stream. The returned function gives the text so far. */
function textOf(stream: ChildProcess["stdout"]): () => string {
  const chunks: Buffer[] = [];
  stream?.on("data", (chunk: Buffer) => chunks.push(chunk));
  return () => Buffer.concat(chunks).toString("utf8");
}
