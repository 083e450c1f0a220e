/**
 * Tests how long the client waits for answers from slow connections, slow nodes and nodes that
 * hang.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { VALUE_BYTES_HEADER } from "../contract.ts";
import type { KvClientOptions } from "../options.ts";
import { FakeClock } from "../testing/fake-clock.ts";
import { FakeCluster } from "../testing/fake-cluster.ts";
import { harness, NODES } from "../testing/harness.ts";
import type { Fetch, FetchInit } from "./http-try.ts";

const NEVER = Number.POSITIVE_INFINITY;
const MIB = "x".repeat(1024 * 1024);

interface Line {
  /** The time from a request to the beginning of its answer. */
  readonly answerMs?: number;
  /** The time from the beginning of the answer to its end. */
  readonly bodyMs?: number;
  /** The size of the values that the answer announces. */
  readonly valueBytes?: number;
}

/**
 * Delays the leader's answers to requests for keys as `line` says. All other answers are immediate.
 */
function slow(line: (number: number) => Line, options: Partial<KvClientOptions> = {}) {
  const clock = new FakeClock();
  const cluster = new FakeCluster(NODES[0]);
  let asked = 0;
  const fetch: Fetch = async (url, init) => {
    if (!url.includes("/v1/kv/")) return await cluster.fetch(url, init);
    asked += 1;
    const { answerMs = 0, bodyMs = 0, valueBytes = 0 } = line(asked);
    await pause(clock, answerMs, init);
    const response = await cluster.fetch(url, init);
    const text = async () => {
      await pause(clock, bodyMs, init);
      return await response.text();
    };
    const get = (name: string) =>
      name === VALUE_BYTES_HEADER ? String(valueBytes) : response.headers.get(name);
    return { ...response, headers: { get }, text };
  };
  return { clock, cluster, client: harness({ clock, fetch, ...options }).client };
}

/** Rejects as fetch does when its signal is aborted. */
function pause(clock: FakeClock, delayMs: number, { signal }: FetchInit): Promise<void> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(delayMs, resolve);
    signal.addEventListener("abort", () => {
      cancel();
      reject(new Error("aborted"));
    });
  });
}

test("the client's time limit grows with a large write, but a call's own limit does not", async () => {
  const { clock, client } = slow(() => ({ answerMs: 11_500 }));
  await clock.settle(client.put("a", MIB.repeat(6)));
  const limited = client.put("a", MIB.repeat(6), { timeoutMs: 10_000 });
  await assert.rejects(clock.settle(limited), /no answer within 10000 ms/u);
});

test("the client's time limit grows with a large answer, but a call's own limit does not", async () => {
  const valueBytes = 30 * MIB.length;
  const { clock, client } = slow((number) => ({ bodyMs: number < 3 ? 35_000 : NEVER, valueBytes }));
  await clock.settle(client.get("a"));
  const limited = client.get("a", { timeoutMs: 10_000 });
  await assert.rejects(clock.settle(limited), /no answer within 10000 ms/u);
  await assert.rejects(clock.settle(client.get("a")), /no answer within 36624 ms/u);
});

test("a large value takes the time that its line needs", async () => {
  const { clock, cluster, client } = slow(() => ({ answerMs: 20_000 }), { timeoutMs: 30_000 });
  await clock.settle(client.put("a", MIB));
  assert.equal(clock.now(), 20_000);
  assert.equal(cluster.applied.length, 1);
});

test("so does an answer, once it has begun", async () => {
  const { clock, client } = slow(() => ({ bodyMs: 20_000 }), { timeoutMs: 30_000 });
  await clock.settle(client.get("a"));
  assert.equal(clock.now(), 20_000);
});

test("a slow read of any node goes on while nobody leads", async () => {
  const { clock, cluster, client } = slow(() => ({ bodyMs: 8_000 }));
  cluster.leader = undefined;
  await clock.settle(client.get("a", { consistency: "stale" }));
  assert.equal(clock.now(), 8_000);
});

test("a slow node is waited for as long as it says that it is ready", async () => {
  const { clock, cluster, client } = slow(() => ({ answerMs: 4_900 }));
  await clock.settle(client.put("a", "1"));
  assert.equal(clock.now(), 4_900);
  const looks = cluster.seen.filter(({ path }) => path === "/readyz");
  assert.equal(looks.length, 5);
});

test("a dead connection to a node that is well costs a few seconds", async () => {
  const { clock, cluster, client } = slow((number) => ({ answerMs: number === 1 ? NEVER : 0 }));
  cluster.leader = NODES[0];
  await clock.settle(client.put("a", "1"));
  assert.deepEqual(cluster.applied, ["PUT a 1"]);
  // There is no other leader, so the client returns to this node when its turn comes.
  assert.equal(clock.now(), 6_000 + 1 / 32 + 12.5 + 25 + 50);
});

test("where nobody else could be asked, nobody is asked how the node is", async () => {
  const { clock, cluster, client } = slow(() => ({ answerMs: 5_000 }), { endpoints: [NODES[0]] });
  await clock.settle(client.put("a", "1"));
  assert.equal(clock.now(), 5_000);
  assert.equal(
    cluster.seen.some(({ path }) => path === "/readyz"),
    false,
  );
});

test("a write that cannot be repeated has all the time there is", async () => {
  const { clock, cluster, client } = slow(() => ({ answerMs: 9_000 }), { session: false });
  await clock.settle(client.put("a", "1"));
  assert.deepEqual(cluster.applied, ["PUT a 1"]);
});
