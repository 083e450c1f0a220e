import assert from "node:assert/strict";
import { test } from "node:test";
import {
  decodeEntry,
  encodeEntry,
  NO_PREVIOUS_ENTRY,
  swapProvisional,
} from "../../../storage/index.ts";
import { LEVEL_FLAGS } from "../2-commands/command/operation-encodings.ts";
import { isKnownWide } from "../2-commands/command/wide-command.ts";
import { checkFeatureLevel, EngineStore, KvStateMachine, type OpenStore } from "../index.ts";
import { LogWriter, restoreFrom } from "../testing/entries.ts";
import {
  LEVEL_6,
  LEVEL_7,
  LEVEL_8,
  LEVEL_9,
  LEVEL_10,
  LEVEL_11,
  LEVEL_12,
  LEVEL_13,
  LEVEL_14,
} from "../testing/levels.ts";
import { SkipListEngine } from "./engines/skip-list.ts";

for (const level of [LEVEL_6, LEVEL_7, LEVEL_8] as const) {
  test(`a command with the flag of level ${level} is proposed only from that level on`, () => {
    const operation = 1;
    const kind = operation | (LEVEL_FLAGS[level] >> 8);
    const flags = LEVEL_FLAGS[level] & 0xff;
    assert.equal(isKnownWide(kind, flags, level - 1), false);
    assert.equal(isKnownWide(kind, flags, level), true);
  });
}

const REFUSAL = /level 6 as another build defined it.*Start the build that wrote the data/u;
/**
 * The numbers that builds with other meanings of level 6 store, and a plain 6, which no build
 * stores.
 */
const OTHERS = [swapProvisional(LEVEL_6) - 1, swapProvisional(LEVEL_6) + 1, LEVEL_6];

test("a log entry raises the level to 6 only with the meaning of release 0.3.0", () => {
  const applyStored = (stored: number): number => {
    const place = { group: 0, term: 1, index: 1, time: 0 };
    const entry = { ...place, type: "feature-level", level: swapProvisional(stored) } as const;
    const bytes = Buffer.from(encodeEntry(entry, NO_PREVIOUS_ENTRY));
    assert.equal(bytes.readUInt32LE(bytes.length - 4), stored);
    const machine = new KvStateMachine();
    machine.apply([decodeEntry(bytes)], () => {});
    return machine.featureLevel;
  };
  assert.equal(applyStored(612), LEVEL_6);
  assert.equal(applyStored(5), 5);
  for (const stored of OTHERS) assert.throws(() => applyStored(stored), REFUSAL);
});

for (const [level, own] of [
  [LEVEL_7, 705],
  [LEVEL_8, 803],
  [LEVEL_9, 905],
  [LEVEL_10, 1001],
  [LEVEL_11, 1102],
  [LEVEL_12, 1201],
  [LEVEL_13, 1305],
  [LEVEL_14, 1412],
] as const) {
  test(`level ${level} is refused with any other meaning than ${own}`, () => {
    assert.equal(swapProvisional(level), own);
    assert.equal(swapProvisional(own), level);
    checkFeatureLevel(swapProvisional(own), level);
    for (const stored of [own - 1, own + 1, level]) {
      const check = (): void => checkFeatureLevel(swapProvisional(stored), level);
      assert.throws(check, new RegExp(`level ${level} as another build defined it`, "u"));
    }
  });
}

test("a snapshot, a backup or an engine's state with another meaning of level 6 is refused", () => {
  const open: OpenStore = (...parts) => new EngineStore(new SkipListEngine(), ...parts);
  const machine = new KvStateMachine({ openStore: open });
  new LogWriter(machine).raiseLevel(LEVEL_6);
  // The level follows a magic number, two versions and two revisions.
  const levelAt = 22;
  for (const held of [machine.capture(), machine.captureBesideRecords()]) {
    const state = Buffer.concat([...(held?.chunks() ?? [])]);
    assert.equal(state.readUInt32LE(levelAt), swapProvisional(LEVEL_6));
    restoreFrom(new KvStateMachine(), [state]);
    for (const stored of OTHERS) {
      state.writeUInt32LE(stored, levelAt);
      assert.throws(() => restoreFrom(new KvStateMachine(), [state]), REFUSAL);
    }
  }
});
