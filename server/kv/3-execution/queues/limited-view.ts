/** Reads a queue that has lanes, limits or a pause. */

import { lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { KeyRange } from "../../1-store/records/record-store.ts";
import { laneOf } from "../../2-commands/command/job-lane.ts";
import type { EntryId, StreamTime } from "../../2-commands/command/stream-operation.ts";
import type { CollectionId } from "../formats/element-key.ts";
import type { Head } from "../formats/head.ts";
import { hasLimits, isCancelledIn, type LaneRecord } from "../formats/lane-records.ts";
import { queueGroupOf } from "../formats/stream-key.ts";
import { NEW_GROUP } from "../formats/stream-records.ts";
import {
  type Hold,
  isPrepared,
  type LanePage,
  type LaneStatus,
  type QueueSettings,
  type StateCounts,
  settingsOf,
} from "../lanes/lane-status.ts";
import { type LaneStores, LaneView } from "../lanes/lane-view.ts";
import type { Candidate } from "./candidates.ts";
import { QueueView } from "./queue-view.ts";

/** What a scrape reads of one queue to find a stuck lane. */
const EXAMINED = { jobs: 100, bytes: 1024 * 1024, lanes: 1_000 } as const;
/** The writes of a busy queue sweep its records within this time, so the leader need not. */
const SWEEP_GRACE_MS = 1_000;

export function viewOfQueue(stores: LaneStores, { id, stream }: Head, now: StreamTime): QueueView {
  return stream?.hasLanes ? new LimitedView(stores, id, now) : new QueueView(stores, id, now);
}

class LimitedView extends QueueView {
  readonly #lanes: LaneView;
  readonly #isExact: boolean;

  constructor(stores: LaneStores, id: CollectionId, now: StreamTime) {
    const group = queueGroupOf(stores.elements, id);
    super(stores, id, now, group);
    this.#lanes = new LaneView(stores, id, group ?? NEW_GROUP, now);
    this.#isExact = stores.hasExactQueues;
  }

  get #hasIndex(): boolean {
    return this.#lanes.queue.indexedUpTo !== "";
  }

  get #nextLane(): LaneRecord | undefined {
    const [turn] = this.#lanes.dueTurns(1);
    return turn && this.#lanes.lane(turn.name);
  }

  override nextStart(idleMs: number): number {
    const lanes = this.#lanes;
    if (!this.isOrdered || !isPrepared(lanes.queue)) return lanes.now.time;
    const due = this.#hasIndex
      ? Math.min(lanes.firstTurn, this.firstIdle(idleMs))
      : super.nextStart(idleMs);
    if (due === Infinity) return due;
    const start = Math.max(due, lanes.openingOf(lanes.queue));
    const { limits, pausedUntil } = lanes.queue;
    // A claim takes over the idle jobs of Redis consumers even if no slot is free.
    const takesOver = this.#isExact && (this.#hasIndex || limits.concurrency !== undefined);
    return takesOver ? Math.min(start, Math.max(this.firstIdle(idleMs), pausedUntil)) : start;
  }

  override isReady(idleMs: number): boolean {
    return this.nextStart(idleMs) <= this.#lanes.now.time;
  }

  override hasRate(name: ByteString): boolean {
    const lanes = this.#lanes;
    return (lanes.queue.limits.rate ?? lanes.limitsOf(lanes.lane(name)).rate) !== undefined;
  }

  override get hasLanes(): boolean {
    return true;
  }

  override get hold(): Hold | undefined {
    const lanes = this.#lanes;
    const own = lanes.holdOf(lanes.queue);
    if (own !== undefined || !this.#hasIndex || !isPrepared(lanes.queue)) return own;
    const until = lanes.firstTurn;
    const isHeld = until > lanes.now.time && this.countStates().waiting > 0;
    return isHeld ? { reason: "lanes", until } : undefined;
  }

  /** Waiting for a slot, or for the started job of an ordered lane, counts. */
  override get readyMs(): number {
    const lanes = this.#lanes;
    const { queue, now } = lanes;
    const isSorted = this.#hasIndex && isPrepared(queue);
    const since = Math.max(
      queue.pausedUntil,
      lanes.windowOf(queue),
      isSorted ? this.#firstReady() : -Infinity,
    );
    return Math.max(0, Math.min(super.readyMs, now.time - since));
  }

  /**
   * A stuck lane has no turn that would show it. So the lanes of the oldest jobs are examined, and
   * if a pause or a rate holds too many of those jobs, the first lanes by name.
   */
  #firstReady(): number {
    const lanes = this.#lanes;
    const names = new Set<ByteString>();
    let first = lanes.firstTurn;
    let jobs = 0;
    let bytes = 0;
    const examine = (name: ByteString): void => {
      if (!names.has(name)) first = Math.min(first, this.#stuckSince(lanes.lane(name)));
      names.add(name);
    };
    for (const { id, since } of this.byAge()) {
      if (since >= first) break;
      const entry = this.entryOf(id);
      jobs += 1;
      bytes += entry === undefined ? 0 : lengthOf(entry);
      if (entry !== undefined) examine(laneOf(entry));
      if (jobs < EXAMINED.jobs && bytes < EXAMINED.bytes) continue;
      lanes.names(EXAMINED.lanes).forEach(examine);
      break;
    }
    return first;
  }

  /** Infinity unless the lane's own jobs keep its other jobs from starting. */
  #stuckSince(lane: LaneRecord): number {
    const lanes = this.#lanes;
    const { ordered, concurrency } = lanes.limitsOf(lane);
    const isBlocked =
      (ordered === true && lane.sizes.retried > 0) ||
      (concurrency !== undefined && lanes.slotOf(lane) > lanes.now.time);
    if (!isBlocked || lane.cancelledUpTo !== "") return Infinity;
    return Math.max(lanes.firstDue(lane), lane.pausedUntil, lanes.windowOf(lane));
  }

  override get isUntidy(): boolean {
    const lanes = this.#lanes;
    const { queue } = lanes;
    if (!isPrepared(queue) || lanes.cancelling(1).length > 0) return true;
    const time = lanes.now.time - SWEEP_GRACE_MS;
    if (time < 0) return false;
    const hasAny = (range: KeyRange) => lanes.first(range, 1, () => true).length > 0;
    return (
      (queue.firstStart < queue.nextStart &&
        lanes.endOfStart(queue, queue.nextStart - 1) <= time) ||
      (queue.keptSlots > 0 && hasAny(lanes.endedSlots(time))) ||
      hasAny(lanes.dueSweeps(time))
    );
  }

  protected override isCancelled(id: EntryId): boolean {
    const entry = this.#hasIndex ? this.entryOf(id) : undefined;
    return entry !== undefined && isCancelledIn(this.#lanes.lane(laneOf(entry)), id);
  }

  protected override addedAt(job: Candidate): number {
    const entry = this.#hasIndex && job.kind === "new" ? this.entryOf(job.id) : undefined;
    return (entry && this.#lanes.addedAt(laneOf(entry), job.id)) ?? super.addedAt(job);
  }

  protected override countStates(): StateCounts {
    const lanes = this.#lanes;
    return lanes
      .cancelling(Infinity)
      .reduce(
        (left, name) => without(left, lanes.countCancelled(lanes.lane(name))),
        super.countStates(),
      );
  }

  override get settings(): QueueSettings {
    return settingsOf(this.#lanes.queue);
  }

  override lane(name: ByteString): LaneStatus {
    return this.#statusOf(this.#lanes.lane(name));
  }

  override lanes(after: ByteString | undefined, limit: number): LanePage {
    const lanes = this.#lanes;
    const names = lanes.names(limit + 1, after === undefined ? "" : `${after}\0`);
    const items = names
      .slice(0, limit)
      .map((name) => this.lane(name))
      .filter(
        ({ waiting, delayed, claimed, limits, pausedUntil }) =>
          waiting + delayed + claimed > 0 || hasLimits(limits) || pausedUntil > lanes.now.time,
      );
    return { items, next: names.length > limit ? names[limit - 1] : undefined };
  }

  #statusOf(lane: LaneRecord): LaneStatus {
    const lanes = this.#lanes;
    const { name, limits, pausedUntil } = lane;
    const counts = without(lanes.countAll(lane), lanes.countCancelled(lane));
    return { name, limits, pausedUntil, ...counts, hold: lanes.holdOf(lane) };
  }

  /** Finding all next jobs would cost half of a claim, so the first one stands for all. */
  override bytesOfNext(limit: number, idleMs: number, bytesMax: number): number {
    if (!this.#hasIndex) return super.bytesOfNext(limit, idleMs, bytesMax);
    const lane = this.#nextLane;
    const job = lane && this.#lanes.nextJob(lane);
    const first = job === undefined ? 0 : this.bytesOf(job.id);
    return Math.max(first, Math.min(limit * first, bytesMax));
  }

  override mayDie(limit: number, idleMs: number): readonly EntryId[] {
    if (!this.#hasIndex) return super.mayDie(limit, idleMs);
    const lane = this.#nextLane;
    const job = lane && this.#lanes.nextPending(lane);
    return job !== undefined && job.since <= this.#lanes.now.time ? [job.id] : [];
  }
}

function without(all: StateCounts, part: StateCounts): StateCounts {
  return {
    waiting: all.waiting - part.waiting,
    delayed: all.delayed - part.delayed,
    claimed: all.claimed - part.claimed,
  };
}
