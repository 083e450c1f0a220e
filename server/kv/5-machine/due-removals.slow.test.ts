/** From level 13 on, no command in the log meets a due key or field, however many are due. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keyIn } from "../1-store/records/database.ts";
import type { Expiry } from "../2-commands/command/operation.ts";
import { key, OPERATIONS, to } from "../3-execution/operations/testing/examples.ts";
import {
  ALL_DATABASES,
  type DueScope,
  encodeExpiry,
  encodeNested,
  encodeOperation,
  encodePut,
  encodeRun,
  encodeSystemWrite,
  encodeTransaction,
  inOnePart,
  type KvResult,
  KvStateMachine,
  type Operation,
} from "../index.ts";
import { LogWriter } from "../testing/entries.ts";
import { LEVEL_12, LEVEL_13 } from "../testing/levels.ts";

const EARLY = { kind: "ttl", ttlMs: 10 } as const;
const LATE = { kind: "ttl", ttlMs: 20 } as const;
const NEVER = { kind: "none" } as const;
const ALWAYS = { condition: { kind: "none" }, wantPrevious: false } as const;
/** More than one entry removes by itself. */
const BACKLOG = 510;

function put(name: string, expiry: Expiry): Operation<string> {
  return { kind: "put", key: name, value: "7", type: "text", expiry, ...ALWAYS };
}

function setFields(name: string, due: readonly string[], live: readonly string[]) {
  const fields = [
    ...due.map((field) => ({ name: field, value: "7", expiry: LATE })),
    ...live.map((field) => ({ name: field, value: "7", expiry: NEVER })),
  ];
  return { kind: "set-fields", key: name, when: "always", replaces: false, fields } as const;
}

function namesOf(prefix: string, length: number): readonly string[] {
  return Array.from({ length }, (_, at) => `${prefix}${100_000 + at}`);
}

class Log extends LogWriter {
  constructor(level = LEVEL_13) {
    super(new KvStateMachine());
    this.raiseLevel(level);
  }

  do(operation: Operation<string>): KvResult {
    return this.apply(encodeOperation(operation, {}));
  }

  fill(prefix: string, count: number, expiry: Expiry): void {
    this.applyTogether(namesOf(prefix, count).map((one) => encodeOperation(put(one, expiry), {})));
  }

  fillHash(name: string, count: number): void {
    const names = namesOf("f", count);
    for (let at = 0; at < count; at += 500) this.do(setFields(name, names.slice(at, at + 500), []));
    this.do(setFields(name, [], ["live"]));
  }

  drain(): void {
    while ((this.machine.nextDeadline() ?? Infinity) <= this.time) this.tick();
  }

  /** Repeats a deferred command as a leader does. Returns the deferrals, and the result. */
  insist(command: Uint8Array): { readonly deferrals: string[]; readonly result: KvResult } {
    const deferrals: string[] = [];
    for (let next = command; ; ) {
      const result = this.apply(next);
      if (result.kind !== "deferred") return { deferrals, result };
      deferrals.push(result.isLong ? "long" : "next");
      if (result.isLong) next = inOnePart(command);
    }
  }
}

function expiring(name: string, write: Operation<string>): readonly Operation<string>[] {
  return [write, { kind: "set-expiry", key: name, expiry: LATE, when: "always" }];
}

const CONTENTS: Readonly<Record<string, (name: string) => readonly Operation<string>[]>> = {
  "a due value": (name) => [put(name, LATE)],
  "a due list": (name) =>
    expiring(name, { kind: "push", key: name, end: "last", onlyExisting: false, values: ["v"] }),
  "a due queue": (name) =>
    expiring(name, { kind: "add-job", key: name, value: "v", delayMs: 0, atMs: 0 }),
  "a hash with only due fields": (name) => [setFields(name, ["a", "d"], [])],
  "a hash with a due field": (name) => [setFields(name, ["a"], ["b"])],
};

const WAYS: Readonly<Record<string, (operation: Operation<string>) => Uint8Array>> = {
  alone: (operation) => encodeOperation(operation, {}),
  "in a transaction": (operation) =>
    encodeTransaction({ compares: [], whenMet: [operation], otherwise: [] }, {}),
  "in a block": (operation) =>
    encodeRun([{ kind: "block", compares: [], steps: [{ kind: "operation", operation }] }], {}),
};

