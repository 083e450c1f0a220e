/**
 * The format of a result: as bytes in the answers to forwarded writes, and as numbers in sessions,
 * and so in snapshots and in the hash of the state.
 */
import { assert } from "../../../../raft/index.ts";
import {
  type CaseOf,
  choice,
  FLAG,
  INT,
  list,
  optional,
  type PortableFormat,
  type Reader,
  STRING,
  struct,
  UINT,
  union,
  type Writer,
} from "../../1-store/bytes/format.ts";
import { databaseOf, keyIn, nameOf } from "../../1-store/records/database.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { Range } from "../command/operation.ts";
import { DESCRIPTION, ELEMENTS } from "./element-result.ts";
import { INDEX_VIOLATION } from "./index-violation.ts";
import { NESTED_DONE } from "./nested-result.ts";
import type {
  AnsweredRecord,
  BlockDone,
  FailedCompare,
  KeyedAnswer,
  KvResult,
  OperationResult,
  Refused,
  RequestFate,
  StepResult,
  TransactionDone,
} from "./result.ts";
import { ITEMS, RECORD } from "./result-items.ts";

/** `none`: the result does not have this field. */
const RECORDS = ["none", "absent", "present", "omitted"] as const;
/** Two more values for the deletion of a range, which say whether the range still has keys. */
const DELETIONS = [...RECORDS, "whole", "more"] as const;

const ANSWERED_RECORD: PortableFormat<AnsweredRecord> = {
  write(writer, record) {
    const isPresent = typeof record === "object";
    writer.u8(RECORDS.indexOf(isPresent ? "present" : (record ?? "absent")));
    if (isPresent) RECORD.write(writer, record);
  },
  read: (reader) => readAnswered(reader, reader.choice(RECORDS)),
};

function readAnswered(reader: Reader, what: (typeof RECORDS)[number]): AnsweredRecord {
  if (what === "present") return RECORD.read(reader);
  return what === "omitted" ? what : undefined;
}

function writePrevious(writer: Writer, result: { readonly previous?: AnsweredRecord }): void {
  if ("previous" in result) ANSWERED_RECORD.write(writer, result.previous);
  else writer.u8(RECORDS.indexOf("none"));
}

const PUT: PortableFormat<CaseOf<OperationResult, "kind", "put">> = {
  write(writer, result) {
    writer.uint(result.revision);
    writer.uint(result.createRevision);
    writer.uint(result.version);
    writePrevious(writer, result);
  },
  read(reader) {
    const revision = reader.uint();
    const createRevision = reader.uint();
    const version = reader.uint();
    const what = reader.choice(RECORDS);
    if (what === "none") return { kind: "put", revision, createRevision, version };
    return { kind: "put", revision, createRevision, version, previous: readAnswered(reader, what) };
  },
};

const DELETED: PortableFormat<CaseOf<OperationResult, "kind", "deleted">> = {
  write(writer, result) {
    writer.uint(result.deleted);
    writer.uint(result.revision);
    if (result.isMore === undefined) writePrevious(writer, result);
    else writer.u8(DELETIONS.indexOf(result.isMore ? "more" : "whole"));
  },
  read(reader) {
    const kind = "deleted";
    const deleted = reader.uint();
    const revision = reader.uint();
    const what = reader.choice(DELETIONS);
    if (what === "none") return { kind, deleted, revision };
    if (what === "whole" || what === "more") {
      return { kind, deleted, revision, isMore: what === "more" };
    }
    return { kind, deleted, revision, previous: readAnswered(reader, what) };
  },
};

const REASON = choice(
  "not-a-number",
  "overflow",
  "too-large",
  "too-many-keys",
  "lock-lost",
  "no-such-lease",
  "compacted",
  "lease-full",
  "no-room",
  "no-such-key",
  "no-token",
  "over-quota",
  "future-revision",
  "lease-exists",
  "wrong-type",
  "out-of-range",
  "no-such-group",
  "over-budget",
  "claim-lost",
  "has-collection",
  "not-comparable",
  "range-cut",
  "has-lanes",
  "other-window",
  "not-a-window",
  "meets-collection",
  "unique-violation",
  "not-indexable",
  "numerals",
  "has-json",
  "ends-order",
  "orders-json",
);
const LIMIT = choice("elements", "bytes", "examined", "reply", "memory");

const VIOLATION = optional(INDEX_VIOLATION);

function isOfIndex(reason: Refused["reason"]): boolean {
  return reason === "unique-violation" || reason === "not-indexable";
}

const REFUSED: PortableFormat<Refused> = {
  write(writer, { reason, at, excess, violation }) {
    REASON.write(writer, reason);
    writer.uint(at);
    if (isOfIndex(reason)) VIOLATION.write(writer, violation);
    if (excess === undefined) return;
    LIMIT.write(writer, excess.limit);
    writer.uint(excess.most);
  },
  read(reader) {
    const refused = { kind: "refused", reason: REASON.read(reader), at: reader.uint() } as const;
    const violation = isOfIndex(refused.reason) ? VIOLATION.read(reader) : undefined;
    if (violation !== undefined) return { ...refused, violation };
    if (refused.reason !== "over-budget") return refused;
    return { ...refused, excess: { limit: LIMIT.read(reader), most: reader.uint() } };
  },
};

