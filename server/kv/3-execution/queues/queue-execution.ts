/**
 * Executes one operation on a queue (2-commands/command/queue-operation.ts). A job leaves its queue
 * only by an acknowledgement, or in the revision that adds the job to another queue.
 */
import { assert } from "../../../../raft/index.ts";
import {
  type ByteRange,
  copyOf,
  lengthOf,
  rangeOf,
  textOf,
} from "../../1-store/bytes/byte-range.ts";
import { nameOf } from "../../1-store/records/database.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { laneOf } from "../../2-commands/command/job-lane.ts";
import type { PlainQueueChange } from "../../2-commands/command/queue-operation.ts";
import {
  type DeadLetter,
  isLaneChange,
  type Origin,
  type QueueChange,
  type QueueOperation,
  type Receipt,
} from "../../2-commands/command/queue-operation.ts";
import type { EntryId, NewId } from "../../2-commands/command/stream-operation.ts";
import type { Element, OperationResult } from "../../2-commands/results/result.ts";
import { OWN_QUEUE } from "../formats/job-origin.ts";
import { receiptOfVisibility } from "../formats/job-state.ts";
import { textOfId } from "../formats/stream-id.ts";
import { indexBytes, laneViewOf } from "../lanes/lane-sizes.ts";
import type { OpenLanes } from "../lanes/open-lanes.ts";
import { ELEMENT_ANSWER_BYTES } from "../limits/allowance.ts";
import { JOBS_PER_COMMAND } from "../limits/stream-limits.ts";
import { elementsOf } from "../streams/executed.ts";
import { PENDING_JOB_BYTES } from "../streams/open-group.ts";
import { entryBytes, SKIPPED_MAX } from "../streams/stream-sizes.ts";
import { type Candidate, firstOf, oldestFirst } from "./candidates.ts";
import { CLAIM_EXPIRED, packFailure, splitFailure } from "./failure.ts";
import type { JobExecution } from "./job-operations.ts";
import {
  changeLanes,
  endsOrder,
  replacesLimits,
  SETTINGS_CHANGED,
  type Take,
  takeInTurns,
} from "./lane-changes.ts";
import { OpenQueue } from "./open-queue.ts";
import { createsQueue, grownByJobs } from "./queue-limits.ts";

type Change<Does> = Extract<QueueChange<ByteRange>, { readonly does: Does }>;

/** If the dead-letter queue is full, the job is delayed this long, so other jobs can pass it. */
const FULL_TARGET_DELAY_MS = 10_000;

export function executeInQueue(
  execution: JobExecution,
  { key, change }: QueueOperation<ByteRange>,
): OperationResult {
  if (change.does === "swap-limits") {
    const view = laneViewOf(execution.keys.collections, execution.head);
    return replacesLimits(view, change.setting, change.old)
      ? new QueueExecution(execution, key).do(change.setting)
      : {
          kind: "condition-failed",
          revision: execution.keys.records.revision,
          current: undefined,
          currentRevision: 0,
        };
  }
  const isLimit = change.does === "set-limits" || change.does === "set-lane-limits";
  if (isLimit && execution.keys.features.hasOrderChecks) {
    const view = laneViewOf(execution.keys.collections, execution.head);
    if (endsOrder(view, change)) return { kind: "refused", reason: "ends-order", at: 0 };
  }
  if (execution.head !== undefined || createsQueue(change))
    return new QueueExecution(execution, key).do(change);
  if (change.does === "resume") return SETTINGS_CHANGED;
  // Opening an absent stream would use up an id, which a replica that restarts would not know.
  return elementsOf(
    0,
    0,
    "receipts" in change ? change.receipts.map((one) => used(one, false)) : [],
  );
}

function used({ id, revision }: Receipt, isHeld: boolean): Element {
  return { name: id, value: isHeld ? "held" : "lost", score: revision };
}

class QueueExecution {
  readonly #execution: JobExecution;
  readonly #queue: OpenQueue;
  #target: OpenQueue | undefined;
  #movedBytes = 0;
  #freedBytes = 0;
  #isChanged = false;

  constructor(execution: JobExecution, key: ByteRange) {
    this.#execution = execution;
    this.#queue = this.#open(key);
  }

  do(change: PlainQueueChange<ByteRange>): OperationResult {
    const result = this.#execute(change);
    if (this.#isChanged || this.#queue.lanes?.isChanged) this.#queue.save();
    this.#target?.save();
    return result;
  }

  #open(key: ByteRange): OpenQueue {
    const { keys, revision, moment } = this.#execution;
    return new OpenQueue(keys, key, revision, moment);
  }

