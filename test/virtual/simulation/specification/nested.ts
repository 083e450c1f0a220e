/**
 * The effects of nested transactions, implemented a second time with strings and plain maps. Of
 * their limits, only the one on keys is repeated: simulated clients stay far below the others.
 */

import type {
  Keys,
  NestedCompare,
  NestedOperation,
  NestedTransaction,
} from "../../../../server/kv/2-commands/command/nested-transaction.ts";
import type {
  NestedDone,
  NestedResult,
} from "../../../../server/kv/2-commands/results/nested-result.ts";
import type { KvRecord, KvResult } from "../../../../server/kv/index.ts";
import type { PlainCoordinator } from "./coordinator.ts";
import type { Stamp } from "./executor.ts";
import type { PlainIndexes } from "./indexes.ts";
import type { ShownItem, Versions } from "./versions.ts";

type Refused = Extract<KvResult, { readonly kind: "refused" }>;
type Plain = Exclude<NestedOperation<string>, { readonly kind: "transaction" }>;

interface Branch {
  readonly succeeded: boolean;
  readonly steps: readonly (Plain | Branch)[];
}

const LAST_KEY = "\xff\xff";
/** The number of keys that one transaction may examine. */
const KEYS_MAX = 5_000;
const TOO_MANY_KEYS: Refused = { kind: "refused", reason: "too-many-keys", at: 0 };

export class PlainNested {
  readonly #versions: Versions;
  readonly #coordinator: PlainCoordinator;
  readonly #indexes: PlainIndexes;
  /** The number of keys that the present transaction has examined. */
  #keys = 0;

  constructor(versions: Versions, coordinator: PlainCoordinator, indexes: PlainIndexes) {
    this.#indexes = indexes;
    this.#versions = versions;
    this.#coordinator = coordinator;
  }

