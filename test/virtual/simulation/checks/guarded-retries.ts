/**
 * The one answer in which nodes may differ (docs/design/kv.md, "A forged retry gets no values").
 * While tokens are needed, a session's retry can lose its records on a node that has loaded a
 * snapshot since the first attempt, if one of them has been replaced and has left the history.
 */

import type { Operation } from "../../../../server/kv/2-commands/command/operation.ts";
import type { KvReader, KvRecord, KvResult } from "../../../../server/kv/index.ts";
import { isSameResult } from "../specification/same.ts";
import { inNumbers, type Specification, withoutPrevious } from "../specification/specification.ts";
import type { ShownItem } from "../specification/versions.ts";
import type { Intent } from "../workload/operation.ts";

/** A node that executes a command. */
export interface Executing {
  readonly id: number;
  /** The index of the last snapshot that it has loaded; 0 for none. */
  readonly restoredIndex: number;
  /** Its state right after the command. */
  readonly reader?: KvReader;
}

type History = Pick<
  Specification,
  "needsTokens" | "compactedRevision" | "droppedRevision" | "recordAt"
>;

interface FirstAttempt {
  readonly index: number;
  readonly whole: KvResult;
  readonly omitted: KvResult;
}

interface Retry {
  readonly first: FirstAttempt;
  /** The node that has executed the retry before all others. */
  readonly node: Executing;
  /** The answer of a later node, if that differs. */
  other?: KvResult;
}

export class GuardedRetries {
  readonly #history: History;
  /** By session and sequence number. */
  readonly #firstAttempts = new Map<string, FirstAttempt>();
  /** By the answer in the ledger. */
  readonly #retries = new Map<KvResult, Retry>();

  constructor(history: History) {
    this.#history = history;
  }

  /** The first node has executed a command, and the specification agrees with its answer. */
  executed(intent: Intent, index: number, answer: KvResult, node: Executing): void {
    if (!("stamp" in intent) || intent.stamp === undefined) return;
    if (answer.kind !== "transaction" && answer.kind !== "record" && answer.kind !== "range")
      return;
    const name = `${intent.stamp.id} ${intent.stamp.sequence}`;
    const first = this.#firstAttempts.get(name);
    if (first === undefined) {
      const forms = { whole: withoutPrevious(answer), omitted: inNumbers(answer) };
      this.#firstAttempts.set(name, { index, ...forms });
    } else if (this.#history.needsTokens && this.#hasLostAny(recordsIn(first.whole, intent))) {
      this.#retries.set(answer, { first, node });
    }
  }

  #hasLostAny(items: readonly ShownItem<KvRecord>[]): boolean {
    const history = this.#history;
    const oldest = Math.max(history.compactedRevision, history.droppedRevision);
    return items.some(({ key, record: { revision } }) => {
      return history.recordAt(key, Math.max(revision, oldest))?.revision !== revision;
    });
  }

  /** Whether a later node may give `other` where the first node has given `answer`. */
  allowsOther(answer: KvResult, other: KvResult, node: Executing): boolean {
    const retry = this.#retries.get(answer);
    if (retry === undefined) return false;
    const { first } = retry;
    const isLost = (whole: KvResult, omitted: KvResult, { restoredIndex }: Executing): boolean =>
      restoredIndex >= first.index &&
      isSameResult(first.whole, whole) &&
      isSameResult(first.omitted, omitted);
    if (!isLost(answer, other, node) && !isLost(other, answer, retry.node)) return false;
    retry.other = other;
    return true;
  }

  /** Whether any node has given `told` for the command whose answer in the ledger is `answer`. */
  wasGiven(answer: KvResult, told: KvResult): boolean {
    const other = this.#retries.get(answer)?.other;
    return isSameResult(answer, told) || (other !== undefined && isSameResult(other, told));
  }
}

function recordsIn(answer: KvResult, intent: Intent): readonly ShownItem<KvRecord>[] {
  if (intent.kind === "operation") return recordsOf(answer, intent.operation);
  if (intent.kind !== "transaction" || answer.kind !== "transaction") return [];
  if (answer.results === "omitted") return [];
  const operations = answer.succeeded ? intent.transaction.whenMet : intent.transaction.otherwise;
  return answer.results.flatMap((result, at) => recordsOf(result, operations[at]));
}

function recordsOf(
  result: KvResult,
  operation: Operation<string> | undefined,
): readonly ShownItem<KvRecord>[] {
  if (result.kind === "range") return result.items;
  if (result.kind !== "record" || typeof result.record !== "object") return [];
  const hasKey = operation !== undefined && "key" in operation;
  return hasKey ? [{ key: operation.key, record: result.record }] : [];
}
