/** The messages between the soak and its workers: a seed, and its result. */

import type { ViolationKind } from "../checks/violation.ts";
import type { SimulationRun } from "../simulation.ts";

export interface SoakJob {
  readonly seed: number;
  readonly durationMs: number;
  readonly nodes: number | undefined;
}

interface FoundViolation {
  readonly kind: ViolationKind;
  readonly message: string;
  /** Where the program failed, if an error of its own was found. */
  readonly stack: string | undefined;
}

export interface SoakResult {
  readonly seed: number;
  readonly hash: string;
  readonly virtualMs: number;
  readonly cpuMs: number;
  readonly events: number;
  readonly judged: number;
  readonly counts: readonly (readonly [kind: string, times: number])[];
  readonly violation: FoundViolation | undefined;
}

export function resultOf(run: SimulationRun, cpuMs: number): SoakResult {
  const { seed, hash, virtualMs, events, judged, tally, violation } = run;
  const figures = { seed, hash, virtualMs, cpuMs, events, judged, counts: tally.counts };
  if (violation === undefined) return { ...figures, violation };
  const { kind, message, cause } = violation;
  const stack = kind === "crash" && cause instanceof Error ? cause.stack : undefined;
  return { ...figures, violation: { kind, message, stack } };
}
