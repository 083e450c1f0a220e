/** Removes the due keys and fields that a search has found (due-search.ts). */
import type { Moment } from "../limits/moment.ts";
import type { KeyStores } from "./collections.ts";
import { hasDeadlinePassed, hasDueField, hasEnded, type KeyScope } from "./due-search.ts";
import { OpenHash } from "./field-operations.ts";

export interface Removed {
  /** The keys and fields that were removed. */
  readonly count: number;
  /** The keys among them whose own deadline had passed. */
  readonly expiredKeys: number;
  /** Whether due fields remain in a scope of a whole key. */
  readonly isMore: boolean;
}

/**
 * Uses one revision, or none if nothing is removed. `fieldsMax` limits the fields that no scope
 * names. A key may be in several scopes, so each key is checked again.
 */
export function removeDue(
  keys: KeyStores,
  due: readonly KeyScope[],
  moment: Moment,
  fieldsMax: number,
): Removed {
  const { records, collections } = keys;
  const revision = records.revision + 1;
  const { time: now, wallMs: time } = moment;
  const removal = { cause: "expired", time, principal: 0 } as const;
  let count = 0;
  let expiredKeys = 0;
  let fieldsLeft = fieldsMax;
  let isMore = false;
  for (const scope of due) {
    const { key } = scope;
    const head = collections.find(key);
    const record = head ?? records.find(key);
    if (record === undefined) continue;
    const isExpired = hasDeadlinePassed(record, now);
    if (isExpired || (head !== undefined && hasEnded(collections.elements, head, now))) {
      if (head === undefined) records.remove(key, revision, removal);
      else collections.drop(key, revision, removal);
      records.advance(revision);
      count += 1;
      if (isExpired) expiredKeys += 1;
      continue;
    }
    const opened = head !== undefined && hasDueField(head, now) && collections.open(key);
    if (!opened || scope.kind === "key") continue;
    const hash = new OpenHash(keys, key, opened, { revision, moment: { ...moment, author: 0 } });
    if (scope.kind === "fields") count += hash.removeNamedDue(scope.names);
    else {
      const removed = fieldsLeft > 0 ? hash.removeDue(fieldsLeft) : 0;
      fieldsLeft -= removed;
      count += removed;
      isMore ||= (opened.deadlines?.earliest ?? Infinity) <= now;
    }
  }
  return { count, expiredKeys, isMore };
}
