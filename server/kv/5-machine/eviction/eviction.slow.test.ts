/** What `apply` evicts and refuses, and how well a leader chooses. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { QuotaLimits } from "../../../../clients/contract.ts";
import { SeededRandom } from "../../../../raft/index.ts";
import { type Bytes, textOf } from "../../1-store/bytes/byte-range.ts";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../1-store/engines/skip-list.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import { keyIn } from "../../1-store/records/database.ts";
import type { KeyRange, OpenStore, Visit } from "../../1-store/records/record-store.ts";
import { isSupportedCommand } from "../../2-commands/command/command-decoder.ts";
import type { Expiry, Operation } from "../../2-commands/command/operation.ts";
import {
  encodeCoordination,
  encodeEviction,
  encodeOperation,
  encodeSystemWrite,
} from "../../2-commands/command/wide-command.ts";
import { quotaToName, quotaToValue } from "../../3-execution/system/quota-record.ts";
import { ratioOf, ratioOfLru, zipfTrace } from "../../testing/cache-trace.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { LEVEL_13, LEVEL_14 } from "../../testing/levels.ts";
import { KvStateMachine } from "../kv-state-machine.ts";
import { mixed, UseTable } from "./use-table.ts";

const STORES: Readonly<Record<string, OpenStore>> = {
  memory: openMemoryStore,
  engine: (sum, ends) => new EngineStore(new SkipListEngine(), sum, ends),
};
const HOUR = { kind: "ttl", ttlMs: 3_600_000 } as const;
const POLICIES = [undefined, "allkeys", "volatile"] as const;
const ALWAYS = { condition: { kind: "none" }, wantPrevious: false } as const;

class Cache extends LogWriter {
  constructor(openStore: OpenStore = openMemoryStore, level = 8) {
    super(new KvStateMachine({ openStore }));
    this.raiseLevel(level);
  }

  quota(prefix: string, limits: QuotaLimits | undefined): void {
    const value = limits && quotaToValue(limits);
    const changes = [{ name: quotaToName(prefix), value, ttlMs: 0 }];
    this.apply(encodeSystemWrite({ compares: [], changes }));
  }

  do(operation: Operation<Bytes>): string {
    const result = this.apply(encodeOperation(operation, {}));
    return result.kind === "refused" ? result.reason : "done";
  }

  put(key: string, expiry: Expiry = { kind: "none" }, value = "v"): string {
    return this.do({ kind: "put", key, value, type: "text", expiry, ...ALWAYS });
  }

  putMany(prefix: string, count: number, expiry?: Expiry): void {
    for (let at = 0; at < count; at += 1) this.put(prefix + `${at}`.padStart(6, "0"), expiry);
  }

  addMember(key: string, name: string): string {
    const elements = [{ name, value: "", score: 0 }];
    return this.do({ kind: "set-elements", key, of: "set", when: "always", than: "any", elements });
  }

  addEntry(key: string): string {
    const id = { kind: "now" } as const;
    const change = { does: "add", id, value: "", onlyExisting: false, trim: undefined } as const;
    return this.do({ kind: "change-stream", key, change });
  }

  lease(): Expiry {
    const granted = this.apply(encodeCoordination({ kind: "lease-grant", ttlMs: 3_600_000 }));
    assert.equal(granted.kind, "lease");
    return { kind: "lease", lease: Number(granted.lease) };
  }

  keys(database = 0): readonly string[] {
    const all = { start: keyIn(database, ""), end: undefined, limit: 1e6, bytesMax: 1e9 };
    return this.machine.reader.withCollections.list(all).items.map(({ key }) => key);
  }

  /** Names these keys as victims, as a faulty leader could. */
  name(keys: readonly string[]): void {
    const { withCollections } = this.machine.reader;
    const victims = keys.map((key) => ({ key, revision: withCollections.get(key)?.revision ?? 1 }));
    this.apply(encodeEviction(victims));
  }

  /** Does what a leader does. Returns the number of searches. */
  evict(): number {
    let searches = 0;
    const { evictor } = this.machine;
    for (let next = evictor.next(); next !== undefined; next = evictor.next()) {
      searches += 1;
      assert.ok(searches < 1_000, "eviction ends");
      if (next.command !== undefined) this.apply(next.command);
      next.ended();
    }
    return searches;
  }

  /** Reads a key, and writes it after a miss. */
  use(key: string): boolean {
    const { reader, evictor } = this.machine;
    const isHit = reader.get(key) !== undefined;
    reader.noteRead(key, isHit);
    evictor.noteReads(evictor.takeReads());
    if (!isHit) this.put(key);
    this.evict();
    return isHit;
  }
}

