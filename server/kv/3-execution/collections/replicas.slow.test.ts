/**
 * Replicas apply one log in different circumstances: with other stores, restarted from a snapshot
 * at any entry, and with captures that hold old versions. All must have the same state.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { pick } from "../../../../raft/testing/dice.ts";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../1-store/engines/index.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { OpenStore } from "../../1-store/records/record-store.ts";
import type { Step } from "../../2-commands/command/operation.ts";
import { encodeRun, encodeTransaction } from "../../2-commands/command/wide-command.ts";
import type { HeldState } from "../../4-read-only/reader/reader.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { drawOnList } from "./testing/list-draws.ts";
import { ModelledCollections } from "./testing/model.ts";
import { drawOnStream } from "./testing/stream-draws.ts";

const LEVEL = 5;
const openEngineStore: OpenStore = (...parts) => new EngineStore(new SkipListEngine(), ...parts);

function newMachine(open: OpenStore): KvStateMachine {
  return new KvStateMachine({ featureLevelMax: LEVEL, openStore: open });
}

function drawCommand(random: SeededRandom, model: ModelledCollections): Buffer {
  const count = 1 + random.below(4);
  const draws = [() => drawOnList(random), () => drawOnStream(random), () => model.draw()];
  const operations = Array.from({ length: count }, () => pick(random, draws)());
  const steps = operations.map((operation): Step<string> => ({ kind: "operation", operation }));
  switch (random.below(3)) {
    case 0:
      return encodeRun(steps, {});
    case 1:
      return encodeRun([{ kind: "block", compares: [], steps }], {});
    default:
      return encodeTransaction({ compares: [], whenMet: operations, otherwise: [] }, {});
  }
}

test("replicas are equal, whatever their stores, restarts and held snapshots", () => {
  for (let seed = 1; seed <= 4; seed += 1) {
    const random = new SeededRandom(seed);
    const model = new ModelledCollections(random);
    const logs = [openMemoryStore, openEngineStore, openMemoryStore, openEngineStore].map(
      (open) => new LogWriter(newMachine(open)),
    );
    const held: HeldState[] = [];
    for (const log of logs) log.raiseLevel(LEVEL);
    for (let step = 0; step < 80; step += 1) {
      const what = `seed ${seed}, step ${step}`;
      const commands = Array.from({ length: 1 + random.below(3) }, () =>
        drawCommand(random, model),
      );
      const waited = random.below(4) * 30;
      const answers = logs.map((log) => {
        log.wait(waited);
        return log.applyTogether(commands);
      });
      for (const answer of answers) assert.deepEqual(answer, answers[0], what);
      const hashes = logs.map(({ machine }) => machine.hash.value);
      assert.deepEqual(hashes, Array(logs.length).fill(hashes[0]), what);
      const sizes = logs.map(({ machine }) => machine.recordBytes);
      assert.deepEqual(sizes, Array(logs.length).fill(sizes[0]), what);
      // The first two replicas are never restarted or tidied.
      const place = 2 + random.below(2);
      const log = logs[place];
      assert(log !== undefined);
      if (random.below(8) === 0) {
        const again = newMachine(place === 2 ? openMemoryStore : openEngineStore);
        const source = pick(random, logs).machine;
        restoreFrom(again, captureChunks(source));
        logs[place] = new LogWriter(again, log.time, log.index);
      }
      if (random.below(3) === 0) log.machine.tidy();
      if (random.below(10) === 0) held.push(pick(random, logs).machine.capture());
      if (random.below(10) === 0) {
        const capture = held.shift();
        // Reading the chunks asserts that they match the hash at the time of the capture.
        if (capture !== undefined) for (const _chunk of capture.chunks());
        capture?.release();
      }
    }
    for (const capture of held) capture.release();
    const chunks = logs.map(({ machine }) => Buffer.concat(captureChunks(machine)));
    for (const one of chunks) assert.ok(one.equals(chunks[0] ?? one), `seed ${seed}: snapshots`);
  }
});
