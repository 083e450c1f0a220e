/**
 * Checks the invariants of one queue (docs/design/queues.md), for random tests and the simulator.
 * It keeps a list of jobs, and searches it for every question. It does not predict which lane is
 * served: it judges each result, and the state after it.
 *
 * - No claim exceeds a concurrency, and no window of cluster time exceeds a rate. A pause allows no
 *   claims.
 * - While a lane is eligible, no other is served twice.
 * - An ordered lane starts nothing else while its started job exists.
 * - `nextStart` has come exactly if a claim would make progress.
 * - A cancellation counts its jobs, which are then neither delivered nor committed.
 * - The index matches the entries after any command or snapshot.
 * - Empty lanes without settings leave no records, once their window has passed and later writes
 *   have swept.
 * - A plain queue has no further records.
 * - A job keeps its date and its age, and an ordered lane starts the job that was due first.
 * - No quota refuses a pause of jobs, or the removal of a limit.
 * - New limits end an order only if they name it, or are empty.
 * - A dead letter keeps its first id, and an origin ends with its job.
 */
import assert from "node:assert/strict";
import { splitLane } from "../../../2-commands/command/job-lane.ts";
import type { AddJobOperation } from "../../../2-commands/command/job-operation.ts";
import type { Operation } from "../../../2-commands/command/operation.ts";
import {
  isSetting,
  type JobLimits,
  type MovedJob,
  type QueueChange,
  type Receipt,
  targetOf,
} from "../../../2-commands/command/queue-operation.ts";
import type { StreamChange, StreamTime } from "../../../2-commands/command/stream-operation.ts";
import type { ElementsResult, KvResult } from "../../../2-commands/results/result.ts";
import type { KvReader } from "../../../4-read-only/reader/reader.ts";
import { LEVEL_14 } from "../../../testing/levels.ts";
import { hasLimits } from "../../formats/lane-records.ts";
import { ZERO_ID } from "../../formats/stream-id.ts";
import type { QueueView } from "../queue-view.ts";
import { checkOrigins } from "./origin-judge.ts";

type Change<Does> = Extract<QueueChange<string>, { readonly does: Does }>;

interface Job {
  readonly id: string;
  readonly lane: string;
  state: "new" | "delayed" | "claimed";
  /** The end of its delay or of its claim. */
  due: number;
  deliveries: number;
  receipt: number;
  isStarted: boolean;
  isCancelled: boolean;
  /** Whether the queue knows `due` exactly, which it does not for a job from before its index. */
  isTimed: boolean;
  /** Its date, while the wall clock has made no step and nothing has changed `due`. */
  date: number | undefined;
}

interface Gate {
  limits: JobLimits;
  pausedUntil: number;
  /** The starts under any rate, and those that no change of the rate lets the queue forget. */
  readonly starts: number[];
  sureStarts: number[];
  /** The lanes that were served while this one was eligible. */
  readonly passedBy: Set<string>;
  /** How many writes have left its record although it is outdated. */
  unswept: number;
}

const WRITES_TO_SWEEP = 3;
const ALL = { limit: 1_000 };
const DATE_LATE_MS_MAX = 1_000;
const START = { time: 0, id: ZERO_ID } as const;
const FIRST = { entries: START, delivered: START, claimed: START, delayed: START } as const;

export class LaneJudge {
  readonly key: string;
  /** How often something noteworthy has happened. */
  readonly seen = new Map<string, number>();
  readonly #jobs = new Map<string, Job>();
  /** The jobs that were cancelled while they ran, and still have their slots. */
  readonly #kept = new Map<string, Job>();
  readonly #gates = new Map<string | undefined, Gate>();
  #eachLane: JobLimits = {};
  #now = 0;
  #revision = 0;
  #hasIndex = false;
  #isExact = false;
  #nextStart = Infinity;
  /** Whether there was an outage: ever, and since the last operation. */
  #hadOutage = false;
  #isAfterOutage = false;

  constructor(key: string) {
    this.key = key;
  }