for (const [name, openStore] of Object.entries(STORES)) {
  test(`${name}: whatever a leader names, only unprotected keys of the quota are evicted`, () => {
    const cache = new Cache(openStore);
    const elsewhere = keyIn(1, "c/value");
    for (const key of ["b", "c/value", "c/kept/a", "c/volatile/forever", "d", elsewhere]) {
      cache.put(key);
    }
    cache.put("c/volatile/ending", HOUR);
    cache.put("c/leased", cache.lease());
    cache.addMember("c/set", "a");
    cache.addMember("c/kept/set", "a");
    assert.equal(cache.addEntry("c/stream"), "done");
    const all = [...cache.keys(), elsewhere, "c/absent"];
    cache.name(all);
    cache.quota("c/", { keysMax: 1 });
    cache.name(all);
    cache.quota("c/", { keysMax: 8, evict: "allkeys" });
    cache.name(all);
    assert.equal(cache.machine.reader.cache.evictions, 0, "no quota is full and evicts");

    cache.quota("c/kept/", { keysWarn: 100 });
    cache.quota("c/volatile/", { keysMax: 100, evict: "volatile" });
    cache.quota("c/", { keysMax: 1, evict: "allkeys" });
    const before = cache.machine.revision;
    cache.name(all);
    const kept = ["c/kept/a", "c/kept/set", "c/leased", "c/stream", "c/volatile/forever"];
    assert.deepEqual(cache.keys(), ["b", ...kept, "d"]);
    assert.equal(cache.keys(1).length, 1);
    assert.equal(cache.machine.revision, before + 1);
    const changes: string[] = [];
    cache.machine.reader.withCollections.changesAfter(before, (change) => {
      changes.push(`${textOf(change.key)} ${change.kind === "delete" && change.cause}`);
      return true;
    });
    const evicted = ["c/set", "c/value", "c/volatile/ending"];
    assert.deepEqual(
      changes.toSorted((one, other) => one.localeCompare(other)),
      evicted.map((key) => `${key} evicted`),
    );
    assert.equal(cache.evict(), 0, "nothing is searched while all keys are protected");
    assert.equal(cache.put("c/new"), "over-quota");

    const restored = new KvStateMachine();
    restoreFrom(restored, captureChunks(cache.machine));
    assert.deepEqual(restored.hash, cache.machine.hash);
    assert.deepEqual(restored.reader.quotas, cache.machine.reader.quotas);
  });

  test(`${name}: from level 14 on, the keys of addOnce and of schedules are not evicted`, () => {
    const cursor = JSON.stringify({
      after: Number.MAX_SAFE_INTEGER,
      next: Number.MAX_SAFE_INTEGER,
    });
    const kept = ["q:once/a", "q:schedule/a"];
    for (const level of [LEVEL_13, LEVEL_14]) {
      const cache = new Cache(openStore, LEVEL_13);
      cache.put("q:once/a", HOUR, "");
      cache.put("q:schedule/a", { kind: "none" }, cursor);
      // A cache may have keys with such names, which must not fill the cache for ever.
      cache.put("page:once/a", HOUR, "<p>");
      cache.put("page:once/b", { kind: "none" }, "");
      cache.put("page:schedule/a", HOUR, "<p>");
      cache.put("page:schedule/b", { kind: "none" }, cursor.repeat(2));
      cache.put("page:schedule/c", { kind: "none" }, "<p>");
      cache.addMember("set:schedule/a", "a");
      cache.quota("", { keysMax: 1, evict: "allkeys" });
      cache.raiseLevel(level);
      const restored = new KvStateMachine();
      restoreFrom(restored, captureChunks(cache.machine));
      assert.deepEqual(restored.reader.quotas, cache.machine.reader.quotas);

      cache.name([...kept, ...cache.keys().filter((key) => !kept.includes(key))]);
      assert.deepEqual(cache.keys(), level === LEVEL_14 ? kept : ["set:schedule/a"]);
      assert.equal(cache.evict(), 0);
      assert.equal(cache.put("new"), level === LEVEL_14 ? "over-quota" : "done");
    }
  });

  test(`${name}: a lowered quota evicts values and collections down to its limit`, () => {
    const cache = new Cache(openStore);
    const prefix = keyIn(2, "");
    cache.quota(prefix, { keysMax: 2_000, evict: "allkeys" });
    cache.putMany(`${prefix}value `, 700);
    for (let at = 0; at < 700; at += 1) cache.addMember(`${prefix}set ${at}`, "a");
    cache.quota(prefix, { keysMax: 100, evict: "allkeys" });
    assert.equal(cache.machine.evictor.isBehind, false, "writes do not wait for the backlog");
    cache.evict();
    assert.equal(cache.keys(2).length, 100);
  });

  test(`${name}: the counts of quotas equal those of a restored state, after random changes`, (t) => {
    const seed = 1;
    t.diagnostic(`seed ${seed}`);
    const random = new SeededRandom(seed);
    const pick = <Item>(...items: readonly Item[]): Item =>
      items[random.below(items.length)] as Item;
    const cache = new Cache(openStore);
    const lease = cache.lease();
    const anyKey = (): string =>
      pick("", "a", "ab", "b", "a:schedule/", keyIn(1, "a")) + random.below(4);
    const limits = () => ({ keysMax: 1 + random.below(9), evict: pick(...POLICIES) });
    const steps = [
      () => cache.quota(pick("", "a", "ab", keyIn(1, "")), pick(undefined, limits(), limits())),
      () =>
        cache.put(
          anyKey(),
          pick<Expiry>(HOUR, lease, { kind: "none" }, { kind: "keep" }),
          pick("v", '{"after":1}'),
        ),
      () => cache.addMember(anyKey(), `${random.below(9)}`),
      () => cache.addEntry(anyKey()),
      () => cache.do({ kind: "rename", key: anyKey(), to: anyKey(), isReplacing: true }),
      () =>
        cache.do({
          kind: "set-expiry",
          key: anyKey(),
          expiry: pick<Expiry>(HOUR, { kind: "none" }),
          when: "always",
        }),
      () => cache.do({ kind: "delete", key: anyKey(), ...ALWAYS }),
      () => cache.evict(),
    ];
    for (let round = 0; round < 20; round += 1) {
      if (round === 10) cache.raiseLevel(LEVEL_14);
      for (let step = 0; step < 40; step += 1) pick(...steps)();
      const restored = new KvStateMachine();
      restoreFrom(restored, captureChunks(cache.machine));
      assert.deepEqual(cache.machine.reader.quotas, restored.reader.quotas, `seed ${seed}`);
    }
  });

  test(`${name}: a command with long victims is no larger than one with short victims can be`, () => {
    const cache = new Cache(openStore);
    cache.putMany("k".repeat(16_000), 100);
    cache.quota("", { keysMax: 1, evict: "allkeys" });
    const first = cache.machine.evictor.next();
    const length = first?.command?.length ?? 0;
    first?.ended();
    assert.ok(length > 16_000 && length < 520 * 1_024, `${length}`);
    cache.evict();
    assert.equal(cache.keys().length, 1);
  });

  test(`${name}: stretches of protected keys are searched once, and again if victims appear in them`, () => {
    const cache = new Cache(openStore);
    cache.putMany("a", 10_000);
    cache.quota("", { keysMax: 10_020, evict: "volatile" });
    const searchesOf = (prefix: string): number => {
      let searches = 0;
      for (let at = 0; at < 200; at += 1) {
        cache.put(`${prefix} ${at}`, HOUR);
        searches += cache.evict();
      }
      return searches;
    };
    searchesOf("b");
    assert.ok(searchesOf("c") < 220);
    searchesOf("a005000");
    assert.equal(cache.machine.reader.keyCount, 10_020);
  });
}