/** Revisions, versions and the type of a head depend on the entry that has removed a key. */
function shown(value: unknown): string {
  return JSON.stringify(value, (name, part) => (/revision|version|type/iu.test(name) ? 0 : part));
}

/** Returns the result and the later state, with or without due keys still in the state. */
function outcomeOf(writes: readonly Operation<string>[], command: Uint8Array, isBehind: boolean) {
  const log = new Log();
  if (isBehind) log.fill("other", BACKLOG, EARLY);
  for (const write of writes) log.do(write);
  log.wait(LATE.ttlMs);
  if (!isBehind) log.drain();
  const { deferrals, result } = log.insist(command);
  log.drain();
  const state = [key, to, "a1"].map((name) => log.do({ kind: "describe", key: name }));
  return shown({ deferrals, result, state });
}

function assertUnseen(writes: readonly Operation<string>[], command: Uint8Array, said: string) {
  assert.equal(outcomeOf(writes, command, true), outcomeOf(writes, command, false), said);
}

/** These operations touch no field, but their results have the number of fields. */
function countsFields({ kind }: Operation<string>, contents: string): boolean {
  return kind === "describe" && contents === "a hash with a due field";
}

for (const [contents, writesOf] of Object.entries(CONTENTS)) {
  test(`no operation meets ${contents} behind other due keys`, () => {
    const writes = [key, to, "a1"].flatMap(writesOf);
    for (const operation of OPERATIONS.filter((one) => !countsFields(one, contents))) {
      for (const [way, encode] of Object.entries(WAYS)) {
        assertUnseen(writes, encode(operation), `${operation.kind} ${way}`);
      }
    }
  });
}

test("no target, condition, plain write or nested transaction meets a due key", () => {
  const exists = { kind: "exists", key, operand: true } as const;
  const since = { kind: "unchanged-since", start: key, end: `${key}\0`, revision: 1 } as const;
  const none = { whenMet: [], otherwise: [] };
  const inRange = { keys: { start: "k", end: "l" } };
  const read = { kind: "read", ...inRange, revision: 0, limit: 0, wants: "count" } as const;
  const inner = { compares: [], whenMet: [read], otherwise: [] };
  const isNew = { target: "version", keys: { key }, operator: "=", operand: 0 } as const;
  const commands = [
    encodePut({ key, value: "v", type: "text", condition: { kind: "absent" } }),
    encodeOperation({ kind: "copy", key: to, to: key, isReplacing: false }, {}),
    encodeOperation({ kind: "rename", key: to, to: key, isReplacing: false }, {}),
    encodeTransaction({ compares: [exists], ...none }, {}),
    encodeRun([{ kind: "block", compares: [exists], steps: [] }], {}),
    encodeNested({ compares: [isNew], ...none }),
    encodeNested({ ...inner, whenMet: [{ kind: "transaction", transaction: inner }] }),
  ];
  for (const [at, command] of commands.entries()) {
    assertUnseen([put(key, LATE), put(to, NEVER)], command, `command ${at}`);
  }
  const log = new Log();
  log.fill("other", BACKLOG, EARLY);
  log.do(put(key, LATE));
  const watching = [{ ...since, revision: log.machine.revision }];
  log.wait(LATE.ttlMs);
  const watched = log.apply(encodeRun([{ kind: "block", compares: watching, steps: [] }], {}));
  assert.match(shown(watched), /"succeeded":false/u);
});

test("a due key expires in a revision of its own, and only from level 13 on", () => {
  const changesAt = (level: number): readonly string[] => {
    const log = new Log(level);
    log.fill("other", BACKLOG, EARLY);
    log.do(put(key, LATE));
    const { revision, reader } = log.machine;
    log.wait(LATE.ttlMs);
    log.do({ kind: "add", key, by: 1n });
    const changes: string[] = [];
    reader.changesAfter(revision + 1, (change) => {
      const what = change.kind === "put" ? change.record.copy().value : change.cause;
      return changes.push(`${change.revision - revision}: ${what}`) > 0;
    });
    return changes;
  };
  assert.deepEqual(changesAt(LEVEL_13), ["2: expired", "3: 1"]);
  assert.deepEqual(changesAt(LEVEL_12), ["2: 8"]);
});

