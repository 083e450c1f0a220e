/** What becomes of jobs while a real worker reaches no node, in virtual time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  DelayedError,
  type Fetch,
  type KvClientOptions,
  TimeoutError,
  type Transaction,
  type WorkOptions,
} from "../../clients/index.ts";
import { connectionError } from "../../clients/testing/fake-cluster.ts";
import { SeededRandom } from "../../raft/index.ts";
import { sized } from "../../raft/testing/sized.ts";
import { ObservedClient } from "./observed-client.ts";

/** In an outage the claims keep their time. In a partition the store goes on without the worker. */
type Fault = "outage" | "partition";
type Handler = (txn: Transaction, signal: AbortSignal, run: number) => unknown;

const STEP_MS = 1_000;

class World {
  readonly client: ObservedClient;
  readonly errors: { readonly code: unknown; readonly isOfJob: boolean }[] = [];
  readonly requests: string[] = [];
  fault: Fault | undefined;
  /** Requests get no answer, instead of a refused connection. */
  isSilent = false;
  /** The next such request is applied, and an outage takes its answer. */
  losesAnswerTo: RegExp | undefined;
  /** Answers each transaction with this error, which invites a retry. */
  refusal: string | undefined;
  runs = 0;
  acknowledged = 0;
  #session = "";

  constructor(options: Partial<KvClientOptions> = {}) {
    // Long pauses between attempts keep the tests short.
    const retry = { delayMsMin: 500, delayMsMax: 2_000 };
    this.client = new ObservedClient({ batch: false, retry, ...options }, this.#wrap);
  }

  readonly #wrap =
    (fetch: Fetch): Fetch =>
    async (url, init) => {
      if (this.fault !== undefined) return this.#fail(init.signal);
      this.requests.push(url);
      if (this.refusal !== undefined && url.includes("/txn")) return this.#refuse(this.refusal);
      this.#session = new Headers(init.headers).get("session")?.split(";")[0] ?? this.#session;
      const answer = await fetch(url, init);
      if (!this.losesAnswerTo?.test(url)) return answer;
      this.losesAnswerTo = undefined;
      this.fault = "outage";
      throw connectionError("ECONNRESET", "read");
    };

  #fail(signal: AbortSignal): Promise<never> {
    if (!this.isSilent) return Promise.reject(connectionError("ECONNREFUSED", "connect"));
    return new Promise((_, reject) =>
      signal.addEventListener("abort", () => reject(signal.reason)),
    );
  }

  async #refuse(code: string): Promise<Response> {
    const { headers } = await this.client.store.fetch("http://memory/v1/kv/absent");
    const error = { code, message: "no", outcome: "not_applied", retryable: true };
    return Response.json({ error }, { status: 429, headers });
  }

  async pass(durationMs: number): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= STEP_MS) {
      await this.client.pass(Math.min(leftMs, STEP_MS));
      if (this.fault !== "outage") await this.client.store.advance(Math.min(leftMs, STEP_MS));
    }
  }

  async recoverAfter(durationMs: number): Promise<void> {
    await this.pass(durationMs);
    this.fault = undefined;
    await this.pass(45_000);
  }

  async endSession(): Promise<void> {
    const url = `http://memory/v1/sessions/${encodeURIComponent(this.#session)}`;
    await this.client.store.fetch(url, { method: "DELETE" });
  }

  readonly onError = (error: unknown, job?: unknown): void => {
    this.errors.push({ code: Object(error).code, isOfJob: job !== undefined });
  };

  async work(handler: Handler, options: WorkOptions = {}, maxDeliveries = 1) {
    const { kv, store, clock } = this.client;
    await store.queue("q").add(1);
    const onAcknowledged = (): void => {
      this.acknowledged += 1;
    };
    const working = kv.queue("q", { maxDeliveries }).work(
      (_job, signal, txn) => {
        this.runs += 1;
        return handler(txn, signal, this.runs);
      },
      { onError: this.onError, onAcknowledged, ...options },
    );
    return clock.settle(working);
  }

  async result() {
    const { store } = this.client;
    const { waiting, delayed, claimed, dead } = await store.queue("q").counts();
    const effects = await store.counter("effects").get();
    return { runs: this.runs, effects, left: waiting + delayed + claimed, dead };
  }
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => signal.addEventListener("abort", () => resolve()));
}

