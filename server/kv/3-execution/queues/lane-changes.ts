/** Executes the changes of limits and pauses, cancels jobs, and takes the lanes in turn. */

import { ENTRY_VALUE_BYTES_MAX } from "../../../platform/limits.ts";
import { type ByteRange, lengthOf, textOf } from "../../1-store/bytes/byte-range.ts";
import type {
  AllLimits,
  LaneChange,
  LimitSetting,
} from "../../2-commands/command/queue-operation.ts";
import type { OperationResult } from "../../2-commands/results/result.ts";
import { positionIn } from "../formats/lane-key.ts";
import {
  areSameLimits,
  hasLimits,
  isCancelledIn,
  type LaneRecord,
} from "../formats/lane-records.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import { isPrepared } from "../lanes/lane-status.ts";
import type { LaneView } from "../lanes/lane-view.ts";
import type { OpenLanes } from "../lanes/open-lanes.ts";
import type { Allowance } from "../limits/allowance.ts";
import { JOBS_PER_COMMAND } from "../limits/stream-limits.ts";
import { done, type Executed, elementsOf } from "../streams/executed.ts";
import type { Candidate } from "./candidates.ts";
import type { OpenQueue } from "./open-queue.ts";

type Change = LaneChange<ByteRange>;
type Setting = Exclude<Change, { readonly does: "cancel" | "cancel-lane" | "index" | "tidy" }>;
export type Take = (
  job: Candidate,
  value: ByteRange,
  lane?: LaneRecord,
) => "next" | "enough" | "left";

const SWEPT_PER_TIDYING = 250;

export const SETTINGS_CHANGED: OperationResult = {
  kind: "changed",
  length: 0,
  created: 0,
  changed: 0,
};

export function changeLanes(queue: OpenQueue, change: Change, allowance: Allowance): Executed {
  const counted = (count: number, isMore = false): Executed =>
    done(count > 0, { ...elementsOf(queue.stream.length, count), isMore });
  switch (change.does) {
    case "cancel": {
      const ids = change.ids.map((id) => queue.presentId(id));
      return counted(ids.filter((id) => queue.hasJob(id) && queue.cancel(id)).length);
    }
    case "index":
      queue.openLanes().beginIndex();
      return queue.prepare(allowance) ? counted(0) : counted(1, true);
    case "cancel-lane": {
      const name = textOf(change.lane);
      const lanes = change.isContinued ? queue.lanes : queue.openLanes();
      if (lanes === undefined) return counted(0);
      if (!change.isContinued) lanes.cancelLane(name);
      const lane = lanes.lane(name);
      const mayDelete = lane.cancelledUpTo !== "" && queue.prepare(allowance);
      const deleted = mayDelete ? cancelSome(queue, lanes, lane) : 0;
      const count = queue.stream.hasExactQueues ? lanes.takeUncounted(lane) : deleted;
      return counted(count, lane.cancelledUpTo !== "");
    }
    case "tidy":
      if (queue.lanes !== undefined) tidy(queue, queue.lanes, allowance);
      return counted(0);
    default:
      set(queue.openLanes(), change);
      queue.prepare(allowance);
      return done(true, SETTINGS_CHANGED);
  }
}

/** Does what `QueueView.isUntidy` has found, as far as one command may. */
function tidy(queue: OpenQueue, lanes: OpenLanes, allowance: Allowance): void {
  const [name] = lanes.view.cancelling(1);
  if (!isPrepared(lanes.view.queue)) queue.prepare(allowance);
  else if (name !== undefined) cancelSome(queue, lanes, lanes.lane(name));
  else lanes.sweepMore(SWEPT_PER_TIDYING);
}

function set(lanes: OpenLanes, change: Setting): void {
  if (change.does === "set-limits") {
    lanes.changing().limits = change.limits;
    lanes.setEachLane(change.eachLane);
    return;
  }
  const name = change.lane && textOf(change.lane);
  const gate = lanes.changing(name);
  if (change.does === "set-lane-limits") gate.limits = change.limits;
  else if (change.does === "resume") gate.pausedUntil = 0;
  else {
    const until = lanes.view.now.time + (change.forMs ?? Infinity);
    gate.pausedUntil = Math.max(gate.pausedUntil, until);
  }
  if (name !== undefined && (hasLimits(gate.limits) || gate.pausedUntil > 0)) lanes.beginIndex();
}

