/** Grants, renews and ends leases. When one ends, its keys are deleted in one revision. */

import { unreachable } from "../../../../raft/index.ts";
import type { Int64 } from "../../../../storage/index.ts";
import { type Features, featuresAt } from "../../../platform/features.ts";
import type { RecordStore } from "../../1-store/records/record-store.ts";
import type { Coordination } from "../../2-commands/command/coordination.ts";
import type { LeaseRequest } from "../../2-commands/command/lease-request.ts";
import type { KvResult, Refused } from "../../2-commands/results/result.ts";
import type { Deadlines } from "../expiry/deadlines.ts";
import { budgetIn } from "../limits/budget.ts";
import { COORDINATION_LIMITS } from "../limits/coordination-limits.ts";
import { NEAR_LIMIT } from "../limits/limits.ts";
import type { Moment } from "../limits/moment.ts";
import type { SystemReader } from "../system/system-space.ts";
import { isLeaseId, type LeaseTable } from "./lease-table.ts";

/** The requests that use a revision each. */
type Counted = Extract<
  Coordination,
  { readonly kind: "lease-grant" | "lease-renew" | "lease-revoke" }
>;

const UNKNOWN: Refused = { kind: "refused", reason: "no-such-lease", at: 0 };
const TAKEN: Refused = { kind: "refused", reason: "lease-exists", at: 0 };
const FULL: Refused = { kind: "refused", reason: "no-room", at: 0 };

/** No lease has more keys below feature level 6. */
const LARGE_LEASE_KEYS = 5_000;

export class Lessor {
  readonly table: LeaseTable;
  readonly #records: RecordStore;
  /** Knows the keys of each lease. */
  readonly #endings: Deadlines;
  readonly #system: SystemReader;
  /** Follows the feature level. */
  features: Features = featuresAt(0);

  constructor(table: LeaseTable, records: RecordStore, endings: Deadlines, system: SystemReader) {
    this.#system = system;
    this.table = table;
    this.#records = records;
    this.#endings = endings;
  }

  /** Whether deleting the keys of a lease is long work. */
  isLarge(lease: Int64): boolean {
    return this.#endings.weightOf(lease) * this.#weightOfKey > LARGE_LEASE_KEYS;
  }

  /** Each key may have every index. Looking at the keys of a large lease would take too long. */
  get #weightOfKey(): number {
    return this.#records.indexes?.weightMax ?? 1;
  }

  /** Whether the lease that ends first is large, and ends by this time. */
  isLargeDue(time: number): boolean {
    if ((this.table.nextDeadline ?? Infinity) > time) return false;
    const lease = this.table.firstDue(time);
    return lease !== undefined && this.isLarge(lease);
  }

  /** Returns why this many more keys cannot be attached to a lease. */
  refusalOf(lease: Int64, more: number): Refused["reason"] | undefined {
    if (this.table.find(lease) === undefined) return "no-such-lease";
    return this.#endings.countOf(lease) + more > this.keysMax ? "lease-full" : undefined;
  }

  /** The number of keys of the fullest lease, which is exact near the limit. */
  get mostKeys(): number {
    return this.#endings.highestCount(NEAR_LIMIT * this.keysMax);
  }

  get keysMax(): number {
    if (this.features.hasBudget) return budgetIn(this.#system).elementsMax;
    return this.features.hasQuietLeases ? LARGE_LEASE_KEYS : COORDINATION_LIMITS.keysPerLeaseMax;
  }

  /** Ends the first lease that is due. Returns the weight of the keys that were deleted with it. */
  endFirstDue(moment: Moment, revision: number): number {
    const lease = this.table.firstDue(moment.time);
    if (lease === undefined) return 0;
    const deleted = this.#end(lease, revision, moment);
    if (!this.features.hasQuietLeases) this.#records.advance(revision);
    return deleted * this.#weightOfKey;
  }

  execute(request: LeaseRequest, moment: Moment): KvResult {
    const { lease } = request;
    const revision = this.#records.revision + 1;
    const found = this.table.find(lease);
    switch (request.kind) {
      case "grant":
        if (!isLeaseId(lease)) return UNKNOWN;
        if (found !== undefined) return TAKEN;
        return this.#isFull ? FULL : this.#put(lease, request.ttlMs, revision, moment);
      case "renew":
        return found === undefined ? UNKNOWN : this.#put(lease, found.ttlMs, revision, moment);
      case "revoke": {
        if (found === undefined) return UNKNOWN;
        const deleted = this.#end(lease, revision, moment);
        return { kind: "deleted", deleted, revision: this.#records.revision };
      }
      default:
        return unreachable(request);
    }
  }

  executeCounted(request: Counted, moment: Moment): KvResult {
    const revision = this.#records.revision + 1;
    const result = this.#doCounted(request, revision, moment);
    if (result.kind !== "refused") this.#records.advance(revision);
    return result;
  }

  #doCounted(request: Counted, revision: number, moment: Moment): KvResult {
    if (request.kind === "lease-grant") {
      return this.#isFull ? FULL : this.#put(revision, request.ttlMs, revision, moment);
    }
    const { lease } = request;
    const found = this.table.find(lease);
    if (found === undefined) return UNKNOWN;
    if (request.kind === "lease-renew") return this.#put(lease, found.ttlMs, revision, moment);
    return { kind: "deleted", deleted: this.#end(lease, revision, moment), revision };
  }

  get #isFull(): boolean {
    return this.table.size >= COORDINATION_LIMITS.leasesMax;
  }

  #put(id: Int64, ttlMs: number, revision: number, moment: Moment): KvResult {
    const lease = { id, ttlMs, expiresAt: moment.time + ttlMs };
    this.table.put(lease, this.features.hasQuietLeases ? moment.index : revision, moment);
    return { kind: "lease", lease: id, ttlMs };
  }

  /** Returns how many keys were deleted with the lease. */
  #end(lease: Int64, revision: number, moment: Moment): number {
    const removal = { cause: "lease", time: moment.wallMs, principal: moment.author } as const;
    const keys = this.#endings.keysOf(lease);
    for (const key of keys) this.#records.remove(key, revision, removal);
    this.table.remove(lease, this.features.hasQuietLeases ? moment.index : revision);
    return keys.length;
  }
}