const ENDS: Readonly<Record<string, readonly [Handler, object]>> = {
  acknowledgement: [() => {}, { runs: 1, effects: 0, left: 0, dead: 0 }],
  transaction: [(txn) => txn.add("effects", 1), { runs: 1, effects: 1, left: 0, dead: 0 }],
  "transaction with a range": [
    (txn) => txn.deleteRange({ prefix: "old/" }).add("effects", 1),
    { runs: 1, effects: 1, left: 0, dead: 0 },
  ],
  delay: [() => Promise.reject(new DelayedError("1h")), { runs: 1, effects: 0, left: 1, dead: 0 }],
};

for (const [name, [handler, expected]] of Object.entries(ENDS)) {
  for (const outageMs of [15_000, 60_000]) {
    test(`A job's ${name} outlasts an outage of ${outageMs} ms`, async () => {
      const world = new World();
      await world.work((...given) => {
        world.fault = "outage";
        return handler(...given);
      });
      await world.recoverAfter(outageMs);
      assert.deepEqual(await world.result(), expected);
      assert.ok(world.errors.some(({ code }) => code === "TIMEOUT"));
    });
  }
}

test("A release outlasts an outage, so the dead letter has the handler's error", async () => {
  const world = new World();
  await world.work(() => {
    world.fault = "outage";
    throw new Error("broken");
  });
  await world.recoverAfter(15_000);
  const [dead] = await world.client.store.queue("q").list("dead");
  assert.equal(dead?.failure?.error, "Error: broken");
});

test("A claim whose answer an outage has taken uses no delivery", async () => {
  const world = new World();
  await world.work((txn) => txn.add("effects", 1));
  await world.pass(1_000);
  world.losesAnswerTo = /claim/u;
  await world.client.store.queue("q").add(2);
  await world.recoverAfter(60_000);
  assert.deepEqual(await world.result(), { runs: 2, effects: 2, left: 0, dead: 0 });
});

const AT_SIGNAL: Readonly<Record<string, (signal: AbortSignal) => unknown>> = {
  returns: () => {},
  "throws the reason": (signal) => signal.throwIfAborted(),
  "throws its own error": () => assert.fail("gave up"),
};

for (const [how, end] of Object.entries(AT_SIGNAL)) {
  test(`A handler that ${how} at its signal in an outage uses no delivery`, async () => {
    const world = new World();
    await world.work(async (txn, signal, run) => {
      txn.add("effects", 1);
      if (run > 1) return;
      world.fault = "outage";
      await aborted(signal);
      end(signal);
    });
    await world.recoverAfter(60_000);
    assert.deepEqual(await world.result(), { runs: 2, effects: 1, left: 0, dead: 0 });
  });
}

test("An outage during the further runs of handlers uses no delivery", async () => {
  const world = new World();
  const { store } = world.client;
  await store.queue("q").addMany([2, 3]);
  const handler: Handler = async (txn, _signal, run) => {
    txn.ifRevision("k", (await store.get("k"))?.revision ?? 0).add("effects", 1);
    if (run <= 8) await store.put("k", "changed");
    if (run === 7) world.fault = "outage";
  };
  await world.work(handler, { concurrency: 3, backoffMs: () => 3_600_000 }, 2);
  await world.recoverAfter(15_000);
  const { effects, left, dead } = await world.result();
  assert.deepEqual({ effects, left, dead }, { effects: 3, left: 0, dead: 0 });
});

for (const session of ["kept", "ended", "none"] as const) {
  for (const isApplied of [true, false]) {
    const what = isApplied ? "was applied" : "has not arrived";
    test(`A transaction that ${what} has one effect and a true report; session: ${session}`, async () => {
      const world = new World({ session: session !== "none" });
      await world.work((txn) => {
        txn.add("effects", 1);
        world.isSilent = !isApplied;
        if (isApplied) world.losesAnswerTo = /txn/u;
        else world.fault = "outage";
      });
      // No renewal is under way at this time, whose outcome would be unknown, too.
      await world.pass(22_000);
      if (session === "ended") await world.endSession();
      await world.recoverAfter(0);
      assert.deepEqual(await world.result(), { runs: 1, effects: 1, left: 0, dead: 0 });
      const reported = world.errors
        .filter(({ code, isOfJob }) => isOfJob && code !== "TIMEOUT")
        .map(({ code }) => code);
      const isKnown = session === "kept" || !isApplied;
      assert.deepEqual(
        [world.acknowledged, reported],
        isKnown ? [1, []] : [0, ["OUTCOME_UNKNOWN"]],
      );
    });
  }
}

