/**
 * Scripts ignore the replies to most writes, and often never read those keys again. So a draft
 * postpones a write that cannot be refused until its key is used again. If the key is never used
 * again, only the log executes the write.
 */

import { TextMap } from "../../../platform/text-map.ts";
import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { Step } from "../../2-commands/command/operation.ts";
import { keysWrittenBy } from "../../3-execution/operations/table.ts";
import type { Contents } from "./unrefusable.ts";

export interface Postponed {
  readonly key: ByteString;
  /** The position among the encoded steps. */
  readonly offset: number;
  /** Undefined if the step overwrites or deletes the key, regardless of its contents. */
  readonly contents: Contents | undefined;
}

export class PostponedSteps {
  readonly #byKey = new TextMap<Postponed[]>();
  /** The steps that were executed since `keep`. */
  #executed: Postponed[] = [];
  readonly #execute: (step: Postponed) => void;

  constructor(execute: (step: Postponed) => void) {
    this.#execute = execute;
  }

  lastOf(key: ByteString): Postponed | undefined {
    return this.#byKey.get(key)?.at(-1);
  }

  add(step: Postponed): void {
    const steps = this.#byKey.get(step.key);
    if (steps === undefined) this.#byKey.set(step.key, [step]);
    else steps.push(step);
  }

  /** Must precede every other use of the key. */
  execute(key: ByteString): void {
    const steps = this.#byKey.get(key);
    if (steps === undefined) return;
    this.#byKey.delete(key);
    for (const step of steps) {
      this.#executed.push(step);
      this.#execute(step);
    }
  }

  /** Executes the postponed steps on which `step` depends. Returns the key of `step`. */
  executeBefore(step: Step<Bytes>): ByteString | undefined {
    const key = keyOf(step);
    if (this.#byKey.size === 0) return key;
    if (key === undefined || step.kind !== "operation" || "sources" in step.operation)
      this.executeAll();
    else {
      this.execute(key);
      for (const written of keysWrittenBy(step.operation)) {
        if (typeof written !== "string") this.executeAll();
        else if (written !== key) this.execute(written);
      }
    }
    return key;
  }

  executeAll(): void {
    for (const key of this.#byKey.keys()) this.execute(key);
  }

  keep(): void {
    this.#executed = [];
  }

  /** Drops the steps from `offset` on. Earlier steps run since `keep` are postponed again. */
  undo(offset: number): void {
    const steps = [this.#executed, ...this.#byKey.values()].flat();
    this.#byKey.clear();
    this.keep();
    for (const step of steps) if (step.offset < offset) this.add(step);
  }
}

/** Undefined for a transaction, a range, and a key that is given as bytes. */
export function keyOf(step: Step<Bytes>): ByteString | undefined {
  const key = step.kind === "operation" && "key" in step.operation ? step.operation.key : undefined;
  return typeof key === "string" ? key : undefined;
}
