/**
 * Finds the keys that one revision has certainly changed, and for whom (own-changes.ts). A key is
 * left out in any doubt: if its result does not show a change, if it may have been created and
 * removed again, or if several writers share the revision and the key.
 */

import {
  type ByteString,
  isOver,
  type Operation,
  type OperationResult,
  type Step,
  type StepResult,
} from "../../../kv/index.ts";
import { TextMap } from "../../../platform/text-map.ts";
import { writtenBy } from "../../access/needs.ts";
import { type Bytes, stringOf } from "../action.ts";

type Effect = "stored" | "removed" | "unknown";

/** These operations write whenever they answer with a record. */
const REWRITING: ReadonlySet<string> = new Set(["add", "add-decimal", "set-expiry"]);

export class SureChanges {
  /** `writer` is undefined once a second one has named the key. */
  readonly #keys = new TextMap<{ writer: object | undefined; isSure: boolean }>();
  #hasRange = false;

  /** `writer` stands for a command, a transaction or a script. */
  add(writer: object, step: Step<Bytes>, result: StepResult): void {
    if (step.kind === "operation") {
      this.#addOperation(writer, step.operation, result);
      return;
    }
    if (result.kind !== "transaction") return;
    const { whenMet, otherwise } = step.transaction;
    for (const [at, operation] of (result.succeeded ? whenMet : otherwise).entries()) {
      const own = result.results === "omitted" ? undefined : result.results[at];
      this.#addOperation(writer, operation, own);
    }
  }

  keysOf(writer: object): readonly ByteString[] {
    if (this.#hasRange) return [];
    return [...this.#keys].flatMap(([key, one]) =>
      one.isSure && one.writer === writer ? [key] : [],
    );
  }

  #addOperation(writer: object, operation: Operation<Bytes>, result: StepResult | undefined): void {
    if (result?.kind === "refused" || result?.kind === "condition-failed") return;
    if (result?.kind === "deleted" && result.deleted === 0) return;
    const written = writtenBy({ kind: "operation", operation }, stringOf);
    const isSingle = written.length === 1 && result !== undefined && result.kind !== "transaction";
    const effect = isSingle ? effectOf(operation, result) : "unknown";
    for (const keys of written) {
      if (!("key" in keys)) {
        this.#hasRange = true;
        continue;
      }
      const before = this.#keys.get(keys.key);
      const isShared = before !== undefined && before.writer !== writer;
      const isSure = effect === "stored" || (effect === "removed" && before === undefined);
      this.#keys.set(keys.key, { writer: isShared ? undefined : writer, isSure });
    }
  }
}

function effectOf(operation: Operation<Bytes>, result: OperationResult): Effect {
  const { kind } = operation;
  // A ttl of 0 removes the key, although the result is that of a write.
  const expiry = "expiry" in operation ? operation.expiry : undefined;
  if (expiry !== undefined && isOver(expiry)) {
    return kind === "set-expiry" ? "removed" : "unknown";
  }
  switch (result.kind) {
    case "put":
      return "stored";
    case "deleted":
      return "removed";
    case "record":
      return REWRITING.has(kind) && result.record !== undefined ? "stored" : "unknown";
    case "number":
      return kind === "combine-bits" && result.value > 0 ? "stored" : "unknown";
    case "changed":
      return result.created + result.changed > 0 && result.length > 0 ? "stored" : "unknown";
    case "elements":
      if ((kind !== "take" && kind !== "expire-fields") || result.count === 0) return "unknown";
      return result.length > 0 ? "stored" : "removed";
    default:
      return "unknown";
  }
}
