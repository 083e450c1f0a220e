/** The jobs that a claim or a move may take, and their order. */
import type { EntryId } from "../../2-commands/command/stream-operation.ts";
import type { JobState } from "../formats/job-state.ts";

export interface Candidate {
  readonly id: EntryId;
  /** Since when the job has been waiting, in cluster time. */
  readonly since: number;
  /** `skipped`: the group has not read the entry, but it is pending, as a delayed job is. */
  readonly kind: "new" | "due" | "skipped";
  /** How many delayed jobs directly before this one were left out. */
  readonly omitted?: number;
  /** Only for a job that is due: its state until then. */
  readonly state?: JobState;
}

/** Merges ordered sources. Among jobs of the same time, the earlier source comes first. */
export function* oldestFirst(
  sources: readonly Iterator<Candidate, undefined>[],
): Generator<Candidate, undefined> {
  const heads = sources.map((source) => source.next().value);
  for (;;) {
    let at = 0;
    for (let other = 1; other < heads.length; other += 1) {
      if ((heads[other]?.since ?? Infinity) < (heads[at]?.since ?? Infinity)) at = other;
    }
    const oldest = heads[at];
    if (oldest === undefined) return;
    yield oldest;
    heads[at] = sources[at]?.next().value;
  }
}

export function firstOf(jobs: Iterable<Candidate>, limit: number): readonly EntryId[] {
  const ids: EntryId[] = [];
  for (const { id } of jobs) {
    if (ids.push(id) >= limit) break;
  }
  return ids;
}
