/** A client's adds to one group keep the order of their calls, whatever the network does. */
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { test } from "node:test";
import type { KvClientOptions } from "../../clients/index.ts";
import { SeededRandom } from "../../raft/index.ts";
import { ObservedClient } from "./observed-client.ts";

const GROUP = { group: "g" } as const;

interface Sent {
  readonly text: string;
  readonly token: string | undefined;
  /** Hands a copy of the request to the store, also after the client has given up. */
  readonly deliver: () => Promise<Response>;
}

type Network = (sent: Sent, client: ObservedClient) => Promise<Response>;

/** `network` gets every write but those for the session. */
function connect(
  network: Network = ({ deliver }) => deliver(),
  options: Partial<KvClientOptions> = {},
) {
  const requests: Sent[] = [];
  const client: ObservedClient = new ObservedClient(options, () => (url, init) => {
    const { method, headers, body, signal } = init;
    const deliver = () => client.store.fetch(url, { method, headers, body });
    if (method === "GET" || url.includes("/sessions")) return deliver();
    const sent = { text: `${url} ${body}`, token: headers["authorization"], deliver };
    requests.push(sent);
    return new Promise((resolve, reject) => {
      signal.addEventListener("abort", () => reject(signal.reason));
      network(sent, client).then(resolve, reject);
    });
  });
  const stored = async (): Promise<readonly unknown[]> => {
    const values: unknown[] = [];
    for (;;) {
      const jobs = await client.store.queue("q").receive({ limit: 100 });
      if (jobs.length === 0) return values;
      values.push(...jobs.map(({ value }) => Object(value).n ?? value));
    }
  };
  const settle = <Result>(call: Promise<Result>) => client.clock.settle(call);
  return { client, kv: client.kv, queue: client.kv.queue("q"), requests, stored, settle };
}

const never = (): Promise<Response> => new Promise(() => {});

test("adds of all kinds keep their order over a network that delays and loses", async () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const random = new SeededRandom(seed);
    const { client, kv, stored, settle } = connect(async ({ deliver }, network) => {
      await network.sleep(random.next() * 40);
      if (random.next() < 0.1) throw new TypeError("the leader was killed before the write");
      const response = await deliver();
      if (random.next() < 0.1) throw new TypeError("the leader was killed after the write");
      return response;
    });
    const expected: number[] = [];
    const next = () => ({ n: expected.push(expected.length + 1) });
    const kinds = [
      () => kv.queue("q").add(next(), GROUP),
      () => kv.queue("q").add(next(), { ...GROUP, timeout: "1m" }),
      () => kv.queue("q").add({ ...next(), text: "x".repeat(40_000) }, GROUP),
      () => kv.queue("q").addMany([next(), next()], GROUP),
      async () =>
        (await kv.queue("q").addOnce(`k${expected.length}`, next(), { ...GROUP, ttl: "1h" })).id,
    ];
    const calls: Promise<unknown>[] = [];
    while (expected.length < 40) {
      calls.push(kinds[Math.floor(random.next() * kinds.length)]?.() ?? assert.fail());
      if (random.next() < 0.3) await client.pass(random.next() * 30);
    }
    await settle(kv.close());
    const ids = (await client.store.queue("q").list("waiting")).map(({ id }) => id);
    assert.deepEqual(await stored(), expected, `seed ${seed}`);
    assert.deepEqual((await Promise.all(calls)).flat(), ids);
  }
});

test("adds that wait share the next request, and only their own group waits", async () => {
  const { client, kv, queue, requests, settle } = connect(async ({ text, deliver }, network) => {
    if (text.includes("slow")) await network.sleep(500);
    return deliver();
  });
  const calls: Promise<unknown>[] = [queue.add("slow", GROUP)];
  await client.pass(1);
  calls.push(kv.queue("q").add("slow too"));
  for (let n = 0; n < 5; n += 1) {
    await client.pass(1);
    calls.push(kv.queue("q").add(n, GROUP), queue.addMany([n], { ...GROUP, delay: "1s" }));
  }
  await settle(Promise.all([queue.add("other", { group: "h" }), queue.add("none")]));
  await settle(kv.queue("r").add("other queue", GROUP));
  assert.ok(client.clock.now() < 500);
  assert.equal(requests.length, 4);
  await settle(Promise.all(calls));
  assert.equal(requests.length, 5);
  assert.equal((await client.store.queue("q").counts()).delayed, 5);
});

