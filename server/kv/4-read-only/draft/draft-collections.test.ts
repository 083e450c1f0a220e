/** Tests collections in a draft: the log repeats the draft's changes exactly, or makes none. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeCommand } from "../../2-commands/command/command-decoder.ts";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import { encodeRun } from "../../2-commands/command/wide-command.ts";
import { FEATURE_LEVEL_MAX, KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";

const FLAGS_AT = 2;
const IS_TRIED = 0x80;
const ALWAYS = { when: "always", than: "any" } as const;
const ALL = { by: "rank", first: 0, last: -1, reverse: false } as const;

function scored(name: string, score: number): Operation<string> {
  const elements = [{ name, value: "", score }];
  return { kind: "set-elements", key: "z", of: "sorted-set", elements, ...ALWAYS };
}

function step(operation: Operation<string>): Step<string> {
  return { kind: "operation", operation };
}

function opened(): LogWriter {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(FEATURE_LEVEL_MAX);
  for (const [name, score] of [
    ["a", 3],
    ["b", 1],
    ["c", 2],
  ] as const) {
    log.apply(encodeRun([step(scored(name, score))], {}));
  }
  return log;
}

test("the log repeats the changes of a draft only if their collection is unchanged", () => {
  const log = opened();
  const { reader } = log.machine;
  const { hash } = log.machine;
  const draft = reader.draft(log.time, 0, log.time);
  const first = { by: "rank", first: 0, last: 0, reverse: false } as const;
  const taken = draft.do(
    step({ kind: "take", key: "z", of: "sorted-set", pick: first, shows: "all" }),
  );
  assert.deepEqual(taken, {
    kind: "elements",
    length: 2,
    count: 1,
    isMore: false,
    items: [{ name: "b", value: "", score: 1 }],
  });
  draft.keep();
  draft.do(step(scored("d", 9)));
  draft.undo();
  const added = draft.do(step(scored("e", 0)));
  const read = step({ kind: "elements", key: "z", of: "sorted-set", pick: ALL, shows: "names" });
  const seen = draft.do(read);
  assert(seen.kind === "elements");
  assert.deepEqual(
    seen.items.map((item) => item?.name),
    ["e", "c", "a"],
  );
  assert.equal(draft.withCollections.get("z")?.collection?.length, 3);
  assert.equal(draft.withCollections.keyCount, 1);
  assert.deepEqual(log.machine.hash, hash, "the state is as it was");

  const effects = draft.effects();
  assert(effects !== undefined);
  const done = log.apply(effects.command);
  assert(done.kind === "run" && done.results[0]?.kind === "block");
  assert.ok(done.results[0].succeeded);
  assert.deepEqual(done.results[0].results, [taken, added]);
  assert.deepEqual(effects.kinds, [taken.kind, added.kind]);
  assert.deepEqual(log.apply(encodeRun([read], {})), { kind: "run", results: [seen] });

  const again = log.apply(effects.command);
  assert(again.kind === "run" && again.results[0]?.kind === "block");
  assert.ok(!again.results[0].succeeded, "the set has changed since");
});

test("the effects are a run of the kept steps that changed something", () => {
  const log = opened();
  const draft = log.machine.reader.draft(log.time, 0, log.time);
  const kept = [step(scored("d".repeat(5_000), 9)), step(scored("e", 0))] as const;
  draft.do(kept[0]);
  draft.keep();
  draft.do(step(scored("f", 1)));
  draft.undo();
  draft.do(kept[1]);
  draft.do(step(scored("e", 0)));
  const command = decodeCommand(draft.effects()?.command ?? Buffer.alloc(0));
  assert(command.kind === "run" && command.run[0]?.kind === "block");
  const block = { kind: "block", compares: command.run[0].compares, steps: kept } as const;
  const tried = encodeRun([block], {});
  tried.writeUInt8(tried.readUInt8(FLAGS_AT) | IS_TRIED, FLAGS_AT);
  assert.deepEqual(draft.effects()?.command, tried);
});

test("reading the key count in a draft counts as a range read", () => {
  const log = opened();
  const draft = log.machine.reader.draft(log.time, 0, log.time);
  assert.equal(draft.withCollections.get("z")?.collection?.length, 3);
  assert.ok(!draft.hasReadRanges);
  assert.equal(draft.withCollections.keyCount, 1);
  assert.ok(draft.hasReadRanges);
});

test("undoing a script that read too many keys keeps the conditions of earlier scripts", () => {
  const log = opened();
  const draft = log.machine.reader.draft(log.time, 0, log.time, false, 1_000);
  draft.do(step(scored("d", 9)));
  draft.keep();
  const before = draft.effects()?.command;
  for (let at = 0; !draft.hasSeenTooMuch; at += 1) draft.withCollections.get(`key${at}`);
  draft.undo();
  assert.deepEqual(draft.effects()?.command, before);
});

test("a draft logs deletions only for existing keys, and conditions for absent keys", () => {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(FEATURE_LEVEL_MAX);
  log.apply(encodeRun([step(scored("a", 1))], {}));
  const draft = log.machine.reader.draft(log.time, 0, log.time);
  const plain = { kind: "delete", condition: { kind: "none" }, wantPrevious: false } as const;
  const whenMet = ["absent", "z", "z"].map((key) => ({ ...plain, key }));
  const done = draft.do({
    kind: "transaction",
    transaction: { compares: [], whenMet, otherwise: [] },
  });
  assert(done.kind === "transaction" && done.results !== "omitted");
  assert.deepEqual(
    done.results.map((one) => one.kind === "deleted" && one.deleted),
    [0, 1, 0],
  );
  const effects = draft.effects();
  assert(effects !== undefined);
  const command = decodeCommand(effects.command);
  assert(command.kind === "run" && command.run[0]?.kind === "block");
  assert.deepEqual(
    command.run[0].steps.map((one) => one.kind === "operation" && one.operation.kind),
    ["delete"],
  );

  log.apply(encodeRun([step({ kind: "copy", key: "z", to: "absent", isReplacing: false })], {}));
  log.apply(effects.command);
  assert.equal(
    log.machine.reader.withCollections.keyCount,
    2,
    "a key has appeared, so nothing is deleted",
  );
  log.apply(encodeRun([step({ ...plain, key: "absent" })], {}));
  log.apply(effects.command);
  assert.equal(log.machine.reader.withCollections.keyCount, 0);
});

test("effects that are next in the log check expiring and expired keys, not absent keys", () => {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(FEATURE_LEVEL_MAX);
  const expiry = { kind: "ttl", ttlMs: 100 } as const;
  const rest = { type: "binary", condition: { kind: "none" }, wantPrevious: false } as const;
  log.apply(encodeRun([step({ kind: "put", key: "lock", value: "", expiry, ...rest })], {}));
  const conditions = (key: string, isNext: boolean): number => {
    const draft = log.machine.reader.draft(log.time, 0, log.time);
    draft.describe(key);
    const command = decodeCommand(draft.effects(false, isNext)?.command ?? Buffer.alloc(0));
    assert(command.kind === "run" && command.run[0]?.kind === "block");
    return command.run[0].compares.length;
  };
  assert.equal(conditions("absent", false), 1);
  assert.equal(conditions("absent", true), 0);
  assert.equal(conditions("lock", true), 1);
  log.wait(100);
  assert.equal(conditions("lock", true), 1, "the next entry may leave the key to a later one");
});
