/** Reads a queue that has lanes, limits or a pause. */
import type { ByteString } from "../../1-store/records/record.ts";
import type { EntryId, StreamTime } from "../../2-commands/command/stream-operation.ts";
import type { CollectionId } from "../formats/element-key.ts";
import type { Head } from "../formats/head.ts";
import { hasLimits, jobsIn, type LaneRecord } from "../formats/lane-records.ts";
import { queueGroupOf } from "../formats/stream-key.ts";
import {
  type Hold,
  isPrepared,
  type LanePage,
  type LaneStatus,
  type QueueSettings,
  settingsOf,
} from "../lanes/lane-status.ts";
import { type LaneStores, LaneView } from "../lanes/lane-view.ts";
import { QueueView } from "./queue-view.ts";

export function viewOfQueue(stores: LaneStores, { id, stream }: Head, now: StreamTime): QueueView {
  return stream?.hasLanes ? new LimitedView(stores, id, now) : new QueueView(stores, id, now);
}

class LimitedView extends QueueView {
  readonly #lanes: LaneView;

  constructor(stores: LaneStores, id: CollectionId, now: StreamTime) {
    const group = queueGroupOf(stores.elements, id);
    super(stores, id, now, group);
    this.#lanes = new LaneView(stores, id, group?.number ?? 0, now);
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
    return due === Infinity ? due : Math.max(due, lanes.openingOf(lanes.queue));
  }

  override isReady(idleMs: number): boolean {
    return this.nextStart(idleMs) <= this.#lanes.now.time;
  }

  override get hold(): Hold | undefined {
    const lanes = this.#lanes;
    const own = lanes.holdOf(lanes.queue);
    if (own !== undefined || !this.#hasIndex || !isPrepared(lanes.queue)) return own;
    const until = lanes.firstTurn;
    const isHeld = until > lanes.now.time && this.waiting > 0;
    return isHeld ? { reason: "lanes", until } : undefined;
  }

  /** Nothing stores when a slot became free, so the last claim or renewal stands for that time. */
  override get readyMs(): number {
    if (this.hold !== undefined) return 0;
    const lanes = this.#lanes;
    const { queue, now } = lanes;
    const turn = this.#hasIndex && isPrepared(queue) ? lanes.firstTurn : 0;
    const claim = queue.limits.concurrency === undefined ? 0 : this.lastClaim;
    const since = Math.max(turn, claim, lanes.openingOf(queue));
    return Math.max(0, Math.min(super.readyMs, now.time - since));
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
      .map((name) => lanes.lane(name))
      .filter((one) => jobsIn(one) > 0 || hasLimits(one.limits) || one.pausedUntil > lanes.now.time)
      .map((lane) => this.#statusOf(lane));
    return { items, next: names.length > limit ? names[limit - 1] : undefined };
  }

  #statusOf(lane: LaneRecord): LaneStatus {
    const lanes = this.#lanes;
    const { name, limits, pausedUntil, sizes } = lane;
    const overdue = lanes.countDue(lane, "claimed");
    const ready = lanes.countDue(lane, "retried") + lanes.countDue(lane, "delayed");
    return {
      name,
      limits,
      pausedUntil,
      waiting: sizes.new + overdue + ready,
      delayed: sizes.retried + sizes.delayed - ready,
      claimed: sizes.claimed + sizes.delivered - overdue,
      hold: lanes.holdOf(lane),
    };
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