test("a refused or aborted add fails no other, and the rest keeps its order", async () => {
  const { client, queue, stored, settle } = connect();
  await client.store.admin.changeSettings({ valueBytesMax: 100 });
  const abort = new AbortController();
  const calls = [1, "x".repeat(200), 2, 3].map((job) => queue.add(job, GROUP));
  calls.push(queue.add("aborted", { ...GROUP, signal: abort.signal }), queue.add(4, GROUP));
  abort.abort();
  const outcomes = await settle(Promise.allSettled(calls));
  assert.deepEqual(
    outcomes.map((one) => (one.status === "rejected" ? one.reason.outcome : "added")),
    ["added", "not_applied", "added", "added", "not_applied", "added"],
  );
  assert.deepEqual(await stored(), [1, 2, 3, 4]);
});

test("an add with an unknown outcome cannot land behind a later one", async () => {
  const { client, kv, queue, requests, stored, settle } = connect(({ text, deliver }) =>
    /lost|older/u.test(text) ? never() : deliver(),
  );
  // This write keeps the session from refusing the late copy.
  const older = assert.rejects(kv.put("older", "1", { timeout: "3s" }), { outcome: "unknown" });
  const lost = queue.add("lost", { ...GROUP, timeout: "1s" });
  await settle(assert.rejects(lost, { outcome: "unknown" }));
  await settle(queue.add("other", { group: "h" }));
  assert.ok(client.clock.now() < 3_000);
  await settle(queue.add("later", GROUP));
  await (requests.find(({ text }) => text.includes("lost")) ?? assert.fail()).deliver();
  assert.deepEqual(new Set(await stored()), new Set(["other", "later"]));
  await settle(older);
});

test("without a session, the adds behind an unknown outcome are not sent", async () => {
  const { client, queue, stored, settle } = connect(
    ({ text, deliver }) => (text.includes("lost") ? never() : deliver()),
    { session: false },
  );
  const lost = assert.rejects(queue.add("lost", { ...GROUP, timeout: "1s" }), {
    outcome: "unknown",
  });
  await client.pass(1);
  await settle(assert.rejects(queue.add("behind", GROUP), { outcome: "not_applied" }));
  await lost;
  await settle(queue.add("after the error", GROUP));
  assert.deepEqual(await stored(), ["after the error"]);
});

test("an add times out behind a silent request, but not behind answered ones", async () => {
  const { client, queue, settle } = connect(async ({ text, deliver }, network) => {
    await (text.includes("lost") ? never() : network.sleep(400));
    return deliver();
  });
  const limited = { ...GROUP, timeout: "1s" } as const;
  await settle(Promise.all([1, 2, 3, 4, 5, 6].map((job) => queue.add(job, limited))));
  const beganMs = client.clock.now();
  const lost = assert.rejects(queue.add("lost", GROUP), { outcome: "unknown" });
  await settle(assert.rejects(queue.add(7, limited), { code: "TIMEOUT", outcome: "not_applied" }));
  assert.equal(client.clock.now() - beganMs, 1_000);
  await settle(lost);
});

test("only adds with the same token share a request", async () => {
  const tenant = new AsyncLocalStorage<string>();
  const { kv, requests, settle } = connect(undefined, { token: () => tenant.getStore() ?? "none" });
  const add = (name: string) => tenant.run(name, () => kv.queue("q").add(`of ${name}`, GROUP));
  await settle(Promise.all(["ann", "ann", "bob", "bob"].map(add)));
  assert.deepEqual(
    requests.map(({ token, text }) => `${token}: ${text.match(/of \w+/gu)}`),
    ["Bearer ann: of ann,of ann", "Bearer bob: of bob,of bob"],
  );
  tenant.disable();
});

test("no add is sent with another caller's token, or with its headers", async () => {
  const tenant = new AsyncLocalStorage<string>();
  const token = (): string => tenant.getStore() ?? "none";
  for (const options of [{ token }, { batch: false }]) {
    for (const groups of [[], ["a", "b"], ["a", "a"]]) {
      const sent: string[] = [];
      const network: Network = (request) => {
        sent.push(
          `${request.token?.slice("Bearer ".length) ?? token()}: ${request.text.match(/of \w+/gu)}`,
        );
        return request.deliver();
      };
      const { queue, settle } = connect(network, options);
      const add = (name: string, at: number) =>
        tenant.run(name, () => queue.add(`of ${name}`, groups[at] ? { group: groups[at] } : {}));
      await settle(Promise.all(["ann", "bob"].map(add)));
      assert.deepEqual(
        sent.toSorted((one, other) => one.localeCompare(other)),
        ["ann: of ann", "bob: of bob"],
        `${Object.keys(options)} ${groups}`,
      );
    }
  }
  tenant.disable();
});
