/**
 * Decides what a failed condition means for a job whose handler has named no `else()`.
 *
 * Invariant: the job is a duplicate only if nothing but `ifAbsent` or `ifExists` fails, and has
 * failed in the previous run, too. A single failure may come from a read that has become stale.
 */
import { fromBase64 } from "../encoding/bytes.ts";
import { afterKey, keyBytes } from "../encoding/key.ts";
import { RefusedError, UnrecoverableError } from "../errors.ts";
import type { Range } from "../options.ts";
import type { FailedCommit, FailedCondition, JobCondition } from "./transaction.ts";

/**
 * - `existence`: the job is done if the condition keeps failing.
 * - `stale`: the handler has read something that has changed since, so another run may succeed.
 * - `value`: the handler has not said what a failure means.
 */
type Kind = "existence" | "stale" | "value";

/** Returns whether a key of these ranges was written after the revision. */
type HasChanged = (ranges: readonly Range[], revision: number) => Promise<boolean>;

const ADVICE = "call txn.else() if the job is done in that case";
const SUBJECT_CHARACTERS_MAX = 200;

function kindOf({ target, isOfItem }: JobCondition): Kind {
  if (target === "value") return "value";
  return target === "exists" && !isOfItem ? "existence" : "stale";
}

function rangeOfKey({ key = "", keyEncoding }: JobCondition): Range {
  const start = (keyEncoding && fromBase64(key)) ?? keyBytes(key);
  return { start, end: afterKey(start) };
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

  /** Rejects if the job is a dead letter. */
  async judge(commit: FailedCommit, hasChanged: HasChanged): Promise<"duplicate" | "run again"> {
    const { conditions, failed, revision } = commit;
    const previous = this.#previous;
    const sinceRevision = this.#previousRevision;
    this.#previous = new Set(failed.map(({ json }) => json));
    this.#previousRevision = revision;
    this.subject = subjectsOf(failed.length > 0 ? failed : conditions);
    // Such a condition cannot come from a fresh read.
    const isRepeated = (one: FailedCondition) =>
      previous.has(one.json) && !hasRecurred(one, sinceRevision);
    const ofKind = (kind: Kind) => failed.filter((one) => kindOf(one) === kind);
    const existences = ofKind("existence");
    if (failed.length === 0 || !existences.every(isRepeated)) return "run again";
    if (existences.length === failed.length) {
      // The answer cannot tell whether an absent key has existed between the two runs.
      const absent = existences.filter(({ value }) => value === true).map(rangeOfKey);
      const hasExisted = absent.length > 0 && (await hasChanged(absent, sinceRevision));
      return hasExisted ? "run again" : "duplicate";
    }
    const values = ofKind("value");
    const repeated = ofKind("stale").filter(isRepeated);
    if (values.length === 0 && repeated.length === 0) return "run again";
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
