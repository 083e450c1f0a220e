/**
 * Decides what a failed condition means for a job whose handler has named no `else()`.
 *
 * Invariant: the job is skipped only if `ifAbsent` or `ifExists` fails. Equality with the revision
 * 0 is no such condition, since a handler passes 0 for a key that it has read as absent.
 */
import { transactionResponseSchema } from "../contract.ts";
import { decode } from "../encoding/decode.ts";
import { RefusedError, UnrecoverableError } from "../errors.ts";
import type { FailedCommit, JobCondition } from "./transaction.ts";

/**
 * - `skips`: the handler has said that the job is done if the condition fails.
 * - `stale`: the handler has read something that has changed since, so another run may succeed.
 * - `value`: the handler has not said what a failure means.
 */
type Kind = "skips" | "stale" | "value";

const ADVICE = "call txn.else() if the job is done in that case";
const SUBJECT_CHARACTERS_MAX = 200;

type Send = (json: string) => Promise<unknown>;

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
 * have read it twice. Returns conditions that hold only if that has not happened since `revision`.
 */
function noRecurrence(condition: JobCondition, revision: number): readonly string[] {
  const { key, keyEncoding, target, op = "=", value } = condition;
  const isAbsence = target !== "changed" && op === "=" && !value;
  if (!isAbsence && target !== "version") return [];
  const on = (rest: object) => JSON.stringify({ key, keyEncoding, ...rest });
  const isOld = on({ target: "createRevision", op: "<=", value: revision });
  return isAbsence ? [isOld, on({ target: "exists", value: true })] : [isOld];
}

/** The failed conditions of the runs of one delivery. */
export class FailedConditions {
  readonly #send: Send;
  /** The JSON of the conditions that have failed in the previous run. */
  #previous: ReadonlySet<string> = new Set();
  #previousRevision = 0;
  /** What the latest failed conditions concern. */
  subject = "";

  constructor(send: Send) {
    this.#send = send;
  }

  /** Rejects if the job is a dead letter. */
  async judge({ conditions, revision }: FailedCommit): Promise<"skip" | "run again"> {
    const ofKind = (kind: Kind) => conditions.filter((one) => kindOf(one) === kind);
    const values = ofKind("value");
    const stale = ofKind("stale");
    // An answer does not say which condition has failed, so each is tried again without operations.
    // The job's transaction could as well have been committed at that moment.
    const fails = async (some: readonly JobCondition[]): Promise<boolean> =>
      some.length > 0 &&
      (some.length === conditions.length || !(await this.#hold(some.map(({ json }) => json))));
    const [isSkipped, hasWrongValue, ...hasChanged] = await Promise.all(
      [ofKind("skips"), values, ...stale.map((one) => [one])].map(fails),
    );
    const changed = stale.filter((_, at) => hasChanged[at]);
    const repeated = await this.#repeatedOf(changed);
    this.#previousRevision = revision;
    this.#previous = new Set(changed.map(({ json }) => json));
    this.subject = subjectsOf(changed.length > 0 ? changed : conditions);
    const isStuck = hasWrongValue === true || repeated.length > 0;
    if (isSkipped && (isStuck || changed.length === 0)) return "skip";
    if (!isStuck) return "run again";
    const what = hasWrongValue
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

  /** Returns the conditions that have failed before, and that cannot come from a fresh read. */
  async #repeatedOf(changed: readonly JobCondition[]): Promise<readonly JobCondition[]> {
    const again = changed.filter(({ json }) => this.#previous.has(json));
    const isStuck = await Promise.all(
      again.map((one) => this.#hold(noRecurrence(one, this.#previousRevision))),
    );
    return again.filter((_, at) => isStuck[at]);
  }

  async #hold(conditions: readonly string[]): Promise<boolean> {
    if (conditions.length === 0) return true;
    const answer = await this.#send(`{"compare":[${conditions}],"then":[],"else":[]}`);
    return decode(transactionResponseSchema, answer).succeeded;
  }
}

/** The advice must fit into a job's failure, however many and long the keys are. */
function subjectsOf(conditions: readonly JobCondition[]): string {
  return [...new Set(conditions.map(subjectOf))].join(" or ").slice(0, SUBJECT_CHARACTERS_MAX);
}
