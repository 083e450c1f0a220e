/** What level 14 changes in queues, as far as the random test of lanes does not reach it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import { withLane } from "../../2-commands/command/job-lane.ts";
import type { JobLimits } from "../../2-commands/command/queue-operation.ts";
import { LEVEL_14 } from "../../testing/levels.ts";
import { CLAIM } from "../../testing/recorded-log.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import { JOB, NEW_ENTRY, NEW_GROUP, Queue, WORKERS } from "./testing/test-queue.ts";

const HOUR_MS = 3_600_000;
const ORDERED = { ordered: true } as const;
const CANCEL = { does: "cancel-lane", lane: "a", isContinued: false } as const;
const NO_JOBS = { waiting: 0, delayed: 0, claimed: 0, oldestMs: 0 } as const;
const START = { time: 0, id: ZERO_ID } as const;
const FIRST = { entries: START, delivered: START, claimed: START, delayed: START } as const;

function queueWith(eachLane?: JobLimits, limits: JobLimits = {}): Queue {
  const queue = new Queue(openMemoryStore, LEVEL_14);
  if (eachLane !== undefined) queue.set({ does: "set-limits", limits, eachLane });
  return queue;
}

/** Returns the ids in the order of their starts. */
function drain(queue: Queue): readonly string[] {
  const ids: string[] = [];
  for (let { receipts } = queue.claim(); receipts.length > 0; { receipts } = queue.claim()) {
    ids.push(...receipts.map(({ id }) => id));
    queue.do({ does: "acknowledge", receipts });
  }
  return ids;
}

/** Does what a leader does without any client. */
function tidy({ log }: Queue): void {
  for (let ticks = 0; ; ticks += 1) {
    assert.ok(ticks < 100, "tidying ends");
    const commands = log.machine.wanted(log.time);
    if (commands.length === 0) return;
    for (const command of commands) log.apply(command);
  }
}

function idOf(result: ReturnType<Queue["stream"]>): string {
  assert.equal(result.kind, "elements");
  return result.items[0]?.name ?? "";
}

test("Jobs with one date keep their order while the clocks waver, and none is due early", () => {
  const queue = queueWith(ORDERED);
  const { log } = queue;
  const job = { kind: "add-job", key: "q", value: withLane("a", JOB), delayMs: 0 } as const;
  const atMs = log.wallMs + 5_000;
  const ids = [0, 1, 0, 300, -2, 1].map((errorMs) => {
    log.clockErrorMs = errorMs;
    return idOf(log.do({ ...job, atMs }));
  });
  log.wait(4_999);
  assert.deepEqual(drain(queue), []);
  log.wait(3);
  assert.deepEqual(drain(queue), ids);
});

test("A clock that was an hour behind makes no later date an hour late", () => {
  const queue = queueWith();
  const { log } = queue;
  const job = { kind: "add-job", key: "q", value: JOB, delayMs: 0, atMs: log.wallMs + 9 } as const;
  log.clockErrorMs = -HOUR_MS;
  log.do(job);
  log.clockErrorMs = 0;
  const id = idOf(log.do(job));
  log.wait(9);
  assert.deepEqual(drain(queue), [id]);
});

test("A waiting job has its age, whether it came before or after the clock was set back", () => {
  for (const lane of ["", "a"]) {
    for (const isBefore of [true, false]) {
      const queue = queueWith();
      queue.stream({ does: "create-group", ...NEW_GROUP });
      const add = () => queue.stream({ does: "add", value: withLane(lane, JOB), ...NEW_ENTRY });
      add();
      if (!isBefore) drain(queue);
      queue.log.clockErrorMs = -HOUR_MS;
      if (!isBefore) add();
      queue.log.wait(2_000);
      queue.add(lane);
      queue.log.wait(1_000);
      assert.equal(queue.view().counts().oldestMs, 3_000);
    }
  }
});

