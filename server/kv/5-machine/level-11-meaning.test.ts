/**
 * What the entries of feature level 11 do with locks and remembered answers. Other entries do what
 * those of level 9 do (level-9-meaning.test.ts). No digest here may change, for the reasons and
 * with the exception in level-8-meaning.test.ts.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { keyIn } from "../1-store/records/database.ts";
import type { Coordination } from "../2-commands/command/coordination.ts";
import {
  encodeCoordination,
  encodeOperation,
  encodeTransaction,
} from "../2-commands/command/wide-command.ts";
import { captureChunks, restoreFrom } from "../testing/entries.ts";
import { LEVEL_10, LEVEL_11 } from "../testing/levels.ts";
import { type Digests, PUT, RecordedLog, STORES } from "../testing/recorded-log.ts";
import { Samples } from "../testing/samples.ts";

/** Release 0.7.0 gives these digests, too. */
const AT_LEVEL_10: Digests = { results: "5b78d1a9841ffc65", states: "e15d449745ac7e16" };
const AT_LEVEL_11: Digests = { results: "231500dcd4acea0b", states: "e761940a4f066ea7" };

/** Some hand-overs come just as a wait ends, and some a millisecond before. */
function contend(log: RecordedLog, s: Samples): Digests {
  for (let step = 0; step < 600; step += 1) {
    const name = s.of("a", "a", "b");
    const acquire: Coordination = {
      kind: "lock-acquire",
      name,
      owner: s.of("ana", "ben", "dan", "eve"),
      ttlMs: s.of(1_000, 60_000),
      waitMs: s.of(0, 3_000, 3_001, 8_000),
    };
    const token = log.machine.reader.lock(name)?.token ?? 1;
    const release: Coordination = { kind: "lock-release", name, token };
    log.apply(encodeCoordination(s.of<Coordination[]>(acquire, acquire, release)));
    log.wait(s.of(0, 0, 1_000));
  }
  log.assertSeen(/"held"/u, /"taken"/u, /"deleted"/u);
  return log.digests();
}

const REQUESTS = ["put 0", "range 0", "put 3", "range 3"];

function rememberAnswers(log: RecordedLog): string {
  const named = (name: string) => ({ requestKey: { name, source: 1, keepMs: 60_000 } });
  for (const database of [0, 3]) {
    const key = keyIn(database, "k");
    log.apply(encodeOperation({ ...PUT, key, value: "v" }, named(`put ${database}`)));
    const range = { kind: "range", start: key, end: undefined, limit: 9 } as const;
    const transaction = { compares: [], whenMet: [range], otherwise: [] };
    log.apply(encodeTransaction(transaction, named(`range ${database}`)));
  }
  return log.digests().states;
}

for (const [store, openStore] of Object.entries(STORES)) {
  test(`Locks keep their results and states at levels 10 and 11 (${store}, seed 1)`, () => {
    const digests = [LEVEL_10, LEVEL_11].map((level) =>
      contend(new RecordedLog(openStore, level), new Samples(1)),
    );
    assert.deepEqual(digests, [AT_LEVEL_10, AT_LEVEL_11]);
  });

  test(`From level 11 on, an answer keeps its database, also in a snapshot (${store})`, () => {
    const found = [LEVEL_10, LEVEL_11].map((level) => {
      const log = new RecordedLog(openStore, level);
      const states = rememberAnswers(log);
      restoreFrom(log.machine, captureChunks(log.machine));
      return `${states} ${REQUESTS.map((name) => log.machine.reader.databaseOfFate(name))}`;
    });
    assert.deepEqual(found, ["551c0db2c1fc34cd 0,0,0,0", "30c80eb9b4029a2d 0,0,3,3"]);
  });

  test(`An upgrade to level 11 adds nothing to the state (${store})`, () => {
    const upgraded = new RecordedLog(openStore, LEVEL_10);
    upgraded.raiseLevel(LEVEL_11);
    assert.deepEqual(contend(upgraded, new Samples(1)), AT_LEVEL_11);
  });
}
