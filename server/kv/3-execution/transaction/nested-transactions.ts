/**
 * Executes nested transactions (2-commands/command/nested-transaction.ts) in three steps, so that
 * nothing must be undone and no answer is incomplete:
 *
 * 1. The conditions of all transactions decide which operations are executed.
 * 2. The chosen operations are checked against the state before the transaction.
 * 3. They are executed in order, as one revision.
 */

import { unreachable } from "../../../../raft/index.ts";
import type { Int64 } from "../../../../storage/index.ts";
import type { Features } from "../../../platform/features.ts";
import {
  type ByteRange,
  compareRanges,
  copyOf,
  lengthOf,
  rangeOf,
} from "../../1-store/bytes/byte-range.ts";
import { surplusBytesOf, weightOfKey } from "../../1-store/records/key-length.ts";
import {
  type KeyedRecord,
  type KeysLeft,
  type RecordStore,
  type RecordView,
  type StoredRecord,
  withoutValue,
} from "../../1-store/records/record-store.ts";
import { keptFrom } from "../../1-store/records/version.ts";
import type {
  Keys,
  NestedCompare,
  NestedDelete,
  NestedOperation,
  NestedPut,
  NestedRead,
  NestedTransaction,
} from "../../2-commands/command/nested-transaction.ts";
import { SortedPuts } from "../../2-commands/command/sorted-puts.ts";
import type { NestedDone, NestedResult } from "../../2-commands/results/nested-result.ts";
import type { Refused } from "../../2-commands/results/result.ts";
import { WholeKeys } from "../collections/whole-keys.ts";
import { type IndexedKeys, refusalOfEdit } from "../indexes/refusal.ts";
import type { Leases } from "../limits/coordination-limits.ts";
import type { CommandLimits } from "../limits/limits.ts";
import type { Moment } from "../limits/moment.ts";
import { BLANK_ITEM, BLANK_RECORD, keeps, keptItem, withRoom } from "../limits/result-room.ts";
import { grownByPut, grownByRemoval } from "../operations/grown.ts";
import type { Usage } from "../system/usage.ts";
import { isOrdered } from "../values/compare.ts";

type Plain = Exclude<NestedOperation, { readonly kind: "transaction" }>;
type Store = IndexedKeys & { readonly features: Features };
type Reason = Refused["reason"];

/** A transaction after its conditions were checked. */
interface Chosen {
  readonly succeeded: boolean;
  readonly parts: readonly (Plain | Chosen)[];
}

/** What the operations of one command may still do together. */
interface Left extends KeysLeft {
  answerBytes: number;
  writtenBytes: number;
  /** The number of keys that are attached to each lease. */
  readonly attached: Map<Int64, number>;
}

/** The puts of a transaction, weighed by their values and by the surplus of their long keys. */
interface OwnPuts {
  readonly written: SortedPuts;
  readonly named: SortedPuts | undefined;
}

/** A range is deleted in batches, since all of its keys may not fit into memory. */
const DELETED_AT_ONCE = 1_000;

interface NestedSpent {
  /** The number of keys that were examined, written or deleted. */
  readonly keys: number;
  readonly answerBytes: number;
  readonly writtenBytes: number;
}

export class NestedTransactions {
  /** What the last transaction used, up to its refusal if it was refused. */
  spent: NestedSpent = { keys: 0, answerBytes: 0, writtenBytes: 0 };
  readonly #keys: Store;
  readonly #records: RecordStore;
  readonly #whole: WholeKeys;
  readonly #leases: Leases;
  readonly #usage: () => Usage;

  constructor(keys: Store, leases: Leases, usage: () => Usage) {
    this.#keys = keys;
    this.#records = keys.records;
    this.#whole = new WholeKeys(keys);
    this.#leases = leases;
    this.#usage = usage;
  }

