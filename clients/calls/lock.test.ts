/** Tests that a client that waits for a lock also waits for the cluster. */
import assert from "node:assert/strict";
import { hostname } from "node:os";
import { basename } from "node:path";
import { test } from "node:test";
import type { ErrorCode } from "../contract.ts";
import { AbortedError, RefusedError, TimeoutError } from "../errors.ts";
import { KvClient } from "../kv-client.ts";
import { FakeClock } from "../testing/fake-clock.ts";
import { FakeCluster, type FakeResponse, failure } from "../testing/fake-cluster.ts";
import { type Harness, harness, NODES, rejection } from "../testing/harness.ts";
import type { Fetch } from "../transport/http-try.ts";
import type { Lease, Lock } from "./lock.ts";

const AWAY_MS = 60_000;
const TAKEN: FakeResponse = { status: 200, body: { token: 7 } };

/** No node answers for a minute. After that, the lock is free. */
function awayAtFirst(): Harness {
  const h = harness();
  h.cluster.fault = () => (h.clock.now() < AWAY_MS ? "refused" : TAKEN);
  return h;
}

test("who waits for a lock waits while no node answers, and then has it", async () => {
  const { clock, client } = awayAtFirst();
  const lock = await clock.settle(client.elect("scheduler"));
  assert.equal(lock.token, 7);
  assert.ok(clock.now() >= AWAY_MS);
  assert.equal(lock.signal.aborted, false);
});

test("the same when connections break, with a wait that is long enough", async () => {
  const { clock, cluster, client } = harness();
  cluster.fault = () => (clock.now() < AWAY_MS ? "lost-request" : TAKEN);
  const result = client.lock("backup", ({ token }) => token, { wait: "2m" });
  assert.equal(await clock.settle(result), 7);
});

test("a lock that is still taken after a lost try is waited for", async () => {
  const { clock, cluster, client } = harness();
  let tries = 0;
  cluster.fault = ({ method }) => {
    if (method !== "POST") return undefined;
    tries += 1;
    return tries === 1 ? "lost-answer" : tries < 5 ? failure("LOCK_HELD") : TAKEN;
  };
  assert.equal((await clock.settle(client.elect("scheduler"))).token, 7);
  tries = 0;
  cluster.fault = ({ method }) => {
    if (method !== "POST") return undefined;
    tries += 1;
    return tries === 1 ? "lost-answer" : failure("LOCK_HELD");
  };
  const error = await clock.settle(rejection(client.elect("scheduler", { wait: "0s" })));
  assert.ok(error instanceof RefusedError);
  assert.deepEqual([error.code, error.outcome], ["LOCK_HELD", "not_applied"]);
});

test("a renewal whose first try was lost notices the end of the lock or lease", async () => {
  const takings: readonly [ErrorCode, (h: Harness) => Promise<Lock | Lease>][] = [
    ["LOCK_LOST", ({ client }) => client.elect("a", { ttl: "30s" })],
    ["NO_SUCH_LEASE", ({ client }) => client.lease({ ttl: "30s" })],
  ];
  for (const [code, take] of takings) {
    const h = harness();
    let renewals = 0;
    h.cluster.fault = ({ path, method }) => {
      if (method !== "POST") return undefined;
      if (!/renew|keepalive/u.test(path)) return { status: 200, body: { token: 7, id: 7 } };
      renewals += 1;
      return renewals === 1 ? "lost-answer" : failure(code);
    };
    const held = await h.clock.settle(take(h));
    const lost = new Promise((resolve) => held.signal.addEventListener("abort", resolve));
    await h.clock.settle(lost);
    assert.equal(held.signal.reason.code, code);
    assert.ok(h.clock.now() < 12_000, `after ${h.clock.now()} ms`);
  }
});

test("a lock whose first renewal finds nobody is asked for again", async () => {
  const clock = new FakeClock();
  const cluster = new FakeCluster(NODES[0]);
  cluster.fault = ({ path }) => {
    if (path === "/readyz") return undefined;
    return clock.now() === 0 || clock.now() >= AWAY_MS ? TAKEN : "refused";
  };
  let isFirst = true;
  const fetch: Fetch = async (url, init) => {
    const answer = await cluster.fetch(url, init);
    // The client gets the lock so late that it must renew it immediately.
    if (isFirst) await new Promise<void>((resolve) => clock.after(15_000, resolve));
    isFirst = false;
    return answer;
  };
  const lock = await clock.settle(harness({ clock, fetch }).client.elect("a"));
  assert.ok(clock.now() >= AWAY_MS);
  assert.equal(lock.signal.aborted, false);
});

