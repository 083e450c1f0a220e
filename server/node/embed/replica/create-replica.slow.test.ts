import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createNode } from "../node/create-node.ts";
import { createReplica, type Machine } from "./create-replica.ts";

class Money {
  readonly #cents = 5;
  cents(): number {
    return this.#cents;
  }
}

const LOSSY: readonly unknown[] = [new Map(), new Set([1]), Number.NaN, new Money()];

/** Returns a function that starts a single member, always on the same directory. */
function starter(context: TestContext, warn: (fields: object) => void = () => {}) {
  const data = mkdtempSync(join(tmpdir(), "raft-kv-replica-"));
  const replicas: { close(): Promise<void> }[] = [];
  context.after(async () => {
    for (const replica of replicas) await replica.close();
    rmSync(data, { recursive: true, force: true });
  });
  return (machine: Machine<unknown, unknown>) => {
    const settings = { peerListen: "127.0.0.1:0", snapshotEveryEntries: 10 };
    const log = { info: () => {}, warn, error: () => {} };
    const replica = createReplica({ id: 1, data, settings, log, machine });
    replicas.push(replica);
    return replica;
  };
}

test("A machine whose initial state JSON cannot hold does not start", async (context) => {
  const start = starter(context);
  for (const part of LOSSY) {
    const replica = start({ apply: () => 1, save: () => ({ seats: part }), load: () => {} });
    await assert.rejects(replica.call(1), { name: "TypeError", message: /seats: JSON cannot/u });
  }
});

test("A command that JSON cannot hold is refused, and not applied", async (context) => {
  let count = 0;
  const replica = starter(context)({ apply: () => ++count, save: () => count, load: () => {} });
  for (const part of LOSSY)
    await assert.rejects(replica.call({ part }), { name: "TypeError", message: /part: JSON/u });
  for (const command of [undefined, 2n ** 64n])
    await assert.rejects(replica.call(command), TypeError);
  assert.equal(await replica.call({ part: undefined }), 1);
});

test("A result that JSON cannot hold rejects its call, which says that it was applied", async (context) => {
  const results = [...LOSSY.map((part) => ({ part })), undefined, { part: undefined }];
  let count = 0;
  const replica = starter(context)({
    apply: () => results[count++],
    save: () => count,
    load: () => {},
  });
  const told = { name: "MachineError", message: /was applied.*part: JSON cannot hold/u };
  for (const _ of LOSSY) await assert.rejects(replica.call(0), told);
  assert.deepEqual([await replica.call(0), await replica.call(0)], [null, {}]);
  assert.equal(count, results.length);
});

test("A state that gets a Map later causes a warning, and the log keeps each call", async (context) => {
  const warnings: object[] = [];
  const start = starter(context, (fields) => warnings.push(fields));
  const seating = (): Machine<unknown, unknown> => {
    let seats: Map<unknown, boolean> | undefined;
    return {
      apply: (seat) => {
        seats = new Map(seats).set(seat, true);
        return seats.size;
      },
      save: () => seats,
      load: () => assert.fail("a snapshot was saved"),
    };
  };
  const first = start(seating());
  const isReported = () => /snapshot-failed.*JSON cannot hold/u.test(JSON.stringify(warnings));
  let calls = 0;
  for (; calls < 300 && !isReported(); calls += 1) await first.call(`${calls}`.padEnd(1_000));
  assert.ok(isReported());
  await first.close();
  assert.equal(await start(seating()).call("last"), calls + 1);
});

test("A machine whose save lacks a return does not start, unless it loads nothing", async (context) => {
  const start = starter(context);
  let jobs: unknown[] = [];
  const apply = (job: unknown): number => jobs.push(job);
  const save = (): void => {
    jobs.slice();
  };
  const load = (saved: unknown[] | undefined): void => {
    jobs = saved ?? [];
  };
  await assert.rejects(start({ apply, save, load }).call(1), { message: /save returns nothing/u });
  assert.equal(await start({ apply, save, load: () => {} }).call(1), 1);
});

test("A call or a read with a wrong option is refused, and not applied", async (context) => {
  let count = 0;
  const replica = starter(context)({ apply: () => ++count, save: () => count, load: () => {} });
  for (const wrong of ["x", { timeout: "5s" }, { timeoutMs: "5s" }]) {
    await assert.rejects(replica.call(1, wrong as never), { code: "INVALID_ARGUMENT" });
    await assert.rejects(replica.read(Number, wrong as never), { code: "INVALID_ARGUMENT" });
  }
  assert.equal(await replica.call(1, { timeoutMs: Number.POSITIVE_INFINITY }), 1);
});

test("After a close, a changed apply does not get the earlier calls again", async (context) => {
  const start = starter(context);
  let prices: readonly number[] = [];
  const machineWith = (price: number) => ({
    apply: () => {
      prices = [...prices, price];
    },
    save: () => prices,
    load: (saved: readonly number[]) => {
      prices = saved;
    },
  });
  for (const price of [100, 120, 150]) {
    prices = [];
    const replica = start(machineWith(price));
    await replica.call("order");
    await replica.close();
  }
  assert.deepEqual(prices, [100, 120, 150]);
});

test("An object that the state holds twice is still one object after a restart", async (context) => {
  const start = starter(context);
  type Task = { isDone: boolean };
  let state: { list: Task[]; byId: Record<string, Task> } = { list: [], byId: {} };
  const machine = {
    apply: (id: unknown) => {
      const known = Object.entries(state.byId).find(([name]) => name === id)?.[1];
      if (known !== undefined) known.isDone = true;
      const task = { isDone: false };
      if (known === undefined)
        state = { list: [...state.list, task], byId: { ...state.byId, [String(id)]: task } };
    },
    save: () => state,
    load: (saved: typeof state) => {
      state = saved;
    },
  };
  for (const ids of [["a", "b", "__proto__"], [], ["a", "__proto__"]]) {
    state = { list: [], byId: {} };
    const replica = start(machine);
    await replica.ready();
    for (const id of ids) await replica.call(id);
    await replica.close();
  }
  assert.deepEqual(state.list, [{ isDone: true }, { isDone: false }, { isDone: true }]);
});

test("No member starts with an option that it would ignore", () => {
  const machine = { apply: () => 1, save: () => 0, load: () => {} };
  const ignored = [
    { adminTokenFile: "token" },
    { dataDir: "mine" },
    { settings: { data: "mine" } },
  ];
  for (const more of ignored) {
    // The id would be refused later, so that no member runs if this test fails.
    const options = { id: 0, ...more };
    assert.throws(() => createNode(options), { code: "INVALID_ARGUMENT" });
    assert.throws(() => createReplica({ ...options, machine }), { code: "INVALID_ARGUMENT" });
  }
});

test("A machine whose load returns a promise does not start, and keeps its data", async (context) => {
  const start = starter(context);
  let sum = 0;
  const load = (saved: number): void => {
    sum = saved;
  };
  const machine = { apply: () => ++sum, save: () => sum, load };
  const first = start(machine);
  for (let calls = 0; calls < 50; calls += 1) await first.call(1);
  await first.close();
  sum = 0;
  const late = (saved: number) => Promise.resolve(saved).then(load);
  await assert.rejects(start({ ...machine, load: late }).call(1), { message: /asynchronous/u });
  assert.throws(() => start({ ...machine, load: undefined as never }), { message: /load/u });
  assert.equal(await start(machine).call(1), 51);
});
