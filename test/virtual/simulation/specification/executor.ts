/**
 * The effects of operations and transactions, implemented a second time: on plain maps, with
 * strings, one step at a time. It shares only types with the production executor. The limits are
 * repeated here, because they are part of the log's meaning.
 */

import { isUtf8 } from "node:buffer";
import { unreachable } from "../../../../raft/index.ts";
import type {
  Compare,
  CompareOperator,
  Condition,
  Expiry,
  Operation,
  Run,
  Step,
  Transaction,
} from "../../../../server/kv/2-commands/command/operation.ts";
import type { FailedCompare, KvRecord, KvResult, ValuePart } from "../../../../server/kv/index.ts";
import { LEVEL_9, LEVEL_13, LEVEL_14 } from "../../../../server/kv/testing/levels.ts";
import type { PlainCollections } from "./collections.ts";
import type { PlainCoordinator } from "./coordinator.ts";
import type { PlainIndexes } from "./indexes.ts";
import { limitRate } from "./rates.ts";
import { isLarge, named, type Span, type Versions } from "./versions.ts";

type Done = Extract<KvResult, { readonly kind: "transaction" }>;
type OperationResult = Exclude<Done["results"], "omitted">[number];
type Refused = Extract<KvResult, { readonly kind: "refused" }>;
type Reason = Refused["reason"];

/** The time of a command: the stamp of its entry, and the leader's wall clock. */
export interface Stamp {
  /** The feature level. */
  readonly level: number;
  readonly time: number;
  readonly wallMs: number;
}

const KEYS_MAX = 2_000;
const VALUE_BYTES_MAX = 2 ** 20;
const WRITTEN_BYTES_MAX = 4 * 2 ** 20;
const INTEGER_MIN = -(2n ** 63n);
const INTEGER_MAX = 2n ** 63n - 1n;

export class PlainExecutor {
  readonly #versions: Versions;
  readonly #coordinator: PlainCoordinator;
  readonly #collections: PlainCollections;
  readonly #indexes: PlainIndexes;
  /** The number of keys that ranges have read since the command began. */
  #keys = 0;
  /** Within a run from level 9 on: a failed condition shows no record unless it is asked for. */
  #omitsUnasked = false;
  /** From level 13 on, only the puts of a run replace a collection without saying so. */
  #isInRun = false;

  constructor(
    versions: Versions,
    coordinator: PlainCoordinator,
    collections: PlainCollections,
    indexes: PlainIndexes,
  ) {
    this.#indexes = indexes;
    this.#versions = versions;
    this.#coordinator = coordinator;
    this.#collections = collections;
  }

  operation(
    operation: Operation<string>,
    stamp: Stamp,
    revision = this.#versions.revision + 1,
  ): OperationResult {
    return this.#indexRefusal([operation], stamp) ?? this.#do(operation, revision, stamp);
  }

