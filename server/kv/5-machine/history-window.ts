/**
 * Limits how much history is kept. A leader proposes what to remove according to its own settings;
 * the log decides, so that every replica refuses the same revisions.
 *
 * - The maximum age can be set for the cluster; the maximum size depends on the memory.
 * - Old versions of large values have a limit of the same size for themselves, beyond which only
 *   those values are dropped (docs/design/large.md#large-values).
 * - The age is in cluster time, which does not advance while there is no leader.
 * - An infinite age keeps history until a client compacts it. Then the limits on the size are
 *   higher, and only protect the nodes from clients that never do.
 */

import type { ClusterTime } from "../../../raft/index.ts";
import { accountBytesFor, BASE_BYTES, MEMORY_BYTES, scaled } from "../../platform/memory.ts";
import type { RecordStore } from "../1-store/records/record-store.ts";
import type { History } from "../3-execution/collections/all-stores.ts";

const MIB = 1024 * 1024;

export interface HistoryLimits {
  readonly ageMsMax: number;
  /** The size in memory, including the overhead of versions. */
  readonly bytesMax: number;
  /**
   * By how much a small node has lowered `bytesMax`. Readers and snapshots may still pin as much as
   * on other nodes, since the leader decides how long the history is.
   */
  readonly loweredBytes?: number;
  /** Limits the startup time: a restart replays every kept change, however small. */
  readonly revisionsMax: number;
  /** The limits on the size while there is no maximum age. */
  readonly endless: SizeLimits;
  /** The memory that the state may fill. Undefined if the state is not in memory. */
  readonly stateRoomBytes?: number | undefined;
  /** The memory of the node. By default, that of this process. */
  readonly memoryBytes?: number;
}

type SizeLimits = Pick<HistoryLimits, "bytesMax" | "loweredBytes" | "revisionsMax">;

/** With the smallest values, this many revisions take 32 MiB. */
const REVISIONS_MAX = 420_000;

const FLOOR_BYTES = 32 * MIB;

/** The factor for `endless`. With that much history, startup takes about four seconds longer. */
const ENDLESS_TIMES = 4;

/**
 * History gets a tenth of the limit on the state, within bounds, because a node must load the
 * history at startup (64 MiB per second). A small node has only `floorShare` of the lower bound.
 *
 * No release may lower the limits of `endless`: its first start would compact revisions that
 * clients still rely on.
 */
export function historyLimits(stateBytesMax: number, floorShare = 1): HistoryLimits {
  const bytesMax = Math.min(Math.max(stateBytesMax / 10, floorShare * FLOOR_BYTES), 64 * MIB);
  const endless = {
    bytesMax: Math.min(Math.max(stateBytesMax / 4, FLOOR_BYTES), ENDLESS_TIMES * 64 * MIB),
    revisionsMax: ENDLESS_TIMES * REVISIONS_MAX,
  };
  const loweredBytes = Math.max(0, FLOOR_BYTES - bytesMax);
  return { ageMsMax: 5 * 60 * 1000, bytesMax, loweredBytes, revisionsMax: REVISIONS_MAX, endless };
}

/** How many samples of time and revision are kept within the maximum age. */
const MOMENTS = 30;
/**
 * When a limit is exceeded, this fraction of the limit is removed in addition, so that a busy
 * leader seldom proposes a compaction.
 */
const STEP_PART = 1 / 8;
/** A multiple of `bytesMax`. Beyond it, readers of old revisions are aborted to free memory. */
const HELD_PART_MAX = 4;
/**
 * A multiple of the state. With that reserve, a client that reads as fast as others write succeeds.
 */
const RESERVE_TIMES_MAX = 2;
/** So many pinned bytes only take the place of empty space in the store (cleaner.ts). */
const SPARE_BYTES_MIN = 16 * MIB;

interface Seen {
  readonly time: ClusterTime;
  /** The newest revision at that time. */
  readonly revision: number;
  /** The largest size of the values from then until the next sample. */
  recordBytes: number;
}

type Values = Pick<
  RecordStore,
  "compactedRevision" | "droppedRevision" | "recordBytes" | "replacedPieces" | "revision"
>;

function heldBytesMax({ bytesMax, loweredBytes = 0 }: SizeLimits): number {
  return HELD_PART_MAX * (bytesMax + loweredBytes);
}

export class HistoryWindow {
  readonly #limits: HistoryLimits;
  /** Oldest first. */
  readonly #seen: Seen[] = [];

  constructor(limits: HistoryLimits) {
    this.#limits = limits;
  }

