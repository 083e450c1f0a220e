/**
 * No ordinary entry may change many elements of indexes, or it would cause an election. Commands
 * on other keys keep their limits.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NEEDS_LONG_ENTRY, NEEDS_NEXT_ENTRY } from "../2-commands/results/deferrals.ts";
import { SHORT_INDEX_ELEMENTS_MAX } from "../3-execution/indexes/indexes.ts";
import { BUDGET_RECORDS } from "../3-execution/limits/budget.ts";
import { FIXED_LIMITS } from "../3-execution/limits/limits.ts";
import {
  encodeExpiry,
  encodeLease,
  encodeNested,
  encodeOperation,
  encodeRun,
  encodeSystemWrite,
  encodeTransaction,
  inOnePart,
  KvStateMachine,
  NO_LIMIT,
  type Operation,
  StateQuota,
} from "../index.ts";
import { captureChunks, commandEntry, LogWriter, restoreFrom } from "../testing/entries.ts";
import { BY_MAIL, BY_TEAM, declaring, putOfItem } from "../testing/indexed-log.ts";
import { LEVEL_14 } from "../testing/levels.ts";
import { RecordedLog, STORES } from "../testing/recorded-log.ts";

type Expiry = ReturnType<typeof putOfItem>["expiry"];

const BUILT_PER_STEP = FIXED_LIMITS.builtPerStep;
const DELETE = { kind: "delete", condition: { kind: "none" }, wantPrevious: false } as const;
const NEVER: Expiry = { kind: "none" };
const SOON: Expiry = { kind: "ttl", ttlMs: 10 };

function keysIn(folder: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => `${folder}/${1e4 + at}`);
}

function allOf(folder: string) {
  return { start: `${folder}/`, end: `${folder}0` };
}

function putsIn(folder: string, count: number, expiry = NEVER): readonly Operation<string>[] {
  return keysIn(folder, count).map((key, email) => ({ ...putOfItem(key, { email }), expiry }));
}

function transactionOf(whenMet: readonly Operation<string>[]): Buffer {
  return encodeTransaction({ compares: [], whenMet, otherwise: [] }, {});
}

/** Each of its users has four elements. */
class IndexedLog extends RecordedLog {
  constructor(openStore = Object.values(STORES)[0] ?? assert.fail()) {
    super(openStore, LEVEL_14);
    this.apply(declaring("mail", BY_MAIL));
    this.apply(declaring("team", BY_TEAM));
  }

  get elements(): number {
    return this.machine.stores.collections.elements.size;
  }

  fill(folder: string, count: number, expiry = NEVER): this {
    for (const put of putsIn(folder, count, expiry)) this.do(put);
    return this;
  }

  /** Applies entries until no element is left, and fails if one of them removes too many. */
  drain(next: () => unknown, most = SHORT_INDEX_ELEMENTS_MAX): void {
    while (this.elements > 0) {
      const before = this.elements;
      next();
      const removed = before - this.elements;
      assert.ok(removed > 0 && removed <= most, `${removed} elements`);
    }
  }
}

test("A command on many indexed keys gets a long entry, and one on other keys does not", () => {
  const commands: readonly ((folder: string) => Buffer)[] = [
    (folder) => transactionOf(putsIn(folder, 600)),
    (folder) => transactionOf(keysIn(folder, 600).map((key) => ({ ...DELETE, key }))),
    (folder) => transactionOf([{ kind: "delete-range", ...allOf(folder), limit: 600 }]),
    (folder) => encodeOperation({ kind: "delete-range", ...allOf(folder), limit: NO_LIMIT }, {}),
    (folder) => {
      const whenMet = [{ kind: "delete", keys: allOf(folder), wantPrevious: false }] as const;
      return encodeNested({ compares: [], whenMet, otherwise: [] });
    },
    (folder) => {
      const whenMet = keysIn(folder, 600).map((key) => ({ ...DELETE, key }));
      const transaction = { compares: [], whenMet, otherwise: [] };
      return encodeRun([{ kind: "transaction", transaction }], {});
    },
  ];
  for (const [at, commandOn] of commands.entries()) {
    const log = new IndexedLog().fill("users", 600).fill("plain", 600);
    const { revision } = log.machine;
    assert.deepEqual(log.apply(commandOn("users")), NEEDS_LONG_ENTRY, `command ${at}`);
    log.apply(inOnePart(commandOn("users")));
    assert.equal(log.elements, at === 0 ? 2_400 : 0, `command ${at}`);
    log.apply(commandOn("plain"));
    assert.equal(log.machine.revision, revision + 2, `command ${at}`);
  }
});

