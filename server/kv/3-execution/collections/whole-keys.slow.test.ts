/** Tests how the rest of the store sees collections: as keys hidden from most protocols. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../1-store/engines/index.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { KvRecord } from "../../1-store/records/record.ts";
import type { OpenStore } from "../../1-store/records/record-store.ts";
import { encodePut } from "../../2-commands/command/command.ts";
import { isSupportedCommand } from "../../2-commands/command/command-decoder.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import {
  encodeCompaction,
  encodeNested,
  encodeRun,
  encodeSystemWrite,
  encodeTransaction,
} from "../../2-commands/command/wide-command.ts";
import type { OperationResult, StepResult } from "../../2-commands/results/result.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { bytes, captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { QUOTAS, quotaToValue } from "../system/quota-record.ts";

const STORES: readonly OpenStore[] = [
  openMemoryStore,
  (...parts) => new EngineStore(new SkipListEngine(), ...parts),
];
const PUT = { type: "text", condition: { kind: "none" }, wantPrevious: false } as const;
const EVERYTHING = { start: "", end: undefined, limit: 1_000, bytesMax: 1e6 };
const ALL = { by: "rank", first: 0, last: -1, reverse: false } as const;

function opened(open: OpenStore = openMemoryStore, level = 5): LogWriter {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: 5, openStore: open }));
  log.raiseLevel(level);
  return log;
}

function run(log: LogWriter, ...operations: readonly Operation<string>[]): readonly StepResult[] {
  const steps = operations.map((operation) => ({ kind: "operation", operation }) as const);
  const result = log.apply(encodeRun(steps, {}));
  assert(result.kind === "run", result.kind);
  return result.results.flatMap((one) => (one.kind === "block" ? [] : one));
}

function hash(key: string, count: number, from = 0): Operation<string> {
  const elements = Array.from({ length: count }, (_, n) => ({
    name: `field-${from + n}`,
    value: `value-${from + n}`,
    score: 0,
  }));
  return { kind: "set-elements", key, of: "hash", elements, when: "always", than: "any" };
}

function put(key: string): Operation<string> {
  return { ...PUT, kind: "put", key, value: "text", expiry: { kind: "none" } };
}

function deletion(key: string): Operation<string> {
  return { kind: "delete", key, condition: { kind: "none" }, wantPrevious: false };
}

function kindsOf(results: readonly (OperationResult | StepResult)[]): readonly string[] {
  return results.map((result) => (result.kind === "refused" ? result.reason : result.kind));
}

test("protocols that know only values see no collections, but find their keys taken", () => {
  for (const open of STORES) {
    const log = opened(open);
    const { reader } = log.machine;
    run(log, put("a"), hash("b", 3), put("c"));
    assert.deepEqual(
      reader.list(EVERYTHING).items.map(({ key }) => key),
      ["a", "c"],
    );
    assert.equal(reader.get("b"), undefined);
    assert.equal(reader.keyCount, 2);
    assert.equal(reader.countKeys("", undefined), 2);
    const seen: string[] = [];
    reader.changesAfter(reader.compactedRevision, ({ key }) => seen.push(String(key.to)) > 0);
    assert.equal(seen.length, 2);

    const absent = { ...put("b"), condition: { kind: "absent" } } as Operation<string>;
    const before = log.machine.revision;
    assert.deepEqual(run(log, absent), [
      { kind: "condition-failed", revision: 3, currentRevision: 2, current: "omitted" },
    ]);
    const compare = { target: "create-revision", operator: "=", operand: 0 } as const;
    const compares = [{ keys: { key: "b" }, ...compare }];
    const nested = { compares, whenMet: [], otherwise: [] };
    const done = log.apply(encodeNested(nested));
    assert(done.kind === "nested");
    assert.equal(done.succeeded, false, "the key is not free for clients of etcd");
    assert.equal(log.machine.revision, before);
  }
});

test("an unconditional put replaces a collection, and other value operations are refused", () => {
  const log = opened();
  run(log, hash("b", 3));
  const get = { kind: "get", key: "b" } as const;
  const append = { kind: "append", key: "b", value: "x" } as const;
  const add = { kind: "add", key: "b", by: 1n } as const;
  assert.deepEqual(kindsOf(run(log, get, append, add)), Array(3).fill("wrong-type"));
  const transaction = { compares: [], whenMet: [put("a"), get], otherwise: [] };
  const refused = log.apply(encodeTransaction(transaction, {}));
  assert.deepEqual(refused, { kind: "refused", reason: "wrong-type", at: 1 });
  assert.equal(log.machine.reader.get("a"), undefined, "nothing of it was executed");

  log.apply(encodePut({ key: "b", value: bytes("text"), type: "text" }));
  assert.equal(log.machine.reader.get("b")?.value, "text");
  assert.equal(log.machine.reader.withCollections.keyCount, 1);
  assert.deepEqual(kindsOf(run(log, hash("b", 1))), ["wrong-type"]);
});

function withoutSize(record: KvRecord | undefined) {
  const { bytes = 0, ...collection } = record?.collection ?? {};
  assert(bytes > 0);
  return collection;
}

test("the reader with collections lists them among the values, with their kind and length", () => {
  for (const open of STORES) {
    const log = opened(open);
    const { withCollections } = log.machine.reader;
    for (let n = 0; n < 150; n += 1)
      run(log, n % 3 === 0 ? put(`k${n}`) : hash(`k${n}`, (n % 5) + 1));
    const keys = Array.from({ length: 150 }, (_, n) => `k${n}`).sort((a, b) => (a < b ? -1 : 1));
    const listed = (reverse: boolean) =>
      withCollections.list({ ...EVERYTHING, reverse }).items.map(({ key }) => key);
    assert.deepEqual(listed(false), keys);
    assert.deepEqual(listed(true), keys.toReversed());
    assert.deepEqual(withoutSize(withCollections.get("k1")), { kind: "hash", length: 2 });
    const [second] = withCollections.list({ ...EVERYTHING, keysOnly: true, start: "k1" }).items;
    assert.deepEqual(withoutSize(second?.record), { kind: "hash", length: 2 });
    assert.equal(withCollections.countKeys("", undefined), 150);
    const pinned = withCollections.pin();
    run(log, deletion("k1"), hash("k2", 9), hash("new", 1), deletion("k0"));
    assert.deepEqual(withoutSize(pinned.get("k2")), { kind: "hash", length: 3 });
    assert.deepEqual(
      pinned.list(EVERYTHING).items.map(({ key }) => key),
      keys,
    );
    pinned.release();
    assert.equal(withCollections.keyCount, 149);
    const revisions: number[] = [];
    withCollections.changesAfter(10, ({ revision }) => revisions.push(revision) > 0);
    assert.deepEqual(
      revisions,
      Array.from({ length: 144 }, (_, n) => 11 + n),
    );
  }
});

test("a change of an element counts as a change of its watched key", () => {
  for (const open of STORES) {
    const log = opened(open);
    run(log, hash("b", 2));
    const unchanged = (revision: number) => {
      const range = { start: "b", end: "b\0", revision };
      const compares = [{ kind: "unchanged-since", ...range } as const];
      const result = log.apply(encodeTransaction({ compares, whenMet: [], otherwise: [] }, {}));
      assert(result.kind === "transaction");
      assert.equal(
        log.machine.reader.withCollections.isUnchanged("b", "b\0", revision),
        result.succeeded,
      );
      return result.succeeded;
    };
    const { revision } = log.machine;
    assert.ok(unchanged(revision));
    run(log, hash("b", 1));
    assert.ok(!unchanged(revision));
    assert.ok(unchanged(revision + 1));
    run(log, deletion("b"));
    assert.ok(!unchanged(revision + 1), "its deletion is a change");
    log.apply(encodeCompaction(log.machine.revision));
    assert.ok(unchanged(log.machine.revision));
  }
});

test("a large collection is deleted at once, and each later entry removes some elements", () => {
  for (const open of STORES) {
    const log = opened(open);
    run(log, hash("b", 3_000));
    const full = log.machine.recordBytes;
    assert.deepEqual(kindsOf(run(log, deletion("b"))), ["deleted"]);
    assert.equal(log.machine.reader.withCollections.keyCount, 0);
    assert.ok(log.machine.recordBytes > full * 0.9, "what still takes memory counts");
    let entries = 0;
    while (log.machine.nextDeadline() === 0) {
      const before = log.machine.recordBytes;
      log.tick();
      entries += 1;
      assert.ok(before - log.machine.recordBytes < 200_000);
    }
    assert.ok(entries >= 6 && entries < 9, `${entries} entries`);
    assert.equal(log.machine.recordBytes, 0);
    assert.equal(log.machine.nextDeadline(), undefined);
  }
});

test("leftovers do not pile up when entries keep creating and deleting collections", () => {
  const log = opened();
  const commands = Array.from({ length: 10 }, (_, n) =>
    [hash(`h${n}`, 300), deletion(`h${n}`)].map((operation) =>
      encodeRun([{ kind: "operation", operation }], {}),
    ),
  ).flat();
  const sizes = Array.from({ length: 6 }, () => {
    log.applyTogether(commands);
    return log.machine.recordBytes;
  });
  assert.ok(Math.max(...sizes) < 300 * 1_000, `${sizes.join(", ")} bytes`);
});

test("a command removes a limited number of elements, and a block all of them or none", () => {
  const log = opened();
  const elements = (from: number) =>
    Array.from({ length: 2_000 }, (_, n) => ({ name: `${from + n}`, value: "", score: from + n }));
  const written = { kind: "set-elements", key: "z", of: "sorted-set" } as const;
  const always = { when: "always", than: "any" } as const;
  for (const from of [0, 2_000, 4_000, 6_000])
    run(log, { ...written, ...always, elements: elements(from) });
  const pick = { by: "rank", first: 0, last: 5_999, reverse: false } as const;
  const take = { kind: "take", key: "z", of: "sorted-set", pick, shows: "count" } as const;
  assert.deepEqual(kindsOf(run(log, { ...take, isWhole: true })), ["too-many-keys"]);
  const step = { kind: "operation", operation: take } as const;
  const block = { kind: "block", compares: [], steps: [step] } as const;
  const refused = log.apply(encodeRun([block], {}));
  assert(refused.kind === "run" && refused.results[0]?.kind === "refused");
  assert.deepEqual(run(log, take, put("a")), [
    { kind: "elements", length: 5_500, count: 2_500, items: [], isMore: true },
  ]);
});

test("a run or a transaction copies a limited number of elements and bytes", () => {
  const log = opened();
  run(log, hash("h", 2_000));
  const copies = Array.from({ length: 10 }, (_, n): Operation<string> => {
    return { kind: "copy", key: "h", to: `copy${n}`, isReplacing: true };
  });
  assert.equal(run(log, ...copies).length, 2, "the rest is sent again");
  const transaction = { compares: [], whenMet: copies, otherwise: [] };
  const refused = { kind: "refused", reason: "too-many-keys", at: 2 };
  assert.deepEqual(log.apply(encodeTransaction(transaction, {})), refused);
  const value = "x".repeat(1_000_000);
  const large = { name: "large", value, score: 0 };
  const written = { kind: "set-elements", of: "hash", when: "always", than: "any" } as const;
  run(log, { ...written, key: "h", elements: [large], replaces: true });
  assert.deepEqual(log.apply(encodeTransaction(transaction, {})), {
    kind: "refused",
    reason: "too-large",
    at: 4,
  });
  assert.equal(run(log, ...copies).length, 5);
});

test("a snapshot has the elements as of its capture, although they change meanwhile", () => {
  for (const open of STORES) {
    const log = opened(open);
    run(log, hash("b", 1_000));
    const expected = captureChunks(log.machine);
    const held = log.machine.capture();
    const chunks = held.chunks();
    const found = [chunks.next().value];
    run(log, hash("b", 500, 700), deletion("b"), hash("c", 10));
    for (let n = 0; n < 5; n += 1) log.tick();
    log.machine.tidy();
    found.push(...chunks);
    held.release();
    assert.deepEqual(Buffer.concat(found), Buffer.concat(expected));
    const restored = new KvStateMachine({ featureLevelMax: 5, openStore: open });
    restoreFrom(restored, found);
    assert.deepEqual(restored.reader.withCollections.get("b")?.collection?.length, 1_000);
  }
});

test("a restarted process continues with the collections that its engine kept", () => {
  const engine = new SkipListEngine();
  const store: OpenStore = (...parts) => new EngineStore(engine, ...parts);
  const log = opened(store);
  run(log, hash("b", 5), hash("c", 2), hash("large", 2_000), put("a"), deletion("large"));
  log.tick();
  const kept = log.machine.captureBesideRecords();
  assert(kept !== undefined);
  const restored = new KvStateMachine({ featureLevelMax: 5, openStore: openMemoryStore });
  const restore = restored.beginRestore(store);
  for (const chunk of kept.chunks()) restore.chunk(chunk);
  restore.end();
  assert.deepEqual(restored.hash, log.machine.hash);
  const after = new LogWriter(restored, log.time, log.index);
  while (restored.nextDeadline() === 0) after.tick();
  run(after, hash("b", 10), deletion("a"));
  const { withCollections } = restored.reader;
  assert.deepEqual(
    withCollections
      .list(EVERYTHING)
      .items.map(({ key, record }) => [key, record.collection?.length]),
    [
      ["b", 10],
      ["c", 2],
    ],
  );
  const copy = new KvStateMachine({ featureLevelMax: 5 });
  restoreFrom(copy, captureChunks(restored));
  assert.deepEqual(copy.hash, restored.hash);
});

test("collections count in quotas with their elements, until they are deleted", () => {
  for (const open of STORES) {
    const log = opened(open);
    run(log, hash("app/early", 2));
    const quota = { bytesMax: 10_000, keysMax: 3 };
    const name = `${QUOTAS}app/`;
    const changes = [{ name, value: quotaToValue(quota), ttlMs: 0 }];
    log.apply(encodeSystemWrite({ compares: [], changes }));
    const used = () => log.machine.reader.quotas[0];
    const early = used()?.bytes ?? 0;
    assert.ok(early > 2 * 256, `${early} bytes`);
    assert.deepEqual(kindsOf(run(log, hash("app/large", 40))), ["over-quota"]);
    assert.deepEqual(kindsOf(run(log, hash("app/b", 5), hash("app/c", 1))), ["changed", "changed"]);
    assert.deepEqual(kindsOf(run(log, hash("app/d", 1), put("app/b"))), ["over-quota", "put"]);
    run(log, deletion("app/b"), deletion("app/c"), deletion("app/early"));
    assert.deepEqual([used()?.bytes, used()?.keys], [0, 0]);
  }
});

test("each item of a list counts in quotas before it is added", () => {
  const log = opened();
  const value = "x".repeat(1_000);
  const push = { kind: "push", end: "last", values: [value], onlyExisting: false } as const;
  run(log, { ...push, key: "a/list" }, { ...push, key: "b/list" });
  const changes = [{ name: `${QUOTAS}a/`, value: quotaToValue({ bytesMax: 5_000 }), ttlMs: 0 }];
  log.apply(encodeSystemWrite({ compares: [], changes }));
  const kinds = Array.from({ length: 6 }, () => kindsOf(run(log, { ...push, key: "a/list" }))[0]);
  assert.deepEqual(kinds, ["changed", "changed", ...Array(4).fill("over-quota")]);
  const ends = { from: "first", end: "last" } as const;
  const moves: readonly Operation<string>[] = [
    { kind: "move-item", key: "b/list", to: "a/list", ...ends },
    { kind: "move-item", key: "a/list", to: "a/list", ...ends },
    { kind: "move-item", key: "a/list", to: "b/list", ...ends },
    { kind: "set-item", key: "a/list", rank: -1, value: "short" },
  ];
  const expected = ["over-quota", "elements", "elements", "changed"];
  assert.deepEqual(kindsOf(run(log, ...moves)), expected);
});

test("collections are in neither the log nor snapshots below feature level 5", () => {
  const command = encodeRun([{ kind: "operation", operation: hash("b", 1) }], {});
  assert.ok(!isSupportedCommand(command, 4));
  assert.ok(isSupportedCommand(command, 5));
  const plain = encodeRun([{ kind: "operation", operation: put("b") }], {});
  assert.ok(isSupportedCommand(plain, 3));
  const log = opened(openMemoryStore, 4);
  assert.deepEqual(log.apply(command), { kind: "malformed" });
  const sectionsAt = 46;
  assert.equal(Buffer.concat(captureChunks(log.machine))[sectionsAt], 7);
});

test("names that differ only after their first 900 bytes are distinct", () => {
  const log = opened();
  const long = "x".repeat(100_000);
  const names = [long, `${long}1`, `${long}2`, long.slice(0, 900)];
  const elements = names.map((name, n) => ({ name, value: String(n), score: n }));
  const written = { elements, when: "always", than: "any" } as const;
  run(
    log,
    { kind: "set-elements", key: "h", of: "hash", ...written },
    { kind: "set-elements", key: "z", of: "sorted-set", ...written },
  );
  const shows = "all";
  const [byName, byScore] = run(
    log,
    { kind: "elements", key: "h", of: "hash", pick: { by: "name", names }, shows },
    { kind: "elements", key: "z", of: "sorted-set", pick: ALL, shows },
  );
  assert(byName?.kind === "elements" && byScore?.kind === "elements");
  assert.deepEqual(
    byName.items.map((item) => item?.value),
    ["0", "1", "2", "3"],
  );
  assert.deepEqual(
    byScore.items.map((item) => item?.name),
    names,
  );
});