  /** Returns how much history a reader of a compacted revision may pin before it is aborted. */
  pinnedBytesMax(ageMsMax = this.#limits.ageMsMax): number {
    return heldBytesMax(this.#sizesFor(ageMsMax));
  }

  /** Returns by how much old versions may grow during a snapshot. A large state takes longer. */
  roomOfSnapshot(stateBytes: number): number {
    return Math.max(scaled(heldBytesMax(this.#limits)), stateBytes / 4);
  }

  /** Returns the memory that is left for the old versions that a snapshot pins. */
  spareBytes(stateBytes: number): number {
    const { stateRoomBytes, memoryBytes = MEMORY_BYTES } = this.#limits;
    if (stateRoomBytes === undefined) return Number.POSITIVE_INFINITY;
    const storeBytes = memoryBytes - BASE_BYTES - accountBytesFor(memoryBytes);
    // A state beyond its room shows that the operator counts on more memory.
    return Math.max(SPARE_BYTES_MIN, storeBytes - Math.min(stateBytes, stateRoomBytes));
  }

  /** Returns how much a backup may pin in addition, in the memory that the state leaves free. */
  reserveOfBackup(stateBytes: number): number {
    const freeBytes = (this.#limits.stateRoomBytes ?? 0) - stateBytes;
    return Math.max(0, Math.min(freeBytes, RESERVE_TIMES_MAX * stateBytes));
  }

  /**
   * Returns the used fraction of the size limits, up to 1, if history should be kept until a client
   * compacts it; 0 otherwise.
   */
  fullness(records: History, values: Values, ageMsMax = this.#limits.ageMsMax): number {
    if (Number.isFinite(ageMsMax)) return 0;
    const { bytesMax, revisionsMax } = this.#limits.endless;
    const revisions = records.revision - records.compactedRevision;
    const bytes = Math.max(records.historyBytes, this.oldValueBytes(values));
    return Math.min(1, Math.max(bytes / bytesMax, revisions / revisionsMax));
  }

  /**
   * Samples the current revision, and keeps only the newest of the samples beyond the maximum age.
   * Without a maximum age, the default one decides which deletions are recent. Must be called
   * regularly, or history is kept for longer.
   */
  see(time: ClusterTime, revision: number, ageMsMax = this.#limits.ageMsMax): void {
    const recentMs = Number.isFinite(ageMsMax) ? ageMsMax : this.#limits.ageMsMax;
    const last = this.#seen.at(-1);
    const isDue = last === undefined || time >= last.time + recentMs / MOMENTS;
    if (isDue && revision !== last?.revision) this.#seen.push({ time, revision, recordBytes: 0 });
    while ((this.#seen[1]?.time ?? Infinity) + recentMs <= time) this.#seen.shift();
  }

  /** Samples the size of the values. Must be called regularly, or deleted values are dropped. */
  seeValues({ recordBytes }: Values): void {
    const last = this.#seen.at(-1);
    if (last !== undefined) last.recordBytes = Math.max(last.recordBytes, recordBytes);
  }

  /**
   * Returns the size of the old large values that counts against the limit. They may also use the
   * memory that recent deletions freed, so that a large deletion by mistake can be undone.
   */
  oldValueBytes(values: Values): number {
    const total = values.replacedPieces?.total ?? 0;
    if (total === 0) return 0;
    const most = this.#seen.reduce((bytes, seen) => Math.max(bytes, seen.recordBytes), 0);
    return total - Math.max(0, most - values.recordBytes);
  }

  /** Returns the revision up to which old large values should be dropped; undefined for none. */
  dueToDrop(values: Values, ageMsMax = this.#limits.ageMsMax): number | undefined {
    const { bytesMax } = this.#sizesFor(ageMsMax);
    const excess = this.oldValueBytes(values) - bytesMax;
    if (excess <= 0 || values.replacedPieces === undefined) return undefined;
    const { replacedPieces, compactedRevision, droppedRevision = 0 } = values;
    const keptBytes = replacedPieces.total - excess - bytesMax * STEP_PART;
    const revision = replacedPieces.revisionBefore(keptBytes, values.revision);
    return revision > Math.max(compactedRevision, droppedRevision) ? revision : undefined;
  }

  /** Returns the revision up to which history should be removed now; undefined for none. */
  due(now: ClusterTime, records: History, ageMsMax = this.#limits.ageMsMax): number | undefined {
    const { bytesMax, revisionsMax } = this.#sizesFor(ageMsMax);
    this.see(now, records.revision, ageMsMax);
    const [oldest] = this.#seen;
    const tooOld = oldest !== undefined && oldest.time + ageMsMax <= now ? oldest.revision : 0;
    const isTooMuch = records.historyBytes > bytesMax;
    const tooMuch = isTooMuch ? records.revisionBefore(bytesMax * (1 - STEP_PART)) : 0;
    const isTooLong = records.revision - records.compactedRevision > revisionsMax;
    const tooLong = isTooLong ? records.revision - Math.floor(revisionsMax * (1 - STEP_PART)) : 0;
    const revision = Math.max(tooOld, tooMuch, tooLong);
    return revision > records.compactedRevision ? revision : undefined;
  }

  #sizesFor(ageMsMax: number): SizeLimits {
    return Number.isFinite(ageMsMax) ? this.#limits : this.#limits.endless;
  }
}
