/**
 * Removes the log that a durable snapshot covers, as far as log-retention.ts allows. The rest
 * follows when no member needs it any more, or when the disk needs the space.
 */
import type { MonotonicMs, RaftNode, SnapshotMetadata } from "../../../raft/index.ts";
import type { Storage } from "../../../storage/index.ts";
import type { ReplicaLog, SnapshotPolicy } from "../options.ts";
import type { LeaderAnswer } from "../peer/index.ts";
import { LogNeeds } from "./log-needs.ts";
import { extraHeldBytes, retention } from "./log-retention.ts";

export interface CompactorDeps {
  readonly node: RaftNode;
  readonly storage: Storage;
  readonly policy: SnapshotPolicy;
  readonly log: ReplicaLog;
  readonly now: () => MonotonicMs;
  readonly tell: (message: LeaderAnswer) => void;
}

interface Compaction {
  readonly metadata: SnapshotMetadata;
  readonly tailEntries: number;
  readonly heldBytesMax: number;
}

export class Compactor {
  readonly needs: LogNeeds;
  readonly #deps: CompactorDeps;
  /** The last compaction, while more than the tail of the log is kept. */
  #held: (Compaction & { readonly hasExtra: boolean }) | undefined;
  #freeDiskBytes = 0;
  #isMeasuring = false;
  #limitHits = 0;

  constructor(deps: CompactorDeps) {
    this.#deps = deps;
    this.needs = new LogNeeds(deps);
  }

  /** How often the log was truncated although a connected follower still needed it. */
  get limitHits(): number {
    return this.#limitHits;
  }

  /** How much more log than usual is worth keeping while a member is behind, and fits the disk. */
  get extraBytes(): number {
    const { storage, policy } = this.#deps;
    if (storage.isShortOfSpace) return 0;
    return extraHeldBytes(policy, storage.statistics.snapshotBytes, this.#freeDiskBytes);
  }

  tick(): void {
    const { node, policy, now } = this.#deps;
    if (policy.largeSnapshotBytes !== undefined && this.needs.tick(now())) this.#measureDisk();
    const held = this.#held;
    if (held === undefined) return;
    const hasExtra = this.extraBytes > 0;
    const neededFrom = Math.min(node.neededFrom, ...(hasExtra ? this.needs.indexes : []));
    if (neededFrom > held.metadata.index || (held.hasExtra && !hasExtra)) this.compact(held);
  }

  #measureDisk(): void {
    if (this.#isMeasuring || this.needs.indexes.length === 0) return;
    this.#isMeasuring = true;
    this.#deps.storage.freeBytes((bytes) => {
      this.#isMeasuring = false;
      this.#freeDiskBytes = Number.isFinite(bytes) ? bytes : 0;
    });
  }

  /** A received snapshot replaces the one for which log is held. */
  forget(): void {
    this.#held = undefined;
  }

  compact(compaction: Compaction): void {
    const { node, storage, log } = this.#deps;
    const { metadata, tailEntries, heldBytesMax } = compaction;
    const extraBytes = this.extraBytes;
    const { from, isHeld, isCutShort } = retention({
      snapshotIndex: metadata.index,
      tailEntries,
      neededFrom: node.neededFrom,
      needs: this.needs.indexes,
      firstWithin: (bytes) => storage.firstWithin(bytes),
      heldBytesMax,
      extraBytes,
    });
    this.#held = isHeld ? { ...compaction, hasExtra: extraBytes > 0 } : undefined;
    if (isCutShort) {
      this.#limitHits += 1;
      log.warn(
        { event: "follower-behind", from },
        "a follower is too far behind; the log no longer waits for it",
      );
    }
    node.compact(metadata, from);
    storage.compact(from - 1);
  }
}
