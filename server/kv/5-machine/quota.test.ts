import assert from "node:assert/strict";
import { test } from "node:test";
import type { CommandEntry } from "../../../raft/index.ts";
import type { Bytes } from "../1-store/bytes/byte-range.ts";
import { EngineStore } from "../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../1-store/engines/skip-list.ts";
import type { OpenStore } from "../1-store/records/record-store.ts";
import { encodeDelete, encodePut } from "../2-commands/command/command.ts";
import type { Operation } from "../2-commands/command/operation.ts";
import {
  encodeEviction,
  encodeOperation,
  encodeSystemWrite,
  encodeTransaction,
} from "../2-commands/command/wide-command.ts";
import { quotaToName, quotaToValue } from "../3-execution/system/quota-record.ts";
import { LogWriter } from "../testing/entries.ts";
import { LEVEL_6, LEVEL_7, LEVEL_8 } from "../testing/levels.ts";
import { KvStateMachine } from "./kv-state-machine.ts";
import { StateQuota } from "./quota.ts";

const LIMIT = 10_000;

function setUp() {
  const machine = new KvStateMachine();
  const quota = new StateQuota(machine, LIMIT);
  let index = 0;
  const apply = (data: Uint8Array): void => {
    index += 1;
    const entry: CommandEntry = { type: "command", data, group: 0, term: 1, index, time: index };
    machine.apply([entry], () => {});
  };
  const put = (key: string, bytes: number) =>
    encodePut({ key, value: Buffer.alloc(bytes, "v"), type: "text" });
  return { machine, quota, apply, put };
}

test("a write that would exceed the limit is not admitted, and deletes make room again", () => {
  const { quota, apply, put } = setUp();
  assert.equal(quota.admits(put("a", LIMIT), 0), false);
  assert.equal(quota.admits(put("a", 6_000), 0), true);
  apply(put("a", 6_000));
  assert.equal(quota.admits(put("b", 6_000), 0), false);
  const remove = encodeDelete({ key: "a" });
  assert.equal(quota.admits(remove, LIMIT), true, "deletes are always admitted");
  apply(remove);
  assert.equal(quota.admits(put("b", 6_000), 0), true);
  assert.equal(quota.admits(put("b", 6_000), 5_000), false, "what is under way counts");
});

test("a full store admits an overwrite that does not grow the state", () => {
  const { machine, quota, apply, put } = setUp();
  apply(put("a", LIMIT));
  assert.ok(machine.recordBytes > LIMIT);
  assert.equal(quota.admits(put("a", LIMIT), 0), true);
  assert.equal(quota.admits(put("a", 10), 0), true);
  assert.equal(quota.admits(put("a", LIMIT + 1), 0), false);
  assert.equal(quota.admits(put("b", 0), 0), false);
});

test("recordBytes is the sum over all records, also after a restore", () => {
  const { machine, apply, put } = setUp();
  for (const [key, bytes] of [
    ["a", 10],
    ["b", 20],
    ["a", 30],
    ["c", 5],
  ] as const) {
    apply(put(key, bytes));
  }
  apply(encodeDelete({ key: "c" }));
  assert.equal(machine.recordBytes, 2 * 256 + 2 + 50);
  const capture = machine.capture();
  const restored = new KvStateMachine();
  const restore = restored.beginRestore();
  for (const chunk of capture.chunks()) restore.chunk(chunk);
  restore.end();
  capture.release();
  assert.equal(restored.recordBytes, machine.recordBytes);
});

const PLAIN = { condition: { kind: "none" }, wantPrevious: false } as const;

function putting(key: string, bytes: number): Operation<Bytes> {
  const value = Buffer.alloc(bytes, "v");
  return { kind: "put", key, value, type: "text", expiry: { kind: "none" }, ...PLAIN };
}

test("a transaction is admitted by the net growth of its larger branch", () => {
  const { quota, apply, put } = setUp();
  apply(put("a", LIMIT));
  apply(put("n", 1));
  const removing: Operation<Bytes> = { kind: "delete", key: "a", ...PLAIN };
  const admits = (
    whenMet: readonly Operation<Bytes>[],
    otherwise: readonly Operation<Bytes>[] = [],
  ) => quota.admits(encodeTransaction({ compares: [], whenMet, otherwise }, {}), 0);
  assert.equal(admits([removing]), true);
  assert.equal(admits([removing, putting("b", 9_000)]), true, "it makes more room than it takes");
  assert.equal(admits([removing], [putting("b", 1)]), false);
  assert.equal(admits([putting("a", LIMIT), { kind: "get", key: "b" }]), true);
  assert.equal(admits([{ kind: "append", key: "a", value: "v" }]), false);
  assert.equal(admits([{ kind: "add", key: "new", by: 1n }]), false);
  const range = { kind: "delete-range", start: "", end: undefined, limit: 10 } as const;
  assert.equal(quota.admits(encodeOperation(range, {}), 0), true);
});

