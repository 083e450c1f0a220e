/**
 * Reads the deadline in an element of a hash. `contract.ts` does not export this, or every page
 * would load it with the client.
 */

import type { JsonElement } from "./collection-contract.ts";
import { isInSeconds, NOT_SECONDS } from "./queue-contract.ts";

/** What a field of a hash may have besides its name and its value. */
export const DEADLINE_FIELDS: readonly string[] = ["ttlMs", "expiresAt"];

/** 4,000 years: more than the commands of Redis can set, and less than its RESTORE takes. */
export const FIELD_TTL_MS_MAX = 4_000 * 365 * 24 * 60 * 60 * 1000;

/**
 * Returns undefined for an element without a deadline, and 0 for one that is past. The earlier of
 * the two times counts, so that neither a late copy nor a slow clock prolongs a field's life.
 */
export function timeLeftOf(element: object, nowMs: number): number | undefined {
  const { ttlMs = Infinity, expiresAt = Infinity }: JsonElement = element;
  const leftMs = Math.min(ttlMs, Math.ceil(expiresAt - nowMs));
  return leftMs === Infinity ? undefined : Math.max(0, leftMs);
}

export function hasDeadline(element: object): boolean {
  return timeLeftOf(element, 0) !== undefined;
}

/** Returns what is wrong with the deadline of an element, if anything. */
export function faultOfDeadline(element: JsonElement, nowMs: number): string | undefined {
  if ((element.ttlMs ?? 0) < 0) return "the ttlMs of a field cannot be negative";
  if (isInSeconds(element.expiresAt ?? 0)) return `the expiresAt of a field ${NOT_SECONDS}`;
  const isFar = (timeLeftOf(element, nowMs) ?? 0) > FIELD_TTL_MS_MAX;
  return isFar ? "a field expires within 4,000 years; its times are in milliseconds" : undefined;
}
