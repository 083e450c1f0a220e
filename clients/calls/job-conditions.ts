/**
 * Decides what a failed condition means for a job whose handler has named no `else()`.
 *
 * Invariant: the job is skipped only if `ifAbsent` or `ifExists` fails. Equality with the revision
 * 0 is no such condition, since a handler passes 0 for a key that it has read as absent.
 */
import { RefusedError, UnrecoverableError } from "../errors.ts";
import type { FailedCommit, FailedCondition, JobCondition } from "./transaction.ts";

/**
 * - `skips`: the handler has said that the job is done if the condition fails.
 * - `stale`: the handler has read something that has changed since, so another run may succeed.
 * - `value`: the handler has not said what a failure means.
 */
type Kind = "skips" | "stale" | "value";

const ADVICE = "call txn.else() if the job is done in that case";
const SUBJECT_CHARACTERS_MAX = 200;

function kindOf({ target, isOfItem }: JobCondition): Kind {
  if (target === "value") return "value";
  return target === "exists" && !isOfItem ? "skips" : "stale";
}

export function skipsJob(condition: JobCondition): boolean {
  return kindOf(condition) === "skips";
}

function subjectOf({ key, prefix, start }: JobCondition): string {
  return key ?? prefix ?? start ?? "a range";
}

/**
 * An absence or a version recurs when others delete the key and create it again, so a handler may
 * have read it twice. Returns whether that has happened since `revision`.
 */
function hasRecurred(condition: FailedCondition, revision: number): boolean {
  const { target, op = "=", value, createRevision } = condition;
  const isAbsence = op === "=" && !value;
  return (isAbsence || target === "version") && createRevision > revision;
}

/** The failed conditions of the runs of one delivery. */
export class FailedConditions {
  /** The JSON of the conditions that have failed in the previous run. */
  #previous: ReadonlySet<string> = new Set();
  #previousRevision = 0;
  /** What the latest failed conditions concern. */
  subject = "";

  /** Throws if the job is a dead letter. */
  judge({ conditions, failed, revision }: FailedCommit): "skip" | "run again" {
    const ofKind = (kind: Kind) => failed.filter((one) => kindOf(one) === kind);
    const values = ofKind("value");
    const changed = ofKind("stale");
    // These have failed before, and cannot come from a fresh read.
    const repeated = changed.filter(
      (one) => this.#previous.has(one.json) && !hasRecurred(one, this.#previousRevision),
    );
    this.#previousRevision = revision;
    this.#previous = new Set(changed.map(({ json }) => json));
    this.subject = subjectsOf(changed.length > 0 ? changed : conditions);
    const isStuck = values.length > 0 || repeated.length > 0;
    if (failed.some(skipsJob) && (isStuck || changed.length === 0)) return "skip";
    if (!isStuck) return "run again";
    const what =
      values.length > 0
        ? `a condition on the value of ${subjectsOf(values)} has failed`
        : `the same condition on ${subjectsOf(repeated)} has failed in two runs of the handler`;
    throw new UnrecoverableError(`${what}; ${ADVICE}`);
  }

  /** The error of a job that may not run again in this delivery. */
  errorAfter(runs: number): RefusedError {
    const when = runs === 1 ? "the handler's only run" : `each of the handler's ${runs} runs`;
    const message = `a condition has failed in ${when}, at last for ${this.subject}; ${ADVICE}`;
    return new RefusedError("CONDITION_FAILED", message, { outcome: "not_applied" });
  }
}

/** The advice must fit into a job's failure, however many and long the keys are. */
function subjectsOf(conditions: readonly JobCondition[]): string {
  return [...new Set(conditions.map(subjectOf))].join(" or ").slice(0, SUBJECT_CHARACTERS_MAX);
}
