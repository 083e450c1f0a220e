/** A lock stays in use while many of its clients give up. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { AbortedError, KvClientError } from "../../../clients/index.ts";
import { SeededRandom } from "../../../raft/index.ts";
import { StallingWorld } from "./stalling-clients.ts";

const LOCK = "account";

function start() {
  const world = new StallingWorld();
  const random = new SeededRandom(1);
  const { kv } = world.client(() => random.below(2 ** 30) / 2 ** 30);
  const sleep = (ms: number): Promise<void> =>
    new Promise((resolve) => void world.clock.after(ms, resolve));
  /** Resolves with whether the lock was granted. */
  const request = (waitMs: number, holdMs: number): Promise<boolean> =>
    kv
      .lock(LOCK, () => sleep(holdMs), { waitMs })
      .then(
        () => true,
        (error: unknown) => {
          assert.ok(error instanceof KvClientError && error.code === "LOCK_HELD", String(error));
          return false;
        },
      );
  const repeat = async (count: number, apartMs: number, ask: () => Promise<boolean>) => {
    const all: Promise<boolean>[] = [];
    for (let sent = 0; sent < count; sent += 1) {
      all.push(ask());
      await sleep(apartMs);
    }
    return await Promise.all(all);
  };
  return { world, random, kv, sleep, request, repeat };
}

for (const waitMs of [1_000, 3_000, 10_000]) {
  test(`After one slow holder, every request that waits ${waitMs} ms gets the lock`, async () => {
    const { world, request, repeat } = start();
    const slow = request(0, waitMs + 1_250);
    const granted = await world.clock.settle(repeat(80, 500, () => request(waitMs, 10)));
    assert.equal(await slow, true);
    assert.deepEqual(granted, [false, false, false, ...new Array(77).fill(true)]);
  });
}

test("A wait ends with LOCK_HELD in time to keep its place, whatever the cluster does", async () => {
  const unknown = { kind: "unknown", reason: "timeout" } as const;
  for (const [hasLeader, outcome] of [
    [false, unknown],
    [true, { kind: "not-applied", reason: "log-full", leader: undefined }],
    [true, unknown],
    [true, undefined],
  ] as const) {
    const world = new StallingWorld();
    const { clock, gateway } = world;
    const { fetch } = world.client(() => 0).ports;
    assert.ok(fetch !== undefined);
    const { signal } = new AbortController();
    const acquire = async (owner: string): Promise<string> => {
      const body = JSON.stringify({ owner, ttl: "1m", wait: "1s" });
      const init = { method: "POST", headers: {}, body, signal, redirect: "manual" } as const;
      return await (await clock.settle(fetch("http://127.0.0.1:8001/v1/locks/a", init))).text();
    };
    await acquire("ana");
    clock.after(500, () => {
      gateway.writeOutcome = outcome;
      gateway.isHolding = outcome === undefined;
      if (!hasLeader) gateway.currentLeader = undefined;
    });
    const fromMs = clock.now();
    assert.match(await acquire("ben"), /LOCK_HELD/u);
    assert.ok(clock.now() - fromMs <= 1_250);
  }
});

/** An entry has the time of its proposal, and is applied up to 40 ms later, in order. */
function delayCommits(
  t: TestContext,
  { clock, gateway }: StallingWorld,
  random: SeededRandom,
): void {
  const submit = gateway.submit.bind(gateway);
  const uncommitted: (() => void)[] = [];
  gateway.isHolding = true;
  t.mock.method(gateway, "submit", (...proposal: Parameters<typeof submit>) => {
    const { clocks } = gateway;
    const proposedAt = { ...clocks };
    uncommitted.push(() => {
      gateway.clocks = proposedAt;
      submit(...proposal);
      gateway.release();
      gateway.clocks = clocks;
    });
    clock.after(random.below(40), () => uncommitted.shift()?.());
  });
}

test("A lock in too much demand stays in use, although each turn comes as a wait ends", async (t) => {
  const { world, random, request, repeat } = start();
  delayCommits(t, world, random);
  const granted = await world.clock.settle(repeat(1_000, 10, () => request(1_000, 20)));
  // A turn takes at most 100 ms: the claim, the work and the release.
  const turns = granted.filter(Boolean).length;
  assert.ok(turns >= 100, `${turns} turns in 10 s`);
});

test("A lock in too much demand stays in use, although its waiters give up by a signal", async (t) => {
  const { world, random, kv, sleep, repeat } = start();
  delayCommits(t, world, random);
  const request = (): Promise<boolean> => {
    const waiting = new AbortController();
    world.clock.after(1_000, () => waiting.abort());
    return kv
      .lock(LOCK, () => sleep(20), { signal: waiting.signal })
      .then(
        () => true,
        (error: unknown) => {
          assert.ok(error instanceof AbortedError, String(error));
          return false;
        },
      );
  };
  const granted = await world.clock.settle(repeat(400, 50, request));
  const turns = granted.slice(200).filter(Boolean).length;
  assert.ok(turns >= 10, `${turns} turns in the last 10 s`);
  await world.clock.settle(sleep(500));
  assert.equal(world.gateway.reader.lock(LOCK), undefined);
});

test("An aborted wait leaves alone the lock of an owner that the program has named", async () => {
  const { world, kv, sleep } = start();
  const held = await world.clock.settle(kv.elect(LOCK, { owner: "ana" }));
  const waiting = new AbortController();
  const second = kv.elect(LOCK, { owner: "ana", signal: waiting.signal });
  waiting.abort();
  await assert.rejects(world.clock.settle(second), AbortedError);
  await world.clock.settle(sleep(2_000));
  assert.equal(world.gateway.reader.lock(LOCK)?.token, held.token);
});
