/**
 * Serves at feature level 13 what the client needs of level 14, because an embedded program gets
 * the new client and the new node at once. Delete this file, its calls, and `complete` in
 * keys/write.ts when level 13 is no longer served.
 *
 * A request still has one command with its session, so it is applied at most once. Its retry may
 * come after the raise, and then gets a result of level 13. So results are completed at any level.
 */
import {
  allows,
  type ByteString,
  bareRateResult,
  byteStringOf,
  encodeTransaction,
  isForeign,
  type KvReader,
  type KvResult,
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
  windowOf,
} from "../../kv/index.ts";
import { featuresAt } from "../../platform/features.ts";
import { missingForTransaction } from "../access/needs.ts";
import { readShowing } from "../due/shown.ts";
import type { Gateway } from "../gateway.ts";
import { type GuardedCall, guardsOf } from "./keys/conditions.ts";
import { runRead } from "./keys/read.ts";
import { type Completion, submit, type WriteCall } from "./keys/write.ts";
import type { Answering, PlainResponse } from "./response/answer.ts";
import { writeFailedResponse } from "./response/error-response.ts";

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

type Guards = ReturnType<typeof guardsOf>;

/** No lock is held under the token 0, so a command with this guard changes nothing. */
const NEVER_HELD = { name: rangeOf("never"), token: 0 } as const;

/**
 * Reads first whether the branch that would run deletes a range with collections that the caller
 * has not mentioned. Such a request is still submitted, under a guard that fails: only the log can
 * tell whether an earlier attempt was applied, and then gives that attempt's answer.
 */
export function sparingCollections(
  call: GuardedCall,
  transaction: Transaction,
  write: (guards: Guards, complete: Completion | undefined) => Answering,
  complete?: Completion,
): Answering {
  const { gateway } = call;
  const guards = guardsOf(call);
  const { compares, whenMet, otherwise } = transaction;
  if (!whenMet.some(isUndecided) && !otherwise.some(isUndecided)) return write(guards, complete);
  const renaming: Completion = (result, answer) =>
    complete === undefined ? answer(asMeeting(result)) : complete(asMeeting(result), answer);
  const run = () => write(guards, guards.lock === undefined ? renaming : complete);
  if (featuresAt(gateway.reader.featureLevel).hasDeletionChecks) return run();
  // The gateway refuses such a caller, who must learn nothing of the keys.
  if (gateway.guard && missingForTransaction(gateway.guard, transaction)) return run();
  const conditions: Transaction = { compares, whenMet: [], otherwise: [] };
  const read = readShowing(() => scopesOfTransaction(conditions));
  return runRead(gateway, read, (reader) => {
    const now = reader.evaluate(conditions);
    const branch = now.kind === "refused" ? [] : now.succeeded ? whenMet : otherwise;
    const isMeeting = branch.filter(isUndecided).some((range) => hasCollections(reader, range));
    return isMeeting ? write({ ...guards, lock: NEVER_HELD }, renaming) : run();
  });
}

type RangeDeletion = Extract<Operation, { readonly kind: "delete-range" }>;

function isUndecided(operation: Operation): operation is RangeDeletion {
  return operation.kind === "delete-range" && operation.withCollections === undefined;
}

function hasCollections({ withCollections, revision }: KvReader, { start, end }: RangeDeletion) {
  const range = { start: byteStringOf(start), end: end && byteStringOf(end) };
  return withCollections.countCollections({ ...range, revision, limit: 1 }) > 0;
}

/** Gives a refusal by `NEVER_HELD` its true reason. */
function asMeeting(result: KvResult): KvResult {
  if (result.kind !== "keyed") return withTrueReason(result);
  return { ...result, answer: withTrueReason(result.answer) };
}

function withTrueReason<Result extends KvResult>(result: Result): Result {
  const isBarred = result.kind === "refused" && result.reason === "lock-lost";
  return isBarred ? { ...result, reason: "meets-collection" } : result;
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
  guards: Guards,
  run: (command: Uint8Array) => Promise<PlainResponse>,
): Promise<PlainResponse> {
  // Such a call is refused, and must open no window.
  if (call.cost > call.limit) return run(encodeTransaction(looking(call), guards));
  const first = encodeTransaction(opening(call), { lock: guards.lock });
  const outcome = await submit(gateway, first, query.forward);
  if (outcome.kind !== "applied") return writeFailedResponse(outcome);
  // A refusal is left to the second transaction, since the session may know an earlier answer.
  const window = windowShownBy(outcome.result, call);
  const now = gateway.clocks.clusterTime;
  const isRefused =
    typeof window === "string" || (window !== undefined && isForeign(window, call, now));
  const second = isRefused ? looking(call) : counting(call, window, now);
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
  if (!isCounted && isForeign(window, call, gateway.clocks.clusterTime))
    return refused("not-a-window");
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

function refused(reason: WindowRefusal): KvResult {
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
