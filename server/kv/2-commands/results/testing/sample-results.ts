/** Random results of the feature levels up to 5, with every field in every form. */
import type { KvRecord } from "../../../1-store/records/record.ts";
import type { KeyedRecord } from "../../../1-store/records/record-store.ts";
import type { Samples } from "../../../testing/samples.ts";
import type { NestedDone, NestedResult } from "../nested-result.ts";
import type {
  AnsweredRecord,
  BlockDone,
  KeyedAnswer,
  KvResult,
  OperationResult,
  Refused,
  StepResult,
} from "../result.ts";

const REASONS: readonly Refused["reason"][] = [
  "compacted",
  "future-revision",
  "lease-exists",
  "lease-full",
  "lock-lost",
  "no-room",
  "no-such-group",
  "no-such-key",
  "no-such-lease",
  "no-token",
  "not-a-number",
  "out-of-range",
  "over-quota",
  "overflow",
  "too-large",
  "too-many-keys",
  "wrong-type",
];

export function sampleResult(s: Samples): KvResult {
  const answer = sampleAnswer(s);
  const leftMs = s.uint();
  if (s.below(8) > 0) return answer;
  const keys = s.some(() => s.text());
  return s.flag() ? { kind: "keyed", answer, keys, leftMs } : { kind: "request-settled", leftMs };
}

function sampleAnswer(s: Samples): KeyedAnswer {
  const step = (): StepResult => sampleStepResult(s);
  const part = (): BlockDone | StepResult =>
    s.flag() ? step() : { kind: "block", succeeded: s.flag(), results: s.some(step) };
  const state = s.of("held", "waiting", "taken");
  const other = s.of<KeyedAnswer[]>(
    { kind: "session-opened", id: s.text(), ttlMs: s.uint() },
    { kind: "lease", lease: s.of(s.uint(), 2n ** 62n), ttlMs: s.uint() },
    { kind: "lock", state, token: s.uint(), revision: s.uint(), expiresAt: s.uint() },
    { kind: s.of("session-closed", "session-expired", "session-conflict", "sessions-full") },
    { kind: s.of("request-conflict", "requests-full", "malformed") },
  );
  return s.either<KeyedAnswer>(
    step,
    () => other,
    () => ({ kind: "run", results: s.some(part) }),
    () => sampleNestedDone(s, 2),
  );
}

export function sampleStepResult(s: Samples): StepResult {
  if (s.below(4) > 0) return sampleOperationResult(s);
  const results = s.below(4) === 0 ? "omitted" : s.some(() => sampleOperationResult(s));
  return { kind: "transaction", succeeded: s.flag(), revision: s.uint(), results };
}

function sampleOperationResult(s: Samples): OperationResult {
  const revision = s.uint();
  const length = s.uint();
  const isMore = s.flag();
  const record = s.of<AnsweredRecord[]>(undefined, "omitted", sampleRecord(s));
  const previous = s.flag() ? { previous: record } : {};
  const element = () => ({ name: s.of("", "n"), value: s.of("", "v"), score: s.of(0, -1.5) });
  const collection = { kind: s.of("hash", "set", "sorted-set", "list", "stream"), length };
  const described = s.of(undefined, sampleRecord(s), { ...sampleRecord(s), collection });
  return s.of<OperationResult[]>(
    { kind: "put", revision, createRevision: s.uint(), version: s.uint(), ...previous },
    { kind: "deleted", deleted: s.uint(), revision, ...(s.flag() ? previous : { isMore }) },
    { kind: "condition-failed", revision, currentRevision: s.uint(), current: record },
    { kind: "record", record },
    { kind: "number", value: s.uint() },
    { kind: "range", items: sampleItems(s), isMore },
    { kind: "elements", length, count: s.uint(), items: s.some(() => s.maybe(element())), isMore },
    { kind: "changed", length, created: s.uint(), changed: s.uint() },
    { kind: "described", record: described },
    { kind: "refused", reason: s.of(...REASONS), at: s.uint() },
  );
}

function sampleNestedDone(s: Samples, depth: number): NestedDone {
  const result = (): NestedResult =>
    depth > 0 && s.below(5) === 0
      ? sampleNestedDone(s, depth - 1)
      : s.of<NestedResult[]>(
          { kind: "put", revision: s.uint(), previous: s.maybe(sampleRecord(s)) },
          { kind: "deleted", revision: s.uint(), deleted: s.uint(), previous: sampleItems(s) },
          { kind: "read", revision: s.uint(), count: s.uint(), items: sampleItems(s) },
        );
  return { kind: "nested", succeeded: s.flag(), revision: s.uint(), results: s.some(result) };
}

function sampleItems(s: Samples): readonly KeyedRecord[] {
  return s.some(() => ({ key: s.text(), record: sampleRecord(s) }), 2);
}

function sampleRecord(s: Samples): KvRecord {
  return {
    value: s.text(),
    type: s.of("json", "text", "binary"),
    revision: s.uint(),
    createRevision: s.uint(),
    version: s.uint(),
    lease: s.of(0, 2n ** 62n),
    expiresAt: s.uint(),
    time: s.of(0, 9),
    principal: s.of(0, 4),
  };
}
