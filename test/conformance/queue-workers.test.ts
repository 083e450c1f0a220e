/** Priorities and stalls of workers, on the store in memory, whose time the tests move. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

let kv: MemoryKv;
let token: string;
beforeEach(() => {
  token = "";
  kv = openKv(":memory:", { client: { token: () => token } });
});
afterEach(() => kv.close());

async function claim(query: string): Promise<readonly string[]> {
  const url = `http://localhost/v1/queues/high/claim?receipts&${query}`;
  const { jobs } = Object(await (await kv.fetch(url, { method: "POST" })).json());
  return jobs.map(({ queue, value }: Record<string, unknown>) => `${queue} ${value}`);
}

describe("with several queues", () => {
  test("a claim takes the jobs of the first queue that has any", async () => {
    for (const name of ["low", "mitte ü", "high"]) await kv.queue(name).add(1);
    const claims = [];
    for (const _ of [1, 2, 3, 4]) claims.push(await claim("or=mitte%20%C3%BC&or=low&limit=9"));
    assert.deepEqual(claims, [["high 1"], ["mitte ü 1"], ["low 1"], []]);
  });

  test("a waiting claim takes one job if all queues get one at once", async () => {
    const waiting = claim("or=low&wait=30s");
    await kv.advance(1);
    await kv.txn().enqueue("low", 1).enqueue("high", 2).commit();
    assert.deepEqual(await waiting, ["high 2"]);
    await kv.advance(1_000);
    assert.equal((await kv.queue("low").counts()).waiting, 1);
  });

  test("a waiting claim is woken by the last queue, or ends after its time", async () => {
    const claims = [claim("or=low&wait=30s"), claim("or=low&wait=30s")];
    await kv.advance(1);
    await kv.queue("low").add(1);
    assert.deepEqual(await claims[0], ["low 1"]);
    await kv.advance(30_000);
    assert.deepEqual(await claims[1], []);
  });

  test("a worker renews, acknowledges and dead-letters each job in its own queue", async () => {
    await kv.queue("low").addMany(["fails", "writes"]);
    await kv.queue("high").add("urgent");
    const seen: string[] = [];
    let finish = (): void => {};
    const worker = await kv.queue("high", { maxDeliveries: 1 }).work(
      async ({ queue, value }, _signal, txn) => {
        seen.push(`${queue} ${value}`);
        if (value === "fails") throw new Error("it fails");
        if (value === "writes") txn.put("result", "done");
        if (value !== "slow") return;
        await new Promise<void>((resolve) => {
          finish = resolve;
        });
      },
      { or: ["low"] },
    );
    await kv.advance(1_000);
    await kv.queue("low").add("slow");
    await kv.advance(90_000);
    assert.equal((await kv.queue("low").counts()).claimed, 1);
    finish();
    await worker.stop();
    assert.deepEqual(seen, ["high urgent", "low fails", "low writes", "low slow"]);
    const lengths = ["high", "low", "low:dead"].map(
      async (key) => (await kv.elements(key))?.length,
    );
    assert.deepEqual(await Promise.all(lengths), [0, 0, 1]);
  });

  test("receive returns jobs that know their queue", async () => {
    await kv.queue("low").add(1);
    const [job] = await kv.queue("high").receive({ or: ["low"] });
    await job?.acknowledge();
    assert.deepEqual([job?.queue, (await kv.elements("low"))?.length], ["low", 0]);
  });

  test("a claim and a wait need the rights for every queue", async () => {
    await kv.admin.createToken({ name: "admin", admin: true });
    const roles = [{ prefix: "high", may: ["read", "write"] }] as const;
    const own = await kv.admin.createToken({ name: "worker", roles });
    await kv.admin.changeSettings({ tokensRequired: true });
    token = own.token;
    await assert.rejects(kv.queue("high").receive({ or: ["low"] }), { code: "FORBIDDEN" });
    const headers = { Authorization: `Bearer ${token}` };
    const ready = await kv.fetch("http://localhost/v1/jobs/high/ready?or=low", { headers });
    assert.equal(ready.status, 403);
  });
});

describe("after a stall that outlasts the claim", () => {
  async function stalledWorker() {
    const stalling = kv.another();
    await kv.queue("q").add(1);
    const signals: AbortSignal[] = [];
    let finish = (): void => {};
    const worker = await stalling.queue("q").work(
      (_job, signal) =>
        new Promise<void>((resolve) => {
          signals.push(signal);
          finish = resolve;
        }),
      { onError: () => {} },
    );
    const end = async (): Promise<readonly boolean[]> => {
      finish();
      await worker.stop();
      return signals.map(({ aborted }) => aborted);
    };
    return { stalling, end };
  }

  test("a handler goes on, and finishes its job, if nobody has taken that", async () => {
    const { stalling, end } = await stalledWorker();
    for (const _ of [1, 2]) await stalling.stall(60_000);
    await kv.advance(60_000);
    assert.deepEqual(await end(), [false]);
    assert.equal((await kv.elements("q"))?.length, 0);
  });

  test("a handler gets its signal without any wait, if another worker has its job", async () => {
    const { stalling, end } = await stalledWorker();
    const taken = kv.queue("q").receive({ wait: "1m" });
    await kv.queue("q").counts();
    await stalling.stall(31_000);
    assert.deepEqual(await end(), [true]);
    assert.equal((await taken).length, 1);
  });

  test("a handler gets its signal within a second, if the claim cannot be renewed", async () => {
    const { stalling, end } = await stalledWorker();
    const admin = await kv.admin.createToken({ name: "admin", admin: true });
    await kv.admin.changeSettings({ tokensRequired: true });
    await stalling.stall(60_000);
    await kv.advance(1_000);
    token = admin.token;
    assert.deepEqual(await end(), [true]);
    assert.equal((await kv.queue("q").counts()).waiting, 1);
  });
});