  /** Executes each part as a separate transaction. */
  run(run: Run<string>, stamp: Stamp): Extract<KvResult, { readonly kind: "run" }> {
    this.#omitsUnasked = stamp.level >= LEVEL_9;
    this.#isInRun = true;
    const results = run.map((part) => {
      if (part.kind !== "block") return this.#step(part, stamp);
      this.#keys = 0;
      const succeeded = part.compares.every((compare) => this.#holds(compare, stamp) === true);
      const revision = this.#versions.revision + 1;
      const steps = succeeded ? part.steps : [];
      // Clients send no block in which a refusal by an index depends on an earlier step.
      const refusal = steps
        .map((step) =>
          step.kind === "operation" ? this.#indexRefusal([step.operation], stamp) : undefined,
        )
        .find((one) => one !== undefined);
      if (refusal !== undefined && steps.length > 1) return refusal;
      const done = steps.map((step) => this.#step(step, stamp, revision));
      return { kind: "block", succeeded, results: done } as const;
    });
    this.#omitsUnasked = false;
    this.#isInRun = false;
    return { kind: "run", results };
  }

  #step(step: Step<string>, stamp: Stamp, revision = this.#versions.revision + 1) {
    return step.kind === "operation"
      ? this.operation(step.operation, stamp, revision)
      : this.transaction(step.transaction, stamp, revision);
  }

  transaction(
    transaction: Transaction<string>,
    stamp: Stamp,
    revision = this.#versions.revision + 1,
  ): Done | Refused {
    const { compares, whenMet, otherwise } = transaction;
    for (const branch of [whenMet, otherwise]) {
      const at = branch.findIndex(
        (one) => one.kind === "acknowledge-job" && this.#collections.isLost(one, stamp),
      );
      if (at !== -1) return { kind: "refused", reason: "claim-lost", at };
    }
    this.#keys = 0;
    const answers = compares.map((compare) => this.#holds(compare, stamp));
    const unanswered = answers.findIndex((answer) => typeof answer === "string");
    const reason = answers[unanswered];
    if (typeof reason === "string") return { kind: "refused", reason, at: unanswered };
    const succeeded = answers.every((answer) => answer === true);
    const isNamed = !succeeded && stamp.level >= LEVEL_14 && !this.#isInRun;
    const naming = isNamed ? { failed: this.#failed(compares, answers) } : {};
    const operations = succeeded ? whenMet : otherwise;
    const refusal = this.#refusalOf(operations);
    if (refusal !== undefined) return refusal;
    for (const [at, operation] of operations.entries()) {
      if (this.#isSpared(operation, stamp))
        return { kind: "refused", reason: "has-collection", at };
      if (this.#meetsCollection(operation, stamp))
        return { kind: "refused", reason: "meets-collection", at };
    }
    const violation = this.#indexRefusal(operations, stamp);
    if (violation !== undefined) return violation;
    const results = operations.map((operation) => this.#do(operation, revision, stamp));
    // Clients use one operation on a stream at a time, so nothing was done before it.
    const [first] = results;
    if (operations[0]?.kind === "change-stream" && first?.kind === "refused") return first;
    return {
      kind: "transaction",
      succeeded,
      revision: this.#versions.revision,
      results,
      ...naming,
    };
  }

  // ---- Compares --------------------------------------------------------------------------------

  #holds(compare: Compare<string>, { level }: Stamp): boolean | Reason {
    switch (compare.kind) {
      case "revision": {
        const { key } = compare;
        const revision = this.#versions.find(key)?.revision ?? this.#collections.revisionOf(key);
        return isSo(revision ?? 0, compare);
      }
      case "create-revision":
        return isSo(this.#versions.find(compare.key)?.createRevision ?? 0, compare);
      case "version":
        return isSo(this.#versions.find(compare.key)?.version ?? 0, compare);
      case "value": {
        const current = this.#versions.find(compare.key);
        if (current === undefined) return compare.operator === "!=";
        const byBytes = isSo(current.value.toString(), compare);
        if (level < LEVEL_14 || this.#isInRun || !/[<>]/u.test(compare.operator)) return byBytes;
        const sides = [current.value.toString(), compare.operand];
        const [isNested, isLike] = sides.map((text) => /^\s*[[{]/u.test(text));
        if (current.type === "json" && isNested && !isLike && compare.operand !== "")
          return "orders-json";
        const [is, operand] = sides
          .filter((text) => /^-?\d+(\.\d+)?$/u.test(text))
          .map(scaledDecimal);
        if (is === undefined || operand === undefined) return byBytes;
        return isSo(is, { operator: compare.operator, operand }) === byBytes ? byBytes : "numerals";
      }
      case "number": {
        const current = this.#versions.find(compare.key);
        const [is, operand] = [current?.value.toString() ?? "", compare.operand].map(scaledDecimal);
        if (level >= LEVEL_14 && !this.#isInRun && !/[<>]/u.test(compare.operator))
          return (is !== undefined && is === operand) === (compare.operator === "=");
        if (current === undefined) return this.#exists(compare.key) ? "not-comparable" : false;
        if (is === undefined || operand === undefined) return "not-comparable";
        return isSo(is, { operator: compare.operator, operand });
      }
      case "exists":
        return this.#exists(compare.key) === compare.operand;
      case "unchanged-since":
        if (level >= LEVEL_14 && !this.#isInRun && compare.revision > this.#versions.revision)
          return "future-revision";
        if (compare.revision < this.#versions.compactedRevision) return "compacted";
        return this.#isUnchanged(compare, compare.revision);
      default:
        return unreachable(compare);
    }
  }

  #failed(compares: readonly Compare<string>[], answers: readonly unknown[]): FailedCompare[] {
    return compares.flatMap((compare, at): FailedCompare[] => {
      if (answers[at] === true) return [];
      if (compare.kind === "unchanged-since")
        return [{ at, keys: { start: compare.start, end: compare.end }, createRevision: 0 }];
      const { key } = compare;
      const created = this.#versions.find(key)?.createRevision ?? this.#collections.createdAt(key);
      return [{ at, keys: { key }, createRevision: created ?? 0 }];
    });
  }

  #exists(key: string): boolean {
    return this.#versions.find(key) !== undefined || this.#collections.has(key);
  }

  #isUnchanged(span: Span, revision: number): boolean | Reason {
    const { isUnchanged, records } = this.#versions.changesWithin(span, revision);
    this.#keys += records;
    return this.#keys > KEYS_MAX ? "too-many-keys" : isUnchanged;
  }

  // ---- What speaks against a transaction, as the records are before it -------------------------

  #refusalOf(operations: readonly Operation<string>[]): Refused | undefined {
    let bytes = 0;
    for (const [at, operation] of operations.entries()) {
      if (operation.kind === "range" || operation.kind === "delete-range") {
        const limit = Math.min(operation.limit, KEYS_MAX + 1);
        this.#keys += this.#versions.within(operation, limit).length;
      } else if (operation.kind === "put") {
        bytes += operation.value.length;
      } else if (operation.kind === "append") {
        bytes += this.#lengthAfter(operation);
      }
      const isTooMuch = this.#keys > KEYS_MAX ? "too-many-keys" : undefined;
      const reason = this.#reasonAgainst(operation) ?? isTooMuch;
      if (reason !== undefined) return { kind: "refused", reason, at };
      if (bytes > WRITTEN_BYTES_MAX) return { kind: "refused", reason: "too-large", at };
    }
    return undefined;
  }

  /** A failed condition comes before such a refusal. */
  #indexRefusal(operations: readonly Operation<string>[], { time }: Stamp): Refused | undefined {
    return this.#indexes.refusalOf(operations, time, ({ key, condition }) =>
      isMet(condition, this.#versions.find(key)),
    );
  }

  #reasonAgainst(operation: Operation<string>): Reason | undefined {
    if (operation.kind === "append") {
      return this.#lengthAfter(operation) > VALUE_BYTES_MAX ? "too-large" : undefined;
    }
    if (operation.kind === "put") return this.#leaseRefusal(this.#expiryOf(operation));
    if (operation.kind !== "add") return undefined;
    const number = integerIn(this.#versions.find(operation.key)?.value.toString() ?? "0");
    if (number === undefined) return "not-a-number";
    return isInteger(number + operation.by) ? undefined : "overflow";
  }

  #isSpared(operation: Operation<string>, { level }: Stamp): boolean {
    if (operation.kind !== "put" || operation.withCollections === true) return false;
    return level >= LEVEL_13 && !this.#isInRun && this.#collections.has(operation.key);
  }

  /** No workload has a collection within a range that it deletes. */
  #meetsCollection(operation: Operation<string>, { level }: Stamp): boolean {
    if (operation.kind !== "delete" || operation.withCollections === true) return false;
    return level >= LEVEL_14 && !this.#isInRun && this.#collections.has(operation.key);
  }

  #expiryOf({ key, expiry, keepsExpiry }: Extract<Operation<string>, { kind: "put" }>): Expiry {
    return keepsExpiry === true && this.#exists(key) ? { kind: "keep" } : expiry;
  }

  #leaseRefusal(expiry: Expiry): Reason | undefined {
    if (expiry.kind !== "lease" || this.#coordinator.hasLease(expiry.lease)) return undefined;
    return "no-such-lease";
  }

  #lengthAfter({ key, value }: { readonly key: string; readonly value: string }): number {
    return (this.#versions.find(key)?.value.length ?? 0) + value.length;
  }

  // ---- Operations ------------------------------------------------------------------------------

  #do(operation: Operation<string>, revision: number, stamp: Stamp): OperationResult {
    const versions = this.#versions;
    switch (operation.kind) {
      case "put":
        return this.#put(operation, revision, stamp);
      case "delete":
        if (this.#meetsCollection(operation, stamp))
          return { kind: "refused", reason: "meets-collection", at: 0 };
        return this.#delete(operation, revision);
      case "delete-range": {
        const { keys, isMore } = this.#first(operation, operation.limit);
        for (const { key } of keys) versions.remove(key, revision);
        return { kind: "deleted", deleted: keys.length, revision: versions.revision, isMore };
      }
      case "get":
        return resultOfGet(versions.find(operation.key), operation.part);
      case "range": {
        const { keys, isMore } = this.#first(operation, operation.limit);
        return { kind: "range", items: keys.map(named), isMore };
      }
      case "add":
      case "append":
      case "add-decimal":
      case "set-range":
        return this.#grow(operation, revision, stamp);
      case "set-bit":
        return this.#setBit(operation, revision, stamp);
      case "combine-bits":
        return this.#combineBits(operation, revision, stamp);
      case "rate-limit":
        return limitRate(versions, operation, revision, stamp);
      case "set-expiry":
        return this.#setExpiry(operation, revision, stamp);
      case "copy":
      case "rename":
        return this.#copy(operation, revision, stamp);
      case "describe":
        return described(versions.find(operation.key));
      case "elements":
      case "rank":
      case "set-elements":
      case "add-to-element":
      case "take":
      case "push":
      case "move-item":
      case "set-item":
      case "insert-item":
      case "remove-items":
      case "trim":
        return this.#collections.do(operation, revision);
      case "set-fields":
      case "expire-fields":
        return this.#collections.doOnFields(operation, revision, stamp);
      case "add-job":
      case "acknowledge-job":
        return this.#collections.doOnJob(operation, revision, stamp);
      case "change-queue":
        return this.#collections.doOnQueue(operation, revision, stamp);
      case "change-stream":
      case "read-stream":
        return this.#collections.doOnStream(operation, revision, stamp, stamp.level);
      default:
        return unreachable(operation);
    }
  }

  #grow(operation: Growth, revision: number, stamp: Stamp): OperationResult {
    const current = this.#versions.find(operation.key);
    const grown = grow(operation, current);
    const reason = this.#reasonAgainst(operation) ?? (grown === undefined ? NO_NUMBER : grown);
    if (typeof reason === "string") return { kind: "refused", reason, at: 0 };
    const { lease, expiresAt } = current ?? ENDLESS;
    const content = { ...reason, lease, expiresAt, time: stamp.wallMs };
    const record = this.#versions.put(operation.key, content, revision);
    const isLength = "onlyLength" in operation && operation.onlyLength === true;
    return resultOfGet(record, isLength ? "length" : undefined);
  }

  #first(span: Span, limit: number) {
    const most = Math.min(limit, KEYS_MAX);
    const keys = this.#versions.within(span, most + 1);
    return { keys: keys.slice(0, most), isMore: keys.length > most };
  }

  #put(
    operation: Extract<Operation<string>, { readonly kind: "put" }>,
    revision: number,
    stamp: Stamp,
  ): OperationResult {
    const { key, value, type, condition, wantPrevious } = operation;
    const previous = this.#versions.find(key);
    if (!isMet(condition, previous))
      return this.#conditionFailed(previous, this.#omitsUnasked && !wantPrevious);
    const reason = this.#isSpared(operation, stamp)
      ? "has-collection"
      : this.#reasonAgainst(operation);
    if (reason !== undefined) return { kind: "refused", reason, at: 0 };
    const ending = endingOf(this.#expiryOf(operation), previous, stamp.time);
    const content = { value, type, ...ending, time: stamp.wallMs };
    const { createRevision, version } = this.#versions.put(key, content, revision);
    return {
      kind: "put",
      revision,
      createRevision,
      version,
      ...(wantPrevious ? { previous } : {}),
    };
  }

  #delete(
    operation: Extract<Operation<string>, { readonly kind: "delete" }>,
    revision: number,
  ): OperationResult {
    const { key, condition, wantPrevious } = operation;
    const previous = this.#versions.find(key);
    if (!isMet(condition, previous))
      return this.#conditionFailed(previous, this.#omitsUnasked && !wantPrevious);
    if (this.#collections.has(key)) {
      this.#collections.remove(key, revision);
      return { kind: "deleted", deleted: 1, revision };
    }
    if (previous === undefined) {
      return { kind: "deleted", deleted: 0, revision: this.#versions.revision };
    }
    this.#versions.remove(key, revision);
    return { kind: "deleted", deleted: 1, revision, ...(wantPrevious ? { previous } : {}) };
  }

  #setBit(
    { key, offset, bit }: Extract<Operation<string>, { readonly kind: "set-bit" }>,
    revision: number,
    stamp: Stamp,
  ): OperationResult {
    if (offset >= 8 * VALUE_BYTES_MAX) return { kind: "refused", reason: "too-large", at: 0 };
    const current = this.#versions.find(key);
    const before = current?.value.toString() ?? "";
    const at = Math.floor(offset / 8);
    const padded = before.padEnd(at + 1, "\0");
    const bits = padded.charCodeAt(at).toString(2).padStart(8, "0");
    const byte = Number.parseInt(
      `${bits.slice(0, offset % 8)}${bit}${bits.slice((offset % 8) + 1)}`,
      2,
    );
    const after = padded.slice(0, at) + String.fromCharCode(byte) + padded.slice(at + 1);
    if (after !== before) {
      const { lease, expiresAt } = current ?? ENDLESS;
      const content = { ...typed(after), lease, expiresAt, time: stamp.wallMs };
      this.#versions.put(key, content, revision);
    }
    return { kind: "number", value: Number(bits[offset % 8]) };
  }

  #combineBits(
    { key, how, sources }: Extract<Operation<string>, { readonly kind: "combine-bits" }>,
    revision: number,
    stamp: Stamp,
  ): OperationResult {
    const value = combined(
      how,
      sources.map((one) => this.#versions.find(one)?.value.toString() ?? ""),
    );
    const content = { ...typed(value), ...ENDLESS, time: stamp.wallMs };
    if (value !== "") this.#versions.put(key, content, revision);
    else if (this.#versions.find(key) !== undefined) this.#versions.remove(key, revision);
    return { kind: "number", value: value.length };
  }

  #setExpiry(
    { key, expiry, when }: Extract<Operation<string>, { readonly kind: "set-expiry" }>,
    revision: number,
    stamp: Stamp,
  ): OperationResult {
    const reason = this.#leaseRefusal(expiry);
    if (reason !== undefined) return { kind: "refused", reason, at: 0 };
    const current = this.#versions.find(key);
    const ending = endingOf(expiry, current, stamp.time);
    if (this.#collections.has(key)) {
      return this.#collections.endAt(key, ending.expiresAt, revision);
    }
    // A record without a deadline counts as the last to expire.
    const before = current?.expiresAt || Number.POSITIVE_INFINITY;
    const after = ending.expiresAt || Number.POSITIVE_INFINITY;
    const isWanted = {
      always: true,
      unset: before === Number.POSITIVE_INFINITY,
      set: before !== Number.POSITIVE_INFINITY,
      later: after > before,
      earlier: after < before,
      "set-earlier": after < before && before !== Number.POSITIVE_INFINITY,
    }[when];
    if (current === undefined || !isWanted)
      return this.#conditionFailed(current, this.#omitsUnasked || isLarge(current));
    const { createRevision, version } = current;
    if (expiry.kind === "ttl" && expiry.ttlMs === 0) this.#versions.remove(key, revision);
    else this.#versions.touch(key, { ...current, ...ending, time: stamp.wallMs }, revision);
    return { kind: "put", revision, createRevision, version };
  }

  #copy(
    {
      kind,
      key,
      to,
      isReplacing,
    }: Extract<Operation<string>, { readonly kind: "copy" | "rename" }>,
    revision: number,
    stamp: Stamp,
  ): OperationResult {
    // Clients copy a collection only to replace another one.
    if (this.#collections.has(key)) return this.#collections.copy(kind, key, to, revision);
    const source = this.#versions.find(key);
    if (source === undefined) return { kind: "refused", reason: "no-such-key", at: 0 };
    const target = this.#versions.find(to);
    if (target !== undefined && !isReplacing)
      return this.#conditionFailed(target, this.#omitsUnasked);
    if (kind === "rename") this.#versions.remove(key, revision);
    const { value, type, expiresAt } = source;
    // A copy does not belong to the lease.
    const lease = kind === "rename" ? source.lease : 0;
    const content = { value, type, lease, expiresAt, time: stamp.wallMs };
    const { createRevision, version } = this.#versions.put(to, content, revision);
    return { kind: "put", revision, createRevision, version };
  }

  #conditionFailed(record: KvRecord | undefined, isOmitted: boolean): OperationResult {
    const { revision } = this.#versions;
    const current = isOmitted && record !== undefined ? "omitted" : record;
    return { kind: "condition-failed", revision, currentRevision: record?.revision ?? 0, current };
  }
}

type Ending = Pick<KvRecord, "lease" | "expiresAt">;

const NO_NUMBER: Reason = "not-a-number";
const ENDLESS: Ending = { lease: 0, expiresAt: 0 };

function endingOf(expiry: Expiry, current: KvRecord | undefined, now: number): Ending {
  switch (expiry.kind) {
    case "none":
      return ENDLESS;
    case "keep":
      return { lease: current?.lease ?? 0, expiresAt: current?.expiresAt ?? 0 };
    case "ttl":
      return { lease: 0, expiresAt: now + expiry.ttlMs };
    case "lease":
      return { lease: expiry.lease, expiresAt: 0 };
    default:
      return unreachable(expiry);
  }
}

function isMet(condition: Condition, current: KvRecord | undefined): boolean {
  switch (condition.kind) {
    case "none":
      return true;
    case "exists":
      return current !== undefined;
    case "absent":
      return current === undefined;
    case "revision":
      return current?.revision === condition.revision;
    case "value":
      return current?.value === condition.value;
    default:
      return unreachable(condition);
  }
}

interface Comparison<Operand> {
  readonly operator: CompareOperator;
  readonly operand: Operand;
}

function isSo<Operand extends bigint | number | string>(
  is: Operand,
  { operator, operand }: Comparison<Operand>,
): boolean {
  switch (operator) {
    case "=":
      return is === operand;
    case "!=":
      return is !== operand;
    case "<":
      return is < operand;
    case ">":
      return is > operand;
    case "<=":
      return is <= operand;
    case ">=":
      return is >= operand;
    default:
      return unreachable(operator);
  }
}

type Growth = Extract<
  Operation<string>,
  { readonly kind: "add" | "append" | "add-decimal" | "set-range" }
>;

/**
 * Returns the new value, which depends on the previous one. Returns undefined if that should be a
 * number and is not.
 */
function grow(
  operation: Growth,
  current: KvRecord | undefined,
): Pick<KvRecord, "value" | "type"> | undefined {
  const before = current?.value.toString() ?? "";
  switch (operation.kind) {
    case "add": {
      const sum = (integerIn(current?.value.toString() ?? "0") ?? 0n) + operation.by;
      return { value: `${sum}`, type: current?.type ?? "text" };
    }
    case "add-decimal": {
      const sum = sumOfDecimals(current?.value.toString() ?? "0", operation.by);
      return sum === undefined ? undefined : { value: sum, type: current?.type ?? "text" };
    }
    case "append":
      return typed(before + operation.value);
    case "set-range": {
      const { offset, value } = operation;
      const head = before.slice(0, offset).padEnd(offset, "\0");
      return typed(head + value + before.slice(offset + value.length));
    }
    default:
      return unreachable(operation);
  }
}

function resultOfGet(record: KvRecord | undefined, part: ValuePart | undefined): OperationResult {
  if (part === "length") return { kind: "number", value: record?.value.length ?? 0 };
  if (part === undefined || record === undefined) return { kind: "record", record };
  // Clients ask for no position that counts from the end.
  const value = record.value.toString().slice(part.first, part.last + 1);
  return { kind: "record", record: { ...record, value } };
}

/** Only the kind of this result is compared. Redis clients judge the reply that is made of it. */
function described(record: KvRecord | undefined): OperationResult {
  return { kind: "described", record: record && { ...record, value: "" } };
}

const ON_BYTES = {
  and: (bytes: readonly number[]) => bytes.reduce((one, other) => one & other),
  or: (bytes: readonly number[]) => bytes.reduce((one, other) => one | other),
  xor: (bytes: readonly number[]) => bytes.reduce((one, other) => one ^ other),
  not: ([byte = 0]: readonly number[]) => 255 - byte,
} as const;

function combined(how: keyof typeof ON_BYTES, values: readonly string[]): string {
  const length = Math.max(...values.map((value) => value.length));
  const byteAt = (at: number) => ON_BYTES[how](values.map((value) => value.charCodeAt(at) || 0));
  return Array.from({ length }, (_, at) => String.fromCharCode(byteAt(at))).join("");
}

function typed(value: string): Pick<KvRecord, "value" | "type"> {
  return { value, type: isUtf8(Buffer.from(value, "latin1")) ? "text" : "binary" };
}

/** The number of decimal places in these calculations. Simulated clients use few of them. */
const PLACES = 17;

function scaledDecimal(text: string): bigint | undefined {
  const [, sign = "", whole = "", part = ""] = /^([+-]?)(\d*)\.?(\d*)$/u.exec(text) ?? [];
  return whole + part === "" ? undefined : BigInt(sign + whole + part.padEnd(PLACES, "0"));
}

/** Adds decimals without exponents. */
function sumOfDecimals(a: string, b: string): string | undefined {
  const [one, other] = [a, b].map(scaledDecimal);
  if (one === undefined || other === undefined) return undefined;
  const sum = one + other;
  const digits = `${sum < 0n ? -sum : sum}`.padStart(PLACES + 1, "0");
  const text = `${digits.slice(0, -PLACES)}.${digits.slice(-PLACES)}`.replace(/\.?0+$/u, "");
  return sum < 0n ? `-${text}` : text;
}

/** Returns the value as a number if it is a 64-bit integer in its usual notation. */
function integerIn(value: string): bigint | undefined {
  if (value.length > 20 || !/^-?\d+$/u.test(value)) return undefined;
  const number = BigInt(value);
  return `${number}` === value && isInteger(number) ? number : undefined;
}

function isInteger(number: bigint): boolean {
  return number >= INTEGER_MIN && number <= INTEGER_MAX;
}
