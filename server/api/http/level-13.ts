/**
 * Serves at feature level 13 what the client needs of level 14, because an embedded program gets
 * the new client and the new node at once. Delete this file, its calls, and `complete` in
 * keys/write.ts when level 13 is no longer served.
 *
 * A request still has one command with its session, so it is applied at most once. Its retry may
 * come after the raise, and then gets a result of level 13. So results are completed at any level.
 */
import { LIMITS } from "../../../clients/contract.ts";
import {
  allows,
  type ByteString,
  bareRateResult,
  byteStringOf,
  encodeTransaction,
  type KvReader,
  type KvResult,
  NO_LIMIT,
  type Operation,
  type OperationResult,
  type RateLimitOperation,
  rangeOf,
  rateResult,
  scopesOfTransaction,
  type Transaction,
  type Window,
  type WindowRecord,
  type WindowRefusal,
  weightOfKey,
  windowOf,
} from "../../kv/index.ts";
import { featuresAt } from "../../platform/features.ts";
import { READ_OF_NO_KEYS, rangeScope, readShowing } from "../due/shown.ts";
import type { Gateway } from "../gateway.ts";
import type { guardsOf } from "./keys/conditions.ts";
import type { Range } from "./keys/cursor.ts";
import { runRead } from "./keys/read.ts";
import { type Completion, submit, type WriteCall } from "./keys/write.ts";
import type { Answering, PlainResponse } from "./response/answer.ts";
import { commandRefusedResponse, writeFailedResponse } from "./response/error-response.ts";

/**
 * A worker needs the failed conditions of a job's transaction. Without an `else`, a failed
 * transaction has changed nothing, so it can be linearized at a later read of its conditions.
 */
export function namingConditions(
  { gateway }: Pick<WriteCall, "gateway">,
  { compares, whenMet, otherwise }: Transaction,
): Completion | undefined {
  if (compares.length === 0 || otherwise.length > 0) return undefined;
  if (!whenMet.some(({ kind }) => kind === "acknowledge-job")) return undefined;
  const conditions: Transaction = { compares, whenMet: [], otherwise: [] };
  const read = readShowing(() => scopesOfTransaction(conditions));
  return (result, answer) => {
    if (result.kind !== "transaction" || result.succeeded || result.failed) return answer(result);
    return runRead(gateway, read, (reader) => {
      const now = reader.evaluate(conditions);
      const failed = now.kind === "transaction" ? now.failed : undefined;
      return answer(failed === undefined ? result : { ...result, failed });
    });
  };
}

type AnyOperation = Operation | Extract<Operation<ByteString>, { readonly kind: "delete" }>;

/** Reads first whether a deletion would take or skip a collection that its caller has not named. */
export function sparingCollections(
  { gateway }: Pick<WriteCall, "gateway">,
  operations: readonly AnyOperation[],
  write: () => Answering,
): Answering {
  if (featuresAt(gateway.reader.featureLevel).hasDeletionChecks) return write();
  const deletions = operations
    .filter((one) => one.kind === "delete" || one.kind === "delete-range")
    .filter((one) => one.withCollections === undefined && mayDelete(gateway, one));
  const meets = (reader: KvReader) => deletions.some((one) => meetsCollection(one, reader));
  // A wait before each single deletion would let later writes of a batch overtake it.
  let mayMeet = deletions.length > 0;
  if (mayMeet && deletions.every(({ kind }) => kind === "delete")) {
    gateway.read({ ...READ_OF_NO_KEYS, consistency: "stale" }, ({ kind }) => {
      if (kind === "granted") mayMeet = meets(gateway.reader);
    });
  }
  if (!mayMeet) return write();
  return runRead(gateway, READ_OF_NO_KEYS, (reader) =>
    meets(reader) ? commandRefusedResponse(refused("meets-collection")) : write(),
  );
}

/** Reads first whether the deletion of a range without a limit would stop before its end. */
export function deletingWhole(
  { gateway }: Pick<WriteCall, "gateway">,
  deletion: Extract<Operation, { readonly kind: "delete-range" }>,
  write: () => Answering,
): Answering {
  const isChecked = featuresAt(gateway.reader.featureLevel).hasDeletionChecks;
  if (isChecked || deletion.limit !== NO_LIMIT || !mayDelete(gateway, deletion)) return write();
  const range = boundsOf(deletion);
  const limit = LIMITS.rangeKeysMax;
  return runRead(
    gateway,
    readShowing(() => [rangeScope(range)]),
    (reader) => {
      const keys = deletion.withCollections === true ? reader.withCollections : reader;
      const { items, next } = keys.list({ ...range, limit, bytesMax: Infinity, keysOnly: true });
      const weight = items.reduce((sum, { key }) => sum + weightOfKey(rangeOf(key)), 0);
      const fits = next === undefined && weight <= limit;
      return fits ? write() : commandRefusedResponse(refused("too-many-keys"));
    },
  );
}

type Deletion = Extract<AnyOperation, { readonly kind: "delete" | "delete-range" }>;

/** The gateway refuses the others, and their caller must learn nothing of their keys. */
function mayDelete({ guard }: Gateway, deletion: Deletion): boolean {
  return guard?.missing({ right: "write", ...boundsOf(deletion) }) === undefined;
}

function boundsOf(deletion: Deletion): Range {
  if (deletion.kind === "delete-range")
    return { start: byteStringOf(deletion.start), end: deletion.end && byteStringOf(deletion.end) };
  const start = typeof deletion.key === "string" ? deletion.key : byteStringOf(deletion.key);
  return { start, end: `${start}\0` };
}