test("a change of a narrower quota counts only the keys of that quota", (context) => {
  const cache = new Cache();
  cache.quota("", { keysMax: 1_000, evict: "allkeys" });
  cache.putMany("page:", 500);
  cache.putMany("job:", 10);
  const { records } = cache.machine.stores;
  const scan = records.scan.bind(records);
  let visits = 0;
  context.mock.method(records, "scan", (range: KeyRange, visit: Visit) =>
    scan(range, (record) => {
      visits += 1;
      return visit(record);
    }),
  );
  const steps: (QuotaLimits | undefined)[] = [
    { keysWarn: 5 },
    { keysMax: 50, evict: "allkeys" },
    { keysWarn: 5 },
    undefined,
  ];
  const counted = steps.map((limits) => {
    visits = 0;
    cache.quota("job:", limits);
    return [cache.machine.reader.quotas[0]?.protectedKeys, visits];
  });
  assert.deepEqual(counted, [
    [10, 20],
    [0, 20],
    [10, 20],
    [0, 10],
  ]);
});

test("a victim that has changed is skipped, and no more is evicted than the limit needs", () => {
  const cache = new Cache();
  cache.quota("", { keysMax: 2, evict: "allkeys" });
  for (const key of ["a", "b", "c"]) cache.put(key);
  const victims = ["a", "b", "c"].map((key, at) => ({ key, revision: 2 + at }));
  cache.put("a");
  cache.apply(encodeEviction(victims));
  assert.deepEqual(cache.keys(), ["a", "c"]);
});

