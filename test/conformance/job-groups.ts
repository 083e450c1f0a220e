/** The part of the suite (suite.ts) about groups of jobs, their limits, pauses and cancelling. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import type { KvClient, Queue } from "../../clients/index.ts";

interface Subject {
  readonly kv: KvClient;
  readonly other: KvClient;
  readonly pass: (durationMs: number) => Promise<void>;
}

/** Lets time pass until the promise has settled. */
async function passUntil<Result>({ pass }: Subject, awaited: Promise<Result>): Promise<Result> {
  let isSettled = false;
  void Promise.allSettled([awaited]).then(() => {
    isSettled = true;
  });
  while (!isSettled) await pass(50);
  return awaited;
}

function latch<Value = void>() {
  let open = (_value: Value): void => {};
  const opened = new Promise<Value>((resolve) => {
    open = resolve;
  });
  return { open, opened };
}

async function received(queue: Queue, limit = 100): Promise<readonly unknown[]> {
  return (await queue.receive({ limit })).map(({ value }) => value);
}

export function jobGroups(subject: () => Subject): void {
  test("claims take the groups in turn, and a job keeps its group as a dead letter", async () => {
    const queue = subject().kv.queue("turns", { maxDeliveries: 1, visibility: "1h" });
    await queue.addMany(["a1", "a2", "a3"], { group: "a" });
    await queue.add("ü1", { group: "ü" });
    const jobs = await queue.receive({ limit: 2 });
    assert.deepEqual(
      jobs.map(({ group, value }) => `${group} ${value}`),
      ["a a1", "ü ü1"],
    );
    await jobs[1]?.release({ error: "bad" });
    const [dead] = await queue.list("dead");
    assert.deepEqual([dead?.group, dead?.value, dead?.failure?.error], ["ü", "ü1", "bad"]);
    await queue.redrive();
    assert.deepEqual(await queue.groups(), [
      { group: "a", waiting: 2, delayed: 0, claimed: 1 },
      { group: "ü", waiting: 1, delayed: 0, claimed: 0 },
    ]);
  });

  test("limits and pauses hold for other clients, and the counts name them", async () => {
    const { kv, other } = subject();
    const queue = kv.queue("limited");
    const theirs = other.queue("limited", { visibility: "1h" });
    await queue.setLimits({ concurrency: 2, rate: 3, per: "1h" });
    await queue.pause();
    await queue.addMany([1, 2, 3, 4]);
    assert.deepEqual(await theirs.limits(), { concurrency: 2, rate: 3, perMs: 3_600_000 });
    assert.deepEqual([await received(theirs), (await queue.counts()).limitedBy], [[], "pause"]);
    await queue.resume();
    const jobs = await theirs.receive({ limit: 100 });
    assert.deepEqual([jobs.length, (await queue.counts()).limitedBy], [2, "concurrency"]);
    for (const job of jobs) await job.acknowledge();
    assert.deepEqual([await received(theirs), (await queue.counts()).limitedBy], [[3], "rate"]);
  });

  test("a waiting worker starts the next job when a rate allows it", async () => {
    const queue = subject().kv.queue("paced");
    await queue.setLimits({ eachGroup: { rate: 1, per: "200ms" } });
    await queue.addMany([1, 2, 3], { group: "a" });
    const { open, opened } = latch();
    const seen: unknown[] = [];
    const worker = await queue.work(({ value }) => seen.push(value) === 3 && open());
    await passUntil(subject(), opened);
    await worker.stop();
    assert.deepEqual(seen, [1, 2, 3]);
  });

  for (const by of ["ids", "group"] as const) {
    test(`a cancel by ${by} fires the handler's signal, and voids its transaction`, async () => {
      const { kv, other } = subject();
      const name = `cancelled/${by}`;
      const ids = (await kv.queue(name).addMany([1, 2], { group: "a" })) ?? [];
      const started = latch<AbortSignal>();
      const worker = await kv.queue(name, { visibility: "1h" }).work(
        async (_job, signal, txn) => {
          txn.put(`${name}/done`, "yes");
          started.open(signal);
          await once(signal, "abort");
        },
        { onError: () => {} },
      );
      await started.opened;
      assert.equal(await other.queue(name).cancel(by === "ids" ? { ids } : { group: "a" }), 2);
      await passUntil(subject(), worker.stop());
      assert.equal((await started.opened).reason.code, "CLAIM_LOST");
      assert.equal(await kv.get(`${name}/done`), undefined);
      assert.deepEqual(await received(kv.queue(name)), []);
    });
  }

  test("after the timeout of stop, a job returns without a counted delivery", async () => {
    const queue = subject().kv.queue("stopped", { visibility: "1h" });
    await queue.add(1);
    const { open, opened } = latch();
    const worker = await queue.work((_job, signal) => {
      open();
      return once(signal, "abort");
    });
    await opened;
    await passUntil(subject(), worker.stop({ timeout: "100ms" }));
    assert.deepEqual(
      (await queue.receive()).map(({ deliveries }) => deliveries),
      [1],
    );
  });
}