/** Whether the setting would replace exactly these limits. A queue without a view has none. */
export function replacesLimits(
  view: LaneView | undefined,
  setting: LimitSetting<ByteRange>,
  { limits, eachLane }: AllLimits,
): boolean {
  const isOfLane = setting.does === "set-lane-limits";
  const current = isOfLane ? view?.lane(textOf(setting.lane)) : view?.queue;
  const currentOfEach = isOfLane ? undefined : view?.queue.eachLane;
  return (
    areSameLimits(limits, current?.limits ?? {}) && areSameLimits(eachLane, currentOfEach ?? {})
  );
}

/**
 * New limits replace all, but jobs that run out of order are too harmful for a side effect. A
 * setting without any limit removes them on purpose.
 */
export function endsOrder(view: LaneView | undefined, setting: LimitSetting<ByteRange>): boolean {
  const isOfLane = setting.does === "set-lane-limits";
  const wanted = isOfLane ? setting.limits : setting.eachLane;
  const current = isOfLane ? view?.lane(textOf(setting.lane))?.limits : view?.queue.eachLane;
  if (current?.ordered !== true || wanted.ordered !== undefined) return false;
  return hasLimits(wanted) || hasLimits(setting.limits);
}

/** Takes one step through the index of a lane that is being cancelled. Newer jobs stay. */
function cancelSome(queue: OpenQueue, lanes: OpenLanes, { name }: LaneRecord): number {
  const lane = lanes.changing(name);
  const rest = lanes.view.keys.jobsFrom(name, lane.cancelledBefore);
  const found = lanes.view.first(rest, JOBS_PER_COMMAND, positionIn);
  const ids = found.map((position) => position.slice(-ZERO_ID.length));
  const count = ids.filter((id) => isCancelledIn(lane, id) && queue.cancel(id)).length;
  const isMore = found.length === JOBS_PER_COMMAND;
  lane.cancelledBefore = isMore ? `${found.at(-1)}\0` : "";
  if (!isMore) lane.cancelledUpTo = "";
  return count;
}

interface TurnRules {
  readonly allowance: Allowance;
  readonly mayMove: boolean;
  /** The number of jobs that the claim wants. */
  readonly limit: number;
}

/**
 * Offers `take` the next job of the first lane whose turn has come, again and again. Returns
 * whether a limit of the command stopped the loop early. With `mayMove`, a large job that may
 * become a dead letter is only offered first, since large-jobs.ts examines only that one.
 */
export function takeInTurns(
  queue: OpenQueue,
  lanes: OpenLanes,
  { allowance, mayMove, limit }: TurnRules,
  take: Take,
): boolean {
  const { view } = lanes;
  const now = view.now.time;
  const offered = new Set<string>();
  lanes.fileChanged();
  const round = lanes.dueLanes(Math.min(limit, JOBS_PER_COMMAND));
  for (let step = 0; step < JOBS_PER_COMMAND && !allowance.isExhausted; step += 1) {
    const lane = round.next().value;
    if (lane === undefined) return false;
    if (lane.cancelledUpTo !== "") {
      cancelSome(queue, lanes, lane);
      return true;
    }
    const job = view.openingOf(lane) <= now ? view.nextJob(lane) : undefined;
    const value = job !== undefined && job.since <= now ? queue.find(job.id) : undefined;
    if (job !== undefined && value !== undefined) {
      const { id, since, state } = job;
      // A claim without any visibility leaves its jobs due.
      if (offered.has(id)) return false;
      offered.add(id);
      const isLarge = mayMove && state !== "new" && lengthOf(value) > ENTRY_VALUE_BYTES_MAX;
      if (isLarge && lanes.isChanged) return true;
      const kind = state === "new" ? "new" : "due";
      const outcome = take(
        { id, since, kind, state: state === "claimed" ? state : "delayed" },
        value,
        lane,
      );
      if (outcome !== "next") return outcome === "left";
    }
    lanes.file(lane);
  }
  return true;
}
