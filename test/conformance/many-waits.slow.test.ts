/** No call waits for unrelated calls, however many workers and waits for locks its client has. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { KvClient } from "../../clients/index.ts";
import { OWN_REQUESTS_MAX, WAITS_MAX } from "../../clients/transport/waits.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";
import { ObservedClient } from "./observed-client.ts";

const MANY = 1_000;
/** A node allows 256 from one address. */
const CONNECTIONS_MAX = 32;
const NAMES = { "one name": () => "0", "different names": (at: number) => `${at}` } as const;

function times<Item>(count: number, make: (at: number) => Item): Item[] {
  return Array.from({ length: count }, (_, at) => make(at));
}

/** Resolves when all further waits of the client are joined. */
async function useOwnRequests({ kv, clock, open }: ObservedClient): Promise<void> {
  await Promise.all(times(OWN_REQUESTS_MAX + 1, (at) => kv.queue(`idle/${at}`).work(() => {})));
  while (![...open].some(({ url }) => url.includes("/v1/waits")))
    await clock.settle(new Promise<void>((resolve) => clock.after(1, resolve)));
}

async function waitingFor({ store }: ObservedClient, name: string): Promise<number> {
  return Object(await (await store.fetch(`http://memory/v1/locks/${name}`)).json()).waiting;
}

for (const [kind, nameOf] of Object.entries(NAMES)) {
  test(`A job, a lock and a put start beside 1,000 workers and waits with ${kind}`, async () => {
    const client = new ObservedClient();
    const { kv, store, clock } = client;
    await useOwnRequests(client);
    const names = [...new Set(times(MANY, nameOf))];
    const theirs = await Promise.all(names.map((name) => store.elect(name, { ttl: "1h" })));
    let onJob = (): void => {};
    let onLock = (): void => {};
    await Promise.all(times(MANY, (at) => kv.queue(nameOf(at)).work(() => onJob())));
    const waits = Promise.allSettled(
      times(MANY, (at) => kv.elect(nameOf(at)).then(() => onLock())),
    );
    await client.pass(100);
    assert.ok(client.open.size <= CONNECTIONS_MAX, `${client.open.size} connections`);
    const beganMs = clock.now();
    const started = new Promise<void>((resolve) => (onJob = resolve));
    const passed = new Promise<void>((resolve) => (onLock = resolve));
    const calls = [kv.queue(nameOf(MANY - 1)).add(1), kv.lock("free", () => {}), kv.put("k", "v")];
    await clock.settle(Promise.all([...calls, theirs.at(-1)?.release(), started, passed]));
    assert.ok(clock.now() - beganMs < 100, `${clock.now() - beganMs} ms`);
    await clock.settle(Promise.all([kv.close(), waits]));
    assert.deepEqual([clock.timerCount, client.open.size], [0, 0]);
    assert.equal((await waitingFor(client, "0")) ?? 0, 0);
  });
}

test("A hundred nested locks end in memory while a hundred calls wait for the first", async () => {
  const kv = openKv(":memory:");
  const nest = (depth: number): Promise<number> =>
    depth === 100 ? Promise.resolve(depth) : kv.lock(`${depth}`, () => nest(depth + 1));
  const outer = () => kv.lock("outer", () => kv.lock("inner", () => 1));
  assert.deepEqual(await Promise.all([nest(0), ...times(100, outer)]), [
    100,
    ...times(100, () => 1),
  ]);
  await kv.close();
});

test("Joined waits get a lock in the order of their calls, also after minutes", async () => {
  const kv = openKv(":memory:");
  const first = await kv.another().elect("l");
  const order: number[] = [];
  const waits = times(60, (at) => kv.lock("l", () => order.push(at)));
  await kv.advance(120_000);
  await first.release();
  await Promise.all(waits);
  assert.deepEqual(order, times(60, Number));
  await kv.close();
});

test("A joined wait ends at its time or its signal, and keeps nobody from the lock", async () => {
  const client = new ObservedClient();
  const { kv, store, clock } = client;
  await useOwnRequests(client);
  await store.elect("l");
  for (const owner of [undefined, "chosen"]) {
    const stopping = new AbortController();
    const { signal } = stopping;
    const waits = [kv.elect("l", { signal, owner }), kv.queue("q").receive({ wait: "1m", signal })];
    const ended = waits.map((wait) => assert.rejects(wait, { code: "ABORTED", cause: "enough" }));
    await client.pass(100);
    assert.equal(await waitingFor(client, "l"), 1);
    stopping.abort("enough");
    await clock.settle(Promise.all(ended));
    await clock.idle();
    assert.equal(await waitingFor(client, "l"), 0);
  }
  const beganMs = clock.now();
  const late = assert.rejects(kv.elect("l", { wait: "3s" }), { code: "LOCK_HELD" });
  const [jobs] = await clock.settle(Promise.all([kv.queue("q").receive({ wait: "3s" }), late]));
  assert.deepEqual([jobs, clock.now() - beganMs], [[], 3_000]);
  await clock.settle(kv.close());
});

test("A joined wait sees a job of any of its queues, in its own database", async () => {
  const store = openKv(":memory:");
  const kv: KvClient = store.database(3);
  await Promise.all(times(OWN_REQUESTS_MAX, (at) => kv.queue(`idle/${at}`).work(() => {})));
  const received = kv.queue("high").receive({ or: ["lów"], wait: "1m" });
  await store.advance(100);
  await kv.queue("lów").add("later", { delay: "1s" });
  await store.advance(1_250);
  assert.equal((await received)[0]?.value, "later");
  await store.close();
});