test("a range waits for the due keys inside it, and for no others", () => {
  const log = new Log();
  log.fill("cache", 30_000, EARLY);
  log.fill("due", 5_000, LATE);
  log.fill("live", 6_000, NEVER);
  log.wait(LATE.ttlMs);
  const first = (start: string, limit: number): Operation<string> => {
    return { kind: "range", start, end: `${start}~`, limit };
  };
  const deferralsOf = (command: Uint8Array) => log.insist(command).deferrals;
  assert.deepEqual(deferralsOf(encodeOperation(first("live10000", 100), {})), []);
  assert.deepEqual(deferralsOf(encodeOperation(first("live", 100), {})), []);
  // Only a long entry has the time to search all of a large range.
  const whole = { compares: [], whenMet: [first("live", 1)], otherwise: [] };
  assert.deepEqual(deferralsOf(encodeTransaction(whole, {})), ["long"]);
  assert.deepEqual(log.insist(encodeOperation(first("due", 1), {})), {
    deferrals: ["next", "next"],
    result: { kind: "range", items: [], isMore: false },
  });
  assert.ok(log.machine.reader.countKeys("cache", "cache~") > 20_000);
});

test("a whole hash waits for its due fields, and a named field does not", () => {
  const log = new Log();
  log.fillHash(key, 8_000);
  log.wait(LATE.ttlMs);
  const reading = { kind: "elements", key, of: "hash", shows: "count" } as const;
  const named = log.do({ ...reading, pick: { by: "name", names: ["live", "f107999"] } });
  assert.equal(named.kind === "elements" && named.count, 1);
  const all = { by: "rank", first: 0, last: -1, reverse: false } as const;
  const { deferrals, result } = log.insist(encodeOperation({ ...reading, pick: all }, {}));
  assert.deepEqual([deferrals, result.kind === "elements" && result.length], [["next", "next"], 1]);
});

test("each deferred command removes something, also in an entry with many of them", () => {
  const log = new Log();
  log.fill("cache", 6_000, EARLY);
  log.fill("due", 100, LATE);
  log.wait(LATE.ttlMs);
  const deleting = (start: string): Uint8Array =>
    encodeOperation({ kind: "delete-range", start, end: `${start}~`, limit: 9 }, {});
  const results = log.applyTogether([deleting("cache"), deleting("due")]);
  assert.ok(results.every(({ kind }) => kind === "deferred"));
  assert.ok(log.machine.reader.countKeys("due", "due~") < 100);
});

test("a reader finds all due keys of a large range in parts, and the log removes them", () => {
  const log = new Log();
  log.fill("cache", 10_000, EARLY);
  log.fill("live", 10_000, NEVER);
  const late = ["live109000x", keyIn(3, "live")];
  for (const name of late) log.do(put(name, LATE));
  log.wait(LATE.ttlMs);
  const { reader } = log.machine;
  const range = {
    kind: "range",
    start: "live",
    end: ALL_DATABASES.end,
    withFields: false,
  } as const;
  let found = reader.findDue([range], log.time);
  assert.deepEqual([found.due.length, found.rest.length > 0], [0, true]);
  while (found.due.length + found.rest.length > 0) {
    if (found.due.length > 0) log.apply(encodeExpiry(found.due));
    const scopes: readonly DueScope[] = [...found.due, ...found.rest];
    found = reader.findDue(scopes, log.time);
  }
  for (const name of late) assert.equal(reader.get(name), undefined);
});

test("a due token is refused from level 13 on, and an expiry needs none", () => {
  const resultsAt = (level: number): readonly string[] => {
    const log = new Log(level);
    log.fill("other", 3 * BACKLOG, EARLY);
    const changes = [
      { name: `token/7/${"a".repeat(64)}`, value: "{}", ttlMs: LATE.ttlMs },
      { name: "setting/tokens", value: "1", ttlMs: 0 },
    ];
    log.apply(encodeSystemWrite({ compares: [], changes }));
    const write = encodeOperation(put(key, NEVER), { principal: 7 });
    const early = log.apply(write);
    log.wait(LATE.ttlMs);
    const late = log.applyTogether([write, encodeExpiry([{ kind: "key", key }])]);
    return [early, ...late].map(({ kind }) => kind);
  };
  assert.deepEqual(resultsAt(LEVEL_13), ["put", "refused", "deleted"]);
  assert.deepEqual(resultsAt(LEVEL_12), ["put", "put", "malformed"]);
});
