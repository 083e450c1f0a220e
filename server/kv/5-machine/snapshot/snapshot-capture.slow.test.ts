import assert from "node:assert/strict";
import { test } from "node:test";
import { StateGivenUpError } from "../../../../storage/index.ts";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../1-store/engines/index.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { OpenStore } from "../../1-store/records/record-store.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import { encodeOperation } from "../../2-commands/command/wide-command.ts";
import { LogWriter, restoreFrom } from "../../testing/entries.ts";
import { LEVEL_6 } from "../../testing/levels.ts";
import { type HistoryLimits, historyLimits } from "../history-window.ts";
import { KvStateMachine } from "../kv-state-machine.ts";

const MIB = 2 ** 20;
const SIZES = { bytesMax: MIB / 4, revisionsMax: 1e9 };
const HISTORY: HistoryLimits = { ageMsMax: 60_000, ...SIZES, endless: SIZES };
const VALUE = "v".repeat(10_000);
const STORES: Readonly<Record<string, OpenStore>> = {
  memory: openMemoryStore,
  engine: (...parts) => new EngineStore(new SkipListEngine(), ...parts),
};

function put(key: string): Operation<string> {
  const condition = { kind: "none" } as const;
  const expiry = { kind: "none" } as const;
  return { kind: "put", key, value: VALUE, type: "text", condition, expiry, wantPrevious: false };
}

function setField(key: string, n: number): Operation<string> {
  const elements = [{ name: "field", value: `${n}${VALUE}`, score: 0 }];
  return { kind: "set-elements", key, of: "hash", when: "always", than: "any", elements };
}

/** Returns a state of 3 MB, whose snapshot has room for 1 MiB of old versions. */
function start(open: OpenStore, write: typeof setField, history = HISTORY) {
  const machine = new KvStateMachine({ history, openStore: open });
  const log = new LogWriter(machine);
  log.raiseLevel(LEVEL_6);
  const overwrite = (key = "hot"): void => {
    log.apply(encodeOperation(write(key, log.index), {}));
    for (const command of machine.wanted(log.time)) log.apply(command);
    machine.tidy();
  };
  for (let n = 0; n < 300; n += 1) overwrite(`key ${n}`);
  return { machine, overwrite };
}

for (const [store, open] of Object.entries(STORES)) {
  for (const [what, write] of Object.entries({ values: put, elements: setField })) {
    test(`overwritten ${what} make a snapshot fall behind until it advances (${store})`, () => {
      const { machine, overwrite } = start(open, write);
      const { hash } = machine;
      const chunks: Uint8Array[] = [];
      const allowed: number[] = [];
      let writes = 0;
      for (const chunk of machine.capture().chunks()) {
        chunks.push(chunk);
        for (; !machine.isSnapshotBehind && writes < 110; writes += 1) overwrite();
        allowed.push(writes);
      }
      const first = allowed[0] ?? 0;
      const middle = allowed[allowed.length >> 1] ?? 0;
      assert.ok(first > 40 && first < 60 && middle > first + 15 && middle < 90, `${allowed}`);
      assert.equal(machine.isSnapshotBehind, false);
      const restored = new KvStateMachine();
      restoreFrom(restored, chunks);
      assert.deepEqual(restored.hash, hash);
    });

    test(`new ${what} do not make a snapshot fall behind (${store})`, () => {
      const { machine, overwrite } = start(open, write);
      machine.capture();
      for (let n = 0; n < 300; n += 1) overwrite(`new ${n}`);
      assert.equal(machine.isSnapshotBehind, false);
    });

    test(`overwritten ${what} abort neither a snapshot nor a concurrent read (${store})`, () => {
      const { machine, overwrite } = start(open, write);
      const snapshot = machine.capture();
      const checkpoint = machine.captureBesideRecords();
      for (let n = 0; n < 300; n += 1) overwrite();
      const read = machine.reader.capture();
      overwrite();
      for (const held of [read, snapshot, checkpoint ?? machine.capture()]) {
        assert.doesNotThrow(() => [...held.chunks()]);
      }
    });
  }
}

test("a node without spare memory is short of it after 8 MiB of old versions", () => {
  // In this memory, the test's small state leaves as little as a full one does in 512 MiB.
  const history = { ...historyLimits(0), stateRoomBytes: 4 * MIB, memoryBytes: 324 * MIB };
  const { machine, overwrite } = start(openMemoryStore, put, history);
  const snapshot = machine.capture();
  let bytes = 0;
  for (; !machine.isShortOfMemory && bytes < 12 * MIB; bytes += VALUE.length) overwrite();
  assert.equal(Math.round(bytes / MIB), 8);
  assert.equal(machine.isSnapshotBehind, true);
  snapshot.release();
  assert.equal(machine.isShortOfMemory, false);
});

test("a node with spare memory is not short of it when its snapshot falls behind", () => {
  const history = { ...HISTORY, stateRoomBytes: 153 * MIB, memoryBytes: 512 * MIB };
  const { machine, overwrite } = start(openMemoryStore, put, history);
  machine.capture();
  for (let n = 0; n < 300; n += 1) overwrite();
  assert.equal(machine.isSnapshotBehind, true);
  assert.equal(machine.isShortOfMemory, false);
});

test("a snapshot whose file hangs is given up only if it is behind", () => {
  const { machine, overwrite } = start(openMemoryStore, put);
  const chunks = machine.capture().chunks();
  const wait = (ticks: number): void => {
    for (let tick = 0; tick < ticks; tick += 1) machine.tidy();
  };
  wait(4_000);
  for (let n = 0; n < 200; n += 1) overwrite();
  for (let step = 0; step < 3; step += 1) {
    wait(2_000);
    assert.equal(chunks.next().done, false);
  }
  wait(4_000);
  assert.equal(machine.isSnapshotBehind, false);
  assert.throws(() => chunks.next(), StateGivenUpError);
});
