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
import type { Upcoming } from "./candidates.ts";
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

  get #firstTurn(): number {
    return this.#lanes.turns(1)[0]?.time ?? Infinity;
  }

  override nextStart(idleMs: number): number {
    const lanes = this.#lanes;
    if (!this.isOrdered || !isPrepared(lanes.queue)) return lanes.now.time;
    const due = this.#hasIndex
      ? Math.min(this.#firstTurn, this.firstIdle(idleMs))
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
    const until = this.#firstTurn;
    const isHeld = until > lanes.now.time && this.waiting > 0;
    return isHeld ? { reason: "lanes", until } : undefined;
  }

  /** Nothing stores when a slot became free, so the last claim or renewal stands for that time. */
  override get readyMs(): number {
    if (this.hold !== undefined) return 0;
    const lanes = this.#lanes;
    const { queue, now } = lanes;
    const turn = this.#hasIndex && isPrepared(queue) ? this.#firstTurn : 0;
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
    const names = lanes.endings("lane", limit + 1, "", after === undefined ? "" : `${after}\0`);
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

  /** Gives each lane whose turn has come an equal share, whatever its limits. */
  protected override *upcoming(limit: number, idleMs: number): Iterable<Upcoming> {
    if (!this.#hasIndex) return yield* super.upcoming(limit, idleMs);
    const lanes = this.#lanes;
    const turns = lanes.turns(limit).filter(({ time }) => time <= lanes.now.time);
    for (const { name } of turns)
      yield* lanes.dueJobs(lanes.lane(name), Math.ceil(limit / turns.length));
  }

  override mayDie(limit: number, idleMs: number): readonly EntryId[] {
    if (!this.#hasIndex) return super.mayDie(limit, idleMs);
    const lanes = this.#lanes;
    // Without the wall clock, new jobs come last, so this finds the first of the others.
    const jobs = lanes.turns(1).flatMap(({ name }) => lanes.dueJobs(lanes.lane(name), 2));
    return jobs.filter(({ state }) => state !== "new").map(({ id }) => id);
  }
}