test("a wait that has an end ends, and says what it met", async () => {
  const { clock, client } = awayAtFirst();
  const impatient = await clock.settle(rejection(client.elect("a", { waitMs: 0 })));
  assert.ok(impatient instanceof TimeoutError);
  assert.match(impatient.message, /ECONNREFUSED/u);
  const beganMs = clock.now();
  const late = await clock.settle(rejection(client.elect("a", { wait: "5s" })));
  assert.ok(late instanceof TimeoutError);
  assert.ok(clock.now() - beganMs <= 15_000);
});

test("the signal ends a wait without a cluster; a refusal that stays does, too", async () => {
  const { clock, cluster, client } = awayAtFirst();
  const controller = new AbortController();
  clock.after(30_000, () => controller.abort());
  const aborted = await clock.settle(rejection(client.elect("a", { signal: controller.signal })));
  assert.ok(aborted instanceof AbortedError);
  cluster.fault = () => failure("FORBIDDEN");
  assert.ok((await clock.settle(rejection(client.elect("a")))) instanceof RefusedError);
});

test("the signal also ends the first renewal", async () => {
  const clock = new FakeClock();
  const cluster = new FakeCluster(NODES[0]);
  cluster.fault = ({ path }) =>
    /renew|keepalive/u.test(path) ? "refused" : { status: 200, body: { token: 7, id: 7 } };
  const fetch: Fetch = async (url, init) => {
    // The answer comes so late that the lock has to be renewed at once.
    const isTaken = !/renew|keepalive|readyz|status/u.test(url);
    if (isTaken) await new Promise<void>((resolve) => clock.after(1_500, resolve));
    return await cluster.fetch(url, init);
  };
  const { client } = harness({ clock, fetch });
  const ttl = "3s";
  for (const take of [
    (signal: AbortSignal) => client.elect("a", { ttl, signal }),
    (signal: AbortSignal) => client.lease({ ttl, signal }),
  ]) {
    const controller = new AbortController();
    const beganMs = clock.now();
    clock.after(2_000, () => controller.abort());
    assert.ok((await clock.settle(rejection(take(controller.signal)))) instanceof AbortedError);
    assert.equal(clock.now() - beganMs, 2_000);
  }
});

test("who holds a lock has a name that leads to him, and no other client has", async () => {
  const owners: string[] = [];
  const cluster = new FakeCluster(NODES[0]);
  cluster.fault = ({ method, body }) => {
    if (method === "POST") owners.push(JSON.parse(String(body)).owner);
    return TAKEN;
  };
  const { fetch } = cluster;
  for (const options of [{}, {}, { random: () => 0.5 }]) {
    const client = new KvClient({ endpoints: NODES, fetch, ...options });
    await (await client.elect("a")).release();
    await client.close();
  }
  const [one = "", other = "", repeatable = ""] = owners;
  const program = basename(process.argv[1] ?? "");
  assert.ok(one.startsWith(`${program} ${process.pid}@${hostname()} `), one);
  assert.notEqual(one, other);
  assert.match(repeatable, /^\w+$/u);
});

test("A lock is renewed at nodes that need two seconds for each answer", async () => {
  const clock = new FakeClock();
  const cluster = new FakeCluster(NODES[0]);
  cluster.fault = ({ method }) => (method === "POST" ? TAKEN : undefined);
  let answerMs = 0;
  const fetch: Fetch = async (url, init) => {
    await new Promise<void>((resolve, reject) => {
      clock.after(answerMs, resolve);
      init.signal.addEventListener("abort", () => reject(new Error("aborted")));
    });
    return await cluster.fetch(url, init);
  };
  const lock = await clock.settle(harness({ clock, fetch }).client.elect("scheduler"));
  answerMs = 2_000;
  await clock.settle(new Promise<void>((resolve) => clock.after(AWAY_MS, resolve)));
  assert.equal(lock.signal.aborted, false);
});
