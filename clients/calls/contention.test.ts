import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../kv-client.ts";
import { FakeClock } from "../testing/fake-clock.ts";
import { FakeCluster } from "../testing/fake-cluster.ts";
import type { Fetch } from "../transport/http-try.ts";
import { pauseMsMax } from "./contention.ts";

const LIMIT_MS = 5_000;

test("the pause after a loss grows with the losses, and shrinks with the time that is left", () => {
  const bound = (repeats: number, leftMs: number): number =>
    pauseMsMax({ attemptMs: 10, repeats, leftMs, limitMs: LIMIT_MS });
  assert.deepEqual(
    [1, 2, 5, 50].map((repeats) => bound(repeats, LIMIT_MS)),
    [20, 40, 320, 320],
  );
  assert.deepEqual(
    [LIMIT_MS, LIMIT_MS / 2, LIMIT_MS / 10, 1].map((leftMs) => bound(5, leftMs)),
    [320, 80, 5, 5],
  );
  const slow = { attemptMs: 1_000, repeats: 5, leftMs: LIMIT_MS, limitMs: LIMIT_MS };
  assert.equal(pauseMsMax(slow), LIMIT_MS / 4);
  const endless = { leftMs: Number.POSITIVE_INFINITY, limitMs: Number.POSITIVE_INFINITY };
  assert.equal(pauseMsMax({ attemptMs: 10, repeats: 1, ...endless }), 20);
});

test("no update of a client times out because of its others, and few are repeated", async () => {
  const clock = new FakeClock();
  const cluster = new FakeCluster("n1:8001");
  const wait = (ms: number) => new Promise<void>((done) => void clock.after(ms, done));
  const fetch: Fetch = async (url, init) => {
    await wait(20);
    const answer = await cluster.fetch(url, init);
    await wait(20);
    return answer;
  };
  const client = new KvClient({
    endpoints: ["n1:8001"],
    clock,
    fetch,
    random: () => 0.5,
    timeoutMs: 1_000,
  });
  let tries = 0;
  const change = (entry: { readonly value: unknown } | undefined): string => {
    tries += 1;
    return String(Number(entry?.value ?? 0) + 1);
  };
  const updates = Array.from({ length: 100 }, () => client.update("n", change));
  await clock.settle(Promise.all(updates));
  assert.equal(cluster.records.get("n")?.value, "100");
  assert.ok(tries < 5 * updates.length, `${tries} attempts`);
});
