/** One revision may have a million changes, and be larger than all the history that is kept. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineStore } from "../../kv/1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../kv/1-store/engines/index.ts";
import { openMemoryStore } from "../../kv/1-store/memory/memory-store.ts";
import type { OpenStore } from "../../kv/1-store/records/record-store.ts";
import { encodeCompaction } from "../../kv/2-commands/command/wide-command.ts";
import {
  encodeRun,
  FEATURE_LEVEL_MAX,
  historyLimits,
  inOnePart,
  type KvReader,
  KvStateMachine,
  textOf,
} from "../../kv/index.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../kv/testing/entries.ts";
import { Bookmark, type Place, readOn } from "./index.ts";

const KEYS = Array.from({ length: 1_500 }, (_, at) => `key ${(at * 7) % 1_500}`);
const STORES: readonly (readonly [string, OpenStore])[] = [
  ["in memory", openMemoryStore],
  ["in an engine", (...parts) => new EngineStore(new SkipListEngine(), ...parts)],
];

function open(store: OpenStore): LogWriter {
  const history = { ...historyLimits(0), bytesMax: 10_000 };
  const log = new LogWriter(new KvStateMachine({ history, openStore: store }));
  log.raiseLevel(FEATURE_LEVEL_MAX);
  return log;
}

/** Writes all keys as one revision, and the first one twice. */
function writeAll(log: LogWriter): void {
  const plain = { condition: { kind: "none" }, expiry: { kind: "none" } } as const;
  const put = { kind: "put", value: "v".repeat(300), type: "text", wantPrevious: false } as const;
  const steps = [...KEYS.slice(0, 1), ...KEYS].map(
    (key) => ({ kind: "operation", operation: { ...put, ...plain, key } }) as const,
  );
  log.apply(inOnePart(encodeRun([{ kind: "block", compares: [], steps }], {})));
}

for (const [where, store] of STORES) {
  test(`a large revision is read in portions, each of which begins behind the last, ${where}`, () => {
    const log = open(store);
    for (const _ of [1, 2]) writeAll(log);
    const { reader } = log.machine;
    let visits = 0;
    let portions = 0;
    const changesAfter: KvReader["changesAfter"] = (revision, visit, scope) =>
      reader.changesAfter(revision, (change) => ++visits > 0 && visit(change), scope);
    const heard: string[] = [];
    for (let place: Place = { revision: 0 }; place.revision < 2; portions += 1) {
      place = readOn({ revision: reader.revision, changesAfter }, place, {
        change: ({ key }) => Math.sign(heard.push(textOf(key))),
        endRevision: (revision) => heard.push(`end of ${revision}`),
      });
    }
    assert.deepEqual(heard, [...KEYS, "end of 1", ...KEYS, "end of 2"]);
    assert.deepEqual([portions, visits], [6, 2 * KEYS.length + 5]);
  });

  test(`a snapshot writes a large revision in chunks, ${where}`, () => {
    const log = open(store);
    for (const _ of [1, 2, 3, 4]) writeAll(log);
    const restored = new KvStateMachine({ openStore: store });
    restoreFrom(restored, captureChunks(log.machine));
    assert.equal(restored.hash.value, log.machine.hash.value);
    const keys: string[] = [];
    restored.reader.changesAfter(0, ({ key }) => keys.push(textOf(key)) > 0);
    assert.deepEqual(keys, [...KEYS, ...KEYS, ...KEYS, ...KEYS]);
  });

  test(`a hub that keeps up gets a revision that is compacted at once, ${where}`, () => {
    const log = open(store);
    const { machine } = log;
    const bookmark = new Bookmark();
    bookmark.moveToEnd(machine.reader);
    writeAll(log);
    log.apply(encodeCompaction(machine.revision));
    let count = 0;
    while (bookmark.revision < machine.revision) {
      machine.tidy();
      assert.ok(bookmark.isIn(machine.reader));
      bookmark.readOn(machine.reader, { change: () => Math.sign(++count), endRevision() {} });
    }
    assert.equal(count, KEYS.length);
  });
}