test("A transaction is void if another worker has taken its job during a partition", async () => {
  const world = new World();
  await world.work(
    (txn) => {
      world.fault = "partition";
      txn.add("effects", 1);
    },
    {},
    2,
  );
  await world.client.store.queue("q").work((_job, _signal, txn) => txn.add("effects", 1));
  await world.recoverAfter(60_000);
  assert.deepEqual(await world.result(), { runs: 1, effects: 1, left: 0, dead: 0 });
  assert.deepEqual([world.acknowledged, world.errors.at(-1)?.code], [0, "CLAIM_LOST"]);
});

test("A transaction that the nodes keep refusing fails its job after the timeout", async () => {
  const world = new World();
  world.refusal = "NO_ROOM";
  await world.work((txn) => txn.add("effects", 1));
  await world.pass(11_000);
  assert.deepEqual(await world.result(), { runs: 1, effects: 0, left: 0, dead: 1 });
});

for (const [name, [handler]] of Object.entries(ENDS)) {
  for (const [how, timeoutMs, endMs] of [
    ["stop", undefined, 10_000],
    ["stop", 2_000, 3_000],
    ["stop", 60_000, 61_000],
    // The release and the end of the session take the rest.
    ["close", undefined, 14_000],
  ] as const) {
    test(`In a partition, ${how}(${timeoutMs ?? ""}) gives up the ${name} in time`, async () => {
      const world = new World();
      const { kv, clock } = world.client;
      world.isSilent = true;
      const cutOff: Handler = (...given) => {
        world.fault = "partition";
        return handler(...given);
      };
      const worker = await world.work(cutOff, { concurrency: 2 });
      await world.pass(15_000);
      await clock.settle(how === "stop" ? worker.stop({ timeoutMs }) : kv.close());
      assert.equal(clock.now() - 15_000, endMs);
      assert.equal(Object(worker.lastError()).code, "TIMEOUT");
      await clock.settle(kv.close());
      assert.equal(clock.timerCount, 0);
    });
  }
}

test("A handler that ends long after stop has the whole timeout for its transaction", async () => {
  const world = new World();
  const worker = await world.work(async (txn) => {
    await world.client.sleep(20_000);
    world.fault = "outage";
    txn.add("effects", 1);
  });
  const stopped = worker.stop();
  await world.recoverAfter(26_000);
  await stopped;
  assert.deepEqual(await world.result(), { runs: 1, effects: 1, left: 0, dead: 0 });
});

test("The close acknowledges a finished job that the stop has given up", async () => {
  const world = new World();
  const { kv, clock } = world.client;
  const worker = await world.work(() => {
    world.fault = "outage";
  });
  await clock.settle(worker.stop());
  world.fault = undefined;
  await clock.settle(kv.close());
  assert.deepEqual(await world.result(), { runs: 1, effects: 0, left: 0, dead: 0 });
});

for (const isSilent of [false, true]) {
  test(`A handler whose own call fails in an outage uses no delivery (silent: ${isSilent})`, async () => {
    const world = new World();
    world.isSilent = isSilent;
    await world.work(async (txn, _signal, run) => {
      if (run === 1) world.fault = "outage";
      await world.client.kv.put("progress", "1");
      txn.add("effects", 1);
    });
    await world.recoverAfter(15_000);
    assert.deepEqual(await world.result(), { runs: 2, effects: 1, left: 0, dead: 0 });
  });
}

test("A handler whose call to another cluster times out uses its delivery", async () => {
  const world = new World();
  await world.work(async () => {
    await world.client.sleep(10_000);
    throw new TimeoutError("no answer", { outcome: "not_applied" });
  });
  await world.pass(15_000);
  assert.deepEqual(await world.result(), { runs: 1, effects: 0, left: 0, dead: 1 });
});

const CANCELLED: Readonly<Record<string, readonly [number, Handler, WorkOptions?]>> = {
  "returns after its signal": [5_000, () => {}],
  "throws after its signal": [5_000, (_txn, signal) => signal.throwIfAborted()],
  "outlives its time limit": [5_000, () => {}, { timeLimit: "2s" }],
  "returns before its signal": [100, () => {}],
  "commits before its signal": [100, (txn) => txn.add("effects", 1)],
};