  #execute(change: PlainQueueChange<ByteRange>): OperationResult {
    const queue = this.#queue;
    if (isLaneChange(change)) {
      const { isChanged, result } = changeLanes(queue, change, this.#execution.allowance);
      this.#isChanged = isChanged;
      return result;
    }
    switch (change.does) {
      case "add":
        return this.#add(change);
      case "claim":
        return this.#claim(change);
      case "move":
        return this.#moveWaiting(change);
      case "move-jobs":
        return this.#moveJobs(change);
      case "promote":
        return this.#promote(change);
      case "rerun":
        return this.#rerun(change);
      case "set-origins":
        return this.#setOrigins(change);
      case "acknowledge":
        return this.#withReceipts(change, ({ id }, entry) => queue.delete(id, entry));
      case "renew":
        return this.#withReceipts(
          change,
          ({ id, revision }) =>
            queue.hide(id, "claimed", change.visibilityMs, queue.deliveriesOf(id), revision),
          queue.lanes && ((id) => queue.mayRenew(id)),
        );
      case "release":
      case "fail":
        return this.#withReceipts(change, ({ id }) => this.#release(id, change));
      case "postpone":
        return this.#withReceipts(change, ({ id }) =>
          queue.delay(id, change.delayMs, Math.max(0, queue.deliveriesOf(id) - 1)),
        );
    }
  }

  #release(id: EntryId, change: Change<"release" | "fail">): void {
    const queue = this.#queue;
    const error = change.does === "fail" ? textOf(change.error) : undefined;
    if (!this.#setAside(id, change.deadLetter, error))
      queue.hide(id, "delayed", change.delayMs, queue.deliveriesOf(id));
    if (error !== undefined && queue.find(id) !== undefined) this.#keepError(id, error);
  }

  /** A release never fails for want of room: the error is dropped instead. */
  #keepError(id: EntryId, error: ByteString): void {
    const queue = this.#queue;
    const { keys, allowance } = this.#execution;
    if (allowance.isExhausted) return;
    const before = this.#entryOf(id);
    const failed = this.#withFailure(id, before, error);
    if (failed === undefined) return;
    allowance.writtenBytes -= lengthOf(failed);
    const freedBytes = this.#freedBytes + lengthOf(before) - lengthOf(failed);
    const grown = { key: queue.key, bytes: this.#movedBytes - freedBytes, keys: 0 };
    if (keys.usage.refusesGrowth(keys, [grown])) return;
    this.#freedBytes = freedBytes;
    queue.replace(id, failed);
  }

  /** Without `error`, an earlier one stays. Returns undefined if the job cannot have a failure. */
  #withFailure(
    id: EntryId,
    entry: ByteRange,
    error: ByteString | undefined,
    queue?: ByteString,
  ): ByteRange | undefined {
    const { keys, moment, allowance } = this.#execution;
    if (!keys.features.hasJobFailures) return undefined;
    const { job, failure: earlier } = splitFailure(textOf(entry));
    const ending = packFailure({
      firstId: earlier?.firstId ?? textOfId(id),
      deliveries: this.#queue.deliveriesOf(id),
      time: moment.wallMs,
      error: error ?? earlier?.error ?? "",
      queue: queue ?? earlier?.queue,
    });
    const fits = job.length + ending.length <= allowance.limits.elementBytesMax;
    return fits ? rangeOf(job + ending) : undefined;
  }

  #entryOf(id: EntryId): ByteRange {
    const found = this.#queue.find(id);
    assert(found !== undefined, "a job that fails or moves exists");
    return copyOf(found);
  }

  #add({ value, delayMs }: Change<"add">): OperationResult {
    const queue = this.#queue;
    const id = this.#append(queue, value);
    if (this.#execution.keys.features.hasLanes) queue.beginLanesFor(value);
    queue.group.orderByTime(JOBS_PER_COMMAND);
    queue.lanes?.prepare(JOBS_PER_COMMAND);
    queue.delayNew(id, delayMs);
    this.#isChanged = true;
    return elementsOf(queue.stream.length, 1, [{ name: id, value: "", score: 0 }]);
  }

  #append(queue: OpenQueue, value: ByteRange, wanted?: NewId): EntryId {
    const id = queue.append(value, wanted);
    assert(id !== undefined, "a queue without enough ids is refused");
    return id;
  }

  #claim(change: Change<"claim">): OperationResult {
    const { limit, visibilityMs, hasReceipts, deadLetter } = change;
    const queue = this.#queue;
    const { allowance, keys, revision } = this.#execution;
    const items: Element[] = [];
    let roomBytes = change.bytesMax;
    const { lanes } = queue;
    if (lanes !== undefined && keys.features.hasExactQueues)
      this.#freeIdleSlots(lanes, visibilityMs);
    let slots = Math.min(limit, lanes?.view.freeSlots ?? limit);
    const hasDeadline = hasReceipts || keys.features.hasDeadlineInEveryClaim;
    const receipt = hasReceipts ? revision : receiptOfVisibility(visibilityMs);
    const take: Take = ({ id, kind, state }, value, lane) => {
      // A Redis client or an import has added this job. The next claim takes the lanes in turn.
      if (keys.features.hasLanes && queue.beginLanesFor(value)) return "left";
      const error = state === "delayed" ? undefined : CLAIM_EXPIRED;
      if (kind === "due" && this.#setAside(id, deadLetter, error)) return "next";
      roomBytes -= lengthOf(value);
      if (roomBytes < 0) return "left";
      const deliveries = kind === "new" ? 1 : queue.deliveriesOf(id) + 1;
      items.push({ name: id, value: textOf(value), score: deliveries });
      allowance.answerBytes -= ELEMENT_ANSWER_BYTES + lengthOf(value);
      if (hasDeadline) queue.hide(id, "claimed", visibilityMs, deliveries, receipt, lane);
      else queue.hide(id, "delivered", 0, deliveries);
      slots -= 1;
      const hasRate = lanes === undefined || lanes.noteStart(lane);
      return slots > 0 && hasRate ? "next" : "enough";
    };
    const isMore =
      lanes === undefined
        ? this.#take(this.#candidates(change, items), take)
        : this.#takeWithinLimits(lanes, change, items, take);
    return { ...elementsOf(queue.stream.length, items.length > 0 ? revision : 0, items), isMore };
  }

  #takeWithinLimits(
    lanes: OpenLanes,
    change: Change<"claim">,
    taken: readonly Element[],
    take: Take,
  ): boolean {
    const queue = this.#queue;
    const { allowance, moment } = this.#execution;
    if (!queue.prepare(allowance)) return true;
    if (lanes.view.openingOf(lanes.view.queue) > moment.time) return false;
    if (!lanes.hasIndex) return this.#take(this.#candidates(change, taken), take);
    if (!queue.stream.hasExactQueues) this.#takeOverIdle(change.visibilityMs);
    const mayMove = change.deadLetter !== undefined;
    return takeInTurns(queue, lanes, { allowance, mayMove, limit: change.limit }, take);
  }

  /** The job of a Redis consumer has a slot, so a claim takes it over before counting slots. */
  #freeIdleSlots({ view, hasIndex }: OpenLanes, idleMs: number): void {
    const { limits, pausedUntil } = view.queue;
    if (pausedUntil > view.now.time) return;
    if (hasIndex || limits.concurrency !== undefined) this.#takeOverIdle(idleMs);
  }

  /** A turn cannot depend on a claim's visibility, so idle jobs without a deadline get one here. */
  #takeOverIdle(idleMs: number): void {
    const queue = this.#queue;
    for (const id of firstOf(queue.view().due(idleMs, ["delivered"]), JOBS_PER_COMMAND)) {
      if (queue.find(id) === undefined) queue.group.release(id);
      else queue.delay(id, 0, queue.deliveriesOf(id));
      this.#isChanged = true;
    }
  }

  /** With receipts, a job that failed waits behind the jobs that were added meanwhile. */
  *#candidates(
    { visibilityMs, hasReceipts, onlyPending }: Change<"claim">,
    taken: readonly Element[],
  ): Iterable<Candidate> {
    const view = this.#queue.view();
    if (onlyPending) yield* view.due(visibilityMs);
    else if (hasReceipts) yield* oldestFirst([view.unread(), view.due(visibilityMs)]);
    else {
      yield* view.due(visibilityMs, ["delivered", "claimed"]);
      for (const job of oldestFirst([view.unread(), view.due(visibilityMs, ["delayed"])])) {
        // XGROUP SETID makes pending jobs without a deadline new again, as for XREADGROUP.
        const isReplayed =
          job.kind === "skipped" &&
          !this.#queue.group.isAhead(job.id) &&
          taken.every(({ name }) => name !== job.id);
        yield isReplayed ? { ...job, kind: "new" } : job;
      }
    }
  }

  #moveWaiting({ to, limit }: Change<"move">): OperationResult {
    const view = this.#queue.view();
    let count = 0;
    let isFull = false;
    const isMore = this.#take(oldestFirst([view.unread(), view.due()]), ({ id }, entry) => {
      if (this.#queue.isCancelled(id, entry)) {
        this.#queue.cancel(id);
        return "next";
      }
      isFull = !this.#moveBack(id, to);
      if (isFull) return "left";
      count += 1;
      return count < limit ? "next" : "enough";
    });
    if (isFull && !this.#isChanged) return { kind: "refused", reason: "over-quota", at: 0 };
    return { ...elementsOf(this.#queue.stream.length, count), isMore };
  }

  #moveJobs({ to, ids }: Change<"move-jobs">): OperationResult {
    const queue = this.#queue;
    let count = 0;
    let isMore = false;
    for (const id of ids) {
      if (queue.findLive(id) === undefined) continue;
      isMore = this.#execution.allowance.isExhausted || !this.#moveBack(id, to);
      if (isMore) break;
      count += 1;
    }
    if (isMore && count === 0) return { kind: "refused", reason: "over-quota", at: 0 };
    this.#isChanged = count > 0;
    return { ...elementsOf(queue.stream.length, count), isMore };
  }

  #promote({ ids }: Change<"promote">): OperationResult {
    const queue = this.#queue;
    let count = 0;
    for (const id of ids.map((given) => queue.presentId(given))) {
      if (!queue.group.isDelayed(id, this.#execution.moment.time)) continue;
      if (queue.lanes !== undefined && queue.stream.hasExactQueues && !queue.findLive(id)) continue;
      queue.delay(id, 0, queue.deliveriesOf(id));
      count += 1;
    }
    this.#isChanged = count > 0;
    return elementsOf(queue.stream.length, count);
  }

  #rerun({ receipt }: Change<"rerun">): OperationResult {
    const queue = this.#queue;
    const entry = this.#heldBy(receipt);
    const waitMs = (entry && queue.lanes?.noteRerun(laneOf(entry))) ?? 0;
    return elementsOf(queue.stream.length, waitMs, [used(receipt, entry !== undefined)]);
  }

  #setOrigins({ jobs }: Change<"set-origins">): OperationResult {
    const { stream } = this.#queue;
    const found = jobs.filter(({ id }) => this.#queue.find(id) !== undefined);
    for (const { id, queue, firstId } of found)
      stream.setOrigin(id, { queue: textOf(queue), firstId });
    this.#isChanged = found.length > 0;
    return elementsOf(stream.length, found.length);
  }

  /** Offers jobs to `take`. Returns whether a limit stopped the loop early. */
  #take(candidates: Iterable<Candidate>, take: Take): boolean {
    const queue = this.#queue;
    if (queue.group.orderByTime(JOBS_PER_COMMAND) > 0) this.#isChanged = true;
    if (!queue.view().isOrdered) return true;
    const read: EntryId[] = [];
    let jobs = 0;
    let omitted = 0;
    let isMore = false;
    for (const job of candidates) {
      const { id, kind } = job;
      isMore =
        jobs === JOBS_PER_COMMAND ||
        read.length === SKIPPED_MAX ||
        this.#execution.allowance.isExhausted;
      if (isMore) break;
      const value = kind === "skipped" ? undefined : queue.find(id);
      const outcome = value && take(job, value);
      isMore = outcome === "left";
      if (isMore) break;
      omitted += job.omitted ?? 0;
      this.#isChanged = true;
      if (kind !== "skipped") jobs += 1;
      if (kind !== "due") read.push(id);
      // XDEL and XTRIM leave entries without a deadline pending, as in Redis.
      else if (value === undefined) queue.group.release(id);
      if (outcome === "enough") break;
    }
    queue.group.advance(read, omitted);
    return isMore;
  }

  /** Returns the job's entry if the receipt is valid. */
  #heldBy({ id, revision }: Receipt): ByteRange | undefined {
    const queue = this.#queue;
    return queue.group.receiptOf(id) === revision ? queue.findLive(id) : undefined;
  }

  #withReceipts(
    { does, receipts }: Extract<QueueChange<ByteRange>, { readonly receipts: unknown }>,
    change: (held: Receipt, entry: ByteRange) => void,
    isAllowed?: (id: EntryId) => boolean,
  ): OperationResult {
    const queue = this.#queue;
    const items = receipts.map((receipt): Element => {
      const entry = this.#heldBy(receipt);
      const isHeld = entry !== undefined && isAllowed?.(receipt.id) !== false;
      if (isHeld) change(receipt, entry);
      else if (does !== "renew") queue.endCancelled(receipt);
      return used(receipt, isHeld);
    });
    const count = items.filter(({ value }) => value === "held").length;
    this.#isChanged = count > 0;
    return elementsOf(queue.stream.length, count, items);
  }

  /** Dead-letters a job that has used up its deliveries. Returns false if it has some left. */
  #setAside(
    id: EntryId,
    deadLetter: DeadLetter<ByteRange> | undefined,
    error?: ByteString,
  ): boolean {
    if (deadLetter === undefined) return false;
    const queue = this.#queue;
    const deliveries = queue.deliveriesOf(id);
    if (deliveries < deadLetter.maxDeliveries) return false;
    // If this command has no allowance left, a later claim moves the job.
    if (this.#execution.allowance.isExhausted) queue.hide(id, "delayed", 0, deliveries);
    else if (!this.#moveDead(id, deadLetter.to, error))
      queue.hide(id, "delayed", FULL_TARGET_DELAY_MS, deliveries);
    return true;
  }

  /** If a quota has room only for the job, the job moves without its new failure. */
  #moveDead(id: EntryId, to: ByteRange, error: ByteString | undefined): boolean {
    const entry = this.#entryOf(id);
    const { hasQueueInFailures } = this.#execution.keys.features;
    const name = hasQueueInFailures ? nameOf(textOf(this.#queue.key)) : undefined;
    const failed = this.#withFailure(id, entry, error, name);
    const move = (value: ByteRange) => this.#move(id, to, entry, value, "dies");
    return (failed !== undefined && move(failed)) || move(entry);
  }

  /** Unlike a dead letter, a job that is moved on purpose gives its new queue an index. */
  #moveBack(id: EntryId, to: ByteRange): boolean {
    const { keys, allowance } = this.#execution;
    const entry = this.#entryOf(id);
    if (!this.#move(id, to, entry, entry, "returns")) return false;
    if (keys.features.hasLanes && this.#target?.beginLanesFor(entry))
      this.#target.prepare(allowance);
    return true;
  }

  /** Returns false if a quota has no room. Quotas count the moved jobs only at the end. */
  #move(
    id: EntryId,
    to: ByteRange,
    entry: ByteRange,
    value: ByteRange,
    how: "dies" | "returns",
  ): boolean {
    const queue = this.#queue;
    const { keys, allowance } = this.#execution;
    allowance.writtenBytes -= lengthOf(value);
    // A full queue must drain, so the check leaves out the origin and the lane's own records.
    const ofIndex = indexBytes(laneOf(entry));
    const hasIndex = this.#target?.lanes?.hasIndex ?? keys.collections.headOf(to)?.stream?.hasLanes;
    const bytes = this.#movedBytes + entryBytes(value) + (hasIndex ? ofIndex : 0);
    const pendingBytes = queue.group.deliveryOf(id) === undefined ? 0 : PENDING_JOB_BYTES;
    const freedBytes =
      this.#freedBytes + entryBytes(entry) + pendingBytes + (queue.lanes?.hasIndex ? ofIndex : 0);
    const freed = { key: queue.key, bytes: -freedBytes, keys: 0 };
    if (keys.usage.refusesGrowth(keys, [freed, grownByJobs(keys, to, bytes)])) return false;
    this.#movedBytes = bytes;
    this.#freedBytes = freedBytes;
    this.#target ??= this.#open(to);
    const target = this.#target;
    const isDying = how === "dies" && keys.features.hasJobOrigins;
    const origin =
      queue.stream.originOf(id) ?? (isDying ? { queue: OWN_QUEUE, firstId: id } : undefined);
    const moved = this.#append(target, value, isDying ? target.deadLetterId : undefined);
    if (origin !== undefined)
      target.stream.setOrigin(moved, originAfterMove(origin, queue.key, to));
    queue.delete(id);
    return true;
  }
}

function originAfterMove(
  { queue, firstId }: Origin<ByteString>,
  from: ByteRange,
  to: ByteRange,
): Origin<ByteString> {
  const name = queue === OWN_QUEUE ? nameOf(textOf(from)) : queue;
  return { queue: name === nameOf(textOf(to)) ? OWN_QUEUE : name, firstId };
}