test("One job wakes few of its idle workers, and many jobs wake as many", async () => {
  const client = new ObservedClient();
  const { kv, store, clock } = client;
  await useOwnRequests(client);
  let running = 0;
  const handler = () => {
    running += 1;
    return client.sleep(1_000);
  };
  await Promise.all(times(200, () => kv.queue("q").work(handler)));
  await client.pass(100);
  let claims = 0;
  client.beforeAnswer = (url) => {
    if (url.includes("/claim")) claims += 1;
    return undefined;
  };
  await store.queue("q").add(1);
  await client.pass(100);
  assert.ok(running === 1 && claims <= 3, `${claims} claims`);
  await store.queue("q").addMany(times(199, Number));
  await client.pass(100);
  assert.equal(running, 200);
  await clock.settle(kv.close());
});

test("A stream of new waits does not keep a distant node from answering the old ones", async () => {
  const client = new ObservedClient();
  const { kv, store, clock } = client;
  await useOwnRequests(client);
  let startedMs = Number.POSITIVE_INFINITY;
  await kv.queue("q").work(() => (startedMs = clock.now()));
  await client.pass(2_000);
  client.beforeAnswer = (url) => (url.includes("/v1/waits") ? client.sleep(200) : undefined);
  const addedMs = clock.now();
  await store.queue("q").add(1);
  for (let at = 0; at < 50; at += 1) {
    await kv.queue(`new/${at}`).work(() => {});
    await client.pass(30);
  }
  assert.ok(startedMs - addedMs < 1_000, `${startedMs - addedMs} ms`);
  await clock.settle(kv.close());
});

test("A queue that becomes another type fails only its own worker", async () => {
  const client = new ObservedClient();
  const { kv, store, clock } = client;
  await useOwnRequests(client);
  const errors: string[] = [];
  for (const name of ["good", "bad"]) {
    const onError = (error: unknown) => errors.push(`${name} ${Object(error).code}`);
    await kv.queue(name).work(() => {}, { onError });
  }
  await client.pass(100);
  await store.put("bad", "a value");
  await client.pass(500);
  assert.deepEqual(errors, ["bad WRONG_TYPE"]);
  await clock.settle(kv.close());
});

test("Beyond the limit, a wait fails at once, and the end of another makes room", async () => {
  const kv = openKv(":memory:");
  const or = times(15, (at) => `other/${at}`);
  const workers = await Promise.all(
    times(WAITS_MAX / 16, () => kv.queue("q").work(() => {}, { or })),
  );
  const calls = [
    () => kv.queue("r").work(() => {}),
    () => kv.queue("r").receive({ wait: "1s" }),
    () => kv.queue("r").claim({ wait: "1s" }),
    () => kv.elect("l"),
  ];
  const refusal = { code: "LIMIT_REACHED", outcome: "not_applied", message: /10000 workers/u };
  for (const call of calls) await assert.rejects(call(), refusal);
  assert.equal(await kv.lock("l", () => "no wait", { waitMs: 0 }), "no wait");
  await workers[0]?.stop();
  assert.equal(await kv.lock("l", () => "room"), "room");
  await kv.close();
});

test("No call waits behind the requests that take or renew places at a lock", async () => {
  for (const phase of ["take", "renew"]) {
    const client = new ObservedClient();
    const { kv, store, clock } = client;
    await useOwnRequests(client);
    await store.elect("taken", { ttl: "1h" });
    const waits = Promise.allSettled(times(200, () => kv.elect("taken")));
    if (phase === "renew") await client.pass(100);
    let answer = (): void => {};
    const answered = new Promise<void>((resolve) => (answer = resolve));
    client.beforeAnswer = (url) => (url.includes("/locks/taken") ? answered : undefined);
    await client.pass(phase === "renew" ? 15_000 : 100);
    const beganMs = clock.now();
    await clock.settle(kv.put("k", "v"));
    if (phase === "renew") await clock.settle(kv.lock("free", () => {}));
    assert.equal(clock.now(), beganMs, phase);
    answer();
    await clock.settle(Promise.all([kv.close(), waits]));
  }
});

test("After a failover, a wait asks only for the time that it has left", async () => {
  for (const isJoined of [false, true]) {
    const asked: number[] = [];
    let failOver = (): void => {};
    const client = new ObservedClient({}, (fetch) => (url, init) => {
      if (!`${url}${init.body}`.match(/late\/ready|"queue":"late"/u)) return fetch(url, init);
      asked.push(Number(/waitMs\D+(\d+)/u.exec(`${url}${init.body}`)?.[1]));
      return new Promise((resolve, reject) => {
        failOver = () => reject(new TypeError("fetch failed"));
        fetch(url, init).then(resolve, reject);
      });
    });
    const { kv, clock } = client;
    if (isJoined) await useOwnRequests(client);
    const received = kv.queue("late").receive({ wait: "20s" });
    await client.pass(12_000);
    failOver();
    await client.pass(1_000);
    const [first, second = 0] = asked;
    assert.ok(first === 20_000 && second > 7_000 && second < 9_000, `${asked}`);
    await clock.settle(Promise.all([kv.close(), received]));
  }
});

test("In a browser, waits leave half of the six connections to other calls", async (context) => {
  const before = Object.getOwnPropertyDescriptor(globalThis, "navigator");
  const browser = { value: { userAgent: "Mozilla/5.0" }, configurable: true };
  Object.defineProperty(globalThis, "navigator", browser);
  context.after(() => {
    if (before === undefined) Reflect.deleteProperty(globalThis, "navigator");
    else Object.defineProperty(globalThis, "navigator", before);
  });
  const client = new ObservedClient();
  await useOwnRequests(client);
  await client.pass(1_000);
  assert.equal(client.open.size, 3);
  await client.clock.settle(client.kv.close());
});
