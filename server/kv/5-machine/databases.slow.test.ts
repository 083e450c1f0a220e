import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { SkipListEngine } from "../1-store/engines/skip-list.ts";
import { encodeCompaction } from "../2-commands/command/wide-command.ts";
import {
  ALL_DATABASES,
  DATABASES,
  databaseOf,
  EngineStore,
  encodeDelete,
  encodeLease,
  encodeOperation,
  encodePut,
  encodeSystemWrite,
  KvStateMachine,
  keyIn,
  type OpenStore,
  type Operation,
  openMemoryStore,
  prefixEnd,
  quotaToName,
  quotaToValue,
  textOf,
} from "../index.ts";
import { captureChunks, LogWriter, restoreFrom } from "../testing/entries.ts";
import { LEVEL_6 } from "../testing/levels.ts";
import { Samples } from "../testing/samples.ts";

const openEngine: OpenStore = (...parts) => new EngineStore(new SkipListEngine(), ...parts);
const PLAIN = { type: "text", condition: { kind: "none" }, wantPrevious: false } as const;
/**
 * Names that would collide with a database prefix of one byte, and the lowest and highest names.
 */
const NAMES = ["a", "\x01a", "\0", "\xdc\x01a", "\xff", "\xff".repeat(1_024)];
const USED = [0, 1, 2, 15];

function opened(open: OpenStore = openMemoryStore, level = LEVEL_6): LogWriter {
  const log = new LogWriter(new KvStateMachine({ openStore: open }));
  log.raiseLevel(level);
  return log;
}

function run(log: LogWriter, operation: Operation<string>) {
  return log.apply(encodeOperation(operation, {}));
}

function put(key: string, value = "v"): Buffer {
  return encodePut({ key, value, type: "text" });
}

function push(key: string): Operation<string> {
  return { kind: "push", key, values: ["v"], end: "last", onlyExisting: false };
}

function keysIn({ reader }: KvStateMachine, database: number): readonly string[] {
  const start = keyIn(database, "");
  const query = { start, end: prefixEnd(start), limit: 1_000, bytesMax: 1_000_000 };
  const keys = reader.withCollections.list(query).items.map(({ key }) => key);
  assert.equal(reader.withCollections.countKeys(start, undefined), keys.length);
  return keys;
}

/** Returns a random command, and applies it to the model `keys`, which maps keys to deadlines. */
function drawn(s: Samples, keys: Map<string, number>, now: number): Buffer {
  const draw = (): string => keyIn(s.of(...USED), s.of(...NAMES));
  const key = draw();
  const to = draw();
  const choice = s.below(20);
  if (choice === 0) {
    const range = s.below(4) === 0 ? ALL_DATABASES : { start: key, end: undefined };
    for (const one of keys.keys()) {
      const isWithin = databaseOf(one) === databaseOf(key) && one >= key;
      if (range === ALL_DATABASES || isWithin) keys.delete(one);
    }
    return encodeOperation(
      { kind: "delete-range", ...range, limit: 99, withCollections: true },
      {},
    );
  }
  if (choice < 4) {
    keys.delete(key);
    return encodeDelete({ key });
  }
  if (choice < 8) {
    const deadline = keys.get(key);
    keys.delete(key);
    if (deadline !== undefined) keys.set(to, deadline);
    return encodeOperation({ kind: "rename", key, to, isReplacing: true }, {});
  }
  if (choice < 11) {
    if (keys.has(key)) keys.set(key, now + 50);
    const expiry = { kind: "ttl", ttlMs: 50 } as const;
    return encodeOperation({ kind: "set-expiry", key, expiry, when: "always" }, {});
  }
  if (!keys.has(key) || choice >= 15) keys.set(key, Number.POSITIVE_INFINITY);
  return choice < 15 ? encodeOperation(push(key), {}) : put(key);
}

