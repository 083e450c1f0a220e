import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { EngineStore } from "../../kv/1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../kv/1-store/engines/index.ts";
import { openMemoryStore } from "../../kv/1-store/memory/memory-store.ts";
import type { OpenStore } from "../../kv/1-store/records/record-store.ts";
import { encodeCompaction } from "../../kv/2-commands/command/wide-command.ts";
import { DATABASES, databaseOf, KvStateMachine, nameOf } from "../../kv/index.ts";
import { captureChunks, restoreFrom } from "../../kv/testing/entries.ts";
import { collectGarbage } from "../../node/garbage.ts";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { Talker } from "../resp/testing/talker.ts";
import { ChangeFeed } from "./index.ts";

const STORES: readonly (readonly [string, OpenStore])[] = [
  ["in memory", openMemoryStore],
  ["in an engine", (...parts) => new EngineStore(new SkipListEngine(), ...parts)],
];

/** A feed that reads only when the test lets it. It hears `DATABASE:KEY` and `gap`. */
function follow(changesMax: number, openStore = openMemoryStore) {
  const gateway = new FakeGateway(new KvStateMachine({ openStore }));
  const writer = new Talker(gateway);
  const heard: string[] = [];
  const portions: number[] = [];
  const steps: (() => boolean)[] = [];
  const state = { isIdle: true, advance: (): void => {} };
  const onAdvance = (listener: () => void): void => {
    state.advance = listener;
  };
  const { reader } = gateway;
  const source = { reader, read: gateway.read.bind(gateway), onAdvance };
  const feed = new ChangeFeed<string>(
    { gateway: source, work: (step) => void steps.push(step) },
    {
      isIdle: () => state.isIdle,
      pick: (key) => `${databaseOf(key)}:${nameOf(key)}`,
      changed: (keys) => void portions.push(heard.push(...keys) && keys.length),
      gap: () => void heard.push("gap"),
      changesMax,
    },
  );
  const start = (): void => {
    feed.follow(DATABASES);
    state.isIdle = false;
  };
  const write = async (lines: string): Promise<void> =>
    assert.doesNotMatch(await writer.say(`${lines.replaceAll(";", "\r\n")}\r\n`), /^-/mu);
  const compact = async (): Promise<void> => {
    await new Promise((done) =>
      gateway.submit({ command: encodeCompaction(reader.revision), forward: true }, done),
    );
    for (let tick = 0; tick < 10; tick += 1) gateway.machine.tidy();
  };
  /** Returns what the listener gets until the feed has caught up. */
  const drain = (): string[] => {
    state.advance();
    for (const step of steps.splice(0)) while (!step());
    return heard.splice(0);
  };
  return { gateway, source, state, portions, start, write, compact, drain };
}

for (const [where, store] of STORES) {
  for (const changesMax of [1, 2, 64, 1_000]) {
    test(`Each change ${where} is told once and in order, in portions of ${changesMax}`, async () => {
      const { portions, start, write, compact, drain } = follow(changesMax, store);
      const names = Array.from({ length: 70 }, (_, at) => `k${at}`);
      const both = names.map((name) => `SADD set-${name} a;SET ${name} 1`).join(";");
      await write(`MULTI;${both};SELECT 3;${both};EXEC`);
      start();
      await write("SET first 1;SELECT 0;RPUSH second 1;DEL second;SELECT 3;DEL first;FLUSHALL");
      await write("SET last 1");
      await compact();
      const flushed = [0, 3].flatMap((database) =>
        ["set-", ""].flatMap((kind) => names.map((name) => `${database}:${kind}${name}`)),
      );
      const heard = drain();
      assert.deepEqual(heard.splice(0, 4), ["3:first", "0:second", "0:second", "3:first"]);
      assert.equal(heard.pop(), "3:last");
      assert.deepEqual([heard.length, new Set(heard)], [flushed.length, new Set(flushed)]);
      assert.ok(Math.max(...portions) <= 2 * changesMax, "a portion has its size in each database");
    });
  }
}

test("A snapshot without the history is a gap, after which the feed goes on", async () => {
  const { gateway, start, write, compact, drain } = follow(10);
  start();
  await write("SET lost 1");
  await compact();
  await write("SET kept 1");
  restoreFrom(gateway.machine, captureChunks(gateway.machine));
  assert.deepEqual(drain(), ["gap", "0:kept"]);
});

test("The first change of a database is not overlooked if it is compacted", async () => {
  const { start, write, compact, drain } = follow(10);
  start();
  await write("SELECT 5;SET new 1");
  await compact();
  assert.deepEqual(drain(), ["gap"]);
  await write("SET new 2");
  await compact();
  assert.deepEqual(drain(), ["5:new"]);
});

test("Changes that the node may not show are a gap, and are told once it may", async () => {
  const { gateway, start, write, drain } = follow(10);
  start();
  await write("SET hidden 1");
  gateway.readOutcome = { kind: "refused", reason: "fenced", leader: undefined };
  assert.deepEqual(drain(), ["gap"]);
  gateway.readOutcome = undefined;
  assert.deepEqual(drain(), ["0:hidden"]);
});

test("A feed pins no history that it has read, and none while it is idle", async () => {
  const { gateway, state, start, write, compact, drain } = follow(10);
  start();
  for (const isIdle of [false, true]) {
    state.isIdle = isIdle;
    await write("SET k 1;SET k 2;HSET h f 1;HSET h f 2");
    await compact();
    assert.equal(drain().length, isIdle ? 0 : 4);
    gateway.machine.tidy();
    const { records, collections } = gateway.machine.stores;
    assert.equal(records.historyBytes + collections.heads.historyBytes, 0);
  }
});

test("An idle feed frees a state that a repair has replaced, and follows the new one", async () => {
  const { gateway, source, state, start, write, drain } = follow(10);
  source.reader = new KvStateMachine().reader;
  const replaced = new WeakRef(source.reader);
  start();
  state.isIdle = true;
  source.reader = gateway.reader;
  assert.deepEqual(drain(), []);
  await nextTurn();
  collectGarbage();
  assert.ok(replaced.deref() === undefined, "the feed keeps the replaced state");
  start();
  await write("SET k 1");
  assert.deepEqual(drain(), ["0:k"]);
});