  /** An outage does not count for claims. */
  pause(ms: number): void {
    for (const job of [...this.#jobs.values(), ...this.#kept.values()])
      if (job.state === "claimed") job.due += ms;
    this.#hadOutage ||= this.#jobs.size > 0;
    this.#isAfterOutage = true;
  }

  /** `reader` shows the state after the operation. Returns whether that changed the queue. */
  judge(operation: Operation<string>, result: KvResult, now: StreamTime, reader: KvReader) {
    this.#now = now.time;
    this.#isExact = reader.featureLevel >= LEVEL_14;
    for (const { id, due } of this.#kept.values()) if (due <= now.time) this.#kept.delete(id);
    const queue = reader.withCollections.queue(this.key, now);
    const revision = reader.withCollections.get(this.key)?.revision ?? 0;
    const isChanged = revision !== this.#revision;
    this.#revision = revision;
    if (queue === undefined) return false;
    const before = this.#of(undefined);
    this.#noteEligible();
    if (result.kind === "refused" && result.reason === "over-quota") this.#checkRefusal(operation);
    else if (operation.kind === "change-queue" && this.#endsOrder(operation.change)) {
      const reason = result.kind === "refused" && result.reason;
      assert.equal(reason, "ends-order", "limits end an order only if they say so");
    } else if (operation.kind === "acknowledge-job") {
      const isHeld = this.#held(operation.receipt) !== undefined;
      assert.equal(result.kind, isHeld ? "elements" : "refused", "5: a job is committed if held");
      if (isHeld) this.#jobs.delete(operation.receipt.id);
    } else if (result.kind === "changed") {
      assert.equal(operation.kind, "change-queue");
      this.#set(operation.change);
    } else {
      assert.equal(result.kind, "elements", JSON.stringify(result));
      if (operation.kind === "add-job") this.#addJob(operation, result, now, queue);
      else if (operation.kind === "change-stream") this.#inStream(operation.change, result, queue);
      else if (operation.kind === "change-queue")
        this.#inQueue(operation.change, result, queue, isChanged);
    }
    this.#hasIndex = queue.settings.index === "whole";
    this.#noteEligible();
    this.#checkCounts(queue);
    this.#checkAge(queue);
    this.#checkNextStart(queue);
    if (isChanged) this.#checkRecords(reader, queue);
    const to = operation.kind === "change-queue" ? targetOf(operation.change) : undefined;
    if (isChanged && to !== undefined && this.#isExact)
      this.#checkDeaths(checkOrigins(reader, to), before);
    return isChanged;
  }

  // ---- Operations ------------------------------------------------------------------------------

  #add({ items }: ElementsResult, entry: string, delayMs: number): Job {
    const id = items[0]?.name ?? assert.fail("a new job has an id");
    const { lane } = splitLane(entry);
    const state = delayMs > 0 ? "delayed" : "new";
    const fresh = { deliveries: 0, receipt: 0, isStarted: false, isCancelled: false };
    const isTimed = this.#isExact && (this.#hasIndex || delayMs > 0);
    const job: Job = {
      id,
      lane,
      state,
      due: this.#now + delayMs,
      isTimed,
      date: undefined,
      ...fresh,
    };
    this.#jobs.set(id, job);
    return job;
  }

  #addJob(
    { value, delayMs, atMs }: AddJobOperation<string>,
    result: ElementsResult,
    now: StreamTime,
    queue: QueueView,
  ): void {
    if (atMs === 0) return void this.#add(result, value, delayMs);
    const id = result.items[0]?.name;
    const leftMs = [...queue.list("delayed", FIRST)].find((job) => job.id === id)?.leftMs ?? 0;
    const rightMs = Math.max(0, atMs - now.wallMs);
    assert.ok(leftMs >= rightMs && leftMs <= rightMs + DATE_LATE_MS_MAX, "9: a job keeps its date");
    for (const job of this.#jobs.values()) {
      const stepMs = (job.date ?? 0) - job.due - (now.wallMs - now.time);
      if (Math.abs(stepMs) > DATE_LATE_MS_MAX / 2) job.date = undefined;
    }
    const added = this.#add(result, value, leftMs);
    for (const job of this.#of(undefined).filter(({ date }) => date === atMs)) {
      assert.ok(job.due <= added.due, "9: jobs with one date are due in the order of their adds");
      this.#count("same date");
    }
    if (leftMs > 0 && this.#isExact) added.date = atMs;
  }

  /** A quota may refuse only what adds a job, a lane or an index. */
  #checkRefusal(operation: Operation<string>): void {
    this.#count("over quota");
    if (operation.kind !== "change-queue" || !this.#isExact) return;
    const { change } = operation;
    const isNeeded =
      (change.does === "pause" &&
        this.#of(change.lane).length + Number(change.lane === undefined) > 0) ||
      (change.does === "set-lane-limits" && !hasLimits(change.limits)) ||
      (change.does === "set-limits" && (this.#hasIndex || !hasLimits(change.eachLane))) ||
      !(change.does === "add" || change.does === "claim" || isSetting(change)) ||
      change.does === "resume";
    assert.ok(!isNeeded, "10: no quota refuses a pause, or the removal of a limit");
  }

  #endsOrder(change: QueueChange<string>): boolean {
    if (!this.#isExact || !("limits" in change)) return false;
    const [current, wanted] =
      change.does === "set-limits"
        ? [this.#eachLane, change.eachLane]
        : [this.#gates.get(change.lane)?.limits, change.limits];
    const isEmpty = !hasLimits(wanted) && !hasLimits(change.limits);
    return current?.ordered === true && wanted.ordered === undefined && !isEmpty;
  }

  /** A running job keeps its slot if a limit counts that slot. */
  #cancel(job: Job): void {
    this.#jobs.delete(job.id);
    const isLimited = [undefined, job.lane].some((name) => this.#limits(name).concurrency);
    if (!this.#isExact || !isLimited || job.state !== "claimed" || job.due <= this.#now) return;
    this.#kept.set(job.id, job);
    this.#count("slot kept");
  }

  #inStream(change: StreamChange<string>, result: ElementsResult, queue: QueueView): void {
    if (change.does === "add") this.#add(result, change.value, 0);
    if ("ids" in change) for (const id of change.ids) this.#jobs.delete(id);
    if (change.does === "acknowledge") for (const id of change.ids) this.#kept.delete(id);
    if ("trim" in change && change.trim !== undefined) this.#dropGone(queue, () => true);
  }

  #inQueue(
    change: QueueChange<string>,
    result: ElementsResult,
    queue: QueueView,
    isChanged: boolean,
  ): void {
    if ("receipts" in change) {
      for (const [at, receipt] of change.receipts.entries())
        assert.equal(result.items[at]?.value, this.#use(receipt, change, queue) ? "held" : "lost");
    } else if (change.does === "claim") this.#claim(change, result, queue, isChanged);
    else if (change.does === "rerun") this.#rerun(change.receipt, result);
    else if (change.does === "add") this.#add(result, change.value, change.delayMs);
    else if (change.does === "promote") {
      for (const job of change.ids.flatMap((id) => this.#jobs.get(id) ?? []))
        if (job.state === "delayed") this.#setDue(job, Math.min(job.due, this.#now));
    } else if (change.does === "move-jobs") {
      for (const id of change.ids) this.#jobs.delete(id);
    } else if (change.does === "cancel") {
      const jobs = [...new Set(change.ids)].flatMap((id) => this.#jobs.get(id) ?? []);
      assert.equal(result.count, jobs.length, "5: a cancellation counts its jobs");
      for (const job of jobs) this.#cancel(job);
      if (jobs.length > 0) this.#count("cancelled");
    } else if (change.does === "cancel-lane") {
      const jobs = change.isContinued ? [] : this.#of(change.lane);
      assert.ok(result.isMore || result.count === jobs.length, "5: a cancellation counts its jobs");
      for (const job of jobs) job.isCancelled = true;
      this.#dropGone(queue, ({ isCancelled }) => isCancelled);
      const isLeft = this.#of(change.lane).some(({ isCancelled }) => isCancelled);
      assert.ok(result.isMore || !isLeft, "5: a cancelled lane has no old job");
    }
  }

  #set(change: QueueChange<string>): void {
    const before = [...this.#gates.keys()].map((name) => [name, this.#limits(name).rate] as const);
    const gate = this.#gate("lane" in change ? change.lane : undefined);
    if ("limits" in change) gate.limits = change.limits;
    if (change.does === "set-limits") this.#eachLane = change.eachLane;
    if (change.does === "resume") gate.pausedUntil = 0;
    if (change.does === "pause")
      gate.pausedUntil = Math.max(gate.pausedUntil, this.#now + (change.forMs ?? Infinity));
    for (const [name, old] of before) {
      const one = this.#gate(name);
      const perMs = this.#limits(name).rate === undefined ? 0 : (old?.perMs ?? 0);
      one.sureStarts = one.sureStarts.filter((time) => time + perMs > this.#now);
    }
  }

  #setDue(job: Job, due: number): void {
    job.due = due;
    job.date = undefined;
  }

  #held({ id, revision }: Receipt): Job | undefined {
    const job = this.#jobs.get(id);
    return job?.state === "claimed" && job.receipt === revision ? job : undefined;
  }

  /** Returns whether the receipt is valid. */
  #use(
    receipt: Receipt,
    change: Extract<QueueChange<string>, { readonly receipts: unknown }>,
    queue: QueueView,
  ): boolean {
    const job = this.#held(receipt);
    if (change.does !== "renew" && this.#kept.get(receipt.id)?.receipt === receipt.revision) {
      this.#kept.delete(receipt.id);
      this.#count("kept slot freed");
    }
    if (job === undefined) return false;
    if (change.does === "renew") {
      const gates = this.#hasIndex ? [undefined, job.lane] : [undefined];
      // Until the index is whole, the queue cannot tell whether another job has the lane's slot.
      const mayLackSlot =
        queue.settings.index === "partial" || gates.some((name) => this.#slot(name) > this.#now);
      if (job.due <= this.#now && mayLackSlot) {
        this.#count("late renewal refused");
        return false;
      }
      job.due = this.#now + change.visibilityMs;
    } else if (change.does === "acknowledge") this.#jobs.delete(job.id);
    else {
      if (change.does === "postpone") job.deliveries -= 1;
      job.isStarted = job.deliveries > 0 || queue.settings.index !== "none";
      job.state = "delayed";
      job.due = this.#now + change.delayMs;
      const most = "deadLetter" in change ? change.deadLetter?.maxDeliveries : undefined;
      if (job.deliveries >= (most ?? Infinity)) this.#jobs.delete(job.id);
    }
    return true;
  }

  #claim(change: Change<"claim">, result: ElementsResult, queue: QueueView, isChanged: boolean) {
    const now = this.#now;
    if (this.#nextStart > now) assert.ok(!isChanged, "4: a claim before nextStart writes nothing");
    else if (!this.#isAfterOutage) assert.ok(isChanged, "4: a claim from nextStart on progresses");
    const most = change.deadLetter?.maxDeliveries ?? Infinity;
    this.#dropGone(queue, (job) => job.isCancelled || (job.due <= now && job.deliveries >= most));
    this.#noteEligible();
    for (const item of result.items) {
      const job = this.#jobs.get(item?.name ?? "");
      assert.ok(job !== undefined && !job.isCancelled, "5: a deleted job is not delivered");
      this.#checkStart(job);
      job.deliveries += 1;
      assert.equal(item?.score, job.deliveries);
      job.state = "claimed";
      job.isStarted = true;
      job.isTimed = true;
      this.#setDue(job, now + change.visibilityMs);
      job.receipt = result.count;
      this.#noteStart(job.lane);
    }
    if (result.isMore || result.items.length === change.limit) return;
    assert.ok(this.#earliest("starts") > now, "4: a claim leaves no job that may start");
    if (queue.hold !== undefined) this.#count(`held by ${queue.hold.reason}`);
  }

  #rerun(receipt: Receipt, { items, count: waitMs }: ElementsResult): void {
    const job = this.#held(receipt);
    assert.equal(items[0]?.value, job === undefined ? "lost" : "held");
    if (job === undefined) return;
    const names = [undefined, job.lane];
    const leftMs = (starts: "starts" | "sureStarts") =>
      Math.max(0, ...names.map((name) => this.#window(name, starts) - this.#now));
    assert.ok(waitMs >= leftMs("sureStarts"), "1: a rerun exceeds a rate");
    assert.ok(waitMs <= leftMs("starts"), "1: a rerun waits only for a rate");
    this.#count(waitMs > 0 ? "rerun held by rate" : "rerun");
    if (waitMs === 0) this.#countStart(job.lane);
  }

  #checkStart(job: Job): void {
    const now = this.#now;
    assert.ok(job.due <= now, "a job starts when it is due");
    for (const name of [undefined, job.lane]) {
      const what = name === undefined ? "the queue" : `the lane "${name}"`;
      assert.ok(this.#gate(name).pausedUntil <= now, `1: ${what} is paused`);
      assert.ok(this.#slot(name) <= now, `1: ${what} exceeds its concurrency`);
      assert.ok(this.#window(name, "sureStarts") <= now, `1: ${what} exceeds its rate`);
    }
    assert.ok(this.#startable(job.lane).includes(job), "3: an ordered lane keeps its started job");
    const first = this.#of(job.lane).find(({ state }) => state === "new");
    assert.ok(job.state !== "new" || job === first, "the new jobs of a lane start in order");
    if (this.#isExact && this.#limits(job.lane).ordered && !job.isStarted) this.#checkOrder(job);
    for (const [name, { passedBy }] of this.#gates)
      assert.ok(!passedBy.has(job.lane), `2: "${job.lane}" is served twice before "${name}"`);
  }

  #checkOrder(job: Job): void {
    for (const other of this.#of(job.lane)) {
      const isOlder = other.id < job.id;
      const isDueBefore = other.due < job.due || (other.due === job.due && isOlder);
      const isBefore =
        (isOlder && other.state === "new") || (job.isTimed && other.isTimed && isDueBefore);
      assert.ok(!isBefore, "9: an ordered lane starts the job that was due first");
    }
    this.#count("started in order");
  }

  #countStart(lane: string): void {
    for (const name of [undefined, lane]) {
      if (this.#limits(name).rate === undefined) continue;
      this.#gate(name).starts.push(this.#now);
      this.#gate(name).sureStarts.push(this.#now);
    }
  }

  #noteStart(lane: string): void {
    this.#count("started");
    this.#countStart(lane);
    this.#gate(lane).passedBy.clear();
    for (const name of this.#lanes())
      if (name !== lane && this.#isEligible(name)) this.#gate(name).passedBy.add(lane);
  }

  #dropGone(queue: QueueView, mayGo: (job: Job) => boolean): void {
    for (const job of this.#jobs.values()) {
      if (queue.bytesOf(job.id) > 0) continue;
      assert.ok(mayGo(job), "no job is lost");
      this.#count(job.isCancelled ? "cancelled with its lane" : "dead or trimmed");
      if (job.isCancelled) this.#cancel(job);
      else this.#jobs.delete(job.id);
    }
  }

  // ---- When jobs may start ---------------------------------------------------------------------

  #gate(name: string | undefined): Gate {
    const none = { limits: {}, pausedUntil: 0, starts: [], sureStarts: [], unswept: 0 };
    const gate = this.#gates.get(name) ?? { ...none, passedBy: new Set() };
    this.#gates.set(name, gate);
    return gate;
  }

  #lanes(): readonly string[] {
    return [...new Set([...this.#jobs.values()].map(({ lane }) => lane))];
  }

  #of(name: string | undefined): readonly Job[] {
    return [...this.#jobs.values()].filter(({ lane }) => name === undefined || lane === name);
  }

  #limits(name: string | undefined): JobLimits {
    const own = this.#gate(name).limits;
    if (name === undefined) return own;
    const each = this.#eachLane;
    const ordered = own.ordered ?? each.ordered;
    const concurrency = ordered ? 1 : (own.concurrency ?? each.concurrency);
    return { ordered, concurrency, rate: own.rate ?? each.rate };
  }

  #slot(name: string | undefined): number {
    const claims = this.#of(name).filter(({ state }) => state === "claimed");
    const kept = [...this.#kept.values()].filter(({ lane }) => name === undefined || lane === name);
    const ends = [...claims, ...kept].map(({ due }) => due).sort((a, b) => b - a);
    return ends[(this.#limits(name).concurrency ?? Infinity) - 1] ?? 0;
  }

  #window(name: string | undefined, starts: "starts" | "sureStarts"): number {
    const { rate } = this.#limits(name);
    const start = rate && this.#gate(name)[starts].at(-rate.count);
    return rate === undefined || start === undefined ? 0 : start + rate.perMs;
  }

  #opening(name: string | undefined, starts: "starts" | "sureStarts"): number {
    return Math.max(this.#gate(name).pausedUntil, this.#slot(name), this.#window(name, starts));
  }

  #startable(lane: string): readonly Job[] {
    const started = this.#of(lane).filter(({ isStarted }) => isStarted);
    return this.#limits(lane).ordered && started.length > 0 ? started : this.#of(lane);
  }

  #startOf(lane: string, starts: "starts" | "sureStarts"): number {
    const due = Math.min(...this.#startable(lane).map((job) => job.due));
    return Math.max(due, this.#opening(lane, starts));
  }

  #earliest(starts: "starts" | "sureStarts"): number {
    const first = Math.min(...this.#lanes().map((lane) => this.#startOf(lane, starts)));
    return Math.max(this.#now, first, this.#opening(undefined, starts));
  }

  #isEligible(lane: string): boolean {
    return this.#hasIndex && this.#startOf(lane, "starts") <= this.#now;
  }

  #noteEligible(): void {
    for (const [name, { passedBy }] of this.#gates)
      if (name !== undefined && passedBy.size > 0 && !this.#isEligible(name)) passedBy.clear();
  }

  // ---- The state after an operation ------------------------------------------------------------

  #countsOf(name: string | undefined) {
    const jobs = this.#of(name);
    const hidden = (wanted: Job["state"]) =>
      jobs.filter(({ state, due }) => state === wanted && due > this.#now).length;
    const delayed = hidden("delayed");
    const claimed = hidden("claimed");
    return { waiting: jobs.length - delayed - claimed, delayed, claimed };
  }

  #checkCounts(queue: QueueView): void {
    const { oldestMs: _, ...counts } = queue.counts();
    assert.deepEqual(counts, this.#countsOf(undefined), "6: the counts of the queue");
    for (const { id, state, receipt } of this.#jobs.values())
      assert.equal(queue.holds({ id, revision: receipt }), state === "claimed", "5: held jobs");
    for (const { id, receipt } of this.#kept.values())
      assert.ok(!queue.holds({ id, revision: receipt }), "5: a cancelled job is not held");
    if (!this.#hasIndex) return;
    const listed = queue.lanes(undefined, ALL.limit).items;
    for (const name of this.#lanes())
      assert.ok(
        listed.some((lane) => lane.name === name),
        `6: the lane "${name}" is listed`,
      );
    for (const { name, waiting, delayed, claimed } of listed)
      assert.deepEqual({ waiting, delayed, claimed }, this.#countsOf(name), `6: lane "${name}"`);
  }

  /** A job that leaves in a claim or a release has died, unless it was cancelled. */
  #checkDeaths(dead: readonly MovedJob<string>[], before: readonly Job[]): void {
    for (const { id } of before.filter((job) => !job.isCancelled && !this.#jobs.has(job.id))) {
      const isFound = dead.some(({ queue, firstId }) => queue === this.key && firstId === id);
      assert.ok(isFound, "11: a dead letter keeps its first id");
      this.#count("died");
    }
  }

  #checkAge(queue: QueueView): void {
    const waiting = this.#of(undefined).filter(({ due }) => due <= this.#now);
    if (!this.#isExact || !waiting.every(({ isTimed }) => isTimed)) return;
    const first = Math.min(this.#now, ...waiting.map(({ due }) => due));
    assert.equal(queue.counts().oldestMs, this.#now - first, "9: a waiting job has its age");
  }

  #checkNextStart(queue: QueueView): void {
    this.#nextStart = Math.max(this.#now, queue.nextStart(0));
    this.#isAfterOutage = false;
    assert.ok(this.#nextStart <= this.#earliest("starts"), "4: nextStart is not too late");
    const isCancelling = this.#of(undefined).some(({ isCancelled }) => isCancelled);
    if (this.#hasIndex && !this.#hadOutage && !isCancelling)
      assert.ok(this.#nextStart >= this.#earliest("sureStarts"), "4: nextStart is not too early");
    if (this.#jobs.size === 0) this.#hadOutage = false;
  }

  #isOutdated(name: string | undefined): boolean {
    const { limits, pausedUntil, starts } = this.#gate(name);
    const windowEnd = (starts.at(-1) ?? -Infinity) + (this.#limits(name).rate?.perMs ?? 0);
    const isSet = [limits, name === undefined ? this.#eachLane : {}].some((some) =>
      Object.values(some).some((value) => value !== undefined),
    );
    if (name === undefined && this.#kept.size > 0) return false;
    return !isSet && Math.max(pausedUntil, windowEnd) <= this.#now;
  }

  #checkRecords(reader: KvReader, queue: QueueView): void {
    const view = reader.withCollections.view();
    const stream = view.stream(this.key) ?? assert.fail("the queue is a stream");
    const lanes = view.laneSettings(this.key, ALL).items.map(({ name }) => name);
    // The next claim goes on with the index, which the writes of Redis clients do not build.
    const isIndexing = queue.settings.index === "partial" && this.#jobs.size > 0;
    const isKept = (name: string | undefined) =>
      name === undefined
        ? stream.hasLanes && lanes.length === 0 && !isIndexing
        : lanes.includes(name) && this.#of(name).length === 0;
    for (const name of [undefined, ...new Set([...lanes, ...this.#gates.keys()])]) {
      const gate = this.#gate(name);
      gate.unswept = isKept(name) && this.#isOutdated(name) ? gate.unswept + 1 : 0;
      assert.ok(gate.unswept <= WRITES_TO_SWEEP, `7: the records of "${name}" are removed`);
    }
    assert.deepEqual(checkOrigins(reader, this.key), [], "11: only a move records an origin");
    if (!stream.hasLanes) this.#count("plain");
  }

  #count(what: string): void {
    this.seen.set(what, (this.seen.get(what) ?? 0) + 1);
  }
}
