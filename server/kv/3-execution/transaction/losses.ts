/**
 * From feature level 13 on, refuses the commands that would lose data without saying so: a put that
 * replaces a collection, and a transaction that writes although one of its ranges is cut. The runs
 * of Redis clients are not checked, since `SET` replaces every type. From level 14 on, a deletion
 * must also say whether it means collections, and no append turns JSON into text.
 */
import type { Features } from "../../../platform/features.ts";
import { TextMap } from "../../../platform/text-map.ts";
import { type ByteRange, lengthOf, rangeOf, textOf } from "../../1-store/bytes/byte-range.ts";
import { surplusBytesOf, weightOfKey } from "../../1-store/records/key-length.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { RecordStore } from "../../1-store/records/record-store.ts";
import { NO_LIMIT, type Operation, type OperationOf } from "../../2-commands/command/operation.ts";
import type { Refused } from "../../2-commands/results/result.ts";
import type { KeyStores } from "../collections/collections.ts";
import type { Leases } from "../limits/coordination-limits.ts";
import type { CommandLimits } from "../limits/limits.ts";
import { allLeft, type Left } from "../limits/transaction-allowance.ts";
import { isMet } from "../values/compare.ts";
import { lengthAfter, lengthOfRecord, sumOf } from "../values/value-sizes.ts";
import { refusalOf } from "./feasible.ts";

type Checked = KeyStores & { readonly features: Features };

/** Checks an operation that is a command of its own. */
export function lossOf(
  keys: Checked,
  leases: Leases,
  operation: Operation,
  limits: CommandLimits,
): Refused | undefined {
  const isWhole = operation.kind === "delete-range" && operation.limit === NO_LIMIT;
  if (isWhole && keys.features.hasDeletionChecks) {
    const left = allLeft(limits);
    return refusalOf(keys, leases, [operation], left) ?? lossIn(keys, [operation], left);
  }
  const reason = lossOfCollection(keys, operation);
  return reason === undefined ? undefined : { kind: "refused", reason, at: 0 };
}

function lossOfCollection(
  { collections, features }: Checked,
  operation: Operation,
): Refused["reason"] | undefined {
  if (collections.size === 0) return undefined;
  const { kind } = operation;
  if (kind !== "put" && kind !== "delete" && kind !== "delete-range") return undefined;
  if (kind !== "put" && !features.hasDeletionChecks) return undefined;
  if (kind === "delete-range") {
    if (operation.withCollections !== undefined) return undefined;
    let hasAny = false;
    collections.heads.scan(operation, () => {
      hasAny = true;
      return false;
    });
    return hasAny ? "meets-collection" : undefined;
  }
  const head = operation.withCollections === true ? undefined : collections.find(operation.key);
  if (head === undefined || !isMet(operation.condition, undefined, head)) return undefined;
  return kind === "put" ? "has-collection" : "meets-collection";
}

/** Called for operations that are feasible, with what that check has left. */
export function lossIn(
  keys: Checked,
  operations: readonly Operation[],
  left: Left,
): Refused | undefined {
  for (const [at, operation] of operations.entries()) {
    const reason = lossOfCollection(keys, operation);
    if (reason !== undefined) return { kind: "refused", reason, at };
    if (appendsToJson(keys, operation)) return { kind: "refused", reason: "has-json", at };
    if (operation.kind !== "delete-range" || operation.withCollections !== true) continue;
    keys.collections.heads.scan(operation, ({ key }) => {
      left.keys -= weightOfKey(key);
      return left.keys >= 0;
    });
    if (left.keys < 0) return { kind: "refused", reason: "too-many-keys", at };
  }
  const last = operations.findLastIndex((one) => isUnlimited(one, left.limits));
  if (last === -1 || operations.every(({ kind }) => kind === "get" || kind === "range"))
    return undefined;
  const answer = new PlannedAnswer(keys.records, left.limits);
  const at = operations.slice(0, last + 1).findIndex((operation) => !answer.add(operation));
  return at === -1 ? undefined : { kind: "refused", reason: "range-cut", at };
}

function appendsToJson({ records, features }: Checked, operation: Operation): boolean {
  if (operation.kind !== "append" || !features.hasAppendChecks) return false;
  return records.find(operation.key)?.type === "json";
}

function isUnlimited(operation: Operation, { keysMax }: CommandLimits): boolean {
  return operation.kind === "range" && operation.limit > keysMax;
}

/** Counts the answer to the operations of `POST /v1/txn` as their execution will. */
class PlannedAnswer {
  readonly #records: RecordStore;
  readonly #limits: CommandLimits;
  /** The lengths of the values that earlier operations write; undefined for a deleted key. */
  readonly #written = new TextMap<number | undefined>();
  #bytesLeft: number;

  constructor(records: RecordStore, limits: CommandLimits) {
    this.#records = records;
    this.#limits = limits;
    this.#bytesLeft = limits.answerBytesMax;
  }

  /** Returns false for a range without a limit that the answer has no room for. */
  add(operation: Operation): boolean {
    const records = this.#records;
    if (operation.kind === "range")
      return this.#fits(operation) || !isUnlimited(operation, this.#limits);
    if (operation.kind === "get") this.#show(operation.key);
    else if (operation.kind === "put") this.#write(operation.key, lengthOf(operation.value));
    else if (operation.kind === "delete") this.#write(operation.key, undefined);
    else if (operation.kind === "delete-range") {
      records.scan(operation, ({ key }) => {
        this.#write(key, undefined);
        return true;
      });
    } else if (operation.kind === "add" || operation.kind === "append") {
      const length =
        operation.kind === "add"
          ? String(sumOf(records, operation)).length
          : lengthAfter(records, operation);
      this.#write(operation.key, length);
      this.#bytesLeft -= length;
    }
    return true;
  }

  #write(key: ByteRange, length: number | undefined): void {
    this.#written.set(textOf(key), length);
  }

  #show(key: ByteRange): void {
    const name = textOf(key);
    const isWritten = this.#written.has(name);
    this.#bytesLeft -= isWritten
      ? (this.#written.get(name) ?? 0)
      : lengthOfRecord(this.#records, key);
  }

  #fits(range: OperationOf<"range">): boolean {
    const limit = Math.min(range.limit, this.#limits.keysMax);
    const items = this.#firstItems(range, limit + 1);
    for (const { bytes } of items.slice(0, limit)) {
      if (this.#bytesLeft <= 0) return false;
      this.#bytesLeft -= bytes;
    }
    return items.length <= limit;
  }

  /** Returns at least the first `count` records of the range, in order, if it has that many. */
  #firstItems(range: OperationOf<"range">, count: number) {
    const items: { readonly name: ByteString; readonly bytes: number }[] = [];
    this.#records.scan(range, ({ key, valueBytes }) => {
      const name = textOf(key);
      if (!this.#written.has(name))
        items.push({ name, bytes: lengthOf(valueBytes) + surplusBytesOf(key) });
      return items.length < count;
    });
    const start = textOf(range.start);
    const end = range.end && textOf(range.end);
    for (const [name, length] of this.#written) {
      if (length !== undefined && name >= start && (end === undefined || name < end))
        items.push({ name, bytes: length + surplusBytesOf(rangeOf(name)) });
    }
    return items.sort((one, other) => (one.name < other.name ? -1 : 1));
  }
}
