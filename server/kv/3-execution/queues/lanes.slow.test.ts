/** What the random test of lanes does not reach: steps, quotas, moves, outages and costs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ENTRY_VALUE_BYTES_MAX } from "../../../platform/limits.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { LoadedStore } from "../../1-store/records/record-store.ts";
import { withLane } from "../../2-commands/command/job-lane.ts";
import type { QueueChange } from "../../2-commands/command/queue-operation.ts";
import { LEVEL_12, LEVEL_13 } from "../../testing/levels.ts";
import { CLAIM, STORES } from "../../testing/recorded-log.ts";
import { POSTPONED_CONSUMER } from "../formats/job-state.ts";
import { packFields } from "../formats/stream-records.ts";
import { JOB, NEW_ENTRY, NEW_GROUP, Queue, WORKERS } from "./testing/test-queue.ts";

for (const [name, store] of Object.entries(STORES)) {
  test(`A backlog is indexed in steps, and then a small group passes it (${name})`, () => {
    const queue = new Queue(store);
    queue.addMany(2_200, () => "");
    const { receipts } = queue.claim(3);
    queue.add("small");
    assert.equal(queue.view().settings.index, "partial");
    queue.do({ does: "acknowledge", receipts: receipts.slice(0, 1) });
    const { lanes, commands } = queue.claim(3);
    assert.deepEqual([lanes, commands], [",small,", 4]);
    const { waiting, claimed } = queue.view().lane("");
    assert.deepEqual([waiting, claimed], [2_195, 4]);
  });

  test(`A large group is cancelled in steps, claimed jobs first, and newer jobs stay (${name})`, () => {
    const queue = new Queue(store);
    queue.addMany(700, () => "a");
    queue.addMany(600, () => "a", 9_000);
    const late = queue.add("a", 99_000);
    const { receipts } = queue.claim(2);
    queue.add("b");
    const first = queue.do({ does: "cancel-lane", lane: "a", isContinued: false });
    assert.deepEqual([first.count, first.isMore], [500, true]);
    assert.ok(receipts.every((receipt) => !queue.view().holds(receipt)));
    queue.addMany(600, () => "a", 10);
    // This job moves to a place that the cancellation has passed.
    queue.do({ does: "promote", ids: [late] });
    let { count, isMore } = first;
    while (isMore) {
      const step = queue.do({ does: "cancel-lane", lane: "a", isContinued: true });
      count += step.count;
      isMore = step.isMore;
    }
    assert.equal(count, 1_301);
    assert.deepEqual(queue.view().counts(), { waiting: 1, delayed: 600, claimed: 0, oldestMs: 0 });
  });
}

test("Claims finish a cancellation that its caller has given up, and deliver none of its jobs", () => {
  const queue = new Queue();
  queue.addMany(1_200, () => "a");
  queue.do({ does: "cancel-lane", lane: "a", isContinued: false });
  const kept = queue.add("a");
  assert.deepEqual(
    queue.claim(9).receipts.map(({ id }) => id),
    [kept],
  );
});

test("Looser limits for each group reach all groups, and the same limits cost no step", () => {
  const queue = new Queue();
  const limit = (concurrency: number) =>
    queue.set({ does: "set-limits", limits: {}, eachLane: { concurrency } });
  limit(1);
  queue.addMany(2_400, (at) => `${at % 1_200}`);
  const started = () => [1, 2, 3].flatMap(() => queue.claim(500).receipts).length;
  assert.equal(started(), 1_200);
  limit(1);
  assert.equal(queue.view().isReady(0), false);
  limit(2);
  assert.equal(started(), 1_200);
});

test("A claim that meets an imported group begins the index, but not below level 13", () => {
  for (const [level, expected] of [
    [LEVEL_12, "a,a,b"],
    [LEVEL_13, "a,b,a"],
  ] as const) {
    const queue = new Queue(openMemoryStore, level);
    for (const lane of "aab")
      queue.stream({ does: "add", value: withLane(lane, JOB), ...NEW_ENTRY });
    assert.equal(queue.claim(3).lanes, expected);
  }
});

test("Below level 13, no job with a group and no change of limits is executed", () => {
  const queue = new Queue(openMemoryStore, LEVEL_12);
  const results = [
    queue.tryAdd("a"),
    queue.try({ does: "add", value: withLane("a", JOB), delayMs: 1 }),
    queue.try({ does: "pause", lane: undefined, forMs: 1 }),
    queue.try({ does: "cancel", ids: [] }),
  ];
  assert.deepEqual(new Set(results.map(({ kind }) => kind)), new Set(["malformed"]));
});

test("A queue without groups or limits has the same bytes at levels 12 and 13", () => {
  const [before, after] = [LEVEL_12, LEVEL_13].map((level) => {
    const queue = new Queue(openMemoryStore, level);
    queue.addMany(9, () => "");
    queue.do({ does: "postpone", receipts: queue.claim(4).receipts.slice(2), delayMs: 5 });
    const view = queue.log.machine.reader.withCollections.view();
    const group = view.group("q", "workers") ?? assert.fail("no group");
    return [view.stream("q"), group, view.consumers("q", group, { limit: 9 })];
  });
  assert.deepEqual(after, before);
});

test("A bad limit or a long name is refused, and creates no queue", () => {
  const queue = new Queue();
  const zeros = [
    { concurrency: 0 },
    { rate: { count: 0, perMs: 1 } },
    { rate: { count: 1, perMs: 0 } },
  ];
  const changes: QueueChange<string>[] = [
    ...zeros.flatMap((limits): QueueChange<string>[] => [
      { does: "set-limits", limits, eachLane: {} },
      { does: "set-limits", limits: {}, eachLane: limits },
      { does: "set-lane-limits", lane: "a", limits },
    ]),
    { does: "set-limits", limits: { ordered: true }, eachLane: {} },
    { does: "pause", lane: "a".repeat(256), forMs: 1 },
  ];
  for (const change of changes) assert.equal(queue.try(change).kind, "refused");
  assert.equal(queue.log.machine.reader.withCollections.get("q"), undefined);
  queue.add("a".repeat(255));
  assert.equal(queue.claim().lanes, "a".repeat(255));
});

test("A dead letter keeps its group, and is back in its group after a move", () => {
  const queue = new Queue();
  queue.add("a");
  const deadLetter = { to: "dead", maxDeliveries: 1 };
  queue.do({ does: "release", receipts: queue.claim().receipts, delayMs: 0, deadLetter });
  assert.equal(queue.view("dead").settings.index, "none");
  queue.add("");
  assert.equal(queue.do({ does: "move", to: "q", limit: 9 }, "dead").count, 1);
  assert.equal(queue.view().lane("a").waiting, 1);
});

test("An imported ordered group waits for the job that it had started", () => {
  for (const [consumer, deliveries, expected] of [
    ["http:delayed", 1, ""],
    [POSTPONED_CONSUMER, 0, ""],
    ["http:delayed", 0, "a"],
  ] as const) {
    const queue = new Queue();
    const [first] = [1, 2].map(() =>
      queue.stream({ does: "add", value: withLane("a", JOB), ...NEW_ENTRY }),
    );
    assert.equal(first?.kind, "elements");
    const id = first.items[0]?.name ?? "";
    queue.stream({ does: "create-group", ...NEW_GROUP });
    const settings: QueueChange<string>[] = [
      { does: "set-limits", limits: {}, eachLane: { ordered: true } },
      ...[..."bcd"].map((lane) => ({ does: "pause", lane, forMs: 1 }) as const),
    ];
    queue.together(settings.map((change) => ({ kind: "change-queue", key: "q", change })));
    queue.stream({ does: "set-deadline", ...WORKERS, consumer, id, dueInMs: 500, deliveries });
    assert.equal(queue.claim().lanes, expected);
  }
});

test("A job that a Redis client got before the limits comes again in its group", () => {
  const queue = new Queue();
  queue.stream({ does: "create-group", ...NEW_GROUP });
  for (const lane of "ab") queue.stream({ does: "add", value: withLane(lane, JOB), ...NEW_ENTRY });
  queue.stream({ does: "deliver", ...WORKERS, limit: 2, isForgotten: false });
  queue.set({ does: "pause", lane: "a", forMs: undefined });
  assert.equal(queue.view().nextStart(1_000), queue.log.time + 1_000);
  assert.equal(queue.claim(2).lanes, "");
  queue.log.wait(1_000);
  assert.equal(queue.claim(2).lanes, "b");
});

test("An outage frees no slot, and the turn that it has outdated costs one write", () => {
  const queue = new Queue();
  queue.set({ does: "set-limits", limits: {}, eachLane: { concurrency: 1 } });
  queue.addMany(2, () => "a");
  queue.claim();
  queue.log.wait(5_000);
  const { log } = queue;
  // All time before an entry of Raft's own counts as an outage.
  log.raiseLevel(LEVEL_13);
  assert.deepEqual([queue.view().isReady(0), queue.claim().lanes], [true, ""]);
  assert.equal(queue.view().counts().claimed, 1);
  assert.equal(queue.view().nextStart(0), log.time + CLAIM.visibilityMs);
});

test("Jobs in groups never exceed a quota, and the full queue can be paused and drained", () => {
  for (const laneOf of [() => "a", (at: number) => `${at}`.repeat(50)]) {
    const queue = new Queue();
    const { log } = queue;
    log.quota("q", { bytesMax: 20_000 });
    const empty = log.machine.recordBytes;
    let added = 0;
    while (queue.tryAdd(laneOf(added)).kind === "elements") added += 1;
    const bytes = log.machine.recordBytes - empty;
    assert.ok(bytes > 18_000 && bytes <= 20_000, `${bytes} bytes`);
    const entry = withLane(laneOf(added), JOB);
    assert.equal(queue.stream({ does: "add", value: entry, ...NEW_ENTRY }).kind, "refused");
    queue.set({ does: "pause", lane: undefined, forMs: 1 });
    log.wait(1);
    const { receipts } = queue.claim(500);
    assert.equal(queue.do({ does: "acknowledge", receipts }).count, added);
    queue.add("a");
  }
});

test("The estimate of the next jobs follows the turns, and a large dead letter needs a long entry", () => {
  const queue = new Queue();
  const large = packFields(["value", "x".repeat(ENTRY_VALUE_BYTES_MAX)]);
  queue.add("paused");
  queue.set({ does: "pause", lane: "paused", forMs: undefined });
  queue.add("small");
  queue.add("large", 0, large);
  assert.ok(queue.view().bytesOfNext(1, 0, Infinity) < 100);
  assert.equal(queue.claim(2, { bytesMax: 200 }).lanes, "small");
  const bytesMax = queue.view().bytesOfNext(2, 0, 200);
  assert.equal(queue.claim(2, { bytesMax }).lanes, "large");
  queue.log.wait(1_000);
  const claim = { ...CLAIM, limit: 9, deadLetter: { to: "dead", maxDeliveries: 1 } };
  assert.equal(queue.do(claim).isMore, true);
  assert.equal(queue.view("dead").counts().waiting, 1);
  assert.equal(queue.try(claim).kind, "deferred");
});

test("Only the time in which a job could have been claimed counts as ready", () => {
  const queue = new Queue();
  queue.add("a");
  queue.set({ does: "pause", lane: "a", forMs: 5_000 });
  queue.log.wait(4_000);
  assert.deepEqual([queue.view().readyMs, queue.view().hold?.reason], [0, "lanes"]);
  queue.log.wait(3_000);
  assert.deepEqual([queue.view().readyMs, queue.view().hold], [2_000, undefined]);
});

test("A claim touches as many records with 5,000 groups, or 5,000 jobs in one, as with 10", () => {
  const touchedWith = (jobs: number, laneOf: (at: number) => string): number => {
    let touched = 0;
    const beside: LoadedStore["beside"] = (_place, sum, ends) => {
      const store = openMemoryStore(sum, ends);
      const { scan, find, put, remove } = store;
      const counted = <Result>(result: Result): Result => {
        touched += 1;
        return result;
      };
      store.scan = (range, visit) => scan.call(store, range, (record) => counted(visit(record)));
      store.find = (...args) => counted(find.apply(store, args));
      store.put = (...args) => counted(put.apply(store, args));
      store.remove = (...args) => counted(remove.apply(store, args));
      return store;
    };
    const queue = new Queue((...parts) => Object.assign(openMemoryStore(...parts), { beside }));
    const limits = { concurrency: 1_000, rate: { count: 1_000, perMs: 1_000 } };
    queue.set({ does: "set-limits", limits, eachLane: limits });
    queue.addMany(jobs, laneOf);
    queue.claim();
    touched = 0;
    for (let claims = 0; claims < 5; claims += 1) {
      queue.view().bytesOfNext(1, 0, Infinity);
      assert.equal(queue.claim().receipts.length, 1);
    }
    return touched;
  };
  const few = touchedWith(100, (at) => `${at % 10}`);
  for (const many of [touchedWith(5_000, (at) => `${at}`), touchedWith(5_000, () => "a")])
    assert.ok(many > 0 && many <= 1.2 * few, `${many} records, and ${few} with ten groups`);
});