  execute(transaction: NestedTransaction<string>, stamp: Stamp): NestedDone | Refused {
    this.#keys = 0;
    const branch = this.#branch(transaction);
    if (this.#keys > KEYS_MAX) return TOO_MANY_KEYS;
    const steps = flat(branch);
    for (const step of steps) {
      const isEdit = step.kind === "put" && step.value !== undefined;
      const refusal = isEdit ? this.#indexes.refusalOfEdit(step.key, 0) : undefined;
      if (refusal !== undefined) return refusal;
    }
    const reasons = steps.map((step) => {
      if (step.kind === "put") return this.#missing(step);
      return step.kind === "read" ? this.#unreadable(step.revision) : undefined;
    });
    const reason = reasons.find((one) => one !== undefined);
    if (reason !== undefined) return { kind: "refused", reason, at: 0 };
    for (const step of steps) {
      if (step.kind === "put") continue;
      const revision = step.kind === "read" ? step.revision : 0;
      const found = this.#at(step.keys, revision || this.#versions.revision);
      this.#keys += found.length;
      if (step.kind !== "read" || step.wants !== "records") continue;
      const shown = found.slice(0, step.limit || found.length);
      if (shown.some((item) => this.#versions.isDropped(item))) {
        return { kind: "refused", reason: "compacted", at: 0 };
      }
    }
    if (this.#keys > KEYS_MAX) return TOO_MANY_KEYS;
    return this.#run(branch, this.#versions.revision + 1, stamp);
  }

  /** Removes the history before a revision, whose changes are kept. */
  compactBefore(revision: number): KvResult {
    const { revision: newest, compactedRevision: compacted } = this.#versions;
    if (revision > newest) return { kind: "refused", reason: "future-revision", at: 0 };
    const isGone = compacted > 0 && revision <= compacted + 1;
    if (isGone) return { kind: "refused", reason: "compacted", at: 0 };
    this.#versions.compact(revision - 1);
    return { kind: "transaction", succeeded: true, revision: newest, results: [] };
  }

  #branch({ compares, whenMet, otherwise }: NestedTransaction<string>): Branch {
    const succeeded = compares.every((compare) => this.#holds(compare));
    const chosen = succeeded ? whenMet : otherwise;
    const steps = chosen.map((step) =>
      step.kind === "transaction" ? this.#branch(step.transaction) : step,
    );
    return { succeeded, steps };
  }

  #holds(compare: NestedCompare<string>): boolean {
    const { target, operand, operator } = compare;
    const isSo = (is: number | bigint | string): boolean =>
      ({ "=": is === operand, "!=": is !== operand, "<": is < operand, ">": is > operand })[
        operator
      ];
    const records = this.#at(compare.keys, this.#versions.revision).map(({ record }) => record);
    if (records.length === 0) return target !== "value" && isSo(0);
    const unmet = records.findIndex((record) => !isSo(fieldOf(record, target)));
    this.#keys += unmet < 0 ? records.length : unmet + 1;
    return unmet < 0;
  }

  #missing({ key, value, lease }: Extract<Plain, { readonly kind: "put" }>) {
    const isKept = value === undefined || lease === "keep";
    if (isKept && this.#versions.find(key) === undefined) return "no-such-key";
    const isFree = lease === "keep" || lease === 0 || this.#coordinator.hasLease(lease);
    return isFree ? undefined : "no-such-lease";
  }

  #unreadable(revision: number) {
    const { revision: newest, compactedRevision: compacted } = this.#versions;
    if (revision > newest) return "future-revision";
    if (revision === 0 || revision === newest || compacted === 0) return undefined;
    return revision <= compacted ? "compacted" : undefined;
  }

  #run({ succeeded, steps }: Branch, revision: number, stamp: Stamp): NestedDone {
    const results = steps.map((step) =>
      "steps" in step ? this.#run(step, revision, stamp) : this.#do(step, revision, stamp),
    );
    return { kind: "nested", succeeded, revision: this.#versions.revision, results };
  }

  #do(step: Plain, revision: number, { wallMs: time }: Stamp): NestedResult {
    const versions = this.#versions;
    if (step.kind === "put") {
      const before = versions.find(step.key);
      const value = step.value ?? before?.value ?? "";
      const type = step.value === undefined ? (before?.type ?? "binary") : step.type;
      const [lease, expiresAt] =
        step.lease === "keep" ? [before?.lease ?? 0, before?.expiresAt ?? 0] : [step.lease, 0];
      versions.put(step.key, { value, type, lease, expiresAt, time }, revision);
      return { kind: "put", revision, previous: step.wantPrevious ? before : undefined };
    }
    if (step.kind === "delete") {
      const found = this.#at(step.keys, revision);
      for (const { key } of found) versions.remove(key, revision);
      const previous = step.wantPrevious ? found : [];
      return { kind: "deleted", revision: versions.revision, deleted: found.length, previous };
    }
    const found = this.#at(step.keys, step.revision || revision);
    const shown = step.wants === "count" ? [] : found.slice(0, step.limit || found.length);
    const items = shown.map(({ key, record }) => ({
      key,
      record: step.wants === "keys" ? { ...record, value: "" } : record,
    }));
    return { kind: "read", revision: versions.revision, count: found.length, items };
  }

  #at(keys: Keys<string>, revision: number): readonly ShownItem<KvRecord>[] {
    const [start, end] =
      "key" in keys ? [keys.key, `${keys.key}\0`] : [keys.start, keys.end ?? LAST_KEY];
    return this.#versions.between(start, end, revision);
  }
}

function flat({ steps }: Branch): readonly Plain[] {
  return steps.flatMap((step) => ("steps" in step ? flat(step) : step));
}

function fieldOf(record: KvRecord, target: NestedCompare["target"]): number | bigint | string {
  if (target === "value") return record.value.toString();
  return target === "create-revision" ? record.createRevision : record[target];
}

export function isSameNested(a: NestedDone, b: NestedDone): boolean {
  return textOfResult(a) === textOfResult(b);
}

/** All fields of records are compared; their order may differ. */
function textOfResult(result: NestedDone): string {
  return JSON.stringify(result, (_name, part: unknown) => {
    if (typeof part === "bigint") return `${part}n`;
    const isObject = typeof part === "object" && part !== null && !Array.isArray(part);
    return isObject ? Object.fromEntries(Object.entries(part).sort(byName)) : part;
  });
}

function byName([a]: [string, unknown], [b]: [string, unknown]): number {
  return a < b ? -1 : 1;
}
