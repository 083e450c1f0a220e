/**
 * Information from the answers of other clients about writes without an answer, or revision.
 *
 * - If a client saw the value of such a write, the write took effect before the first such client
 *   had its answer, and the record in that answer is also the answer to the write. This is only
 *   certain if no other operation wrote the same value.
 * - Answers of the Redis protocol name no revision. If a client saw the record with its revision,
 *   that is added. Otherwise the search would notice a wrong order only at that client's answer,
 *   and try all groups of the writes without an answer in between.
 * - Values that nobody saw are interchangeable. All such writes get the same value, so that the
 *   search does not try each of them in the place of every other.
 */
import type {
  AnsweredOperation,
  HistoryOperation,
  Input,
  ObservedRecord,
  Output,
  SingleInput,
  TxnInput,
} from "./history.ts";
import type { Operation } from "./model.ts";
import { recordsSeen } from "./records-seen.ts";

const UNSEEN_VALUE = "(a value nobody saw)";

/** An operation in the checker's format, with its origin in the history. */
export interface KvOperation extends Operation<Input, Output> {
  readonly source: HistoryOperation;
}

interface Sighting {
  readonly record: ObservedRecord;
  /** When the first client that saw it had its answer. */
  readonly returnOrder: number;
}

type PutInput = Extract<SingleInput, { readonly kind: "put" }>;

export class Sightings {
  /** The number of writes, by key and value. */
  readonly #writers = new Map<string, number>();
  readonly #sightings = new Map<string, Sighting>();
  /** The revisions with which records were seen, by key and value. */
  readonly #revisions = new Map<string, number>();
  /** The keys whose value was compared, whether or not any client saw it. */
  readonly #compared = new Set<string>();

  constructor(operations: readonly HistoryOperation[]) {
    for (const operation of operations) {
      this.#noteWrites(operation.input);
      if (operation.outcome === "ok") this.#noteSightings(operation);
    }
  }

  complete(source: HistoryOperation): KvOperation {
    const { input, callOrder } = source;
    if (source.outcome === "ok") {
      const { returnOrder } = source;
      return { source, input, output: this.#withRevision(source), callOrder, returnOrder };
    }
    const open = { source, input, output: undefined, callOrder, returnOrder: undefined };
    switch (input.kind) {
      case "put": {
        const sighting = this.#proofOf([input], callOrder);
        if (sighting === undefined) return { ...open, input: this.#withoutUnseen(input) };
        const { revision, createRevision, version } = sighting.record;
        const { returnOrder } = sighting;
        return { ...open, output: { kind: "put", revision, createRevision, version }, returnOrder };
      }
      case "txn":
        return (
          this.#completeTxn(open, input, input.success, true) ??
          this.#completeTxn(open, input, input.failure, false) ?? {
            ...open,
            input: {
              ...input,
              success: input.success.map((part) => this.#withoutUnseen(part)),
              failure: input.failure.map((part) => this.#withoutUnseen(part)),
            },
          }
        );
      default:
        return open;
    }
  }

  #withRevision({ input, output }: AnsweredOperation): Output {
    if (output.revision !== undefined) return output;
    let parts: readonly SingleInput[] = [];
    if (input.kind === "put" && output.kind === "put") parts = [input];
    else if (input.kind === "txn" && output.kind === "txn") {
      parts = output.succeeded ? input.success : input.failure;
    }
    for (const part of parts) {
      if (part.kind !== "put" || this.#writers.get(nameOf(part)) !== 1) continue;
      const revision = this.#revisions.get(nameOf(part));
      if (revision !== undefined) return { ...output, revision };
    }
    return output;
  }

  #completeTxn(
    open: KvOperation,
    input: TxnInput,
    branch: readonly SingleInput[],
    succeeded: boolean,
  ): KvOperation | undefined {
    const sighting = this.#proofOf(branch, open.callOrder);
    if (sighting === undefined) return undefined;
    const { revision } = sighting.record;
    const { returnOrder } = sighting;
    return { ...open, input, output: { kind: "txn", succeeded, revision }, returnOrder };
  }

  /** Returns a record that only these parts can have written. */
  #proofOf(parts: readonly SingleInput[], callOrder: number): Sighting | undefined {
    for (const part of parts) {
      if (part.kind !== "put") continue;
      const name = nameOf(part);
      const sighting = this.#sightings.get(name);
      if (sighting === undefined || this.#writers.get(name) !== 1) continue;
      // If the record was seen before the call, the search will find that no order explains it.
      if (sighting.returnOrder >= callOrder) return sighting;
    }
    return undefined;
  }

  #withoutUnseen<Part extends SingleInput>(part: Part): Part | PutInput {
    if (part.kind !== "put" || this.#compared.has(part.key)) return part;
    return this.#sightings.has(nameOf(part)) ? part : { ...part, value: UNSEEN_VALUE };
  }

  #noteWrites(input: Input): void {
    const parts = input.kind === "txn" ? [...input.success, ...input.failure] : [input];
    for (const part of parts) {
      if (part.kind !== "put") continue;
      const name = nameOf(part);
      this.#writers.set(name, (this.#writers.get(name) ?? 0) + 1);
    }
    if (input.kind !== "txn") return;
    for (const { key, target } of input.compare) {
      if (target === "value") this.#compared.add(key);
    }
  }

  #noteSightings({ input, output, returnOrder }: AnsweredOperation): void {
    for (const { key, record } of recordsSeen(input, output)) {
      const name = nameOf({ key, value: record.value });
      if (record.revision !== undefined) this.#revisions.set(name, record.revision);
      const earlier = this.#sightings.get(name);
      if (earlier !== undefined && earlier.returnOrder <= returnOrder) continue;
      this.#sightings.set(name, { record, returnOrder });
    }
  }
}

function nameOf({ key, value }: { readonly key: string; readonly value: string }): string {
  return JSON.stringify([key, value]);
}
