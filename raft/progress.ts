/**
 * One follower as the leader sees it, with all transitions between its three states:
 *
 * - probe: the leader does not know where the logs agree. It sends one append, and then waits for
 *   the answer or for that to the next heartbeat.
 * - replicate: the logs agree. Appends are pipelined; `nextIndex` runs ahead of `matchIndex` within
 *   a window of messages and bytes.
 * - snapshot: the leader no longer has the entries that the follower needs. It sends no appends
 *   until the snapshot has arrived.
 *
 * This class knows nothing of the log's contents and sends nothing itself.
 *
 * Invariants: matchIndex is certain and never decreases; matchIndex < nextIndex.
 */
import { assert } from "./assert.ts";
import { SendWindow } from "./send-window.ts";
import type { LogIndex, MonotonicMs, NodeId } from "./types.ts";

export type ProgressState = "probe" | "replicate" | "snapshot";

export interface ProgressLimits {
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** The wait after a second failed snapshot. It doubles with every further failure. */
  readonly electionTimeoutMs: number;
}

/** The longest wait after a failed snapshot, in election timeouts. */
const SNAPSHOT_WAIT_MAX = 16;

/** A moment on the clock, and in the time for which the leader was awake (timekeeping.ts). */
export interface Moment {
  readonly nowMs: MonotonicMs;
  readonly awakeMs: number;
}

export class Progress {
  readonly id: NodeId;
  /** False for learners, which get the log and count in no quorum. */
  isVoter: boolean;
  /** The newest read round it has acknowledged in this term. */
  ackedRound = 0;
  readonly window: SendWindow;
  readonly #limits: ProgressLimits;
  #heardMs: MonotonicMs;
  #heardAwakeMs: number;
  /** When it was last known to be in long work (busy.ts). */
  #excusedAwakeMs = Number.NEGATIVE_INFINITY;
  /** The round of heartbeats that is being timed, and since when; 0 if there is none. */
  #timedRound = 0;
  #timedAwakeMs = 0;
  #roundTripMs = 0;
  /**
   * False until this leader has received a message from it without the flag of a recovering node.
   */
  #isWhole = false;
  #state: ProgressState = "probe";
  #matchIndex: LogIndex = 0;
  #nextIndex: LogIndex;
  #sentCommitIndex: LogIndex = 0;
  /**
   * In the probe state: an append is in progress. In the replicate state: a full window without
   * answers must be probed.
   */
  #probeSent = false;
  #nudgeDue = false;
  /** A tick has passed, so the commit index is sent without waiting for another append. */
  #noticeDue = false;
  #stalledMatchIndex: LogIndex = -1;
  #snapshotIndex: LogIndex = 0;
  /** The number of failed transfers in a row, and when the next one may begin. */
  #snapshotFailures = 0;
  #snapshotDueMs: MonotonicMs = 0;
  /** The window: last index and size of each append that was not acknowledged, oldest first. */
  readonly #inflightIndexes: LogIndex[] = [];
  readonly #inflightSizes: number[] = [];
  #inflightBytes = 0;

  constructor(
    id: NodeId,
    isVoter: boolean,
    nextIndex: LogIndex,
    born: Moment,
    limits: ProgressLimits,
  ) {
    assert(nextIndex > 0, "nextIndex is a log index");
    this.id = id;
    this.isVoter = isVoter;
    this.#heardMs = born.nowMs;
    this.#heardAwakeMs = born.awakeMs;
    this.#nextIndex = nextIndex;
    this.#limits = limits;
    this.window = new SendWindow(limits.inflightBytesMax);
  }

  get state(): ProgressState {
    return this.#state;
  }

  get matchIndex(): LogIndex {
    return this.#matchIndex;
  }

  /** The index up to which it counts for commits: 0 until it has recovered (recovering.ts). */
  get countedIndex(): LogIndex {
    return this.#isWhole ? this.#matchIndex : 0;
  }

  /** When a message of this term last came from this follower, even if it does not count. */
  get heardMs(): MonotonicMs {
    return this.#heardMs;
  }

  /** The same in the time for which the leader was awake. */
  get heardAwakeMs(): number {
    return this.#heardAwakeMs;
  }