test("the state is full from a refusal until there is room for that command", () => {
  const { evictor } = new KvStateMachine();
  const machine = {
    stateBytes: 9_500,
    growthOf: () => 600,
    growthFactorOf: () => 1,
    mayGrowConsumerGroup: () => false,
    evictor,
  };
  const quota = new StateQuota(machine, 10_000);
  assert.equal(quota.isFull, false);
  assert.equal(quota.admits(new Uint8Array(600), 0), false);
  assert.equal(quota.isFull, true);
  machine.stateBytes = 9_400;
  assert.equal(quota.isFull, false);
  machine.stateBytes = 9_500;
  assert.equal(quota.isFull, false, "nothing was refused since");
  const empty = new StateQuota({ ...machine, stateBytes: 0, growthOf: () => 20_000 }, 10_000);
  assert.equal(empty.admits(new Uint8Array(20_000), 0), false);
  assert.equal(empty.isFull, false, "the command was too large for any state");
});

const NAMES = Array.from({ length: 100 }, (_, n) => `name ${100 + n}`);

function fill(key: string, of: "hash" | "sorted-set", replaces = false): Operation<string> {
  const elements = NAMES.map((name) => ({ name, value: of === "hash" ? "value" : "", score: 0 }));
  return { kind: "set-elements", key, of, when: "always", than: "any", elements, replaces };
}

test("elements count as packed from level 7 on, unless an engine stores them", () => {
  const inEngine: OpenStore = (...parts) => new EngineStore(new SkipListEngine(), ...parts);
  const sizes = [undefined, inEngine].map((open) => {
    const log = new LogWriter(new KvStateMachine({ openStore: open }));
    log.raiseLevel(LEVEL_6);
    log.apply(encodeOperation(fill("h", "hash"), {}));
    const before = log.machine.stateBytes;
    log.raiseLevel(LEVEL_7);
    return [before, log.machine.stateBytes, log.machine.recordBytes];
  });
  const [plain, packed] = [268, 24].map((overhead) => 280 + NAMES.length * (13 + overhead));
  assert.deepEqual(sizes, [
    [plain, packed, plain],
    [plain, plain, plain],
  ]);
});

test("the elements of an evicted hash make writes into the cache wait, and refuse no other", () => {
  const log = new LogWriter(new KvStateMachine());
  const { machine } = log;
  const put = (key: string, bytes: number) =>
    encodePut({ key, value: Buffer.alloc(bytes), type: "binary" });
  log.raiseLevel(LEVEL_8);
  const value = quotaToValue({ keysMax: 1, evict: "allkeys" });
  log.apply(
    encodeSystemWrite({ compares: [], changes: [{ name: quotaToName("c/"), value, ttlMs: 0 }] }),
  );
  log.apply(encodeOperation(fill("c/hash", "hash"), {}));
  log.apply(put("c/value", 0));
  const quota = new StateQuota(machine, machine.stateBytes);
  log.apply(encodeEviction([{ key: "c/hash", revision: machine.revision - 1 }]));
  const fates = () =>
    [put("c/next", 500), put("session", 500), put("session", 5_000)].map(
      (command) => quota.waitOf(command, 0) ?? quota.admits(command, 0),
    );
  assert.deepEqual(fates(), ["evictions", true, false]);
  assert.equal(quota.waitOf(put("session", 500), 4_000), "log");
  assert.equal(machine.evictor.next(), undefined);
  log.apply(machine.evictor.next(true)?.command ?? assert.fail("an entry removes the elements"));
  assert.deepEqual([fates(), machine.evictor.reclaimableBytes], [[true, true, false], 0]);
});

test("growthOf predicts exactly how a command changes the size of the packed state", () => {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(LEVEL_7);
  const operations: readonly Operation<string>[] = [
    fill("h", "hash"),
    fill("h", "hash"),
    fill("z", "sorted-set"),
    fill("z", "hash", true),
    { kind: "push", key: "l", end: "last", values: NAMES, onlyExisting: false },
    { kind: "move-item", key: "l", from: "first", to: "m", end: "last" },
    { kind: "copy", key: "h", to: "m", isReplacing: true },
    { kind: "rename", key: "m", to: "l", isReplacing: true },
  ];
  const commands = [
    ...operations.map((operation) => encodeOperation(operation, {})),
    encodePut({ key: "h", value: Buffer.alloc(10_000), type: "binary" }),
    encodeDelete({ key: "z" }),
  ];
  for (const [at, command] of commands.entries()) {
    const expected = log.machine.stateBytes + log.machine.growthOf(command);
    log.apply(command);
    // The next entry removes the elements that have lost their head.
    log.apply(encodeDelete({ key: "absent" }));
    assert.equal(log.machine.stateBytes, expected, `command ${at}`);
  }
});

test("the excess of a cache of small elements counts with the size that its eviction frees", () => {
  const log = new LogWriter(new KvStateMachine());
  const { machine } = log;
  const limit = (keysMax: number) => {
    const value = quotaToValue({ keysMax, evict: "allkeys" });
    const changes = [{ name: quotaToName("c/"), value, ttlMs: 0 }];
    log.apply(encodeSystemWrite({ compares: [], changes }));
  };
  log.raiseLevel(LEVEL_8);
  limit(10);
  for (let at = 0; at < 10; at += 1) log.apply(encodeOperation(fill(`c/${at}`, "hash"), {}));
  limit(5);
  assert.ok(Math.abs(machine.evictor.reclaimableBytes - machine.stateBytes / 2) < 1);
});
