/**
 * Checks the store's revision counter over all keys. Keys are checked separately (partition.ts),
 * but they share the counter, so this is an additional check of the whole history: no two changes
 * may have the same revision, and an operation that begins after another one was answered must not
 * see a lower revision. The time is linear after sorting.
 */
import { hasChanged } from "./has-changed.ts";
import type { AnsweredOperation, HistoryOperation } from "./history.ts";
import { recordsSeen } from "./records-seen.ts";

export interface RevisionViolation {
  readonly operation: AnsweredOperation;
  readonly revision: number;
  /** An earlier operation that contradicts it. */
  readonly witness: AnsweredOperation;
  readonly witnessRevision: number;
}

export function findRevisionViolation(
  history: readonly HistoryOperation[],
): RevisionViolation | undefined {
  const answered = history.filter((each) => each.outcome === "ok");
  return repeatedRevision(answered) ?? fallenRevision(answered);
}

function repeatedRevision(answered: readonly AnsweredOperation[]): RevisionViolation | undefined {
  const changes = new Map<number, AnsweredOperation>();
  for (const operation of answered) {
    const { revision } = operation.output;
    if (revision === undefined || !hasChanged(operation.input, operation.output)) continue;
    const witness = changes.get(revision);
    if (witness !== undefined) return { operation, revision, witness, witnessRevision: revision };
    changes.set(revision, operation);
  }
  return undefined;
}

function fallenRevision(answered: readonly AnsweredOperation[]): RevisionViolation | undefined {
  const byCall = answered.toSorted((a, b) => a.callOrder - b.callOrder);
  const byReturn = answered.toSorted((a, b) => a.returnOrder - b.returnOrder);
  let returned = 0;
  let witness: AnsweredOperation | undefined;
  let witnessRevision = 0;
  for (const operation of byCall) {
    for (let next = byReturn[returned]; next !== undefined; next = byReturn[returned]) {
      if (next.returnOrder >= operation.callOrder) break;
      const proven = provenRevision(next);
      if (proven > witnessRevision) {
        witness = next;
        witnessRevision = proven;
      }
      returned += 1;
    }
    const { revision } = operation.output;
    if (witness === undefined || revision === undefined) continue;
    const least = hasChanged(operation.input, operation.output)
      ? witnessRevision + 1
      : witnessRevision;
    if (revision < least) return { operation, revision, witness, witnessRevision };
  }
  return undefined;
}

/** Returns a revision that the store must have reached when the operation returned. */
function provenRevision({ input, output }: AnsweredOperation): number {
  const seen = recordsSeen(input, output).map(({ record }) => record.revision ?? 0);
  return Math.max(output.revision ?? 0, ...seen);
}
