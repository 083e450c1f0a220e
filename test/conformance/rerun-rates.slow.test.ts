/** The further runs of a handler obey the rates of the job's queue and group. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { KvClient, type QueueLimits, type WorkOptions } from "../../clients/index.ts";
import { LEVEL_13 } from "../../server/kv/testing/levels.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";
import { storeAt } from "./served-level.ts";

const HOUR_MS = 3_600_000;

let kv: MemoryKv;
beforeEach(() => {
  kv = openKv(":memory:");
});
afterEach(() => kv.close());

/** Starts a worker whose first `conflicts` runs meet a write of somebody else. */
async function started(
  limits: QueueLimits,
  options: WorkOptions = {},
  conflicts = 1,
  client: KvClient = kv,
) {
  const queue = client.queue("q", { visibility: "10m" });
  await queue.setLimits(limits);
  const id = (await queue.add("job", { group: "a" })) ?? assert.fail("no id");
  const runs: number[] = [];
  const errors: unknown[] = [];
  let onAcknowledged = (): void => {};
  const done = new Promise<void>((resolve) => {
    onAcknowledged = resolve;
  });
  const worker = await queue.work(
    async (job, _signal, txn) => {
      const { revision } = await client.put("k", "read");
      if (runs.push(job.deliveries) <= conflicts) await client.put("k", "changed");
      txn.ifRevision("k", revision).put("result", "done");
    },
    { onError: (error) => errors.push(error), onAcknowledged, ...options },
  );
  return { queue, id, runs, errors, worker, done };
}

const RATE = { rate: 2, per: "1h" } as const;

for (const [whose, limits] of Object.entries({ queue: RATE, group: { eachGroup: RATE } })) {
  test(`A further run waits for the rate of its ${whose}, under its claim and outside its time limit`, async () => {
    const { queue, id, runs, errors } = await started(limits, { timeLimit: "1m" }, 2);
    await kv.advance(HOUR_MS - 1_000);
    assert.deepEqual([runs, (await queue.get(id))?.state], [[1, 1], "claimed"]);
    await kv.advance(2_000);
    assert.deepEqual([runs, errors, await queue.get(id)], [[1, 1, 1], [], undefined]);
  });
}

const ONE = { rate: 1, per: "1h" } as const;

test("A further run uses up a start, which the next job lacks", async () => {
  const { queue, done } = await started(RATE);
  await done;
  await queue.add("next");
  assert.equal((await queue.counts()).limitedBy, "rate");
});

test("A waiting run starts soon after its rate is removed, also in a pause", async () => {
  const { queue, runs } = await started(ONE);
  await kv.advance(1_000);
  assert.deepEqual(runs, [1]);
  await queue.pause();
  await queue.setLimits({});
  await kv.advance(10_000);
  assert.deepEqual(runs, [1, 1]);
});

test("stop does not wait for a rate, and gives the job back with its delivery", async () => {
  const { queue, id, runs, errors, worker } = await started(ONE);
  await kv.advance(1_000);
  await worker.stop();
  const job = await queue.get(id);
  assert.deepEqual([runs, errors, job?.state, job?.deliveries], [[1], [], "waiting", 0]);
});

test("A job that is cancelled while it waits for its rate does not run again", async () => {
  const { queue, id, runs, errors } = await started(ONE);
  await kv.advance(1_000);
  await queue.cancel({ ids: [id] });
  await kv.advance(HOUR_MS);
  assert.deepEqual([runs, errors.map((error) => Object(error).code)], [[1], ["CLAIM_LOST"]]);
});

/** Returns a client, and a promise for its first request for a further run. */
function watched() {
  let asks = 0;
  let onAsk = (): void => {};
  const asked = new Promise<void>((resolve) => {
    onAsk = resolve;
  });
  const fetch: MemoryKv["fetch"] = async (url, init) => {
    const answer = await kv.fetch(url, init);
    if (String(url).includes("/rerun")) {
      asks += 1;
      onAsk();
    }
    return answer;
  };
  return { client: new KvClient({ endpoints: "localhost:8001", fetch }), asked, asks: () => asks };
}

test("close does not wait for a rate, and gives the job back with its delivery", async () => {
  const { client, asked } = watched();
  const { id, errors } = await started(ONE, {}, 1, client);
  await asked;
  await client.close();
  const job = await kv.queue("q").get(id);
  assert.deepEqual([errors, job?.state, job?.deliveries], [[], "waiting", 0]);
});

test("Without a rate for its job, a further run needs no request", async () => {
  const { client, asks } = watched();
  await kv.queue("q").setLimits(ONE, { group: "other" });
  const { runs, done } = await started({ concurrency: 5 }, {}, 1, client);
  await done;
  await client.close();
  assert.deepEqual([runs, asks()], [[1, 1], 0]);
});

test("At level 13, which cannot count it, a further run does not wait", async (context) => {
  const { runs, errors, done } = await started(ONE, {}, 1, (await storeAt(context, LEVEL_13)).kv);
  await done;
  assert.deepEqual([runs, errors], [[1, 1], []]);
});
