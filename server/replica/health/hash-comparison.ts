/**
 * Compares the state hashes that members report. Belongs to a leader, for as long as it leads.
 *
 * - All replicas have applied the same log up to an index, so different hashes mean that at least
 *   one state is wrong. The hash of a majority of all voters is considered right.
 * - A member that did not report counts for no hash. So while there are two hashes and neither has
 *   a majority, it is unknown which one is right.
 * - Hashes of another version are ignored.
 */
import { type LogIndex, majorityOf, type NodeId } from "../../../raft/index.ts";
import type { StateHash } from "../../kv/index.ts";

/** The hash of a replica's state after applying `index`. */
export interface StatePoint {
  readonly index: LogIndex;
  readonly hash: StateHash;
}

export interface Report {
  readonly id: NodeId;
  readonly value: string;
}

export type Judgement =
  /** All reports agree, or there are none. */
  | { readonly kind: "open" }
  /** A majority of the voters has this hash. Members with another one are in the minority. */
  | { readonly kind: "settled"; readonly value: string; readonly minority: readonly NodeId[] }
  | { readonly kind: "disputed"; readonly reports: readonly Report[] };

const OPEN: Judgement = { kind: "open" };

/**
 * Enough for slow followers. Older points are not needed, because newer ones are compared later.
 */
const INDEXES_MAX = 64;

export class HashComparison {
  readonly #version: number;
  /** By index, then by member. */
  readonly #reports = new Map<LogIndex, Map<NodeId, string>>();

  constructor(version: number) {
    this.#version = version;
  }

  report(id: NodeId, { index, hash }: StatePoint): void {
    if (hash.version !== this.#version) return;
    let reports = this.#reports.get(index);
    if (reports === undefined) {
      reports = new Map();
      this.#reports.set(index, reports);
      if (this.#reports.size > INDEXES_MAX) this.#reports.delete(Math.min(...this.#reports.keys()));
    }
    reports.set(id, hash.value);
  }

  judge(index: LogIndex, voters: readonly NodeId[]): Judgement {
    const reports = this.#reports.get(index);
    if (reports === undefined) return OPEN;
    const supporters = new Map<string, number>();
    for (const id of voters) {
      const value = reports.get(id);
      if (value !== undefined) supporters.set(value, (supporters.get(value) ?? 0) + 1);
    }
    for (const [value, count] of supporters) {
      if (count < majorityOf(voters.length)) continue;
      const minority = [...reports].filter(([, other]) => other !== value).map(([id]) => id);
      return { kind: "settled", value, minority };
    }
    if (supporters.size < 2) return OPEN;
    return { kind: "disputed", reports: [...reports].map(([id, value]) => ({ id, value })) };
  }

  /** The members that have reported this hash. */
  membersWith(index: LogIndex, value: string): readonly NodeId[] {
    const reports = this.#reports.get(index) ?? [];
    return [...reports].filter(([, other]) => other === value).map(([id]) => id);
  }

  /** The newest judgement that is not open, which describes the current situation. */
  newest(voters: readonly NodeId[]): { readonly index: LogIndex; readonly judgement: Judgement } {
    for (const index of [...this.#reports.keys()].sort((a, b) => b - a)) {
      const judgement = this.judge(index, voters);
      if (judgement.kind !== "open") return { index, judgement };
    }
    return { index: 0, judgement: OPEN };
  }
}
