/** Random calls are under way, and a close or a failure comes at a random moment. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { KvClientError } from "../../clients/index.ts";
import { connectionError } from "../../clients/testing/fake-cluster.ts";
import { overSockets } from "../../clients/testing/fake-sockets.ts";
import { SeededRandom } from "../../raft/index.ts";
import { sized } from "../../raft/testing/sized.ts";
import { ObservedClient } from "./observed-client.ts";

// Loading a module on demand takes real time, which a seed would not repeat.
before(async () => {
  const { kv } = new ObservedClient();
  await kv.queue("q").schedule("s", 1, { every: "1h" });
  await kv.close();
});

const BROKEN = new Error("a broken callback");
const never = (): Promise<never> => new Promise(() => {});

class Program {
  readonly client: ObservedClient;
  readonly signals: AbortSignal[] = [];
  readonly #random: SeededRandom;
  readonly #pending = new Set<string>();
  readonly #unexpected: unknown[] = [];
  #isDown = false;

  constructor(random: SeededRandom, hasSockets: boolean) {
    this.#random = random;
    // With a second endpoint, the client also surveys and probes the nodes.
    const all = this.#pick(["first:8001", "first:8001,second:8001"]);
    this.client = new ObservedClient(
      { endpoints: all, session: random.below(4) > 0 },
      hasSockets ? overSockets : undefined,
    );
    this.client.beforeAnswer = async () => {
      if (random.below(3) === 0) await this.#pause();
      if (this.#isDown || random.below(20) === 0) throw connectionError("ECONNRESET", "read");
    };
  }

  fail(): void {
    this.#isDown = true;
  }

  startCall(): void {
    const [name, call] = this.#pick(Object.entries(this.#calls()));
    const label = `${name} ${this.#random.below(1e9)}`;
    this.#pending.add(label);
    void call()
      .catch((error: unknown) => {
        if (!(error instanceof KvClientError) && error !== BROKEN) this.#unexpected.push(error);
      })
      .finally(() => this.#pending.delete(label));
  }

  get leftovers(): object {
    const { clock, open } = this.client;
    return {
      timers: clock.timerCount,
      sockets: [...open],
      calls: [...this.#pending],
      errors: this.#unexpected,
    };
  }

  #calls(): Readonly<Record<string, () => Promise<unknown>>> {
    const { kv } = this.client;
    const name = this.#pick(["a", "b"]);
    const queue = kv.queue(`queue-${name}`, { visibility: "3s" });
    const onError = () => this.#callback();
    const handle = (_: unknown, signal: AbortSignal) => this.#callback(signal);
    const timeLimit = this.#pick([undefined, "1h", "1s"] as const);
    const working = { concurrency: 2, timeLimit, onError, onAcknowledged: onError };
    const hold = ({ signal }: { readonly signal: AbortSignal }) => this.signals.push(signal);
    return {
      put: () => kv.put(name, "1"),
      get: () => kv.get(name),
      update: () => kv.update(name, () => "2"),
      add: () => Promise.all([queue.add(1), queue.add(2), queue.add(3)]),
      elect: () => kv.elect(name, { ttl: "3s" }).then(hold),
      lock: () => kv.lock(name, () => this.#pause(), { ttl: "3s" }),
      lease: () => kv.lease({ ttl: "3s" }).then(hold),
      receive: () => queue.receive({ wait: "1m" }),
      work: () => queue.work(handle, working),
      schedule: () => queue.schedule(name, 1, { every: "1h", onError }),
      watch: async () => {
        for await (const _ of kv.watch(name, { snapshot: true }));
      },
    };
  }

  #callback(signal?: AbortSignal): unknown {
    return this.#pick<() => unknown>([
      () => {},
      () => this.#pause(),
      () => Promise.reject(BROKEN),
      () => new Promise((resolve) => signal?.addEventListener("abort", resolve)),
      never,
      () => {
        throw BROKEN;
      },
    ])();
  }

  #pause(): Promise<void> {
    return this.client.sleep(this.#random.below(700));
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)] as Item;
  }
}

async function closeAtRandom(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const program = new Program(random, seed % 2 === 0);
  const { client } = program;
  const steps = 1 + random.below(25);
  const failingStep = random.below(2 * steps);
  for (let step = 0; step < steps; step += 1) {
    program.startCall();
    if (step === failingStep) program.fail();
    if (random.below(2) === 0) await client.pass(random.below(800));
  }
  for (let ticks = random.below(60); ticks > 0; ticks -= 1) await Promise.resolve();
  const closed = client.kv.close();
  // Running handlers have five seconds.
  await client.clock.settle(Promise.race([closed, client.sleep(5_001)]));
  assert.ok(program.signals.every(({ aborted }) => aborted));
  await client.clock.settle(closed);
  // Reads under way may use their whole time limit.
  await client.pass(11_000);
  assert.deepEqual(program.leftovers, { timers: 0, sockets: [], calls: [], errors: [] });
  assert.ok(program.signals.every(({ aborted }) => aborted));
}

// The test runner fails a test that leaves an unhandled rejection.
for (let seed = 1; seed <= sized(60, 1_500); seed += 1) {
  test(`No timer, socket or call outlives a close, with seed ${seed}`, () => closeAtRandom(seed));
}

const JOBS = Array.from({ length: 12 }, (_, job) => job);

/** Each job sends a mail, which is an outside effect, and writes its key. */
async function closeBusyWorker(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const client = new ObservedClient();
  const { kv, store, clock } = client;
  const options = { maxDeliveries: [undefined, 1, 1, 2, 5][random.below(5)], visibilityMs: 9_000 };
  const queue = store.queue<number>("q", options);
  await queue.addMany(JOBS);
  // Some jobs have had a delivery before.
  await queue.receive({ limit: 1 + random.below(4) });
  await store.advance(10_000);
  let isClosed = false;
  const needlessMails: number[] = [];
  const usesClient = JOBS.map(() => random.below(3) > 0);
  const worker = await kv.queue<number>("q", options).work(
    async ({ value }, _signal, txn) => {
      if (isClosed) needlessMails.push(value);
      if (random.below(2) === 0) await client.sleep(random.below(50));
      if (usesClient[value]) await kv.put(`done/${value}`, "yes");
      else txn.put(`done/${value}`, "yes");
    },
    { concurrency: 1 + random.below(4) },
  );
  client.beforeAnswer = () => client.sleep(random.below(100));
  await client.pass(random.below(400));
  isClosed = true;
  await clock.settle(Promise.all([kv.close(), worker.stop()]));
  await store.advance(10_000);
  const all = { limit: JOBS.length };
  const kept = [...(await queue.receive(all)), ...(await store.queue("q:dead").receive(all))];
  for (const job of JOBS) {
    const isKept = kept.some(({ value }) => value === job);
    const isDone = (await store.get(`done/${job}`)) !== undefined;
    assert.ok(isKept || isDone, `job ${job} is lost`);
    assert.ok(isKept !== isDone, `job ${job} would run twice`);
  }
  assert.deepEqual(needlessMails, []);
}

for (let seed = 1; seed <= sized(60, 1_500); seed += 1) {
  test(`A close loses, repeats and starts no job, with seed ${seed}`, () => closeBusyWorker(seed));
}