for (const [how, [durationMs, end, options]] of Object.entries(CANCELLED)) {
  test(`A cancelled job is released when its handler ends, which ${how}`, async () => {
    const world = new World();
    const { store } = world.client;
    await world.work(async (...given) => {
      await world.client.sleep(durationMs);
      end(...given);
    }, options);
    const ids = (await store.queue("q").list("claimed")).map(({ id }) => id);
    assert.equal(await store.queue("q").cancel({ ids }), 1);
    const releases = () => world.requests.filter((url) => url.includes("/release")).length;
    await world.pass(durationMs - 1);
    assert.equal(releases(), 0);
    await world.pass(2);
    assert.equal(releases(), 1);
  });
}

const JOBS = Array.from({ length: 12 }, (_, job) => job);

/** Notes what the handlers do, and judges that once the queue is empty. */
class Judge {
  readonly #finished = new Set<number>();
  readonly #acknowledged = new Set<number>();
  readonly #running = new Set<number>();
  readonly #faults: string[] = [];

  begin(job: number, deliveries: number): void {
    if (this.#finished.has(job)) this.#faults.push(`job ${job} ran again after it had finished`);
    if (this.#running.has(job)) this.#faults.push(`job ${job} ran twice at once`);
    if (deliveries > 1) this.#faults.push(`an outage used up a delivery of job ${job}`);
    this.#running.add(job);
  }

  end(job: number, signal: AbortSignal): void {
    this.#running.delete(job);
    if (!signal.aborted) this.#finished.add(job);
  }

  acknowledge(job: number): void {
    if (!this.#finished.has(job)) this.#faults.push(`job ${job} was acknowledged after its signal`);
    if (this.#acknowledged.has(job)) this.#faults.push(`job ${job} was acknowledged twice`);
    this.#acknowledged.add(job);
  }

  async judge(world: World): Promise<void> {
    const { left, dead } = await world.result();
    assert.deepEqual({ faults: this.#faults, left, dead }, { faults: [], left: 0, dead: 0 });
    assert.deepEqual([this.#finished.size, this.#acknowledged.size], [JOBS.length, JOBS.length]);
    for (const job of JOBS)
      assert.equal(await world.client.store.counter(`effects/${job}`).get(), job % 2);
  }
}

async function workThroughOutages(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const pick = <Item>(...items: readonly [Item, ...Item[]]): Item =>
    items[random.below(items.length)] ?? items[0];
  const world = new World();
  const { client } = world;
  const judge = new Judge();
  await client.store.queue("q").addMany(JOBS);
  const queue = client.kv.queue<number>("q", { maxDeliveries: pick(1, 1, 3) });
  const working = queue.work(
    async ({ value, deliveries }, signal, txn) => {
      judge.begin(value, deliveries);
      if (value % 2 === 1) txn.add(`effects/${value}`, 1);
      const sleep = client.sleep(random.below(pick(100, 5_000, 40_000)));
      await pick<Promise<void>>(sleep, Promise.race([sleep, aborted(signal)]));
      judge.end(value, signal);
      if (signal.aborted) pick(() => {}, ...Object.values(AT_SIGNAL))(signal);
    },
    {
      concurrency: 1 + random.below(4),
      onError: world.onError,
      onAcknowledged: ({ value }) => judge.acknowledge(value),
    },
  );
  await client.clock.settle(working);
  for (let outages = 0; outages < 3; outages += 1) {
    world.isSilent = pick(false, true);
    world.losesAnswerTo = pick(undefined, /claim/u, /ack/u, /txn/u, /release/u, /renew/u);
    await world.pass(random.below(12_000));
    world.losesAnswerTo = undefined;
    world.fault = "outage";
    await world.pass(pick(3_000, 15_000, 60_000));
    world.fault = undefined;
  }
  for (let step = 0; step < 60 && (await world.result()).left > 0; step += 1)
    await world.pass(10_000);
  await client.clock.settle(client.kv.close());
  await judge.judge(world);
}

for (let seed = 1; seed <= sized(6, 300); seed += 1) {
  test(`Outages repeat no finished job, and use no delivery, with seed ${seed}`, () =>
    workThroughOutages(seed));
}