test("An entry of many indexed puts defers the later ones, in their order", () => {
  const log = new IndexedLog();
  const kindsOf = (folder: string) =>
    log.applyTogether(putsIn(folder, 700).map((put) => encodeOperation(put, {})));
  assert.ok(kindsOf("plain").every(({ kind }) => kind === "put"));
  const results = kindsOf("users");
  assert.ok(results.slice(0, 501).every(({ kind }) => kind === "put"));
  assert.ok(results.slice(501).every((result) => result === NEEDS_NEXT_ENTRY));
});

test("A deletion of a range with a limit ends early at indexed keys", () => {
  const log = new IndexedLog().fill("users", 1_500).fill("plain", 1_500);
  const remove = (folder: string) =>
    log.do({ kind: "delete-range", ...allOf(folder), limit: 2_000 });
  const plain = remove("plain");
  assert.ok(plain.kind === "deleted" && plain.deleted === 1_500);
  log.drain(() => {
    const result = remove("users");
    assert.ok(result.kind === "deleted" && result.isMore === log.elements > 0);
  });
});

test("Due keys are removed in small steps, by entries, for readers and before commands", () => {
  const scopes = keysIn("users", 1_000).map((key) => ({ kind: "key", key }) as const);
  const range = { kind: "range", ...allOf("users"), withFields: false } as const;
  const ways: readonly ((log: IndexedLog) => unknown)[] = [
    (log) => log.tick(),
    (log) => log.apply(encodeExpiry(scopes.filter(({ key }) => log.machine.reader.get(key)))),
    (log) => log.apply(encodeExpiry([range])),
    (log) => log.apply(transactionOf(scopes.map(({ key }) => ({ kind: "get", key })))),
  ];
  for (const way of ways) {
    const log = new IndexedLog().fill("users", 1_000, SOON);
    log.wait(10);
    log.drain(() => way(log), 1.5 * SHORT_INDEX_ELEMENTS_MAX);
  }
});

test("Expiry keeps up with the puts of full entries, and other keys expire as without an index", () => {
  const plain = new IndexedLog().fill("plain", 500, SOON);
  plain.wait(10);
  plain.tick();
  assert.equal(plain.machine.reader.keyCount, 0);
  const log = new IndexedLog();
  for (let round = 0; round < 8; round += 1) {
    const keys = keysIn(`users/${round}`, 700);
    const puts = keys.map((key) => ({ ...putOfItem(key, { email: key }), expiry: SOON }));
    const [first] = log.applyTogether(puts.map((put) => encodeOperation(put, {})));
    assert.equal(first?.kind, "put");
    log.wait(10);
  }
  assert.ok(log.machine.reader.keyCount <= 510, `${log.machine.reader.keyCount} keys`);
});

test("Many leases with indexed keys end in small steps", () => {
  const log = new IndexedLog();
  for (const [at, key] of keysIn("users", 1_200).entries()) {
    const lease = 1 + Math.floor(at / 100);
    log.apply(encodeLease({ kind: "grant", lease, ttlMs: 10 }));
    log.do({ ...putOfItem(key, { email: key }), expiry: { kind: "lease", lease } });
  }
  log.wait(10);
  log.drain(() => log.tick());
  assert.equal(log.machine.leaseCount, 0);
});

test("The end of a lease with many indexed keys is a long entry", () => {
  const log = new IndexedLog();
  log.apply(encodeLease({ kind: "grant", lease: 7, ttlMs: 10 }));
  log.fill("users", 1_000, { kind: "lease", lease: 7 });
  const later = {
    ...commandEntry(log.index + 1, log.time + 10, Buffer.of()),
    type: "time",
  } as const;
  assert.equal(log.machine.isLong(later), false);
  log.fill("users", 1_001, { kind: "lease", lease: 7 });
  assert.equal(log.machine.isLong(later), true);
  const revoke = encodeLease({ kind: "revoke", lease: 7 });
  assert.deepEqual(log.apply(revoke), NEEDS_LONG_ENTRY);
  log.apply(inOnePart(revoke));
  assert.equal(log.elements, 0);
});