test("large evicted values leave the history, and the changes of other keys stay", () => {
  const cache = new Cache();
  const { machine } = cache;
  cache.quota("c/", { keysMax: 2, evict: "allkeys" });
  cache.put("setting");
  for (let at = 0; at < 48; at += 1) {
    assert.equal(cache.put(`c/${at}`, undefined, "v".repeat(1024 * 1024)), "done");
    cache.evict();
    for (const command of machine.wanted(cache.time)) cache.apply(command);
  }
  assert.equal(machine.reader.cache.evictions, 46);
  assert.equal(machine.reader.compactedRevision, 0, "48 MiB are more than the history may have");
});

test("below feature level 8, an eviction is not accepted and does nothing", () => {
  const cache = new Cache(openMemoryStore, 7);
  const command = encodeEviction([{ key: "a", revision: 1 }]);
  assert.deepEqual([isSupportedCommand(command, 7), isSupportedCommand(command, 8)], [false, true]);
  assert.equal(cache.apply(command).kind, "malformed");
});

test("a write is refused only if no eviction could make room for it", () => {
  const cache = new Cache();
  cache.quota("", { bytesMax: 2_000, evict: "volatile" });
  const putOf = (key: string, length: number, expiry?: Expiry) =>
    cache.put(key, expiry, "v".repeat(length));
  for (const key of ["a", "b", "c"]) assert.equal(putOf(key, 1_500, HOUR), "done");
  assert.equal(putOf("a", 1_900, HOUR), "over-quota", "the key would be larger than the quota");
  assert.equal(putOf("forever", 1_000), "done");
  assert.equal(putOf("d", 1_000, HOUR), "over-quota", "too much is protected");
  assert.equal(putOf("d", 400, HOUR), "done");
  cache.evict();
  assert.ok(cache.keys().includes("forever"));
  assert.ok((cache.machine.reader.quotas[0]?.bytes ?? Infinity) <= 2_000);
});