describe("databases", () => {
  for (const seed of [1, 2]) {
    test(`random commands keep databases apart in both stores and snapshots (seed ${seed})`, () => {
      const samples = new Samples(seed);
      const keys = new Map<string, number>();
      const memory = opened();
      const engine = opened(openEngine);
      for (let round = 1; round <= 300; round += 1) {
        const now = memory.time + 1;
        for (const [key, deadline] of keys) if (deadline <= now) keys.delete(key);
        const command = round % 40 === 0 ? encodeCompaction(round / 2) : drawn(samples, keys, now);
        for (const log of [memory, engine]) {
          log.wait(1);
          log.apply(command);
          const found = USED.flatMap((database) => keysIn(log.machine, database));
          assert.deepEqual(
            found,
            [...keys.keys()].sort((a, b) => (a < b ? -1 : 1)),
          );
        }
        if (round % 50 !== 0) continue;
        const chunks = captureChunks(memory.machine);
        assert.deepEqual(Buffer.concat(captureChunks(engine.machine)), Buffer.concat(chunks));
        restoreFrom((round % 100 === 0 ? memory : engine).machine, chunks);
      }
    });
  }

  test("a restarted process recovers the databases from its engine", () => {
    const engine = new SkipListEngine();
    const store: OpenStore = (...parts) => new EngineStore(engine, ...parts);
    const log = opened(store);
    const expiry = { kind: "ttl", ttlMs: 50 } as const;
    run(log, { kind: "put", key: keyIn(3, "a"), value: "v", ...PLAIN, expiry });
    run(log, push(keyIn(15, "a")));
    const restored = new KvStateMachine();
    const chunks = [...(log.machine.captureBesideRecords()?.chunks() ?? [])];
    const restore = restored.beginRestore(store);
    for (const chunk of chunks) restore.chunk(chunk);
    restore.end();
    const all = (): readonly string[] => DATABASES.flatMap((one) => keysIn(restored, one));
    assert.deepEqual(all(), [keyIn(3, "a"), keyIn(15, "a")]);
    new LogWriter(restored, log.time + 50, log.index).tick();
    assert.deepEqual(all(), [keyIn(15, "a")]);
  });

  test("a snapshot in progress omits writes that other databases get after its capture", () => {
    const log = opened();
    log.apply(put(keyIn(1, "a")));
    const expected = captureChunks(log.machine);
    const held = log.machine.capture();
    for (const database of [1, 2]) log.apply(put(keyIn(database, "a"), "later"));
    log.apply(encodeCompaction(log.machine.revision));
    assert.deepEqual(Buffer.concat([...held.chunks()]), Buffer.concat(expected));
  });

  test("the changes of a database are shown only to a reader that asks for them", () => {
    const log = opened();
    for (const database of USED) log.apply(put(keyIn(database, "a")));
    const found: string[] = [];
    const { reader } = log.machine;
    reader.changesAfter(0, ({ key }) => found.push(textOf(key)) > 0);
    reader.changesAfter(0, ({ key }) => found.push(textOf(key)) > 0, { database: 2 });
    assert.deepEqual(found, ["a", keyIn(2, "a")]);
    assert.equal(reader.isUnchanged("", undefined, 1), true);
    assert.equal(reader.isUnchanged(keyIn(1, ""), undefined, 1), false);
  });

  test("states that differ only in the database of a key have different hashes", () => {
    for (const open of [openMemoryStore, openEngine]) {
      for (const commandOf of [put, (key: string) => encodeOperation(push(key), {})]) {
        const hashes = DATABASES.map((database) => {
          const log = opened(open);
          log.apply(commandOf(keyIn(database, "a")));
          return log.machine.hash.value;
        });
        assert.equal(new Set(hashes).size, DATABASES.length);
      }
    }
  });

  test("a key of another database is malformed below level 6, and without its flag", () => {
    const command = put(keyIn(1, "a"));
    assert.equal(opened(openMemoryStore, LEVEL_6 - 1).apply(command).kind, "malformed");
    command[2] = 0;
    assert.equal(opened().apply(command).kind, "malformed");
    assert.equal(opened().apply(put(keyIn(16, "a"))).kind, "malformed");
  });

  test("revoking a lease deletes its key in another database", () => {
    const log = opened();
    log.apply(encodeLease({ kind: "grant", lease: 7, ttlMs: 1_000 }));
    run(log, { kind: "put", key: "a", value: "v", ...PLAIN, expiry: { kind: "lease", lease: 7 } });
    run(log, { kind: "rename", key: "a", to: keyIn(1, "a"), isReplacing: false });
    log.apply(put("a"));
    log.apply(encodeLease({ kind: "revoke", lease: 7 }));
    assert.deepEqual([keysIn(log.machine, 0), keysIn(log.machine, 1)], [["a"], []]);
  });

  test("a quota counts and limits only its database", () => {
    const log = opened();
    for (const database of USED) log.apply(put(keyIn(database, "a")));
    for (const database of [0, 1]) {
      const name = quotaToName(keyIn(database, ""));
      const value = quotaToValue({ keysMax: 2 });
      log.apply(encodeSystemWrite({ compares: [], changes: [{ name, value, ttlMs: 0 }] }));
    }
    const kinds = ["b", "c"].map((name) =>
      USED.map((one) => log.apply(put(keyIn(one, name))).kind),
    );
    assert.deepEqual(kinds, [
      ["put", "put", "put", "put"],
      ["refused", "refused", "put", "put"],
    ]);
    const move = { kind: "rename", key: keyIn(2, "c"), to: keyIn(1, "c") } as const;
    assert.equal(run(log, { ...move, isReplacing: false }).kind, "refused");
  });
});
