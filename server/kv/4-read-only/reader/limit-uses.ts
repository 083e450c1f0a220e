/**
 * How near the state is to the limits that fill up slowly. Nothing here reads all keys, so a
 * dashboard may ask every second.
 */
import { rangeOf } from "../../1-store/bytes/byte-range.ts";
import type { Collections } from "../../3-execution/collections/collections.ts";
import { rangeOfCollection } from "../../3-execution/formats/element-key.ts";
import { groupIn } from "../../3-execution/formats/stream-records.ts";
import { COORDINATION_LIMITS } from "../../3-execution/limits/coordination-limits.ts";
import {
  CONSUMERS_MAX,
  GROUPS_MAX,
  mayHaveManyConsumers,
} from "../../3-execution/limits/stream-limits.ts";
import type { RecordExecutor } from "../../3-execution/transaction/executor.ts";

export type Limit = "leases" | "leasedKeys" | "locks" | "waiters" | "groups" | "consumers";

export interface LimitUse {
  readonly limit: Limit;
  /** The count of the fullest lease, lock, stream or group. Exact from `NEAR_LIMIT` on. */
  readonly used: number;
  readonly most: number;
}

export function limitUsesOf(executor: RecordExecutor): readonly LimitUse[] {
  const { leases, lessor, book, collections } = executor;
  const { leasesMax, locksMax, waitersPerLockMax } = COORDINATION_LIMITS;
  return [
    { limit: "leases", used: leases.size, most: leasesMax },
    { limit: "leasedKeys", used: lessor.mostKeys, most: lessor.keysMax },
    { limit: "locks", used: book.lockCount, most: locksMax },
    { limit: "waiters", used: book.mostWaiters, most: waitersPerLockMax },
    ...usesOfStreams(collections),
  ];
}

function usesOfStreams(collections: Collections): readonly LimitUse[] {
  let groups = 0;
  let consumers = 0;
  for (const key of collections.queues.crowded) {
    const head = collections.headOf(rangeOf(key));
    groups = Math.max(groups, head?.stream?.groups ?? 0);
    if (head === undefined || !mayHaveManyConsumers(head)) continue;
    collections.elements.scan(rangeOfCollection(head.id, "group"), ({ valueBytes }) => {
      consumers = Math.max(consumers, groupIn(valueBytes).consumers);
      return true;
    });
  }
  return [
    { limit: "groups", used: groups, most: GROUPS_MAX },
    { limit: "consumers", used: consumers, most: CONSUMERS_MAX },
  ];
}