test("only writes that add to a quota wait, once it is exceeded by more than a twentieth", () => {
  const cache = new Cache();
  const { evictor } = cache.machine;
  const waits = (operation: Operation<Bytes>) => evictor.mustWait(encodeOperation(operation, {}));
  cache.quota("c/", { keysMax: 100, evict: "allkeys" });
  assert.equal(evictor.isBehind, false);
  cache.putMany("c/", 105);
  assert.equal(waits({ kind: "append", key: "c/new", value: "v" }), false);
  cache.put("c/more");
  assert.equal(waits({ kind: "append", key: "c/new", value: "v" }), true);
  assert.equal(waits({ kind: "append", key: "session", value: "v" }), false);
  assert.equal(waits({ kind: "delete", key: "c/more", ...ALWAYS }), false);
  assert.ok(evictor.next()?.command !== undefined);
  assert.equal(evictor.isBehind, false, "the victims precede later writes in the log");
});

test("a search finds the next victim while the coldest key still waits for its eviction", () => {
  const cache = new Cache();
  cache.quota("", { keysMax: 3, evict: "allkeys" });
  const { evictor } = cache.machine;
  cache.put("cold");
  for (const key of ["a", "a", "b", "b"]) cache.use(key);
  for (const key of ["c", "d"]) {
    cache.put(key);
    assert.ok(evictor.next()?.command !== undefined, `a victim for ${key}`);
  }
  assert.equal(evictor.isDue, false);
});

test("the hit ratio is above that of an exact LRU, and recovers when the counts are lost", (t) => {
  const trace = zipfTrace(new SeededRandom(1), 5_000, 40_000);
  const cache = new Cache();
  cache.quota("", { keysMax: 500, evict: "allkeys" });
  const ratio = ratioOf(trace.map((key) => cache.use(key)));
  cache.machine.evictor.forget();
  const later = ratioOf(trace.slice(0, 10_000).map((key) => cache.use(key)));
  const exact = ratioOfLru(trace, 500);
  t.diagnostic(`hit ratio ${ratio}, after a failover ${later}, exact LRU ${exact}`);
  assert.ok(Math.min(ratio, later) > exact + 0.04);
});

test("a scan of cold keys, three times the size of the cache, leaves the hot keys", (t) => {
  const cache = new Cache();
  cache.quota("", { keysMax: 1_000, evict: "allkeys" });
  const hot = Array.from({ length: 700 }, (_, at) => `hot ${at}`);
  for (let times = 0; times < 4; times += 1) for (const key of hot) cache.use(key);
  for (let at = 0; at < 3_000; at += 1) cache.use(`scanned ${10_000 + at}`);
  const left = cache.keys().filter((key) => key.startsWith("hot")).length;
  t.diagnostic(`${left} hot keys are left`);
  assert.ok(left >= 0.98 * hot.length);
});

test("a key that is read before each write stays, however small the cache is", () => {
  for (const keysMax of [3, 4, 5, 8, 13, 30]) {
    const cache = new Cache();
    cache.quota("", { keysMax, evict: "allkeys" });
    cache.put("hot");
    for (let at = 0; at < 60; at += 1) {
      assert.ok(cache.use("hot"), `write ${at} into ${keysMax} keys`);
      cache.put(`${at}`);
      cache.evict();
    }
  }
});

test("without reads, the newest keys stay, also if their names rise", () => {
  const cache = new Cache();
  cache.quota("", { keysMax: 400, evict: "allkeys" });
  for (let at = 10_000; at < 13_000; at += 1) {
    cache.put(`${at}`);
    cache.evict();
    if (at >= 10_015) assert.ok(cache.machine.reader.get(`${at - 15}`), `${at}`);
  }
});

test("the table of uses keeps its keys when it grows, halves counts, and has a maximum size", () => {
  const uses = new UseTable();
  const hot = mixed(7);
  const usesOf = (hash: number) => [uses.countAt(uses.find(hash)), uses.ageAt(uses.find(hash))];
  for (let times = 0; times < 20; times += 1) uses.add(hot);
  for (let times = 20; times < 1_000; times += 1) uses.add(mixed(8));
  assert.deepEqual(
    [usesOf(hot), usesOf(mixed(9))],
    [
      [15, 980],
      [0, Infinity],
    ],
  );
  uses.add(hot);
  uses.fit(100_000_000);
  assert.deepEqual([usesOf(hot), uses.byteCount], [[8, 0], 48 * 1024 * 1024]);
});