  execute(
    transaction: NestedTransaction,
    moment: Moment,
    limits: CommandLimits,
  ): NestedDone | Refused {
    // The checks also measure the result, but build nothing, so they get a room of their own.
    const { result: chosen } = withRoom(0, () => this.#check(transaction, limits));
    return "parts" in chosen ? this.#execute(chosen, this.#records.revision + 1, moment) : chosen;
  }

  /** Returns the size that the result would have now (./result-room.ts). */
  resultBytesOf(transaction: NestedTransaction, limits: CommandLimits): number {
    const { result, bytes } = withRoom(0, () => this.#check(transaction, limits));
    return "parts" in result ? bytes : 0;
  }

  #check(transaction: NestedTransaction, limits: CommandLimits): Chosen | Refused {
    const left: Left = {
      keys: limits.nestedKeysMax,
      answerBytes: limits.answerBytesMax,
      writtenBytes: limits.nestedBytesMax,
      attached: new Map(),
    };
    const chosen = this.#choose(transaction, left);
    const operations = plainIn(chosen);
    const refusal: Refused | undefined =
      left.keys < 0
        ? { kind: "refused", reason: "too-many-keys", at: 0 }
        : this.#refusalOf(operations, left);
    this.spent = {
      keys: limits.nestedKeysMax - left.keys + operations.length,
      answerBytes: limits.answerBytesMax - left.answerBytes,
      writtenBytes: limits.nestedBytesMax - left.writtenBytes,
    };
    return refusal ?? chosen;
  }

  // ---- 1. Conditions ---------------------------------------------------------------------------

  #choose({ compares, whenMet, otherwise }: NestedTransaction, left: Left): Chosen {
    const succeeded = compares.every((compare) => this.#holds(compare, left));
    const parts = (succeeded ? whenMet : otherwise).map((operation) =>
      operation.kind === "transaction" ? this.#choose(operation.transaction, left) : operation,
    );
    return { succeeded, parts };
  }

  #holds(compare: NestedCompare, left: Left): boolean {
    let isEmpty = true;
    let isMet = true;
    visit(this.#records, compare.keys, (record) => {
      isEmpty = false;
      left.keys -= weightOfKey(record.key);
      isMet = isOrdered(orderOf(record, compare), compare);
      return isMet && left.keys >= 0;
    });
    if (!isEmpty) return isMet;
    // Reads show no collections, but a key that holds one must not count as absent.
    const isSingle = "key" in compare.keys && compare.target !== "value";
    const head = isSingle ? this.#keys.collections.find(compare.keys.key) : undefined;
    if (head !== undefined) return isOrdered(orderOf(head, compare), compare);
    return compare.target !== "value" && isOrdered(orderOfInts(0, compare.operand), compare);
  }

  // ---- 2. Checks -------------------------------------------------------------------------------

  #refusalOf(operations: readonly Plain[], left: Left): Refused | undefined {
    const puts = operations.filter((operation) => operation.kind === "put");
    for (const { key, value } of this.#records.indexes === undefined ? [] : puts) {
      const refusal = value && refusalOfEdit(this.#keys.indexes, key);
      if (refusal !== undefined) return refusal;
    }
    const written = new SortedPuts(puts, ({ value }) =>
      value === undefined ? 0 : lengthOf(value),
    );
    const long = puts.filter(({ key }) => surplusBytesOf(key) > 0);
    const named =
      long.length === 0 ? undefined : new SortedPuts(long, ({ key }) => surplusBytesOf(key));
    const own = { written, named };
    const reason =
      firstOf(operations, (operation) => this.#impossible(operation)) ??
      firstOf(puts, (put) => this.#attachRefusal(put, left)) ??
      firstOf(operations, (operation) => this.#excessOf(operation, own, left)) ??
      (this.#isOverQuota(operations) ? "over-quota" : undefined);
    return reason === undefined ? undefined : { kind: "refused", reason, at: 0 };
  }

  /** The first operation that cannot be executed decides the reason, as in etcd. */
  #impossible(operation: Plain): Reason | undefined {
    if (operation.kind === "put") return this.#missingFor(operation) ?? this.#lossBy(operation);
    return operation.kind === "read" ? this.#unreadable(operation.revision) : undefined;
  }

  #missingFor({ key, value, lease }: NestedPut): Reason | undefined {
    const isKeeping = value === undefined || lease === "keep";
    if (isKeeping && this.#records.find(key) === undefined) return "no-such-key";
    return lease === 0 || lease === "keep" ? undefined : this.#leases.refusalOf(lease, 0);
  }

  #lossBy({ key }: NestedPut): Reason | undefined {
    const { features, collections } = this.#keys;
    if (!features.hasLossChecks || collections.size === 0) return undefined;
    return collections.find(key) === undefined ? undefined : "has-collection";
  }

  #unreadable(revision: number): Reason | undefined {
    const records = this.#records;
    if (revision > records.revision) return "future-revision";
    const isNewest = revision === 0 || revision === records.revision;
    return isNewest || revision >= keptFrom(records) ? undefined : "compacted";
  }

  #attachRefusal({ key, lease }: NestedPut, { attached }: Left): Reason | undefined {
    if (lease === 0 || lease === "keep" || this.#records.find(key)?.lease === lease) {
      return undefined;
    }
    const more = (attached.get(lease) ?? 0) + 1;
    attached.set(lease, more);
    return this.#leases.refusalOf(lease, more);
  }

  /** Earlier puts of the same transaction may lie in a read's range, so their sizes are added. */
  #excessOf(operation: Plain, { written, named }: OwnPuts, left: Left): Reason | undefined {
    switch (operation.kind) {
      case "put": {
        const current = this.#records.find(operation.key);
        const length = current === undefined ? 0 : lengthOf(current.valueBytes);
        if (operation.value === undefined) left.writtenBytes -= length;
        if (!operation.wantPrevious) break;
        left.answerBytes -= length;
        keeps(length);
        break;
      }
      case "delete": {
        const { keys, wantPrevious } = operation;
        this.#count(this.#records, keys, wantPrevious ? "records" : "count", left);
        const { indexes } = this.#records;
        if (indexes === undefined) break;
        visit(this.#records, keys, ({ key }) => {
          left.keys -= indexes.elementsOf(key);
          return left.keys >= 0;
        });
        break;
      }
      case "read": {
        const isNewest = operation.revision === 0;
        const view = isNewest ? this.#records : this.#records.at(operation.revision);
        const { keys, wants, limit } = operation;
        if (!this.#count(view, keys, wants, left, limit)) return "compacted";
        if (operation.wants === "count" || !isNewest) break;
        left.answerBytes -= named?.weightIn(operation.keys) ?? 0;
        if (operation.wants !== "records") break;
        const ownBytes = written.weightIn(operation.keys);
        left.answerBytes -= ownBytes;
        keeps(ownBytes);
        break;
      }
      default:
        unreachable(operation);
    }
    if (left.keys < 0) return "too-many-keys";
    return left.answerBytes < 0 || left.writtenBytes < 0 ? "too-large" : undefined;
  }

  /** Returns false if a wanted value was dropped. */
  #count(view: RecordView, keys: Keys, wants: NestedRead["wants"], left: Left, limit = 0): boolean {
    let isReadable = true;
    let shownLeft = limit === 0 ? Number.POSITIVE_INFINITY : limit;
    visit(view, keys, ({ key, valueBytes, isDropped }) => {
      left.keys -= weightOfKey(key);
      if (wants !== "count" && shownLeft > 0) {
        isReadable = isDropped !== true || wants !== "records";
        const bytes = wants === "records" ? lengthOf(valueBytes) : 0;
        left.answerBytes -= bytes + surplusBytesOf(key);
        keeps(lengthOf(key) + bytes);
      }
      shownLeft -= 1;
      return isReadable && left.keys >= 0 && left.answerBytes >= 0;
    });
    return isReadable;
  }

  #isOverQuota(operations: readonly Plain[]): boolean {
    const usage = this.#usage();
    if (!usage.isLimited) return false;
    const grown = operations.flatMap((operation) => {
      if (operation.kind === "put") {
        const { key, value } = operation;
        return value === undefined ? [] : grownByPut(this.#keys, key, lengthOf(value));
      }
      const isSingle = operation.kind === "delete" && "key" in operation.keys;
      return isSingle ? grownByRemoval(this.#keys, operation.keys.key) : [];
    });
    return usage.refusesGrowth(this.#keys, grown);
  }

  // ---- 3. Execution ----------------------------------------------------------------------------

  #execute({ succeeded, parts }: Chosen, revision: number, moment: Moment): NestedDone {
    const results = parts.map((part): NestedResult => {
      if ("parts" in part) return this.#execute(part, revision, moment);
      switch (part.kind) {
        case "put":
          return this.#put(part, revision, moment);
        case "delete":
          return this.#delete(part, revision, moment);
        case "read":
          return this.#read(part);
        default:
          return unreachable(part);
      }
    });
    return { kind: "nested", succeeded, revision: this.#records.revision, results };
  }

  #put(put: NestedPut, revision: number, { wallMs: time, author }: Moment): NestedResult {
    const { key, lease, wantPrevious } = put;
    const isKeeping = put.value === undefined || lease === "keep";
    const current = wantPrevious || isKeeping ? this.#records.find(key)?.copy() : undefined;
    const value = put.value ?? rangeOf(current?.value.toString() ?? "");
    const type = put.value === undefined ? (current?.type ?? put.type) : put.type;
    const ending =
      lease === "keep"
        ? { lease: current?.lease ?? 0, expiresAt: current?.expiresAt ?? 0 }
        : { lease, expiresAt: 0 };
    this.#whole.remove(key, revision, { cause: "write", time, principal: author });
    this.#records.put(key, value, { type, revision, time, principal: author, ...ending });
    const previous = wantPrevious ? current : undefined;
    const isKept = previous === undefined || keeps(previous.value.length);
    return { kind: "put", revision, previous: isKept ? previous : BLANK_RECORD };
  }

  #delete(
    { keys, wantPrevious }: NestedDelete,
    revision: number,
    { wallMs: time, author: principal }: Moment,
  ): NestedResult {
    const previous: KeyedRecord[] = [];
    let deleted = 0;
    for (let rest: Keys | undefined = keys; rest !== undefined; ) {
      const found: ByteRange[] = [];
      visit(this.#records, rest, (record) => {
        if (wantPrevious) previous.push(keptItem(record));
        // Copies the key, because the next steps write.
        return found.push(copyOf(record.key)) < DELETED_AT_ONCE;
      });
      for (const key of found) {
        this.#records.remove(key, revision, { cause: "write", time, principal });
      }
      deleted += found.length;
      const start = found[DELETED_AT_ONCE - 1];
      rest = start === undefined ? undefined : { ...keys, start };
    }
    return { kind: "deleted", revision: this.#records.revision, deleted, previous };
  }

  #read({ keys, revision, limit, wants }: NestedRead): NestedResult {
    const items: KeyedRecord[] = [];
    let count = 0;
    visit(revision === 0 ? this.#records : this.#records.at(revision), keys, (record) => {
      count += 1;
      if (wants !== "count" && (limit === 0 || count <= limit)) {
        if (wants === "records") items.push(keptItem(record));
        else items.push(keeps(lengthOf(record.key)) ? withoutValue(record) : BLANK_ITEM);
      }
      return true;
    });
    return { kind: "read", revision: this.#records.revision, count, items };
  }
}

/** The operations of all transactions, in order. */
function plainIn({ parts }: Chosen): readonly Plain[] {
  return parts.flatMap((part) => ("parts" in part ? plainIn(part) : part));
}

function firstOf<Item>(
  items: readonly Item[],
  reasonFor: (item: Item) => Reason | undefined,
): Reason | undefined {
  for (const item of items) {
    const reason = reasonFor(item);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

function visit(view: RecordView, keys: Keys, each: (record: StoredRecord) => boolean): void {
  if (!("key" in keys)) {
    view.scan(keys, each);
    return;
  }
  const record = view.find(keys.key);
  if (record !== undefined) each(record);
}

/** Returns how the record compares with the operand. */
function orderOf(record: StoredRecord, compare: NestedCompare): number {
  switch (compare.target) {
    case "revision":
      return orderOfInts(record.revision, compare.operand);
    case "create-revision":
      return orderOfInts(record.createRevision, compare.operand);
    case "version":
      return orderOfInts(record.version, compare.operand);
    case "lease":
      return orderOfInts(record.lease, compare.operand);
    case "value":
      return compareRanges(record.valueBytes, compare.operand);
    default:
      return unreachable(compare);
  }
}

function orderOfInts(a: Int64, b: Int64): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
