/**
 * Runs seeds with the sources that contain this file, until one reports a violation:
 *
 *   node --import tsx test/meta/planted/seeds.ts '{"finder":{"kind":"swarm"},"from":1,"count":9}'
 *
 * Prints one line of JSON: the seed with the first line of its report, or that there was no
 * violation.
 */
import type { FaultKind } from "../../virtual/simulation/faults/faults.ts";

export type SeedFinder =
  | { readonly kind: "simulation"; readonly faults?: readonly FaultKind[] }
  | { readonly kind: "swarm" }
  | { readonly kind: "traces" };

export interface SeedRange {
  readonly finder: SeedFinder;
  readonly from: number;
  readonly count: number;
}

export type SeedVerdict =
  | { readonly kind: "clean"; readonly seeds: number }
  | { readonly kind: "violation"; readonly seed: number; readonly message: string };

type Judge = (seed: number) => Promise<string | undefined>;

async function judgeOf(finder: SeedFinder): Promise<Judge> {
  if (finder.kind === "simulation") {
    const { simulate } = await import("../../virtual/simulation/simulation.ts");
    return async (seed) => (await simulate({ seed, faults: finder.faults })).violation?.message;
  }
  if (finder.kind === "traces") {
    const { judgeSwarm } = await import("../../judges/trace/swarm-traces.ts");
    // A violation that only the swarm's own checks found does not count for this finder.
    return async (seed) => judgeSwarm(seed).broken;
  }
  const { runSeed } = await import("../../../raft/testing/swarm.ts");
  return async (seed) => {
    try {
      runSeed(seed, false);
      return undefined;
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
  };
}

async function search({ finder, from, count }: SeedRange): Promise<SeedVerdict> {
  const violationOf = await judgeOf(finder);
  for (let seed = from; seed < from + count; seed += 1) {
    const message = await violationOf(seed);
    if (message === undefined) continue;
    return { kind: "violation", seed, message: message.split("\n")[0] ?? "" };
  }
  return { kind: "clean", seeds: count };
}

const range: SeedRange = JSON.parse(process.argv[2] ?? "");
process.stdout.write(`${JSON.stringify(await search(range))}\n`);
