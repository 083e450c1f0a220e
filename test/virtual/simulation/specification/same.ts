/** Compares answers and records. */
import { isDeepStrictEqual } from "node:util";
import type { AnsweredRecord, KvRecord, KvResult } from "../../../../server/kv/index.ts";
import { isSameNested } from "./nested.ts";
import type { ShownItem, ShownPage, ShownRecord } from "./versions.ts";

/** Compares the parts of a record that clients see. */
export function isSameRecord(a: ShownRecord | undefined, b: ShownRecord | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return (
    a.revision === b.revision &&
    a.value.toString() === b.value.toString() &&
    a.type === b.type &&
    a.createRevision === b.createRevision &&
    a.version === b.version
  );
}

/** Compares all parts of a record that a replica stores. */
export function isWhollySame(a: KvRecord | undefined, b: KvRecord | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return (
    isSameRecord(a, b) &&
    a.lease === b.lease &&
    a.expiresAt === b.expiresAt &&
    a.time === b.time &&
    a.principal === b.principal
  );
}

export function isSamePage(a: ShownPage, b: ShownPage): boolean {
  return a.isLast === b.isLast && areSameItems(a.items, b.items, isSameRecord);
}

export function isSameResult(a: KvResult, b: KvResult): boolean {
  switch (a.kind) {
    case "put":
      return (
        b.kind === "put" &&
        agree(a, b, ["revision", "createRevision", "version"]) &&
        isSameAnswered(a.previous, b.previous)
      );
    case "deleted":
      return (
        b.kind === "deleted" &&
        agree(a, b, ["revision", "deleted", "isMore"]) &&
        isSameAnswered(a.previous, b.previous)
      );
    case "condition-failed":
      return (
        b.kind === "condition-failed" &&
        agree(a, b, ["revision", "currentRevision"]) &&
        isSameAnswered(a.current, b.current)
      );
    case "record":
      return b.kind === "record" && isSameAnswered(a.record, b.record);
    case "range":
      return (
        b.kind === "range" && a.isMore === b.isMore && areSameItems(a.items, b.items, isWhollySame)
      );
    case "number":
      return b.kind === "number" && a.value === b.value;
    case "rate":
      return isDeepStrictEqual(a, b);
    case "changed":
      return b.kind === "changed" && agree(a, b, ["length", "created", "changed"]);
    case "elements":
      return (
        b.kind === "elements" &&
        agree(a, b, ["length", "count", "isMore"]) &&
        isDeepStrictEqual(a.items, b.items)
      );
    case "refused":
      return b.kind === "refused" && isSameRefusal(a, b);
    case "transaction":
      return (
        b.kind === "transaction" &&
        agree(a, b, ["succeeded", "revision"]) &&
        isDeepStrictEqual(a.failed, b.failed) &&
        areSameResults(a.results, b.results)
      );
    case "nested":
      return b.kind === "nested" && isSameNested(a, b);
    case "run":
      return (
        b.kind === "run" &&
        a.results.length === b.results.length &&
        a.results.every((one, at) => isSameStep(one, b.results[at]))
      );
    case "lease":
      return b.kind === "lease" && agree(a, b, ["lease", "ttlMs"]);
    case "lock":
      return b.kind === "lock" && agree(a, b, ["state", "token", "revision", "expiresAt"]);
    case "session-opened":
      return b.kind === "session-opened" && agree(a, b, ["id", "ttlMs"]);
    // The names of the keys are not compared, because they only affect how the results are shown.
    case "keyed":
      return b.kind === "keyed" && a.leftMs === b.leftMs && isSameResult(a.answer, b.answer);
    case "request-settled":
      return b.kind === "request-settled" && a.leftMs === b.leftMs;
    default:
      return a.kind === b.kind;
  }
}

type Refused = Extract<KvResult, { readonly kind: "refused" }>;

function isSameRefusal(a: Refused, b: Refused): boolean {
  return agree(a, b, ["reason", "at"]) && isDeepStrictEqual(a.violation, b.violation);
}

type RunResult = Extract<KvResult, { readonly kind: "run" }>["results"][number];

function isSameStep(a: RunResult, b: RunResult | undefined): boolean {
  if (b === undefined) return false;
  if (a.kind !== "block") return b.kind !== "block" && isSameResult(a, b);
  const isSameEnd = b.kind === "block" && a.succeeded === b.succeeded;
  return isSameEnd && areSameResults(a.results, b.results);
}

function agree<Result>(a: Result, b: Result, fields: readonly (keyof Result)[]): boolean {
  return fields.every((field) => a[field] === b[field]);
}

type Results = readonly KvResult[] | "omitted";

function areSameResults(a: Results, b: Results): boolean {
  if (a === "omitted" || b === "omitted") return a === b;
  return (
    a.length === b.length &&
    a.every((result, at) => {
      const other = b[at];
      return other !== undefined && isSameResult(result, other);
    })
  );
}

function isSameAnswered(a: AnsweredRecord, b: AnsweredRecord): boolean {
  if (a === "omitted" || b === "omitted") return a === b;
  return isWhollySame(a, b);
}

function areSameItems<Shown>(
  a: readonly ShownItem<Shown>[],
  b: readonly ShownItem<Shown>[],
  isSame: (a: Shown, b: Shown) => boolean,
): boolean {
  if (a.length !== b.length) return false;
  return a.every(({ key, record }, at) => {
    const other = b[at];
    return other !== undefined && key === other.key && isSame(record, other.record);
  });
}
