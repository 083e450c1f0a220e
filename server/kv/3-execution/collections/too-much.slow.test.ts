/**
 * Tests commands that would change too many elements at once. A single operation does a part and
 * reports that, or does nothing. A transaction or a block is refused before its first change.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import type { StreamChange, StreamTime } from "../../2-commands/command/stream-operation.ts";
import { encodeRun, encodeTransaction } from "../../2-commands/command/wide-command.ts";
import type { OperationResult } from "../../2-commands/results/result.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";
import { LAST_ID, ZERO_ID } from "../formats/stream-id.ts";

const LEVEL = 5;
const REMOVE_ALL = { kind: "remove-items", key: "l", value: "x", count: 0 } as const;

function push(values: readonly string[], key = "l"): Operation<string> {
  return { kind: "push", key, end: "last", values, onlyExisting: false };
}

function run(log: LogWriter, ...operations: readonly Operation<string>[]) {
  const steps = operations.map((operation): Step<string> => ({ kind: "operation", operation }));
  const result = log.apply(encodeRun(steps, {}));
  assert(result.kind === "run");
  return result.results;
}

function block(log: LogWriter, ...operations: readonly Operation<string>[]) {
  const steps = operations.map((operation): Step<string> => ({ kind: "operation", operation }));
  const result = log.apply(encodeRun([{ kind: "block", compares: [], steps }], {}));
  assert(result.kind === "run");
  return result.results[0];
}

/** Returns a log with a list that has each value `count` times, in alternating series of 1,000. */
function listOf(count: number, ...values: readonly string[]): LogWriter {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: LEVEL }));
  log.raiseLevel(LEVEL);
  for (let left = count; left > 0; left -= 1_000) {
    for (const value of values) run(log, push(Array<string>(Math.min(left, 1_000)).fill(value)));
  }
  return log;
}

function lengthOf({ machine }: LogWriter, key = "l"): number {
  return machine.reader.withCollections.get(key)?.collection?.length ?? 0;
}

function countOf(
  result: unknown,
): Pick<OperationResult & { kind: "elements" }, "count" | "isMore"> {
  const { kind, count, isMore } = result as OperationResult & { kind: "elements" };
  assert.equal(kind, "elements");
  return { count, isMore };
}

test("removing all equal items is done in parts, and too large a count is refused", () => {
  const log = listOf(8_000, "x", "y");
  assert.deepEqual(countOf(run(log, REMOVE_ALL)[0]), { count: 5_000, isMore: true });
  assert.deepEqual(countOf(run(log, REMOVE_ALL)[0]), { count: 3_000, isMore: false });
  assert.equal(lengthOf(log), 8_000);
  const numbered = run(log, { ...REMOVE_ALL, value: "y", count: 6_000 });
  assert.deepEqual(numbered, [{ kind: "refused", reason: "too-many-keys", at: 0 }]);
  assert.equal(lengthOf(log), 8_000);
});

test("a transaction and a block remove all equal items, or none", () => {
  const log = listOf(3_000, "x", "y");
  const revision = log.machine.revision;
  const other = { ...REMOVE_ALL, value: "y" };
  assert.deepEqual(block(log, REMOVE_ALL, other), { kind: "refused", reason: "too-large", at: 0 });
  const both = { compares: [], whenMet: [REMOVE_ALL, other], otherwise: [] };
  const refused = log.apply(encodeTransaction(both, {}));
  assert.deepEqual(refused, { kind: "refused", reason: "too-many-keys", at: 1 });
  assert.equal(log.machine.revision, revision);
  assert.equal(lengthOf(log), 6_000);
  const done = block(log, push(Array<string>(1_500).fill("x")), REMOVE_ALL);
  assert(done?.kind === "block" && done.results !== undefined);
  assert.deepEqual(countOf(done.results[1]), { count: 4_500, isMore: false });
  assert.equal(lengthOf(log), 3_000);
});

test("a list is trimmed if it keeps or loses at most 5,000 items", () => {
  const log = listOf(12_000, "x");
  const trim = { kind: "trim", key: "l", first: 0 } as const;
  const refused = [{ kind: "refused", reason: "too-many-keys", at: 0 }];
  assert.deepEqual(run(log, { ...trim, last: 5_999 }), refused);
  assert.equal(lengthOf(log), 12_000);
  run(log, { ...trim, first: 1, last: 11_000 });
  assert.equal(lengthOf(log), 11_000);
  run(log, { ...trim, last: 9 });
  assert.equal(lengthOf(log), 10);
});

test("items that do not fit into an answer are not removed", () => {
  const log = listOf(0);
  const large = "v".repeat(2 ** 20);
  for (let item = 0; item < 6; item += 1) run(log, push([large]));
  const first = { by: "rank", first: 0, last: 0, reverse: false } as const;
  const take = { kind: "take", key: "l", of: "list", pick: first, shows: "all" } as const;
  const move = { kind: "move-item", key: "l", from: "first", to: "m", end: "last" } as const;
  for (const one of [take, move]) {
    const many = Array(5).fill(one);
    assert.deepEqual(block(log, ...many), { kind: "refused", reason: "too-large", at: 0 });
    const refused = log.apply(
      encodeTransaction({ compares: [], whenMet: many, otherwise: [] }, {}),
    );
    assert.equal(refused.kind, "refused");
    assert.equal(lengthOf(log), 6);
    assert.equal(lengthOf(log, "m"), 0);
  }
});