test("An eviction names fewer indexed keys", () => {
  const log = new IndexedLog().fill("users", 1_000);
  log.quota("users/", { keysMax: 1, evict: "allkeys" });
  let most = 0;
  for (let next = log.machine.evictor.next(); next; next = log.machine.evictor.next()) {
    const before = log.elements;
    if (next.command !== undefined) log.apply(next.command);
    next.ended();
    most = Math.max(most, before - log.elements);
  }
  assert.deepEqual([most, log.elements], [400, 4]);
});

test("The budget counts the elements of indexes, so a large FLUSHDB is cut into parts", () => {
  const log = new IndexedLog().fill("users", 1_300).fill("plain", 1_300);
  const changes = [{ name: BUDGET_RECORDS.elementsMax, value: "5000", ttlMs: 0 }];
  log.apply(encodeSystemWrite({ compares: [], changes }));
  const flush = (folder: string): string => {
    const operation = { kind: "delete-range", ...allOf(folder), limit: 5_001 } as const;
    return JSON.stringify(log.apply(inOnePart(encodeRun([{ kind: "operation", operation }], {}))));
  };
  assert.match(flush("plain"), /"deleted":1300/u);
  assert.match(flush("users"), /"over-budget"/u);
});

test("The limit on the state counts the entries of a put and of a declaration", () => {
  const log = new IndexedLog().fill("users", BUILT_PER_STEP);
  const { machine } = log;
  const commands = [
    declaring("again", BY_MAIL),
    encodeOperation(putOfItem("users/new", { email: "x".repeat(500) }), {}),
    encodeOperation(putOfItem("users/10000", { email: "y".repeat(500) }), {}),
  ];
  for (const command of commands) {
    const before = machine.stateBytes;
    const growth = machine.growthOf(command);
    assert.equal(new StateQuota(machine, before + growth - 1).admits(command, 0), false);
    assert.equal(new StateQuota(machine, before + growth).admits(command, 0), true);
    log.apply(command);
    const real = machine.stateBytes - before;
    assert.ok(Math.abs(growth - real) <= real / 50, `${growth} for ${real}`);
  }
  const full = new StateQuota(machine, 1);
  assert.ok(full.admits(declaring("again", undefined), 0));
  assert.ok(full.admits(encodeOperation({ ...DELETE, key: "users/new" }, {}), 0));
});

for (const [store, openStore] of Object.entries(STORES)) {
  test(`A snapshot is whole although items expire while it is written (${store})`, () => {
    const log = new IndexedLog(openStore).fill("users", 50, SOON);
    const { hash } = log.machine;
    const capture = log.machine.capture();
    log.wait(10);
    log.tick();
    const other = new KvStateMachine({ openStore });
    restoreFrom(other, capture.chunks());
    assert.deepEqual([log.elements, other.hash], [0, hash]);
  });

  test(`A build yields to a snapshot, but goes on in an idle log (${store})`, () => {
    const log = new IndexedLog(openStore).fill("users", 2.5 * BUILT_PER_STEP);
    log.apply(declaring("again", BY_MAIL));
    const capture = log.machine.capture();
    assert.equal(log.machine.nextDeadline(), log.time + 1_000);
    capture.release();
    assert.equal(log.machine.nextDeadline(), 0);
  });

  test(`A build goes on from a snapshot, and ends although writes run ahead of it (${store})`, () => {
    const log = new IndexedLog(openStore).fill("users", 2.5 * BUILT_PER_STEP);
    log.apply(declaring("again", BY_MAIL));
    const other = new LogWriter(new KvStateMachine({ openStore }), log.time, log.index);
    restoreFrom(other.machine, captureChunks(log.machine));
    for (const writer of [log, other]) {
      for (let round = 0; writer.machine.nextDeadline() === 0; round += 1) {
        assert.ok(round < 2, "two steps cover the other items");
        for (const key of keysIn(`users/z${round}`, 1.25 * BUILT_PER_STEP))
          writer.apply(encodeOperation(putOfItem(key, { email: key }), {}));
        writer.tick();
      }
      assert.ok(writer.machine.reader.indexes.every(({ progress }) => progress.state === "ready"));
    }
    assert.equal(other.machine.stores.collections.elements.size, 6 * 5 * BUILT_PER_STEP);
  });
}