test("Imported jobs keep their order and their dates, also those from before the cluster began", () => {
  const queue = queueWith();
  const { log } = queue;
  const nowMs = log.wallMs;
  const addAt = (hoursAgo: number) => {
    log.clockErrorMs = -hoursAgo * HOUR_MS;
    return idOf(queue.stream({ does: "add", value: withLane("a", JOB), ...NEW_ENTRY }));
  };
  const [fourth = "", second = "", later = "", first, third] = [9, 8, 7, 6, 4].map(addAt);
  log.clockErrorMs = 0;
  queue.stream({ does: "create-group", ...NEW_GROUP });
  const delayed = {
    does: "set-date",
    ...WORKERS,
    consumer: "http:delayed",
    deliveries: 0,
  } as const;
  queue.stream({ ...delayed, id: fourth, atMs: nowMs - 3 * HOUR_MS });
  queue.stream({ ...delayed, id: second, atMs: nowMs - 5 * HOUR_MS });
  queue.stream({ ...delayed, id: later, atMs: nowMs + 500 });
  queue.set({ does: "set-limits", limits: {}, eachLane: ORDERED });
  const listed = (state: "waiting" | "delayed") =>
    [...queue.view().list(state, FIRST)].filter((job) => !job.isSkipped);
  assert.deepEqual(
    listed("waiting").map(({ id }) => id),
    [first, second, third, fourth],
  );
  assert.deepEqual(
    listed("delayed").map(({ leftMs }) => leftMs),
    [500],
  );
  assert.equal(queue.do({ does: "promote", ids: [second] }).count, 0);
  assert.deepEqual(drain(queue), [first, second, third, fourth]);
  log.wait(500);
  assert.deepEqual(drain(queue), [later]);
});

test("From the first step of a cancellation on, no job of it commits, dies, moves or counts", () => {
  const queue = queueWith();
  queue.addMany(1_500, () => "a");
  queue.addMany(600, () => "a", 10);
  queue.claim(500);
  const [committed, dying] = queue.claim(200).receipts.slice(-2);
  assert.ok(committed && dying);
  const { count, isMore } = queue.do(CANCEL);
  assert.deepEqual([count, isMore], [2_100, true]);
  assert.equal(queue.view().holds(committed), false);
  assert.equal(
    queue.log.do({ kind: "acknowledge-job", key: "q", receipt: committed }).kind,
    "refused",
  );
  const deadLetter = { to: "dead", maxDeliveries: 1 };
  assert.equal(queue.do({ does: "renew", receipts: [dying], visibilityMs: 9 }).count, 0);
  assert.equal(queue.do({ does: "release", receipts: [dying], delayMs: 0, deadLetter }).count, 0);
  assert.equal(queue.do({ does: "move-jobs", to: "dead", ids: [committed.id] }).count, 0);
  assert.equal(queue.do({ does: "cancel", ids: [committed.id] }).count, 0);
  assert.equal(queue.log.machine.reader.withCollections.get("dead"), undefined);
  assert.equal(queue.view().job(committed.id), undefined);
  queue.log.wait(2_000);
  assert.deepEqual([queue.view().counts(), queue.view().lanes(undefined, 9).items], [NO_JOBS, []]);
  const kept = [queue.add("a"), queue.add("a", 5)];
  const { waiting, delayed } = queue.view().lane("a");
  assert.deepEqual([waiting, delayed], [1, 1]);
  const isCancelled = queue.log.machine.reader.withCollections.view().cancelledIn("q");
  assert.deepEqual([committed.id, ...kept].map(isCancelled), [true, false, false]);
  assert.equal(queue.do({ ...CANCEL, isContinued: true }).count, 0);
  assert.equal(queue.do(CANCEL).count, 2);
  tidy(queue);
  assert.equal(queue.log.machine.reader.withCollections.get("q")?.collection?.length, 0);
});

test("A cancellation counts the jobs that its index finds later, whoever deletes them", () => {
  const queue = queueWith();
  queue.addMany(1_700, () => "");
  queue.together(
    Array(2_000).fill({
      kind: "change-stream",
      key: "q",
      change: { does: "add", value: withLane("b", JOB), ...NEW_ENTRY },
    }),
  );
  const { count, isMore } = queue.do({ ...CANCEL, lane: "b" });
  assert.ok(isMore && count < 2_000);
  tidy(queue);
  assert.equal(count + queue.do({ ...CANCEL, lane: "b", isContinued: true }).count, 2_000);
  assert.equal(queue.view().counts().waiting, 1_700);
});

test("A job that a Redis client has acknowledged is done, and cannot be cancelled", () => {
  for (const queue of [queueWith(), queueWith(ORDERED)]) {
    const ids = [queue.add(""), queue.add("")];
    queue.claim();
    queue.stream({ does: "acknowledge", group: "workers", ids: ids.slice(0, 1) });
    const counts = ids.map((id) => queue.do({ does: "cancel", ids: [id] }).count);
    assert.deepEqual(counts, [0, 1]);
  }
});

