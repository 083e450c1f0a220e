/** A worker commits a handler's transaction after the locks of that handler are released. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { KvClient } from "../../clients/index.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";

type Handler = Parameters<ReturnType<KvClient["queue"]>["work"]>[0];

function store(context: TestContext): KvClient {
  const kv = openKv(":memory:");
  context.after(() => kv.close());
  return kv;
}

/** Runs one job, and returns "done" or the message of its error. */
async function endOf(kv: KvClient, handler: Handler): Promise<string> {
  const queue = kv.queue("jobs");
  await queue.add(1);
  return new Promise((resolve) => {
    const onError = (error: unknown): void => resolve(String(error));
    void queue.work(handler, { onError, onAcknowledged: () => resolve("done") });
  });
}

test("A handler's transaction refuses a write that relies on the handler's lock", async (context) => {
  const kv = store(context);
  const end = await endOf(kv, async (_job, _signal, txn) => {
    await kv.lock("account", async () => {
      txn.put("account", `${(await kv.get("account"))?.value}+`);
    });
  });
  assert.match(end, /after the lock is released/u);
  assert.equal(await kv.get("account"), undefined);
});

test("A handler may write with a condition under a lock, and freely after it", async (context) => {
  for (const isGuarded of [true, false]) {
    const kv = store(context);
    const end = await endOf(kv, async (_job, _signal, txn) => {
      await kv.lock("account", () => isGuarded && txn.ifAbsent("account").put("account", "1"));
      txn.put("other", "1");
    });
    assert.equal(end, "done");
  }
});

test("A lock around a worker, or of other code, does not concern a handler", async (context) => {
  const kv = store(context);
  const end = await endOf(kv, async (_job, _signal, outer) => {
    let release = (): void => {};
    let beside: Promise<unknown> | undefined;
    await new Promise<void>((held) => {
      beside = kv.lock("beside", () => {
        held();
        return new Promise<void>((resolve) => {
          release = resolve;
        });
      });
    });
    outer.put("a", "1");
    release();
    await beside;
    const other = store(context);
    const write: Handler = (_inner, _aborted, txn) => void txn.put("b", "1");
    assert.equal(await other.lock("leader", () => endOf(other, write)), "done");
  });
  assert.equal(end, "done");
});
