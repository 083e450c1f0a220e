import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import type { RequestKey } from "../../2-commands/command/request-key.ts";
import {
  encodeOperation,
  encodeSettle,
  encodeTransaction,
} from "../../2-commands/command/wide-command.ts";
import type { KvResult } from "../../2-commands/results/result.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";

const KEEP_MS = 60_000;
const KIB = 1_024;

function start() {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  log.raiseLevel(3);
  return { machine, log };
}

function named(name: string, source = 1): RequestKey {
  return { name, source, keepMs: KEEP_MS };
}

function add(by: bigint, requestKey: RequestKey): Buffer {
  const whenMet: readonly Operation<Bytes>[] = [{ kind: "add", key: "n", by }];
  return encodeTransaction({ compares: [], whenMet, otherwise: [] }, { requestKey });
}

function create(key: string, value: string, requestKey: RequestKey): Buffer {
  const plain = { expiry: { kind: "none" }, wantPrevious: true, type: "text" } as const;
  const condition = { kind: "absent" } as const;
  return encodeOperation({ kind: "put", key, value, condition, ...plain }, { requestKey });
}

/** Returns a separate machine with the same state, and a log to continue with. */
function restored(machine: KvStateMachine, log: LogWriter) {
  const copy = new KvStateMachine();
  restoreFrom(copy, captureChunks(machine));
  return { machine: copy, log: new LogWriter(copy, log.time, log.index) };
}

test("a write with an Idempotency-Key is executed once, and every retry gets its answer", () => {
  const { machine, log } = start();
  const first = log.apply(add(5n, named("k")));
  assert(first.kind === "keyed" && first.leftMs >= KEEP_MS);
  log.apply(add(1n, named("other")));
  const again = log.apply(add(5n, named("k")));
  assert.deepEqual(again, first);
  assert.equal(machine.reader.get("n")?.value, "6");
  const copy = restored(machine, log);
  assert.deepEqual(copy.log.apply(add(5n, named("k"))), first);
  assert.equal(copy.machine.reader.get("n")?.value, "6");
});

test("a restored replica writes the same snapshot that it was restored from", () => {
  const { machine, log } = start();
  log.apply(add(5n, named("k")));
  log.apply(add(5n, named("other")));
  const copy = restored(machine, log);
  assert.deepEqual(captureChunks(copy.machine), captureChunks(machine));
});

test("a failed condition is remembered, even if the condition holds at the retry", () => {
  const { machine, log } = start();
  log.apply(create("a", "x", named("first")));
  const refused = log.apply(create("a", "y", named("second")));
  assert(refused.kind === "keyed" && refused.answer.kind === "condition-failed");
  log.apply(encodeOperation({ kind: "delete-range", start: "", end: undefined, limit: 9 }, {}));
  assert.deepEqual(log.apply(create("a", "y", named("second"))), refused);
  assert.equal(machine.reader.get("a"), undefined);
});

test("the same key with another body is a conflict, and is not executed", () => {
  const { machine, log } = start();
  log.apply(add(5n, named("k")));
  assert.deepEqual(log.apply(add(6n, named("k"))), { kind: "request-conflict" });
  assert.equal(machine.reader.get("n")?.value, "5");
});

test("a settled key is never executed, and settling an executed key returns its answer", () => {
  const { machine, log } = start();
  const done = log.apply(add(1n, named("done")));
  assert.deepEqual(log.apply(encodeSettle(named("done"))), done);
  assert.equal(machine.reader.fateOf("late"), undefined);
  const settled = log.apply(encodeSettle(named("late")));
  assert.equal(settled.kind, "request-settled");
  assert.deepEqual(machine.reader.fateOf("late"), settled);
  assert.deepEqual(log.apply(add(1n, named("late"))), settled, "the late copy");
  assert.equal(machine.reader.get("n")?.value, "1");
});

test("an answer is remembered until its deadline in cluster time, and then removed", () => {
  const { machine, log } = start();
  log.apply(add(1n, named("k")));
  const deadline = machine.nextDeadline();
  assert(deadline !== undefined && deadline - log.time >= KEEP_MS);
  log.wait(deadline - log.time - 1);
  assert.equal(machine.reader.fateOf("k")?.kind, "keyed");
  log.apply(add(1n, named("k")));
  assert.equal(machine.reader.get("n")?.value, "1");
  log.wait(1);
  log.apply(add(1n, named("k")));
  assert.equal(machine.reader.get("n")?.value, "2", "it is a new write by now");
  log.wait(2 * KEEP_MS);
  log.tick();
  assert.equal(machine.nextDeadline(), undefined);
  assert.equal(machine.reader.fateOf("k"), undefined);
});

test("expired answers are removed as new ones arrive, and leave no trace in the hash", () => {
  const { machine, log } = start();
  for (let n = 0; n < 1_200; n += 1) log.apply(add(1n, named(`k${n}`)));
  log.wait(2 * KEEP_MS);
  for (let n = 0; n < 200; n += 1) log.apply(add(1n, named(`late${n}`)));
  let ticks = 0;
  for (; (machine.nextDeadline() ?? Number.POSITIVE_INFINITY) <= log.time; ticks += 1) log.tick();
  assert.equal(ticks, 2, "800 are left, of which a time entry removes 500");
  const copy = restored(machine, log);
  assert.deepEqual(copy.machine.hash, machine.hash);
  assert.deepEqual(copy.machine.nextDeadline(), machine.nextDeadline());
});

test("a source that fills its share is refused before the write, and blocks no others", () => {
  const { machine, log } = start();
  const value = "v".repeat(15 * KIB);
  // The answer to a failed condition includes the record that caused it.
  log.apply(create("a", value, named("first", 9)));
  const fill = (source: number): number => {
    for (let n = 0; ; n += 1) {
      const result: KvResult = log.apply(create("a", value, named(`${source}/${n}`, source)));
      if (result.kind === "requests-full") return n;
      assert.equal(result.kind, "keyed");
    }
  };
  const first = fill(1);
  const second = fill(2);
  assert.ok(first * 15 > 31 * KIB && first * 15 < 33 * KIB, `${first} answers of 15 KiB`);
  assert.ok(second > first / 2 - 10 && second < first / 2 + 10, `${second} answers`);
  const { revision } = machine;
  assert.deepEqual(log.apply(add(1n, named("new", 1))), { kind: "requests-full" });
  assert.equal(machine.revision, revision);
  assert.equal(log.apply(add(1n, named("new", 3))).kind, "keyed");
  log.wait(2 * KEEP_MS);
  while (machine.nextDeadline() !== undefined) log.tick();
  assert.equal(log.apply(add(1n, named("newer", 1))).kind, "keyed");
});

test("replicas that were restored at any moment stay equal", () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const random = new SeededRandom(seed);
    const one = start();
    let other = restored(one.machine, one.log);
    for (let step = 0; step < 300; step += 1) {
      const key = named(`k${random.below(20)}`, random.below(3));
      const command = random.below(8) === 0 ? encodeSettle(key) : add(BigInt(random.below(2)), key);
      if (random.below(20) === 0) other = restored(one.machine, one.log);
      const waitMs = random.below(10) === 0 ? random.below(KEEP_MS) : 0;
      const [result, same] = [one, other].map(({ log }) => {
        log.wait(waitMs);
        if (waitMs % 2 === 1) log.tick();
        return log.apply(command);
      });
      assert.deepEqual(same, result, `seed ${seed}`);
      assert.deepEqual(other.machine.hash, one.machine.hash, `seed ${seed}, step ${step}`);
    }
  }
});
