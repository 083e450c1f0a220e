/**
 * The types for planted bugs. A planted bug is a known bug of another implementation, as the
 * smallest edit of these sources that causes the same fault, with the finders that must detect it.
 *
 * The edits are among the tests, so production code has no switches for them. An edit names a text
 * that occurs exactly once in its file. If the text no longer exists, a test fails, and the edit
 * must be rewritten, not removed.
 */
import type { FaultKind } from "../../virtual/simulation/faults/faults.ts";

export interface Edit {
  readonly file: string;
  /** A text that occurs exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

/** Runs whole replicas, one seed at a time (test/virtual/simulation). */
export interface SimulationFinder {
  readonly kind: "simulation";
  /** Replaces the faults that each seed would choose, for combinations that are too rare. */
  readonly faults?: readonly FaultKind[];
}

/** Runs only the core, with membership changes and transfers (raft/testing/swarm.ts). */
export interface SwarmFinder {
  readonly kind: "swarm";
}

/** Runs the core in the same way, but only checks its traces (test/judges/trace). */
export interface TracesFinder {
  readonly kind: "traces";
}

/** A deterministic test file of the normal suite. */
export interface TestFinder {
  readonly kind: "test";
  readonly file: string;
}

export type Finder = SimulationFinder | SwarmFinder | TracesFinder | TestFinder;

export interface FindableBug {
  /** The number in the list. A line of the list with several bugs has several entries here. */
  readonly number: number;
  readonly title: string;
  readonly edits: readonly [Edit, ...Edit[]];
  /** The finders, which run in this order until one finds the bug; the simulator runs last. */
  readonly finders: readonly [Finder, ...Finder[]];
}

/** A bug that cannot exist in this design. */
export interface ImpossibleBug {
  readonly number: number;
  readonly title: string;
  readonly reason: string;
}

export type PlantedBug = FindableBug | ImpossibleBug;

export const SWARM: SwarmFinder = { kind: "swarm" };
export const TRACES: TracesFinder = { kind: "traces" };

export function simulation(...faults: readonly FaultKind[]): SimulationFinder {
  return faults.length === 0 ? { kind: "simulation" } : { kind: "simulation", faults };
}

export function testFile(file: string): TestFinder {
  return { kind: "test", file };
}
