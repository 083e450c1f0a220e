/**
 * The fixed window of a rate limit. It is a counter that its first call creates with an expiry. A
 * second key, the label, has the window's length, and expires with the counter. The label is void
 * if it is older than the counter, so deleting the counter resets the limit.
 *
 * Clients of release 2.0.0 keep the same two keys with transactions, and may share a window.
 */
import { type ByteRange, lengthOf, textOf } from "../../1-store/bytes/byte-range.ts";
import type { StoredRecord } from "../../1-store/records/record-store.ts";
import type { RateLimitOperation } from "../../2-commands/command/operation.ts";
import type { RateResult } from "../../2-commands/results/result.ts";
import type { KeyStores } from "../collections/collections.ts";
import { integerOf } from "../numbers/integer.ts";

/** A longer value is no window's length, and is not read. */
const LABEL_BYTES_MAX = 32;

/** At level 13, a follower's estimate of the cluster's time can be a little too low. */
const CLOCK_ERROR_MS = 1_000;

export type RateRule = Pick<RateLimitOperation<unknown>, "limit" | "cost" | "windowMs">;

export type WindowRecord = Pick<
  StoredRecord,
  "valueBytes" | "type" | "revision" | "createRevision" | "expiresAt"
>;

export interface Window {
  readonly count: number;
  /** Undefined if no window runs. */
  readonly counter: Omit<WindowRecord, "valueBytes" | "createRevision"> | undefined;
  readonly isLabelled: boolean;
}

export type WindowRefusal = "other-window" | "not-a-window";

const UNOPENED: Window = { count: 0, counter: undefined, isLabelled: false };

export function windowIn(
  { records, collections }: KeyStores,
  { key, labelKey, windowMs }: RateLimitOperation<ByteRange>,
): Window | WindowRefusal {
  const counter = records.find(key);
  const label = records.find(labelKey);
  const hasCollection =
    (counter === undefined && collections.find(key) !== undefined) ||
    (label === undefined && collections.find(labelKey) !== undefined);
  return hasCollection ? "not-a-window" : windowOf(counter, label, windowMs);
}

export function windowOf(
  counter: WindowRecord | undefined,
  label: WindowRecord | undefined,
  windowMs: number,
): Window | WindowRefusal {
  if (counter === undefined) return UNOPENED;
  const count = Number(integerOf(counter.valueBytes));
  const { type, revision, createRevision, expiresAt } = counter;
  // A counter without an expiry would refuse all calls for ever.
  if (!Number.isSafeInteger(count) || expiresAt === 0) return "not-a-window";
  const isLabelled = label !== undefined && label.revision >= createRevision;
  if (isLabelled && lengthIn(label.valueBytes) !== windowMs) return "other-window";
  return { count, counter: { type, revision, expiresAt }, isLabelled };
}

/** Release 2.0.0 may have stored a word after the length. */
function lengthIn(label: ByteRange): number | undefined {
  return lengthOf(label) > LABEL_BYTES_MAX ? undefined : Number.parseInt(textOf(label), 10);
}

/** A number without a label that outlasts the window is some other value, such as a user's id. */
export function isForeign(
  { counter, isLabelled }: Window,
  { windowMs }: RateRule,
  now: number,
): boolean {
  return (
    !isLabelled && counter !== undefined && counter.expiresAt > now + windowMs + CLOCK_ERROR_MS
  );
}

export function allows({ count }: Window, { limit, cost }: RateRule): boolean {
  return count <= limit - cost;
}

/** Returns the result of a call, from the window's state after it. */
export function rateResult(
  allowed: boolean,
  { count, counter }: Omit<Window, "isLabelled">,
  { limit, windowMs }: RateRule,
  now: number,
): RateResult {
  // Another write may have made the count negative.
  const remaining = Math.min(Math.max(0, limit - count), Number.MAX_SAFE_INTEGER);
  // A `Retry-After` of 0 would ask for a retry within the same window.
  const resetMs = Math.max(1, counter === undefined ? windowMs : counter.expiresAt - now);
  return { kind: "rate", allowed, remaining, resetMs, counterRevision: counter?.revision ?? 0 };
}

/** The result of a retry whose numbers are forgotten or may not be shown: no calls remain. */
export function bareRateResult(allowed: boolean): RateResult {
  return { kind: "rate", allowed, remaining: 0, resetMs: 1, counterRevision: 0 };
}
