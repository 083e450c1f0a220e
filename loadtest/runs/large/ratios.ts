/** Measures two pieces of work by turns, and prints the ratios of their times. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ROOT } from "../../comparison/bench.ts";
import { spreadOf, spreadText } from "../../comparison/figures.ts";
import { cpuMicrosOf } from "../../processes/cpu-time.ts";
import { outputOf } from "../../processes/program.ts";
import type { System } from "../../systems/systems.ts";

export const LIBRARIES = join(ROOT, "test", "real", "libraries");
const QUIET_MS = 40;
const PROGRAM_SECONDS_MAX = 600;

/** `cpuMs` is that of the busiest process: the leader, or the primary. */
interface Cost {
  readonly ms: number;
  readonly cpuMs: number;
}

export type Measure = () => Promise<Cost>;

export async function using(starting: Promise<System>, use: (system: System) => Promise<void>) {
  const system = await starting;
  try {
    await use(system);
  } finally {
    system.end();
  }
}

export function printHeading(title: string, first: string, second: string): void {
  console.log("");
  printLine(title, `${first} ms`, `${second} ms`, "times the time", "times the CPU");
}

function printLine(name: string, ...cells: readonly string[]): void {
  const padded = cells.map((cell, at) => cell.padStart(at < 2 ? 12 : 25));
  console.log(name.padEnd(28) + padded.join(""));
}

export async function compare(
  name: string,
  first: Measure,
  second: Measure,
  rounds: number,
  warmUps = [first, second],
): Promise<void> {
  for (const warmUp of warmUps) await warmUp();
  const costs: (readonly [Cost, Cost])[] = [];
  while (costs.length < rounds) costs.push([await first(), await second()]);
  const medianMs = (side: 0 | 1): string =>
    spreadOf(costs.map((pair) => pair[side].ms))?.median.toFixed(0) ?? "-";
  const ratio = (of: keyof Cost): string => {
    const spread = spreadOf(costs.map(([a, b]) => (b[of] > 0 ? a[of] / b[of] : undefined)));
    return spread === undefined ? "-" : spreadText(spread);
  };
  printLine(name, medianMs(0), medianMs(1), ratio("ms"), ratio("cpuMs"));
}

/** Begins when the system is idle: followers, and the removal of deleted elements, lag behind. */
export async function costOf(system: System, work: () => Promise<unknown>): Promise<Cost> {
  const cpuMs = (): readonly number[] =>
    system.pids().map((pid) => (cpuMicrosOf([pid]) ?? 0) / 1_000);
  let before: readonly number[] = [];
  do {
    before = cpuMs();
    await sleep(QUIET_MS);
  } while (cpuMs().some((ms, at) => ms !== before[at]));
  const startedMs = performance.now();
  await work();
  const ms = performance.now() - startedMs;
  return { ms, cpuMs: Math.max(...cpuMs().map((after, at) => after - (before[at] ?? 0))) };
}

/** Runs a program for Node.js that prints its own time, so that its start does not count. */
export async function costOfProgram(
  system: System,
  directory: string,
  args: readonly string[],
): Promise<Cost> {
  let output = "";
  const { cpuMs } = await costOf(system, async () => {
    output = await outputOf({ file: process.execPath, args, directory }, PROGRAM_SECONDS_MAX);
  });
  const ms = /^(\d+) ms$/mu.exec(output)?.[1];
  if (ms === undefined) throw new Error(`${args[0]} has printed no time:\n${output}`);
  return { ms: Number(ms), cpuMs };
}
