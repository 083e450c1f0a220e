/**
 * The head of a collection stores the number and the size of its records. Limits, quotas and the
 * removal of leftovers depend on these counts, so they must match the stored elements.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { pick } from "../../../../raft/testing/dice.ts";
import { wholeOf } from "../../1-store/bytes/byte-range.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { LoadedStore, OpenStore } from "../../1-store/records/record-store.ts";
import { bytesOfRecord } from "../../1-store/records/version.ts";
import type { Step } from "../../2-commands/command/operation.ts";
import { encodeOperation, encodeRun } from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";
import { LEVEL_9 } from "../../testing/levels.ts";
import { LEFTOVERS, rangeOfCollection, rangeWithPrefix } from "../formats/element-key.ts";
import { type Head, headIn } from "../formats/head.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import { consumersOf, deliveriesFrom, rangesOfStream } from "../formats/stream-key.ts";
import { consumerIn, type GroupState, groupIn } from "../formats/stream-records.ts";
import { QueueDraws } from "../queues/testing/queue-draws.ts";
import { drawOnList } from "./testing/list-draws.ts";
import { ModelledCollections } from "./testing/model.ts";
import { drawOnStream } from "./testing/stream-draws.ts";

const ALL_KEYS = { start: wholeOf(Buffer.alloc(0)), end: undefined };
const ALL_ELEMENTS = rangeWithPrefix(wholeOf(Buffer.of(1)));

function newMachine() {
  const opened: LoadedStore[] = [];
  const open: OpenStore = (sum, ends) =>
    Object.assign(openMemoryStore(sum, ends), {
      beside: (...[place, ownSum, ownEnds]: Parameters<LoadedStore["beside"]>) => {
        const store = openMemoryStore(ownSum, ownEnds);
        opened[place] = store;
        return store;
      },
    });
  const machine = new KvStateMachine({ featureLevelMax: LEVEL_9, openStore: open });
  const [heads, elements] = opened;
  assert(heads !== undefined && elements !== undefined);
  return { machine, heads, elements };
}

/** Checks a head against its records, and returns their number. */
function check(elements: LoadedStore, head: Head): number {
  const { id, stream } = head;
  let records = 0;
  let bytes = 0;
  for (const range of stream ? rangesOfStream(elements, id, stream) : [rangeOfCollection(id)]) {
    elements.scan(range, (record) => {
      records += 1;
      bytes += bytesOfRecord(record);
      return true;
    });
  }
  const length = elements.count(rangeOfCollection(id, "name"));
  assert.deepEqual([head.length, head.bytes], [length, bytes], head.kind);
  if (stream === undefined) return records;
  const groups: GroupState[] = [];
  elements.scan(rangeOfCollection(id, "group"), ({ valueBytes }) => {
    return groups.push(groupIn(valueBytes)) > 0;
  });
  assert.deepEqual([stream.records, stream.groups], [records, groups.length]);
  for (const { number, pending, consumers } of groups) {
    const owned: number[] = [];
    elements.scan(consumersOf(id, number), ({ valueBytes }) => {
      return owned.push(consumerIn(valueBytes).pending) > 0;
    });
    assert.equal(consumers, owned.length);
    assert.equal(pending, elements.count(deliveriesFrom(id, number, ZERO_ID)));
    assert.equal(
      pending,
      owned.reduce((sum, count) => sum + count, 0),
    );
  }
  return records;
}

test("the counts in each head match its elements, and no orphaned elements remain", () => {
  for (let seed = 1; seed <= 4; seed += 1) {
    const random = new SeededRandom(seed);
    const model = new ModelledCollections(random);
    const { machine, heads, elements } = newMachine();
    const log = new LogWriter(machine);
    log.raiseLevel(seed % 2 === 0 ? 5 : LEVEL_9);
    const onStream = (): ReturnType<typeof drawOnStream> => drawOnStream(random);
    const draws = [() => drawOnList(random), onStream, onStream, () => model.draw()];
    for (let entry = 0; entry < 150; entry += 1) {
      const steps = Array.from({ length: 1 + random.below(3) }, (): Step<string> => {
        return { kind: "operation", operation: pick(random, draws)() };
      });
      const isBlock = random.below(2) === 0;
      log.wait(random.below(4) * 10);
      log.apply(encodeRun(isBlock ? [{ kind: "block", compares: [], steps }] : steps, {}));
      let records = 0;
      heads.scan(ALL_KEYS, ({ valueBytes }) => {
        records += check(elements, headIn(valueBytes));
        return true;
      });
      const hasLeftovers = elements.count(LEFTOVERS) > 0;
      if (!hasLeftovers) assert.equal(elements.count(ALL_ELEMENTS), records, `seed ${seed}`);
    }
  }
});

test("the head of a queue counts the records of its index by time (seed 1)", () => {
  const draws = new QueueDraws(new SeededRandom(1));
  const { machine, heads, elements } = newMachine();
  const log = new LogWriter(machine);
  log.raiseLevel(7);
  for (let entry = 0; entry < 600; entry += 1) {
    const operation = draws.draw();
    draws.learn(operation, log.apply(encodeOperation(operation, {})));
    log.wait(30);
    heads.scan(ALL_KEYS, ({ valueBytes }) => check(elements, headIn(valueBytes)) >= 0);
  }
});
