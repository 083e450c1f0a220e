/** Random operations on a queue with lanes, judged on both stores and across snapshots. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommands, SeededRandom } from "../../../../raft/index.ts";
import type { OpenStore } from "../../1-store/records/record-store.ts";
import { encodeOperation, encodeSystemWrite } from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { LEVEL_13, LEVEL_14 } from "../../testing/levels.ts";
import { STORES } from "../../testing/recorded-log.ts";
import { quotaToName, quotaToValue } from "../system/quota-record.ts";
import { LaneDraws } from "./testing/lane-draws.ts";
import { LaneJudge } from "./testing/lane-judge.ts";

const SEEDS = 2;
const STEPS = 1_500;
const STEP_MS = 10;
const WALL_MS = 1_800_000_000_000;
const NOTEWORTHY = [
  "started",
  "plain",
  "cancelled",
  "cancelled with its lane",
  "dead or trimmed",
  "held by pause",
  "held by rate",
  "held by lanes",
];
const OF_LEVEL_14 = [
  "same date",
  "started in order",
  "slot kept",
  "kept slot freed",
  "over quota",
  "died",
  "rerun",
  "rerun held by rate",
];

function restarted(log: LogWriter, openStore: OpenStore): LogWriter {
  const machine = new KvStateMachine({ openStore });
  restoreFrom(machine, captureChunks(log.machine));
  return new LogWriter(machine, log.time, log.index);
}

function judgeRandomOperations(level: number, seed: number): void {
  const random = new SeededRandom(seed);
  const draws = new LaneDraws("q", random, STEP_MS, "dead");
  const replicas = Object.values(STORES).map((openStore) => {
    const log = new LogWriter(new KvStateMachine({ openStore }));
    log.raiseLevel(level);
    return { openStore, log, judge: new LaneJudge("q") };
  });
  const isExact = level === LEVEL_14;
  for (let step = 0; step < STEPS; step += 1) {
    // The wall clock wavers by a millisecond, and is set back by an hour from time to time.
    const aheadMs = WALL_MS - (isExact ? 3_600_000 * Math.floor(step / 400) + random.below(2) : 0);
    const operation = draws.draw(isExact ? aheadMs + (replicas[0]?.log.time ?? 0) : undefined);
    // Whole steps make deadlines and windows end exactly when an operation is executed.
    const waitMs = random.below(3) * STEP_MS;
    const outcomes = replicas.map((replica, at) => {
      if (step % 200 === 100 * at) replica.log = restarted(replica.log, replica.openStore);
      const { log, judge } = replica;
      if (isExact && step % 300 >= 270) log.apply(quotaOf(step % 300 === 299 ? 1e9 : 1));
      log.wait(waitMs);
      const now = { time: log.time, wallMs: aheadMs + log.time };
      const result = log.apply(encodeCommands([encodeOperation(operation, {})], now.wallMs));
      assert.doesNotThrow(
        () => judge.judge(operation, result, now, log.machine.reader),
        `step ${step}: ${JSON.stringify(operation)}`,
      );
      return { result, hash: log.machine.hash.value };
    });
    assert.deepEqual(outcomes[1], outcomes[0], `step ${step}`);
    draws.learn(operation, outcomes[0]?.result);
  }
  for (const what of isExact ? [...NOTEWORTHY, ...OF_LEVEL_14] : NOTEWORTHY)
    assert.ok(replicas[0]?.judge.seen.has(what), what);
}

function quotaOf(bytesMax: number): Uint8Array {
  const changes = [{ name: quotaToName("q"), value: quotaToValue({ bytesMax }), ttlMs: 0 }];
  return encodeCommands([encodeSystemWrite({ compares: [], changes })], 0);
}

for (const level of [LEVEL_13, LEVEL_14]) {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    test(`Lanes keep their invariants on each store, also after snapshots (level ${level}, seed ${seed})`, () =>
      judgeRandomOperations(level, seed));
  }
}