test("an operation that only fits a command of its own ends the run, to be sent again", () => {
  const log = listOf(120_000, "y");
  const insert = { kind: "insert-item", key: "l", pivot: "x", value: "z", isBefore: true } as const;
  assert.equal(run(log, insert, insert).length, 1);
  assert.deepEqual(block(log, insert, insert), { kind: "refused", reason: "too-large", at: 0 });
  const whole = { kind: "take", key: "l", of: "list", isWhole: true, shows: "names" } as const;
  const pick = { by: "rank", first: 0, last: 2_999, reverse: false } as const;
  assert.equal(run(log, { ...whole, pick }, { ...whole, pick }).length, 1);
});

test("a block trims a stream and deletes a consumer fully, even after a large delivery", () => {
  const log = listOf(0);
  const change = (of: StreamChange<string>): Operation<string> => ({
    kind: "change-stream",
    key: "s",
    at: undefined,
    change: of,
  });
  const entry = { value: "v", onlyExisting: false, trim: undefined } as const;
  const add = change({ does: "add", id: { kind: "now" }, ...entry });
  for (let at = 0; at < 3; at += 1) run(log, ...Array<Operation<string>>(1_000).fill(add));
  const group = { group: "g" } as const;
  const start = { after: ZERO_ID, read: undefined } as const;
  const done = block(
    log,
    change({ ...group, ...start, does: "create-group", makesStream: false }),
    change({ ...group, does: "deliver", consumer: "c", limit: 3_000, isForgotten: false }),
    change({ does: "trim", trim: { by: "length", length: 0, limit: 5_000 } }),
    change({ ...group, does: "delete-consumer", consumer: "c" }),
  );
  assert(done?.kind === "block" && done.results !== undefined);
  assert.deepEqual(countOf(done.results[2]), { count: 3_000, isMore: false });
  assert.deepEqual(countOf(done.results[3]), { count: 1_000, isMore: false });
});

test("no command of the log delivers or examines too many entries of streams", () => {
  const log = listOf(0);
  const change = (of: StreamChange<string>): Operation<string> => ({
    kind: "change-stream",
    key: "s",
    change: of,
  });
  const group = { group: "g", consumer: "c" } as const;
  const entry = { value: "v", onlyExisting: false, trim: undefined } as const;
  const add = change({ does: "add", id: { kind: "now" }, ...entry });
  const many = Array<Operation<string>>(1_000).fill(add);
  for (let at = 0; at < 12; at += 1) run(log, ...many);
  const start = { after: ZERO_ID, read: undefined, makesStream: false } as const;
  run(log, change({ does: "create-group", group: "g", ...start }));
  const deliver = change({ does: "deliver", ...group, limit: 100_000, isForgotten: false });
  for (let at = 0; at < 11; at += 1) {
    assert.deepEqual(run(log, deliver, deliver).map(countOf), [{ count: 1_000, isMore: false }]);
  }
  const recent = { minIdleMs: 1_000, onlyIds: true, first: ZERO_ID, limit: 5_000 } as const;
  const claim = change({ does: "claim-idle", ...group, ...recent });
  const all = { first: ZERO_ID, last: LAST_ID, reverse: false, consumer: undefined } as const;
  const part = { part: "pending", group: "g", ...all, limit: 10, until: 1 } as const;
  const idle: Operation<string> = { kind: "read-stream", key: "s", part };
  assert.deepEqual(run(log, claim, claim).map(countOf), [{ count: 0, isMore: false }]);
  // 11,000 entries are pending, and 50,000 of them can be examined.
  assert.equal(run(log, ...Array<Operation<string>>(9).fill(idle)).length, 4);
  const first = { ...idle, part: { ...part, until: Number.MAX_SAFE_INTEGER } };
  assert.equal(run(log, ...Array<Operation<string>>(100).fill(first)).length, 100);
  for (const operations of [[claim, claim], Array<Operation<string>>(9).fill(idle)]) {
    const refused = { kind: "refused", reason: "too-large", at: 0 } as const;
    assert.deepEqual(block(log, ...operations), refused);
    const transaction = { compares: [], whenMet: operations, otherwise: [] };
    assert.equal(log.apply(encodeTransaction(transaction, {})).kind, "refused");
  }
});

/** Adds an entry, and trims the stream to `length`, exactly or approximately. */
function adding(length: number, isExact: boolean, at?: StreamTime): Operation<string> {
  const trim = { by: "length", length, limit: isExact ? 0xffff_ffff : 10_000 } as const;
  const entry = { id: { kind: "now" }, value: "v", onlyExisting: false, trim } as const;
  return { kind: "change-stream", key: "s", at, change: { does: "add", ...entry } };
}

function fillStream(log: LogWriter, thousands: number): void {
  for (let round = 0; round < thousands; round += 1) {
    run(log, ...Array<Operation<string>>(1_000).fill(adding(100_000, true)));
  }
}