test("A cancelled job keeps its slot until its worker gives it up, or until its deadline", () => {
  for (const limited of [() => queueWith(ORDERED), () => queueWith({}, { concurrency: 1 })]) {
    for (const end of ["acknowledge", "postpone", "by id", "deadline"] as const) {
      const queue = limited();
      queue.addMany(2, () => "a");
      const { receipts } = queue.claim();
      const ids = receipts.map(({ id }) => id);
      assert.equal(queue.do({ does: "cancel", ids }).count, 1);
      assert.equal(queue.do({ does: "renew", receipts, visibilityMs: HOUR_MS }).count, 0);
      queue.do({ does: "acknowledge", receipts: ids.map((id) => ({ id, revision: 1 })) });
      queue.log.wait(CLAIM.visibilityMs - 1);
      assert.equal(queue.claim().lanes, "");
      if (end === "deadline") queue.log.wait(1);
      else if (end === "by id") queue.stream({ does: "acknowledge", group: "workers", ids });
      else assert.equal(queue.do({ does: end, receipts, delayMs: 0 }).count, 0);
      assert.equal(queue.claim().lanes, "a", end);
    }
  }
});

test("The job of a Redis consumer has its slot until a claim takes the job over", () => {
  for (const [lane, limits, eachLane] of [
    ["a", {}, ORDERED],
    ["a", {}, { concurrency: 1 }],
    ["", { concurrency: 1 }, {}],
  ] as const) {
    const queue = queueWith();
    queue.stream({ does: "create-group", ...NEW_GROUP });
    const add = () => idOf(queue.stream({ does: "add", value: withLane(lane, JOB), ...NEW_ENTRY }));
    const ids = [add(), add()];
    queue.stream({ does: "deliver", ...WORKERS, limit: 1, isForgotten: false });
    queue.set({ does: "set-limits", limits, eachLane });
    assert.deepEqual(drain(queue), []);
    assert.equal(queue.view().nextStart(1_000), queue.log.time + 1_000);
    queue.log.wait(1_000);
    const started = drain(queue);
    // Without an order, the job that was taken over waits behind the other one.
    assert.deepEqual(started, eachLane === ORDERED ? ids : ids.toReversed());
  }
});

test("The leader removes the records of rates and slots after their time, and not before", () => {
  const rate = { count: 5_000, perMs: 60_000 };
  const queue = queueWith({ rate, concurrency: 999 }, { rate });
  const { log } = queue;
  const records = () => log.machine.reader.withCollections.view().stream("q")?.records ?? 0;
  queue.add("busy", HOUR_MS);
  queue.addMany(900, (at) => (at % 3 === 0 ? "busy" : `${at}`));
  const [first, ...others] = queue.claim(500).receipts;
  queue.do({ does: "cancel", ids: [first?.id ?? ""] });
  queue.do({ does: "acknowledge", receipts: others });
  queue.do({ does: "acknowledge", receipts: queue.claim(500).receipts });
  log.wait(59_999);
  tidy(queue);
  assert.ok(records() > 1_800);
  log.wait(1_001);
  tidy(queue);
  assert.ok(records() < 20, `${records()} records`);
});

test("A quota that is exceeded many times refuses only settings for further groups", () => {
  const queue = queueWith({ concurrency: 1 });
  queue.add("a");
  queue.log.quota("q", { bytesMax: 1 });
  for (const lane of [undefined, "a"]) queue.set({ does: "pause", lane, forMs: undefined });
  queue.set({ does: "set-limits", limits: {}, eachLane: {} });
  for (const lane of "ab") queue.set({ does: "set-lane-limits", lane, limits: {} });
  assert.equal(queue.try({ does: "pause", lane: "b", forMs: undefined }).kind, "refused");
  assert.equal(queue.try({ does: "set-lane-limits", lane: "b", limits: ORDERED }).kind, "refused");
});

test("Jobs behind a failing job wait for a worker, also beside a large paused group", () => {
  const queue = queueWith(ORDERED);
  queue.set({ does: "pause", lane: "paused", forMs: undefined });
  queue.addMany(300, () => "paused");
  queue.log.wait(1_000);
  queue.addMany(2, () => "a");
  queue.log.wait(5_000);
  queue.do({
    does: "release",
    receipts: queue.claim().receipts,
    delayMs: HOUR_MS,
    deadLetter: undefined,
  });
  queue.log.wait(2_000);
  assert.equal(queue.view().readyMs, 7_000);
  queue.set({ does: "pause", lane: "a", forMs: undefined });
  assert.equal(queue.view().readyMs, 0);
});