const OF_OPERATIONS = {
  put: [0, PUT],
  deleted: [1, DELETED],
  "condition-failed": [2, { revision: UINT, currentRevision: UINT, current: ANSWERED_RECORD }],
  record: [9, { record: ANSWERED_RECORD }],
  range: [10, { isMore: FLAG, items: ITEMS }],
  refused: [12, REFUSED],
  number: [20, { value: UINT }],
  elements: [22, ELEMENTS],
  changed: [23, { length: UINT, created: UINT, changed: UINT }],
  described: [24, { record: optional(DESCRIPTION) }],
  rate: [26, { allowed: FLAG, remaining: UINT, resetMs: UINT, counterRevision: UINT }],
} as const;

const OPERATION_RESULT: PortableFormat<OperationResult> = union("kind", OF_OPERATIONS);

/** Replaces the number of results if they are omitted. */
const OMITTED = 0xffff_ffff;

const OPERATION_RESULTS: PortableFormat<TransactionDone["results"]> = {
  write(writer, results) {
    writer.uint(results === "omitted" ? OMITTED : results.length);
    if (results === "omitted") return;
    for (const result of results) OPERATION_RESULT.write(writer, result);
  },
  read(reader) {
    const count = reader.uint();
    if (count === OMITTED) return "omitted";
    const results: OperationResult[] = [];
    while (results.length < count) results.push(OPERATION_RESULT.read(reader));
    return results;
  },
};

/** A key or a bound with its database, whose mark is no byte. */
const KEY: PortableFormat<ByteString> = {
  write(writer, key) {
    writer.uint(databaseOf(key));
    writer.latin1(nameOf(key));
  },
  read: (reader) => keyIn(reader.uint(), reader.latin1()),
};
const RANGE = struct<Range<ByteString>, Reader, Writer>({ start: KEY, end: optional(KEY) });

const KEYS: PortableFormat<FailedCompare["keys"]> = {
  write(writer, keys) {
    FLAG.write(writer, "key" in keys);
    if ("key" in keys) KEY.write(writer, keys.key);
    else RANGE.write(writer, keys);
  },
  read: (reader) => (FLAG.read(reader) ? { key: KEY.read(reader) } : RANGE.read(reader)),
};

const FAILED = list(
  UINT,
  struct<FailedCompare, Reader, Writer>({ at: UINT, createRevision: UINT, keys: KEYS }),
);

/** `named`: the transaction has failed, and its failed conditions follow the results. */
const VERDICT = choice("failed", "succeeded", "named");

const TRANSACTION: PortableFormat<TransactionDone> = {
  write(writer, { succeeded, revision, results, failed }) {
    const verdict = succeeded ? "succeeded" : "failed";
    VERDICT.write(writer, failed === undefined ? verdict : "named");
    writer.uint(revision);
    OPERATION_RESULTS.write(writer, results);
    if (failed !== undefined) FAILED.write(writer, failed);
  },
  read(reader) {
    const verdict = VERDICT.read(reader);
    const done: TransactionDone = {
      kind: "transaction",
      succeeded: verdict === "succeeded",
      revision: reader.uint(),
      results: OPERATION_RESULTS.read(reader),
    };
    return verdict === "named" ? { ...done, failed: FAILED.read(reader) } : done;
  },
};

const OF_STEPS = {
  ...OF_OPERATIONS,
  transaction: [11, TRANSACTION],
} as const;

const STEP_RESULT: PortableFormat<StepResult> = union("kind", OF_STEPS);

const BLOCK: PortableFormat<Omit<BlockDone, "kind">> = struct({
  succeeded: FLAG,
  results: list(UINT, STEP_RESULT),
});

/** A leading flag says whether the result is that of a block. */
const STEP_OR_BLOCK: PortableFormat<StepResult | BlockDone> = {
  write(writer, result) {
    FLAG.write(writer, result.kind === "block");
    if (result.kind === "block") BLOCK.write(writer, result);
    else STEP_RESULT.write(writer, result);
  },
  read: (reader) =>
    FLAG.read(reader) ? { kind: "block", ...BLOCK.read(reader) } : STEP_RESULT.read(reader),
};

const KEYED_ANSWER: PortableFormat<KeyedAnswer> = {
  write: (writer, answer) => writeResult(writer, answer),
  read(reader) {
    const answer = readResult(reader);
    assert(!isFate(answer), "what is remembered by key is the answer to a write");
    return answer;
  },
};

const LOCK_STATE = choice("held", "waiting", "taken");

const RESULT: PortableFormat<KvResult> = union("kind", {
  ...OF_STEPS,
  "session-opened": [3, { id: STRING, ttlMs: UINT }],
  "session-closed": [4, {}],
  "session-expired": [5, {}],
  "session-conflict": [6, {}],
  "sessions-full": [7, {}],
  malformed: [8, {}],
  lease: [13, { lease: INT, ttlMs: UINT }],
  lock: [14, { state: LOCK_STATE, token: UINT, revision: UINT, expiresAt: UINT }],
  run: [15, { results: list(UINT, STEP_OR_BLOCK) }],
  keyed: [16, { leftMs: UINT, keys: list(UINT, STRING), answer: KEYED_ANSWER }],
  "request-settled": [17, { leftMs: UINT }],
  "request-conflict": [18, {}],
  "requests-full": [19, {}],
  nested: [21, NESTED_DONE],
  deferred: [25, { isLong: FLAG }],
});

export const writeResult = RESULT.write;
export const readResult = RESULT.read;

/** Distinguishes the outcome of an earlier write from the result of a command. */
export function isFate(result: KvResult): result is RequestFate {
  return result.kind === "keyed" || result.kind === "request-settled";
}

export function isWriteResult(result: KvResult): result is StepResult {
  return Object.hasOwn(OF_STEPS, result.kind);
}