test("an approximate trim in a script removes few entries for each added one", () => {
  const log = listOf(0);
  const at = { time: log.time, wallMs: log.time };
  fillStream(log, 3);
  block(log, ...Array<Operation<string>>(20).fill(adding(1_000, false, at)));
  assert.equal(lengthOf(log, "s"), 3_000 + 20 - 20 * 10);
  for (let round = 0; round < 3; round += 1) {
    run(log, ...Array<Operation<string>>(100).fill(adding(1_000, false)));
  }
  assert.equal(lengthOf(log, "s"), 1_000);
});

test("an addition with an exact trim reaches the length, or reports that more remains", () => {
  const log = listOf(0);
  const at = { time: log.time, wallMs: log.time };
  fillStream(log, 12);
  const refused = { kind: "refused", reason: "too-large", at: 0 } as const;
  assert.deepEqual(block(log, adding(10, true)), refused);
  assert.deepEqual(countOf(run(log, adding(10, true))[0]), { count: 1, isMore: true });
  assert.equal(lengthOf(log, "s"), 12_001 - 4_999);
  const trim = { by: "length", length: 4_000, limit: 0xffff_ffff } as const;
  run(log, { kind: "change-stream", key: "s", change: { does: "trim", trim } });
  block(log, adding(10, true, at));
  assert.equal(lengthOf(log, "s"), 10);
});

test("members of sorted sets count twice, and drawn ones five times", () => {
  const log = listOf(0);
  const always = { when: "always", than: "any" } as const;
  const add = (of: "set" | "sorted-set", count: number, part = 0): Operation<string> => {
    const elements = Array.from({ length: count }, (_, at) => {
      return { name: `${part}-${at}`, value: "", score: at };
    });
    return { kind: "set-elements", key: of, of, ...always, elements };
  };
  const many = [{ kind: "refused", reason: "too-many-keys", at: 0 }];
  assert.deepEqual(run(log, add("sorted-set", 2_501)), many);
  run(log, add("sorted-set", 2_500));
  assert.equal(lengthOf(log, "sorted-set"), 2_500);
  run(log, add("set", 5_000));
  run(log, add("set", 5_000, 1));
  const draw = (count: number): Operation<string> => {
    const pick = { by: "random", seed: 3, count, isDistinct: true } as const;
    return { kind: "take", key: "set", of: "set", isWhole: true, pick, shows: "names" };
  };
  assert.deepEqual(run(log, draw(1_001)), many);
  assert.equal(run(log, draw(1_000), draw(1)).length, 1);
  assert.equal(lengthOf(log, "set"), 9_000);
  // The allowance left for the members is odd, so one unit remains. Still, the run ends there.
  run(log, add("sorted-set", 2_500, 1));
  const pick = { by: "rank", first: 0, last: 3_999, reverse: false } as const;
  const take = { kind: "take", key: "sorted-set", of: "sorted-set", pick, shows: "count" } as const;
  const some = run(log, push(["a"]), take, push(["b"]));
  assert.deepEqual(some.slice(1).map(countOf), [{ count: 2_499, isMore: true }]);
  const all = run(log, draw(9_000), draw(1));
  assert.deepEqual(all.map(countOf), [
    { count: 9_000, isMore: false },
    { count: 0, isMore: false },
  ]);
  assert.equal(lengthOf(log, "set"), 0);
});

test("a command looks up at most 5,000 names in a read, and claims at most 1,000 entries", () => {
  const log = listOf(0);
  const always = { when: "always", than: "any" } as const;
  const elements = [{ name: "a", value: "b", score: 0 }];
  run(log, { kind: "set-elements", key: "h", of: "hash", ...always, elements });
  const read = (count: number): Operation<string> => {
    const pick = { by: "name", names: Array<string>(count).fill("a") } as const;
    return { kind: "elements", key: "h", of: "hash", pick, shows: "all" };
  };
  assert.equal(run(log, read(5_000), read(4_900), read(5_000)).length, 2);
  assert.deepEqual(block(log, read(5_000), read(5_000), read(1)), {
    kind: "refused",
    reason: "too-large",
    at: 0,
  });
  const many = [{ kind: "refused", reason: "too-many-keys", at: 0 }];
  assert.deepEqual(run(log, read(5_001)), many);
  fillStream(log, 1);
  const group = { group: "g", after: ZERO_ID, read: undefined } as const;
  const create = { does: "create-group", ...group, makesStream: false } as const;
  run(log, { kind: "change-stream", key: "s", change: create });
  const claim = (count: number): Operation<string> => {
    const ids = Array<string>(count).fill(ZERO_ID);
    const how = { minIdleMs: 0, idleMs: 0, deliveries: undefined, last: undefined } as const;
    const whose = { group: "g", consumer: "c", onlyIds: true, isForced: false } as const;
    return { kind: "change-stream", key: "s", change: { does: "claim", ids, ...how, ...whose } };
  };
  assert.deepEqual(run(log, claim(1_001)), many);
  assert.equal(run(log, claim(1_000), claim(1)).length, 1);
});
