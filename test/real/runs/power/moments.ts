/** Chooses the windows of a recording at which a cut is replayed. */
import type { SeededRandom } from "../../../../raft/random.ts";
import type { Window } from "./disk.ts";

/** Most windows belong to plain writes, so each phase has its own share of the cuts. */
const SHARES = {
  "first start": 0.2,
  writes: 0.45,
  "start after a kill": 0.1,
  "start after a cut": 0.15,
  backup: 0.05,
  stop: 0.05,
} as const;

export type Phase = keyof typeof SHARES;

export interface PhaseStart {
  readonly phase: Phase;
  readonly at: number;
}

/** Returns about `count` windows. It prefers those with more writes than one batch of the log. */
export function chooseMoments(
  windows: readonly Window[],
  phases: readonly PhaseStart[],
  count: number,
  random: SeededRandom,
): readonly number[] {
  const ranked = windows
    .map(({ length }, at) => ({ at, rank: random.next() ** (1 / Math.min(length + 1, 5) ** 2) }))
    .sort((a, b) => b.rank - a.rank)
    .map(({ at }) => at);
  return Object.entries(SHARES).flatMap(([phase, share]) =>
    ranked.filter((at) => phaseAt(phases, at) === phase).slice(0, Math.ceil(share * count)),
  );
}

export function phaseAt(phases: readonly PhaseStart[], at: number): Phase | undefined {
  return phases.findLast((start) => start.at <= at)?.phase;
}