  /** When it was last heard or excused, in the time awake (CheckQuorum). */
  get aliveAwakeMs(): number {
    return Math.max(this.#heardAwakeMs, this.#excusedAwakeMs);
  }

  excuse(awakeMs: number): void {
    this.#excusedAwakeMs = awakeMs;
  }

  /** How long it took to answer the last timed round, apart from its long work. */
  get roundTripMs(): number {
    return this.#roundTripMs;
  }

  /** Whether the last timed round has taken longer than this, or the current one does. */
  isSlowerThan(limitMs: number, awakeMs: number): boolean {
    const openMs = this.#timedRound === 0 ? 0 : awakeMs - this.#timedAwakeMs;
    return Math.max(this.#roundTripMs, openMs) > limitMs;
  }

  roundSent(round: number, awakeMs: number): void {
    if (this.#timedRound !== 0) return;
    this.#timedRound = round;
    this.#timedAwakeMs = awakeMs;
  }

  roundAnswered(round: number, awakeMs: number): void {
    if (this.#timedRound === 0 || round < this.#timedRound) return;
    this.#timedRound = 0;
    this.#roundTripMs = awakeMs - Math.max(this.#timedAwakeMs, this.#excusedAwakeMs);
    this.window.answered();
  }

  get nextIndex(): LogIndex {
    return this.#nextIndex;
  }

  /** The first entry that it still needs, as far as the leader knows. */
  get neededFrom(): LogIndex {
    if (this.#state === "snapshot") return this.#snapshotIndex + 1;
    return this.#state === "probe" ? this.#nextIndex : this.#matchIndex + 1;
  }

  get inflight(): number {
    return this.#inflightIndexes.length;
  }

  /**
   * A message of this term came from this follower. Returns true if the follower counts from now
   * on. Within a term it can recover, but not lose data, since new damage raises its term.
   */
  heard(nowMs: MonotonicMs, awakeMs: number, isRecovering: boolean): boolean {
    this.#heardMs = nowMs;
    this.#heardAwakeMs = awakeMs;
    if (isRecovering) return false;
    const isNews = !this.#isWhole;
    this.#isWhole = true;
    return isNews;
  }

  /** Whether it was not told yet that everything up to this index is committed. */
  awaitsCommit(commitIndex: LogIndex): boolean {
    return this.#state === "replicate" && this.#sentCommitIndex < commitIndex;
  }

  /**
   * Under load, the next append carries the commit index within a millisecond, and a separate
   * message would cost as much as that append. Without load, the commit index must not wait for a
   * heartbeat.
   */
  tick(): void {
    this.#noticeDue = this.inflight === 0;
  }

  /** Whether an append with entries may be sent now. */
  get canSend(): boolean {
    if (this.#state === "probe") return !this.#probeSent;
    return this.#state === "replicate" && !this.#windowIsFull();
  }

  /** Whether an append must be sent although it would contain no entries. */
  isEmptyAppendDue(commitIndex: LogIndex): boolean {
    if (this.#state === "probe") return !this.#probeSent;
    if (this.#state === "snapshot") return false;
    return this.#nudgeDue || (this.#noticeDue && this.#sentCommitIndex < commitIndex);
  }

  /**
   * An append with entries up to `lastIndex` was sent. It had none if lastIndex is nextIndex - 1.
   */
  appendSent(lastIndex: LogIndex, bytes: number, commitIndex: LogIndex): void {
    this.#nudgeDue = false;
    this.#noticeDue = false;
    this.commitSent(Math.min(commitIndex, lastIndex));
    if (this.#state === "probe") {
      this.#probeSent = true;
      return;
    }
    assert(this.#state === "replicate", "no append leaves while a snapshot is under way");
    if (lastIndex < this.#nextIndex) return;
    this.#nextIndex = lastIndex + 1;
    this.window.sentBehind(this.#inflightBytes);
    this.#inflightIndexes.push(lastIndex);
    this.#inflightSizes.push(bytes);
    this.#inflightBytes += bytes;
  }

  /** This commit index was sent to the follower. */
  commitSent(commitIndex: LogIndex): void {
    if (commitIndex > this.#sentCommitIndex) this.#sentCommitIndex = commitIndex;
  }

  /** The follower has everything up to `index`. Returns true if that was not known. */
  accepted(index: LogIndex, firstIndex: LogIndex): boolean {
    const isNews = index > this.#matchIndex;
    if (isNews) this.#matchIndex = index;
    this.#releaseWindow(index);
    if (this.#state === "probe") this.#becomeReplicate();
    // A late acknowledgement can show that the follower does not need the snapshot.
    else if (this.#state === "snapshot" && this.#matchIndex + 1 >= firstIndex) {
      this.#becomeReplicate();
    }
    return isNews;
  }

  /**
   * The follower does not have `rejectedIndex`; the logs may agree at `agreeIndex`. Returns false
   * for an answer to an older message than those answered since.
   */
  rejected(rejectedIndex: LogIndex, agreeIndex: LogIndex): boolean {
    if (rejectedIndex <= this.#matchIndex || this.#state === "snapshot") return false;
    if (this.#state === "replicate") {
      this.#becomeProbe(this.#matchIndex + 1);
      return true;
    }
    if (rejectedIndex !== this.#nextIndex - 1) return false;
    const next = Math.min(rejectedIndex, agreeIndex + 1);
    this.#becomeProbe(Math.max(next, this.#matchIndex + 1));
    return true;
  }

  /** Messages were lost, so the appends in progress do not count. */
  lost(): void {
    if (this.#state === "replicate") this.#becomeProbe(this.#matchIndex + 1);
  }

  snapshotSent(index: LogIndex): void {
    assert(this.#state !== "snapshot", "one snapshot at a time to one follower");
    this.#clearWindow();
    this.#state = "snapshot";
    this.#snapshotIndex = index;
  }

  /** False while the leader waits after a snapshot that the follower could not install. */
  maySendSnapshot(now: MonotonicMs): boolean {
    return now >= this.#snapshotDueMs;
  }

  /**
   * The transfer has ended. In both cases the next append waits for an answer to a heartbeat: after
   * a success the follower is still installing the snapshot, and after a failure it needs time to
   * recover.
   */
  snapshotEnded(isDelivered: boolean, now: MonotonicMs): void {
    if (this.#state !== "snapshot") return;
    const next = isDelivered ? Math.max(this.#matchIndex, this.#snapshotIndex) + 1 : undefined;
    this.#becomeProbe(next ?? this.#matchIndex + 1);
    this.#probeSent = true;
    if (isDelivered) {
      this.#snapshotFailures = 0;
      return;
    }
    // The reason for a single failure is usually a lost connection.
    const wait = Math.min(Math.floor(2 ** (this.#snapshotFailures - 1)), SNAPSHOT_WAIT_MAX);
    this.#snapshotDueMs = now + wait * this.#limits.electionTimeoutMs;
    this.#snapshotFailures += 1;
  }

  /**
   * The follower was restarted or has connected again, so the reason for failed snapshots may be
   * gone.
   */
  reconnected(): void {
    this.#snapshotFailures = 0;
    this.#snapshotDueMs = 0;
  }

  /**
   * The follower answered a heartbeat, so it is up and the leader probes again. If the window did
   * not move since the previous heartbeat, an append or its answer may be lost, so the leader asks
   * with an empty append.
   */
  heartbeatAnswered(): void {
    if (this.#state === "probe") this.#probeSent = false;
    if (this.#state !== "replicate" || this.inflight === 0) return;
    this.#nudgeDue = this.#stalledMatchIndex === this.#matchIndex;
    this.#stalledMatchIndex = this.#matchIndex;
  }

  #becomeProbe(nextIndex: LogIndex): void {
    this.#clearWindow();
    this.#state = "probe";
    this.#probeSent = false;
    this.#nextIndex = nextIndex;
    this.#sentCommitIndex = Math.min(this.#sentCommitIndex, this.#matchIndex);
    assert(this.#matchIndex < this.#nextIndex, "matchIndex is below nextIndex");
  }

  #becomeReplicate(): void {
    this.#clearWindow();
    this.#state = "replicate";
    this.#nextIndex = this.#matchIndex + 1;
    this.#nudgeDue = false;
    this.#stalledMatchIndex = -1;
  }

  #windowIsFull(): boolean {
    const { inflightMessagesMax } = this.#limits;
    return this.inflight >= inflightMessagesMax || this.#inflightBytes >= this.window.bytes;
  }

  #releaseWindow(index: LogIndex): void {
    while ((this.#inflightIndexes[0] ?? Number.POSITIVE_INFINITY) <= index) {
      this.#inflightIndexes.shift();
      this.#inflightBytes -= this.#inflightSizes.shift() ?? 0;
    }
    if (this.#nextIndex <= index) this.#nextIndex = index + 1;
  }

  #clearWindow(): void {
    this.#inflightIndexes.length = 0;
    this.#inflightSizes.length = 0;
    this.#inflightBytes = 0;
  }
}
