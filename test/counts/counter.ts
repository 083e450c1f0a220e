/**
 * Counts what a workload costs, because a clock cannot show a change of a few per cent. Calls of
 * production functions take seconds to count, and show repeated work. Instructions take minutes,
 * and include V8, Lua and the simulator, but no inlined calls.
 */
import { execFile } from "node:child_process";
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { build, type Plugin } from "esbuild";
import * as z from "zod";
import { BUNDLING, buildCommand, LUA } from "../../scripts/build-command.mjs";
import { isTestSupport } from "../meta/tidy/layout.ts";
import type { Workload } from "./workloads.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
export const BASELINE = join(ROOT, "test", "counts", "baseline.json");
const run = promisify(execFile);

export interface Called {
  readonly file: string;
  readonly name: string;
  /** For each unit of the workload. */
  readonly calls: number;
}

export function savedCalls(): Record<string, number> {
  return z.record(z.string(), z.number()).parse(JSON.parse(readFileSync(BASELINE, "utf8")));
}

export function totalOf(functions: readonly Called[]): number {
  return Math.round(functions.reduce((sum, { calls }) => sum + calls, 0));
}

/** Bundles a program of this folder as a release is bundled. */
export async function withBundle(
  name: "worker" | "probe",
  use: (bundle: string) => Promise<void>,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-counts-"));
  const outfile = join(directory, `${name}.cjs`);
  try {
    copyFileSync(join(ROOT, LUA), join(directory, "lua.wasm"));
    await build({ ...BUNDLING, entryPoints: [`test/counts/${name}.ts`], outfile });
    await use(outfile);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Builds the command with the comments that name its files, which a release lacks. */
export async function withReadableCommand(use: (script: string) => Promise<void>): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-counts-"));
  const home = join(directory, "dist", "bin");
  const readable: Plugin = {
    name: "readable",
    setup({ initialOptions }) {
      initialOptions.minifyWhitespace = false;
      initialOptions.lineLimit = 0;
    },
  };
  try {
    copyFileSync(join(ROOT, "package.json"), join(directory, "package.json"));
    await buildCommand(home, [readable]);
    await use(join(home, "raft-kv.cjs"));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Optimized code does not count its calls. */
export const UNOPTIMIZED = ["--max-optimized-bytecode-size=0", "--no-maglev"] as const;

export async function countCalls(
  worker: string,
  name: string,
  { rounds: [rounds], unitsPerRound }: Workload,
): Promise<readonly Called[]> {
  const args = [...UNOPTIMIZED, worker, name];
  const { stdout } = await run(process.execPath, [...args, `${rounds}`, `${rounds}`, "calls"], {
    maxBuffer: 2 ** 26,
  });
  return calledIn(worker, JSON.parse(stdout), rounds * unitsPerRound);
}

/** Finds the production functions in V8's coverage of a bundle, which names each of its files. */
export function calledIn(
  bundle: string,
  functions: readonly Profiler.FunctionCoverage[],
  units: number,
): readonly Called[] {
  const files = [...readFileSync(bundle, "utf8").matchAll(/^\/\/ (\S+\.[cm]?[jt]s)$/gmu)];
  return functions
    .filter(({ ranges: [range] }) => range?.count !== 0)
    .map(({ functionName, ranges: [range] }) => ({
      file: files.findLast(({ index }) => index <= (range?.startOffset ?? 0))?.[1] ?? "",
      name: functionName,
      calls: (range?.count ?? 0) / units,
    }))
    .filter(({ file }) => !isTestSupport(file));
}

/** Subtracts a run that only warms up. Needs valgrind. */
export async function countInstructions(
  worker: string,
  name: string,
  { rounds: [, rounds], unitsPerRound }: Workload,
): Promise<number> {
  const countWith = async (counted: number): Promise<number> => {
    const { stderr } = await run("valgrind", [
      "--tool=cachegrind",
      "--cache-sim=no",
      `--cachegrind-out-file=${worker}.%p`,
      process.execPath,
      "--predictable",
      "--single-threaded",
      "--max-semi-space-size=64",
      worker,
      name,
      `${rounds}`,
      `${counted}`,
    ]);
    const count = /I\s+refs:\s+([\d,]+)/u.exec(stderr)?.[1];
    if (count === undefined) throw new Error(`valgrind has printed no count:\n${stderr}`);
    return Number(count.replaceAll(",", ""));
  };
  const [all, warmUp] = await Promise.all([countWith(rounds), countWith(0)]);
  return Math.round((all - warmUp) / (rounds * unitsPerRound));
}
