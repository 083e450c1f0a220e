/** The records by which a job that has moved keeps its first id. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommands, SeededRandom } from "../../../../raft/index.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import type { QueueChange } from "../../2-commands/command/queue-operation.ts";
import { encodeOperation } from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { LEVEL_13, LEVEL_14 } from "../../testing/levels.ts";
import { CLAIM, STORES } from "../../testing/recorded-log.ts";
import { textOfId } from "../formats/stream-id.ts";
import { packFields, unpackFields } from "../formats/stream-records.ts";
import { checkOrigins } from "./testing/origin-judge.ts";
import { Queue } from "./testing/test-queue.ts";

/** The last name is longer than a key of an engine. */
const KEYS = ["a", "b", "dead", "d".repeat(1_300)];
const WALL_MS = 1_800_000_000_000;
const DYING = { ...CLAIM, visibilityMs: 0, deadLetter: { to: "dead", maxDeliveries: 1 } } as const;

function drawn(random: SeededRandom, key: string, ids: readonly string[], step: number) {
  const pick = <Item>(items: readonly Item[]) => items[random.below(items.length)] as Item;
  const to = pick(KEYS.filter((other) => other !== key));
  const some = ids.length === 0 ? [] : [pick(ids)];
  const ofQueue = (change: QueueChange<string>) => ({ kind: "change-queue", key, change }) as const;
  const value = packFields(["value", `${step}`]);
  const add = { kind: "add-job", key, value, delayMs: 0, atMs: 0 } as const;
  const die = ofQueue({ ...DYING, limit: 2, deadLetter: { to, maxDeliveries: 1 } });
  const trim = { by: "length", length: 4, limit: 0xffff_ffff } as const;
  return pick<Operation<string>>([
    add,
    add,
    die,
    die,
    die,
    ofQueue({ does: "move-jobs", to, ids: some }),
    pick<Operation<string>>([
      ofQueue({ does: "cancel", ids: some }),
      { kind: "change-stream", key, change: { does: "delete", ids: some } },
      { kind: "change-stream", key, change: { does: "trim", trim } },
      { kind: "change-stream", key, change: { does: "delete-group", group: "workers" } },
    ]),
  ]);
}

for (const [store, openStore] of Object.entries(STORES)) {
  test(`An origin follows its job through any moves, and ends with it (${store}, seed 1)`, () => {
    const random = new SeededRandom(1);
    let log = new LogWriter(new KvStateMachine({ openStore }));
    log.raiseLevel(LEVEL_14);
    /** By the value of a job: where it was added, and whether it has died since. */
    const added = new Map<string, { key: string; id: string; hasDied: boolean }>();
    const jobsIn = (key: string) => {
      const view = log.machine.reader.withCollections.view();
      return view.get(key) === undefined ? [] : view.elements(key, { limit: 1_000 }).items;
    };
    let returned = 0;
    for (let step = 0; step < 500; step += 1) {
      const at = KEYS[random.below(KEYS.length)] ?? "";
      const operation = drawn(
        random,
        at,
        jobsIn(at).map(({ name }) => name),
        step,
      );
      // The clock mostly stands still, so that the queues have equal ids.
      const wallMs = WALL_MS + Math.floor(step / 100);
      const result = log.apply(encodeCommands([encodeOperation(operation, {})], wallMs));
      if (operation.kind === "add-job" && result.kind === "elements")
        added.set(`${step}`, { key: at, id: result.items[0]?.name ?? "", hasDied: false });
      if (step % 100 === 50) {
        const machine = new KvStateMachine({ openStore });
        restoreFrom(machine, captureChunks(log.machine));
        log = new LogWriter(machine, log.time, log.index);
      }
      for (const key of KEYS) {
        const expected = jobsIn(key).flatMap(({ name, value }) => {
          const fields = unpackFields(value);
          const job = added.get(fields[1] ?? "") ?? assert.fail("an unknown job");
          job.hasDied ||= fields.includes("failure:queue");
          // A job that is moved on purpose before its first death begins anew.
          if (!job.hasDied) Object.assign(job, { key, id: name });
          const queue = job.key === key ? "" : job.key;
          return job.hasDied ? [{ id: name, queue, firstId: job.id }] : [];
        });
        assert.deepEqual(checkOrigins(log.machine.reader, key), expected, `step ${step}`);
        returned += expected.filter(({ queue }) => queue === "").length;
      }
    }
    assert.ok(returned > 0, "a job has come back");
  });

  test(`A copy and a renamed queue find a job that has come back (${store})`, () => {
    const queue = new Queue(openStore, LEVEL_14);
    const firstId = queue.add("");
    queue.do(DYING);
    queue.do(DYING);
    queue.do({ does: "move", to: "q", limit: 1 }, "dead");
    queue.log.do({ kind: "copy", key: "q", to: "copy", isReplacing: false });
    queue.log.do({ kind: "rename", key: "q", to: "renamed", isReplacing: false });
    for (const key of ["copy", "renamed"]) {
      assert.equal(checkOrigins(queue.log.machine.reader, key).length, 1);
      assert.equal(queue.do({ does: "cancel", ids: [firstId] }, key).count, 1);
      assert.deepEqual(checkOrigins(queue.log.machine.reader, key), []);
    }
  });
}

test("Below level 14, a move records no origin, and a dead letter gets a usual id", () => {
  const queue = new Queue(undefined, LEVEL_13);
  queue.add("");
  queue.do(DYING);
  queue.do(DYING);
  assert.deepEqual(checkOrigins(queue.log.machine.reader, "dead"), []);
  assert.match(textOfId(queue.do(CLAIM, "dead").items[0]?.name ?? ""), /-0$/u);
});
