/** Which conditions the answer to a transaction names, and what a worker makes of them. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Transaction } from "../../clients/index.ts";
import { LEVEL_13, LEVEL_14 } from "../../server/kv/testing/levels.ts";
import { SERVED_LEVELS, storeAt } from "./served-level.ts";

const COMPARE = [
  { key: "a", target: "exists", value: false },
  { key: "a", target: "value", value: "2" },
  { key: "none", target: "version", value: 1 },
  { prefix: "a", target: "changed", value: 1 },
  { key: "set", target: "revision", value: 0 },
];
const FAILED = [
  { index: 0, createRevision: 1 },
  { index: 2, createRevision: 0 },
  { index: 3 },
  { index: 4, createRevision: 3 },
];
const DELETING = JSON.stringify({ compare: COMPARE, else: [{ op: "delete", key: "a" }] });

async function filled(context: TestContext, level: number) {
  const store = await storeAt(context, level);
  await store.kv.put("a", "1");
  await store.kv.put("a", "2");
  await store.kv.changeElements("set", { type: "set", add: [{ name: "a" }] });
  const { id } = await store.http("POST", "/v1/sessions", "");
  const repeatable = (number: number) => [
    { Session: `${id};${number};1` },
    { "Idempotency-Key": `k${number}` },
  ];
  return { ...store, repeatable };
}

test("A write names its failed conditions with the keys as they were before else", async (context) => {
  const { txn } = await filled(context, LEVEL_14);
  assert.deepEqual((await txn(DELETING)).failed, FAILED);
  const holding =
    '{"compare":[{"key":"a","target":"version","value":0}],"then":[{"op":"delete","key":"b"}]}';
  assert.deepEqual(Object.keys(await txn(holding)), ["succeeded", "revision", "results"]);
});

for (const way of [0, 1]) {
  const by = way === 0 ? "a session" : "an Idempotency-Key";

  test(`A repeated answer from ${by} names the first failed conditions`, async (context) => {
    const { http, repeatable } = await filled(context, LEVEL_14);
    const send = () => http("POST", "/v1/txn", DELETING, repeatable(1)[way]);
    const first = await send();
    assert.deepEqual([first.failed, await send()], [FAILED, first]);
  });

  test(`An answer of level 13 from ${by} stays the same after the raise`, async (context) => {
    const { gateway, http, repeatable } = await filled(context, LEVEL_13);
    const send = () => http("POST", "/v1/txn", DELETING, repeatable(1)[way]);
    const first = await send();
    gateway.raiseLevel(LEVEL_14);
    assert.deepEqual([first.failed, await send()], [undefined, first]);
  });

  test(`A long answer from ${by} keeps its results, or else its conditions`, async (context) => {
    const { kv, http, repeatable } = await filled(context, LEVEL_14);
    await kv.put("long", "x".repeat(20_000));
    const many = Array.from({ length: 1_000 }, () => COMPARE[0]);
    const kept = [];
    for (const [at, [compare, key]] of (
      [
        [many, "a"],
        [COMPARE, "long"],
        [many, "long"],
      ] as const
    ).entries()) {
      const body = JSON.stringify({
        compare,
        else: [
          { op: "get", key },
          { op: "delete", key: "b" },
        ],
      });
      const send = () => http("POST", "/v1/txn", body, repeatable(at + 1)[way]);
      assert.deepEqual(Object.keys(await send()), ["succeeded", "revision", "failed", "results"]);
      kept.push(
        Object.keys(await send())
          .slice(2)
          .join(),
      );
    }
    assert.deepEqual(kept, ["results", "failed,omitted", "omitted"]);
  });
}

test("At level 13, no condition is read again after else has changed its key", async (context) => {
  const { kv, txn } = await filled(context, LEVEL_13);
  await kv.queue("jobs").add(1);
  const [job] = await kv.queue("jobs").receive();
  const then = [{ op: "ack", key: "jobs", receipt: job?.receipt }];
  const answer = await txn(JSON.stringify({ ...JSON.parse(DELETING), then }));
  assert.deepEqual([answer.succeeded, answer.failed], [false, undefined]);
});

for (const level of SERVED_LEVELS) {
  test(`A transaction that only reads names its failed conditions at level ${level}`, async (context) => {
    const { txn } = await filled(context, level);
    assert.deepEqual((await txn(JSON.stringify({ compare: COMPARE }))).failed, FAILED);
  });

  /** Works on one job, and tells what became of it. */
  const work = async (
    { kv, sent }: Awaited<ReturnType<typeof storeAt>>,
    handle: (txn: Transaction, run: number) => unknown,
  ) => {
    const queue = kv.queue<number>("jobs");
    await queue.add(1);
    sent.length = 0;
    let runs = 0;
    let begin = (): void => {};
    const begun = new Promise<void>((resolve) => {
      begin = resolve;
    });
    const worker = await queue.work(
      async (_job, _signal, txn) => {
        begin();
        runs += 1;
        await handle(txn, runs);
      },
      { onError: () => {} },
    );
    await begun;
    await worker.stop();
    const commits = sent.filter((line) => line.endsWith("/txn")).length;
    const dead = (await queue.list("dead")).length;
    return { runs, commits, dead, isWritten: (await kv.get("done")) !== undefined };
  };

  test(`A worker tells a duplicate from a stale read without a further request at level ${level}`, async (context) => {
    const store = await filled(context, level);
    const end = await work(store, (txn, run) =>
      txn.ifAbsent("a").ifRevision("a", run).put("done", ""),
    );
    assert.deepEqual(end, { runs: 2, commits: 2, dead: 0, isWritten: false });
  });

  test(`A condition that fails twice makes a dead letter at level ${level}`, async (context) => {
    const store = await filled(context, level);
    const end = await work(store, (txn) => txn.ifAbsent("b").ifRevision("a", 0).put("done", ""));
    assert.deepEqual(end, { runs: 2, commits: 2, dead: 1, isWritten: false });
  });

  test(`A key that was created just before the first commit is not new in the second at level ${level}`, async (context) => {
    const store = await filled(context, level);
    const end = await work(store, async (txn, run) => {
      if (run === 1) await store.kv.put("b", "1");
      txn.ifRevision("b", 0).put("done", "");
    });
    assert.deepEqual(end, { runs: 2, commits: 2, dead: 1, isWritten: false });
  });

  test(`A revision never recurs, although its key is created anew at level ${level}`, async (context) => {
    const store = await filled(context, level);
    const end = await work(store, async (txn) => {
      await store.kv.delete("a");
      await store.kv.put("a", "1");
      txn.ifRevision("a", 2).put("done", "");
    });
    assert.deepEqual(end, { runs: 2, commits: 2, dead: 1, isWritten: false });
  });

  for (const target of ["revision", "version"] as const) {
    test(`A key that is created anew may fail the same ${target} again at level ${level}`, async (context) => {
      const store = await filled(context, level);
      const end = await work(store, async (txn, run) => {
        await store.kv.delete("a");
        if (target === "version") await store.kv.put("a", "1");
        txn.if("a", target, "=", target === "version" ? 1 : 0).put("done", "");
        if (run < 4) await store.kv.put("a", "2");
      });
      assert.deepEqual(end, { runs: 4, commits: 4, dead: 0, isWritten: true });
    });
  }
}
