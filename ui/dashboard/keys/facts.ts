/** The type, the size and the expiry of a key, in words. */
import type { JsonDescription } from "../../../clients/contract.ts";
import { bytesText, counted, duration, grouped } from "../words.ts";

export function typeText({ type }: JsonDescription): string {
  return type === "json" ? "JSON" : type.replace("-", " ");
}

/** Empty for a value. */
export function countText({ length }: JsonDescription): string {
  return length === undefined ? "" : counted(length, "element");
}

/** Empty for a key that stays. */
export function expiryText({ ttlMs, lease, leaseId = lease?.toString() }: JsonDescription): string {
  if (leaseId !== undefined) return `ends with lease ${leaseId}`;
  return ttlMs === undefined ? "" : `expires in ${duration(ttlMs)}`;
}

/** For a row of the list, which has little room. */
export function factsText(about: JsonDescription): string {
  const { length, bytes, ttlMs, lease, leaseId = lease?.toString() } = about;
  const type = length === undefined ? typeText(about) : `${typeText(about)} of ${grouped(length)}`;
  const end = ttlMs === undefined ? [] : [`${duration(ttlMs)} left`];
  return [type, bytesText(bytes), ...(leaseId === undefined ? end : ["leased"])].join(" · ");
}
