/** What `close` ends, what it lets finish, and that no callback can end the program. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type KvClient, UnrecoverableError } from "../../clients/index.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";
import { ObservedClient } from "./observed-client.ts";

const CLOSED = { code: "CLIENT_CLOSED" };
const never = (): Promise<never> => new Promise(() => {});

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => signal.addEventListener("abort", () => resolve()));
}

function codeOf(error: unknown): unknown {
  return Object(error).code ?? Object(error).message;
}

async function holdAll({ kv }: ObservedClient) {
  const lock = await kv.elect("l");
  const lease = await kv.lease();
  await kv.put("leased", "1", { lease });
  await kv.queue("q").add(1);
  const signals = [lock.signal, lease.signal];
  await kv
    .queue("q")
    .work((_, signal) => signals.push(signal) && never(), { timeLimit: "1h", onError: () => {} });
  return { lock, lease, reasons: () => signals.map(({ reason }) => codeOf(reason)) };
}

test("Close fires the signals when the handlers' time ends, and stops the renewals", async () => {
  const client = new ObservedClient();
  const { kv, clock } = client;
  const { reasons } = await holdAll(client);
  const closed = kv.close();
  await client.pass(4_999);
  assert.deepEqual(reasons(), [undefined, undefined, undefined]);
  await client.pass(1);
  assert.deepEqual(reasons(), ["CLIENT_CLOSED", "CLIENT_CLOSED", "CLIENT_CLOSED"]);
  await clock.settle(closed);
  assert.deepEqual([clock.timerCount, client.open.size], [0, 0]);
});

test("Without a running handler, close fires the signals and refuses calls at once", async () => {
  const { kv, clock } = new ObservedClient();
  const { signal } = await kv.elect("l");
  await kv.queue("idle").work(() => {});
  const closed = kv.close();
  assert.equal(codeOf(signal.reason), "CLIENT_CLOSED");
  await assert.rejects(kv.put("a", "1"), CLOSED);
  await clock.settle(closed);
  assert.equal(clock.now(), 0);
});

test("Close ends the waits for locks and jobs, and lets a read finish", async () => {
  const client = new ObservedClient();
  const { kv, store, clock } = client;
  const theirs = await store.elect("l");
  client.beforeAnswer = (url) => (url.includes("slow") ? client.sleep(500) : undefined);
  const elected = assert.rejects(kv.elect("l"), CLOSED);
  const locked = assert.rejects(kv.lock("l", assert.fail.bind(null, "it ran")), CLOSED);
  const jobs = [kv.queue("q").receive({ wait: "1m" }), kv.queue("q").claim({ wait: "1m" })];
  const read = kv.get("slow");
  const waitsForJobs = () => [...client.open].filter(({ url }) => url.includes("/ready"));
  while (waitsForJobs().length < 2) await clock.idle();
  await clock.settle(Promise.all([kv.close(), elected, locked]));
  assert.deepEqual(await clock.settle(Promise.all(jobs)), [[], undefined]);
  assert.equal(clock.now(), 0);
  assert.equal(await clock.settle(read), undefined);
  await theirs.release();
  assert.equal(await client.isLocked("l"), false);
});

test("A lock or a lease whose answer meets the close is not handed out", async () => {
  for (const path of ["locks", "leases"]) {
    const client = new ObservedClient();
    const { kv, clock } = client;
    client.beforeAnswer = (url) => (url.includes(path) ? void kv.close() : undefined);
    await assert.rejects(path === "locks" ? kv.elect("l") : kv.lease(), CLOSED);
    await clock.settle(kv.close());
    assert.deepEqual([clock.timerCount, await client.isLocked("l")], [0, false]);
  }
});

test("A listener of a signal may close the client again", async () => {
  const { kv, clock } = new ObservedClient();
  const closings: Promise<void>[] = [];
  (await kv.elect("l")).signal.addEventListener("abort", () => closings.push(kv.close()));
  await clock.settle(Promise.all([kv.put("a", "1"), kv.close(), ...closings]));
  assert.equal(closings.length, 1);
});

test("The caller's own signal still ends a wait with an AbortedError", async () => {
  const { kv, store, clock } = new ObservedClient();
  await store.elect("l");
  const stopping = new AbortController();
  const { signal } = stopping;
  const waits = [kv.elect("l", { signal }), kv.queue("q").receive({ wait: "1m", signal })];
  const ended = waits.map((wait) => assert.rejects(wait, { code: "ABORTED", cause: "enough" }));
  await clock.idle();
  stopping.abort("enough");
  await Promise.all([kv.close(), ...ended]);
});

test("Jobs that have finished are acknowledged, also behind a slow acknowledgement", async () => {
  const client = new ObservedClient();
  const { kv, store, clock } = client;
  await store.queue("q").addMany([0, 10, 20]);
  client.beforeAnswer = (url) => (url.includes("/ack") ? client.sleep(100) : undefined);
  const errors: unknown[] = [];
  const options = { concurrency: 3, onError: (error: unknown) => errors.push(error) };
  let onLastDone = (): void => {};
  const lastDone = new Promise<void>((resolve) => {
    onLastDone = resolve;
  });
  await kv.queue<number>("q").work(async ({ value }) => {
    await client.sleep(value);
    // The program closes before the worker has seen this handler return.
    if (value === 20) onLastDone();
  }, options);
  await clock.settle(lastDone.then(() => kv.close()));
  assert.deepEqual(errors, []);
  const { waiting, claimed } = await store.queue("q").counts();
  assert.deepEqual({ waiting, claimed }, { waiting: 0, claimed: 0 });
});

test("A job that has finished is acknowledged together with its transaction", async () => {
  const { kv, store } = new ObservedClient();
  await store.queue("q").add(1);
  await new Promise<void>((resolve, reject) => {
    const working = kv.queue("q").work((_, __, txn) => {
      txn.putItem(kv.collection("results"), "a", 1);
      resolve();
    });
    working.catch(reject);
  });
  await kv.close();
  assert.equal((await store.get("results/a"))?.value, 1);
  assert.equal((await store.queue("q").counts()).claimed, 0);
});

test("A schedule refuses a `next` that rejects", async () => {
  const { kv, clock } = new ObservedClient();
  const next = Object(() => Promise.reject(new Error("broken")));
  await assert.rejects(kv.queue("q").schedule("s", 1, { next }), { code: "INVALID_ARGUMENT" });
  // An unhandled rejection would fail the test here.
  await clock.idle();
});

const AT_SIGNAL: Readonly<Record<string, (client: ObservedClient) => unknown>> = {
  returns: () => {},
  "returns a moment later": (client) => client.sleep(50),
  throws: () => Promise.reject(new Error("gave up")),
  "throws an UnrecoverableError": () => Promise.reject(new UnrecoverableError("gave up")),
};

for (const [how, end] of Object.entries(AT_SIGNAL)) {
  test(`A handler that ${how} at its signal gives its job back, with its delivery`, async () => {
    const client = new ObservedClient();
    const { kv, store, clock } = client;
    const options = { maxDeliveries: 1 };
    await store.queue("q").add(1);
    const errors: unknown[] = [];
    const worker = await kv.queue("q", options).work(
      async (_job, signal, txn) => {
        txn.put("half", "done");
        await aborted(signal);
        await end(client);
      },
      { onError: (error) => errors.push(error) },
    );
    await clock.settle(Promise.all([kv.close(), worker.stop()]));
    const [job] = await store.queue("q", options).receive();
    assert.deepEqual([job?.deliveries, errors.length, await store.get("half")], [1, 1, undefined]);
  });
}

test("The job of a handler that still runs is left to expire", async () => {
  const { kv, store, clock } = new ObservedClient();
  await store.queue("q").add(1);
  await kv.queue("q").work(never);
  await clock.settle(kv.close());
  assert.equal((await store.queue("q").counts()).claimed, 1);
});

for (const maxDeliveries of [undefined, 1, 2]) {
  for (const way of ["work", "work beside a handler", "receive"]) {
    test(`A claim of ${way} that meets the close uses none of ${maxDeliveries} deliveries`, async () => {
      const client = new ObservedClient();
      const { kv, store, clock } = client;
      await store.queue("q").add(1);
      await store.queue("other").add(1);
      if (way === "work beside a handler") await kv.queue("other").work(() => client.sleep(1_000));
      client.beforeAnswer = (url) => (url.includes("q/claim") ? void kv.close() : undefined);
      const queue = kv.queue("q", { maxDeliveries });
      const jobs: unknown[] = [];
      if (way === "receive") jobs.push(...(await queue.receive()));
      else await queue.work((job) => jobs.push(job));
      await clock.settle(kv.close());
      const [job] = await store.queue("q", { maxDeliveries }).receive();
      assert.deepEqual([jobs, job?.deliveries], [[], 1]);
    });
  }
}

const CALLS: Readonly<Record<string, (kv: KvClient) => Promise<unknown>>> = {
  write: (kv) => kv.put("k", "v"),
  read: (kv) => kv.get("k"),
  update: (kv) => kv.update("k", () => "v"),
  "add a job": (kv) => kv.queue("next").add(1),
  claim: (kv) => kv.queue("next").receive(),
  lock: (kv) => kv.lock("l", (lock) => kv.put("k", "v", { lock })),
  "take a lease": (kv) => kv.lease(),
  watch: (kv) => kv.watch("k", { snapshot: true }).next(),
  "write in another database": (kv) => kv.database(2).put("k", "v"),
};

for (const [name, call] of Object.entries(CALLS)) {
  test(`A running handler can ${name} during the close, and is acknowledged`, async () => {
    const client = new ObservedClient();
    const { kv, store, clock } = client;
    await store.queue("q").addMany([1, 2]);
    await kv.queue("q", { visibility: "1s" }).work(async (_job, _signal, txn) => {
      await client.sleep(4_000);
      await call(kv);
      txn.add("done", 1);
    });
    await clock.settle(kv.close());
    const { waiting, claimed } = await store.queue("q").counts();
    assert.deepEqual([(await store.get("done"))?.value, waiting, claimed], ["1", 1, 0]);
    assert.equal(clock.now(), 4_000);
  });
}

test("No worker starts during the close, and every database ends with it", async () => {
  const client = new ObservedClient();
  const { kv, store, clock } = client;
  await store.queue("q").add(1);
  await kv.queue("q").work(() => client.sleep(1_000));
  const closed = kv.close();
  await assert.rejects(kv.queue("r").work(never), CLOSED);
  const late = kv.database(1);
  await clock.settle(closed);
  await assert.rejects(late.get("k"), CLOSED);
  assert.throws(() => kv.database(2), CLOSED);
});

test("In memory, close lets a handler make its calls, but waits for no time", async () => {
  const store = openKv(":memory:");
  const kv = store.another();
  await store.queue("q").addMany(["calls", "waits"]);
  const handler = async ({ value }: { readonly value: unknown }, signal: AbortSignal) => {
    if (value === "waits") await aborted(signal);
    else for (let count = 0; count < 10; count += 1) await kv.counter("calls").add();
  };
  await kv.queue("q").work(handler, { concurrency: 2, onError: () => {} });
  await kv.close();
  const left = await store.queue("q").receive({ limit: 2 });
  assert.deepEqual(
    left.map(({ value, deliveries }) => [value, deliveries]),
    [["waits", 1]],
  );
});

test("Close frees a lock whose answer is under way", async () => {
  const client = new ObservedClient();
  const { kv, clock } = client;
  client.beforeAnswer = () => client.sleep(100);
  const elected = assert.rejects(kv.elect("l", { ttl: "5m" }), CLOSED);
  await client.pass(50);
  assert.equal(await client.isLocked("l"), true);
  await clock.settle(Promise.all([kv.close(), elected]));
  assert.equal(await client.isLocked("l"), false);
});

test("The close of a wait leaves the lock with another client of the same owner", async () => {
  const client = new ObservedClient();
  const { kv, store, clock } = client;
  await store.elect("l", { owner: "host-1", ttl: "5m" });
  client.beforeAnswer = () => client.sleep(100);
  const elected = assert.rejects(kv.elect("l", { owner: "host-1", ttl: "5m" }), CLOSED);
  await client.pass(50);
  await clock.settle(Promise.all([kv.close(), elected]));
  assert.equal(await client.isLocked("l"), true);
});

test("Close frees a lock whose wait a signal has just ended", async () => {
  const client = new ObservedClient();
  const { kv, clock } = client;
  const stopping = new AbortController();
  client.beforeAnswer = () => client.sleep(100);
  const { signal } = stopping;
  const elected = assert.rejects(kv.elect("l", { signal, ttl: "5m" }), { code: "ABORTED" });
  await client.pass(50);
  stopping.abort();
  await clock.settle(Promise.all([kv.close(), elected]));
  assert.equal(await client.isLocked("l"), false);
});

test("Close does not hand a lock to another wait of the same client", async () => {
  const client = new ObservedClient();
  const { kv, clock } = client;
  await kv.elect("l", { ttl: "5m" });
  const waits = [1, 2].map(() => assert.rejects(kv.elect("l", { ttl: "5m" }), CLOSED));
  await client.pass(50);
  await clock.settle(Promise.all([kv.close(), ...waits]));
  assert.equal(await client.isLocked("l"), false);
});

test("A second wait of an owner does not free the lock under its callback", async () => {
  const client = new ObservedClient();
  const { kv, clock } = client;
  const locked = kv.lock("l", () => client.sleep(2_000), { owner: "host-1" });
  await clock.idle();
  client.beforeAnswer = () => client.sleep(100);
  const elected = assert.rejects(kv.elect("l", { owner: "host-1" }), CLOSED);
  await client.pass(50);
  const closed = kv.close();
  await client.pass(1_000);
  assert.equal(await client.isLocked("l"), true);
  await clock.settle(Promise.all([closed, locked, elected]));
  assert.equal(await client.isLocked("l"), false);
});

test("After the close, stop still waits for a handler, up to its time limit", async () => {
  const client = new ObservedClient();
  const { kv, store, clock } = client;
  await store.queue("slow").add(1);
  await store.queue("hung").add(1);
  const slow = await kv.queue("slow").work(() => client.sleep(7_000));
  const hung = await kv.queue("hung").work(never, { timeLimit: "9s" });
  await clock.settle(kv.close());
  assert.equal(clock.now(), 5_100);
  await clock.settle(slow.stop());
  assert.equal(clock.now(), 7_000);
  await clock.settle(hung.stop());
  assert.equal(clock.now(), 9_000);
});

const BROKEN: Readonly<Record<string, () => never | Promise<never>>> = {
  throws: () => {
    throw new Error("broken");
  },
  rejects: () => Promise.reject(new Error("broken")),
  "never settles": never,
};

for (const [how, broken] of Object.entries(BROKEN)) {
  test(`A worker goes on beside a callback that ${how}`, async () => {
    const { kv, store, clock } = new ObservedClient();
    await store.queue("q").addMany(["fails", "succeeds", "succeeds"]);
    // Plain JavaScript can pass an asynchronous `backoffMs`, too.
    const options = { onError: broken, onAcknowledged: broken, backoffMs: Object(broken) };
    const handler = ({ value }: { readonly value: unknown }) => assert.equal(value, "succeeds");
    const worker = await kv.queue("q").work(handler, options);
    await clock.idle();
    await worker.stop();
    const { waiting, delayed, claimed } = await store.queue("q").counts();
    assert.deepEqual({ waiting, delayed, claimed }, { waiting: 0, delayed: 1, claimed: 0 });
    if (broken !== never) assert.equal(codeOf(worker.lastError()), "broken");
  });

  test(`A call and the close end although the function for the token ${how}`, async () => {
    const { kv, clock } = new ObservedClient({ token: broken });
    const calls = [kv.put("a", "1"), kv.get("a")];
    const failed = calls.map((call) => assert.rejects(call, { code: "TIMEOUT" }));
    await clock.settle(Promise.all([...failed, kv.close()]));
    await clock.idle();
    assert.equal(clock.timerCount, 0);
  });
}

test("An update whose function never settles does not block the key's later updates", async () => {
  const client = new ObservedClient();
  const { kv, store, clock } = client;
  /** The first attempt loses, so the second one takes the key's turn. */
  const contended = (second: () => Promise<string> | string) => {
    let attempts = 0;
    return kv.update("k", async () => {
      attempts += 1;
      return attempts > 1 ? second() : store.put("k", "theirs").then(() => "lost");
    });
  };
  void contended(never);
  await client.pass(11_000);
  await clock.settle(contended(() => "mine"));
  assert.equal((await store.get("k"))?.value, "mine");
  assert.equal(clock.timerCount, 0);
});

test("A call that nobody has awaited is sent, although the close follows at once", async () => {
  const calls: readonly ((kv: KvClient) => Promise<unknown>)[] = [
    (kv) => kv.admin.setRole("reader", [{ prefix: "a/", may: ["read"] }]),
    (kv) => kv.admin.tokens(),
    (kv) => kv.members.list(),
    (kv) => kv.getMany(["a"]),
    (kv) => kv.queue("q").pause(),
    (kv) => kv.queue("q").unschedule("hourly"),
  ];
  const store = openKv(":memory:");
  await store.queue("q").add(1);
  for (const call of calls) {
    const kv = store.another();
    await Promise.all([call(kv), kv.close()]);
  }
  assert.equal((await store.admin.roles())[0]?.name, "reader");
  assert.equal((await store.queue("q").counts()).paused, true);
});