function meetsCollection(deletion: Deletion, { withCollections, revision }: KvReader): boolean {
  const range = boundsOf(deletion);
  if (withCollections.countCollections({ ...range, revision, limit: 1 }) === 0) return false;
  if (deletion.kind === "delete-range") return true;
  const { condition } = deletion;
  if (condition.kind !== "revision")
    return condition.kind === "none" || condition.kind === "exists";
  return condition.revision === withCollections.get(range.start)?.revision;
}

type RateCall = RateLimitOperation<ByteString>;

/**
 * A transaction has two branches, but a call has three outcomes: it opens a window, counts in one,
 * or is refused. So a first transaction opens an empty window, which a retry may repeat, and reads
 * both keys. The second one counts the call, and carries the session.
 */
export async function rateLimitAtLevel13(
  { gateway, query }: WriteCall,
  call: RateCall,
  guards: ReturnType<typeof guardsOf>,
  run: (command: Uint8Array) => Promise<PlainResponse>,
): Promise<PlainResponse> {
  // Such a call is refused, and must open no window.
  if (call.cost > call.limit) return run(encodeTransaction(looking(call), guards));
  const first = encodeTransaction(opening(call), { lock: guards.lock });
  const outcome = await submit(gateway, first, query.forward);
  if (outcome.kind !== "applied") return writeFailedResponse(outcome);
  // A refusal is left to the second transaction, since the session may know an earlier answer.
  const window = windowShownBy(outcome.result, call);
  const second =
    typeof window === "string" ? looking(call) : counting(call, window, gateway.clocks.clusterTime);
  return run(encodeTransaction(second, guards));
}

/** Every branch of these transactions ends with the two reads. */
function reads({ key, labelKey }: RateCall): readonly Operation<ByteString>[] {
  return [
    { kind: "get", key },
    { kind: "get", key: labelKey },
  ];
}

function put(key: ByteString, value: number, ttlMs: number) {
  const expiry = { kind: "ttl", ttlMs } as const;
  const condition = { kind: "none" } as const;
  return {
    kind: "put",
    key,
    value: String(value),
    type: "text",
    condition,
    expiry,
    wantPrevious: false,
  } as const;
}

function opening(call: RateCall): Transaction<ByteString> {
  const { key, labelKey, windowMs } = call;
  return {
    compares: [{ kind: "exists", key, operand: false }],
    whenMet: [put(key, 0, windowMs), put(labelKey, windowMs, windowMs), ...reads(call)],
    otherwise: reads(call),
  };
}

function looking(call: RateCall): Transaction<ByteString> {
  return { compares: [], whenMet: reads(call), otherwise: [] };
}

/** Counts in `otherwise`, since the window may have ended, and an absent key fails the `>`. */
function counting(
  call: RateCall,
  window: Window | undefined,
  now: number,
): Transaction<ByteString> {
  const { key, labelKey, limit, cost, windowMs } = call;
  const unlabelled = window?.isLabelled === false ? window.counter : undefined;
  const labelling: Operation<ByteString> =
    unlabelled === undefined
      ? { ...put(labelKey, windowMs, windowMs), condition: { kind: "absent" } }
      : put(labelKey, windowMs, Math.max(1, unlabelled.expiresAt - now));
  return {
    compares: [{ kind: "number", key, operator: ">", operand: String(limit - cost) }],
    whenMet: reads(call),
    otherwise: [
      { kind: "add", key, by: BigInt(cost) },
      { kind: "set-expiry", key, expiry: { kind: "ttl", ttlMs: windowMs }, when: "unset" },
      labelling,
      ...reads(call),
    ],
  };
}

/** Converts the result of the second transaction into that of the operation. */
export function completingRate(gateway: Gateway, call: RateCall): Completion {
  return (result, answer) => answer(asRate(result, call, gateway));
}

function asRate(result: KvResult, call: RateCall, gateway: Gateway): KvResult {
  if (result.kind === "refused" && OF_OTHER_KEYS.has(result.reason)) return refused("not-a-window");
  if (result.kind !== "transaction") return result;
  const isCounted = !result.succeeded;
  // A counted call is allowed, also if a window of another length has begun just before it.
  const window = windowShownBy(result, call, isCounted);
  if (window === undefined) return bareRateResult(isCounted);
  if (typeof window === "string") return isCounted ? bareRateResult(true) : refused(window);
  // The first transaction has met a window that has ended since.
  if (!isCounted && allows(window, call)) return refused("other-window");
  return rateResult(isCounted, window, call, gateway.clocks.clusterTime);
}

const OF_OTHER_KEYS: ReadonlySet<string> = new Set([
  "wrong-type",
  "has-collection",
  "not-comparable",
  "not-a-number",
]);

type Refused = Extract<KvResult, { readonly kind: "refused" }>;

function refused(reason: Refused["reason"]): Refused {
  return { kind: "refused", reason, at: 0 };
}

/** Returns undefined if the result has no records. */
function windowShownBy(
  result: KvResult,
  { windowMs }: RateCall,
  ignoresLabel = false,
): Window | WindowRefusal | undefined {
  if (result.kind !== "transaction" || result.results === "omitted") return undefined;
  const [counter, label] = result.results.slice(-2).map(recordIn);
  return windowOf(counter, ignoresLabel ? undefined : label, windowMs);
}

function recordIn(result: OperationResult): WindowRecord | undefined {
  if (result.kind !== "record" || typeof result.record !== "object") return undefined;
  return { ...result.record, valueBytes: rangeOf(result.record.value.toString()) };
}
