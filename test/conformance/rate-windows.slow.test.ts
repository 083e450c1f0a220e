/** What `rateLimit` counts, and in which window. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { LEVEL_13, LEVEL_14 } from "../../server/kv/testing/levels.ts";
import type { WriteOutcome } from "../../server/replica/outcome.ts";
import { SERVED_LEVELS, storeAt } from "./served-level.ts";

const MINUTE = { limit: 12, window: "1m" } as const;
const HOUR = { limit: 12, window: "1h" } as const;
const OTHER_WINDOW = { code: "INVALID_ARGUMENT", message: /a key of its own/u };

const CALL = '{"key":"r","limit":12,"window":"1m"}';

type Store = Awaited<ReturnType<typeof storeAt>>;

function pass({ gateway }: Store, ms: number): void {
  gateway.clocks = { ...gateway.clocks, clusterTime: gateway.clocks.clusterTime + ms };
}

/** Returns a function that sends the call with this sequence number, as often as it is called. */
async function inSession({ http }: Store) {
  const { id } = await http("POST", "/v1/sessions", "");
  return (sequence: number, body = CALL, headers = {}) =>
    http("POST", "/v1/rate-limit", body, { Session: `${id};${sequence};1`, ...headers });
}

for (const level of SERVED_LEVELS) {
  test(`No call counts in another window (level ${level})`, async (context) => {
    const { kv } = await storeAt(context, level);
    for (const [first, second] of [
      [MINUTE, HOUR],
      [HOUR, MINUTE],
    ] as const) {
      await kv.delete("r");
      assert.equal((await kv.rateLimit("r", first)).remaining, 11, "the deletion resets the limit");
      await assert.rejects(kv.rateLimit("r", second), OTHER_WINDOW);
      assert.equal((await kv.rateLimit("r", first)).remaining, 10);
    }
  });

  test(`Refused calls do not count (level ${level})`, async (context) => {
    const { kv } = await storeAt(context, level);
    const results = await Promise.all(Array.from({ length: 30 }, () => kv.rateLimit("r", MINUTE)));
    const left = results.filter(({ allowed }) => allowed).map(({ remaining }) => remaining);
    assert.deepEqual([left.length, new Set(left).size], [12, 12]);
    assert.equal(await kv.counter("r").get(), 12);
    assert.equal((await kv.rateLimit("r", { ...MINUTE, limit: 13 })).allowed, true);
  });

  test(`A counter without a label is continued, and gets the label of its next call (level ${level})`, async (context) => {
    const { kv } = await storeAt(context, level);
    await kv.put("r", "1", { ttl: "1h" });
    assert.equal((await kv.rateLimit("r", HOUR)).remaining, 10);
    await assert.rejects(kv.rateLimit("r", MINUTE), OTHER_WINDOW);
  });

  test(`A call counts by the counter's value, also after another write has changed it (level ${level})`, async (context) => {
    const { kv } = await storeAt(context, level);
    await kv.rateLimit("r", HOUR);
    await kv.counter("r").add(11);
    assert.equal((await kv.rateLimit("r", HOUR)).allowed, false);
    assert.equal(await kv.counter("r").add(-4), 8, "the refused call has not counted");
    assert.equal((await kv.rateLimit("r", HOUR)).remaining, 3);
  });

  test(`A window that release 2.0.0 has stored for calls with a cost goes on (level ${level})`, async (context) => {
    const { kv } = await storeAt(context, level);
    const expiry = { ttl: "1h" } as const;
    await kv.txn().put("r", "5", expiry).put("r\0window", "3600000 weighted", expiry).commit();
    assert.equal((await kv.rateLimit("r", HOUR)).remaining, 6);
    await assert.rejects(kv.rateLimit("r", MINUTE), OTHER_WINDOW);
  });

  test(`A call with a cost takes all of it or nothing (level ${level})`, async (context) => {
    const { kv } = await storeAt(context, level);
    const told = [];
    for (const cost of [13, 1, 8, 4, 0, 1, 2, 1]) {
      const { allowed, remaining } = await kv.rateLimit("r", { ...MINUTE, cost });
      told.push(`${allowed} ${remaining}`);
    }
    assert.equal(told.join(), "false 12,true 11,true 3,false 3,true 3,true 2,true 0,false 0");
    assert.equal(await kv.counter("r").get(), 12);
  });

  test(`Concurrent calls of any cost count exactly what they were allowed (level ${level})`, async (context) => {
    const { kv } = await storeAt(context, level);
    const costs = Array.from({ length: 60 }, (_, at) => [1, 1, 7, 3][at % 4] ?? 1);
    const calls = costs.map(async (cost) => {
      const { allowed } = await kv.rateLimit("r", { limit: 100, window: "1m", cost });
      return allowed ? cost : 0;
    });
    const taken = (await Promise.all(calls)).reduce((sum, cost) => sum + cost);
    assert.ok(taken > 93 && taken <= 100, `${taken} were taken`);
    assert.equal(await kv.counter("r").get(), taken);
  });

  test(`A window ends with both of its keys, and refused calls do not extend it (level ${level})`, async (context) => {
    const store = await storeAt(context, level);
    const told = [];
    for (const passedMs of [0, 10_000, 49_999, 1]) {
      pass(store, passedMs);
      told.push(Object.values(await store.kv.rateLimit("r", { ...MINUTE, limit: 2 })).join());
    }
    assert.deepEqual(told, ["true,1,60000", "true,0,50000", "false,0,1", "true,1,60000"]);
    pass(store, 60_000);
    assert.equal(await store.kv.count(), 0);
  });

  test(`A call that costs more than the limit opens no window (level ${level})`, async (context) => {
    const { kv } = await storeAt(context, level);
    const result = await kv.rateLimit("r", { ...MINUTE, cost: 13 });
    assert.deepEqual(
      [result, await kv.count()],
      [{ allowed: false, remaining: 12, resetMs: 60_000 }, 0],
    );
  });

  test(`Of two windows that begin at once, only one counts (level ${level})`, async (context) => {
    const { kv } = await storeAt(context, level);
    const calls = Array.from({ length: 20 }, (_, at) => kv.rateLimit("r", at % 2 ? MINUTE : HOUR));
    const counted = (await Promise.allSettled(calls)).filter(
      ({ status }) => status === "fulfilled",
    );
    assert.deepEqual([counted.length, await kv.counter("r").get()], [10, 10]);
  });

  test(`The label of a deleted counter is void, and a new one ends with its counter (level ${level})`, async (context) => {
    const { kv } = await storeAt(context, level);
    await kv.rateLimit("r", HOUR);
    await kv.delete("r");
    await kv.putJson("r", 3, { ttl: "30s" });
    assert.deepEqual(await kv.rateLimit("r", MINUTE), {
      allowed: true,
      remaining: 8,
      resetMs: 30_000,
    });
    const [counter, label] = await kv.getMany(["r", "r\0window"]);
    assert.deepEqual([counter?.value, label?.value, label?.ttlMs], [4, "60000", 30_000]);
  });

  test(`A key that another write has made is an error, and no limit for ever (level ${level})`, async (context) => {
    const { kv, gateway } = await storeAt(context, level);
    await kv.put("counter", "5");
    for (const [key, value] of Object.entries({ text: "hello", half: "1.5", huge: `${2 ** 53}` }))
      await kv.put(key, value, { ttl: "1h" });
    await kv.putJson("session", 42, { ttl: "1h" });
    await kv.put("code", "123456", { ttl: "62s" });
    for (const key of ["set", "label\0window"])
      await kv.changeElements(key, { type: "set", add: [{ name: "a" }] });
    const { revision } = gateway.reader;
    for (const key of ["counter", "text", "half", "huge", "set", "label", "session", "code"]) {
      await assert.rejects(kv.rateLimit(key, MINUTE), {
        code: "UNEXPECTED_RESPONSE",
        outcome: "not_applied",
        message: /has a collection, a value that is not an integer, or no ttl/u,
      });
    }
    assert.equal(gateway.reader.revision, revision);
  });

  test(`Each database has its own windows, and a key may be any bytes (level ${level})`, async (context) => {
    const { kv } = await storeAt(context, level);
    const key = Uint8Array.of(255, 0);
    await kv.rateLimit(key, HOUR);
    assert.equal((await kv.database(3).rateLimit(key, MINUTE)).remaining, 11);
    assert.deepEqual([await kv.count(), await kv.database(3).count()], [2, 2]);
  });

  test(`A quota counts both keys, and refuses no call of a running window (level ${level})`, async (context) => {
    const { kv, http } = await storeAt(context, level);
    await http("PUT", "/v1/quotas?prefix=r", '{"keysMax":3}');
    await kv.rateLimit("r1", MINUTE);
    await assert.rejects(kv.rateLimit("r2", MINUTE), { code: "QUOTA_EXCEEDED" });
    await kv.put("r3", "");
    assert.equal((await kv.rateLimit("r1", MINUTE)).remaining, 10);
    assert.equal((await kv.rateLimit("r2", { ...MINUTE, limit: 0 })).allowed, false);
    assert.equal(await kv.count(), 3);
  });

  test(`A call under a lost lock writes nothing, and its retry gets the first answer (level ${level})`, async (context) => {
    const store = await storeAt(context, level);
    const send = await inSession(store);
    const { token } = await store.http("POST", "/v1/locks/l", '{"owner":"a","ttl":"1h"}');
    const lock = { "If-Lock": `l;${token}` };
    const first = await send(1, CALL, lock);
    await store.http("DELETE", `/v1/locks/l?token=${token}`, "");
    await store.kv.deleteRange({ prefix: "r" });
    assert.deepEqual([first.allowed, await send(1, CALL, lock)], [true, first]);
    assert.equal((await send(2, CALL, lock)).error.code, "LOCK_LOST");
    assert.equal(await store.kv.count(), 0);
  });

  test(`A retry gets its first answer, although another window has begun (level ${level})`, async (context) => {
    const store = await storeAt(context, level);
    const send = await inSession(store);
    const first = await send(1);
    await store.kv.delete("r");
    await store.kv.rateLimit("r", HOUR);
    assert.deepEqual([await send(1), await store.kv.counter("r").get()], [first, 1]);
  });
}

test("A window keeps its count across the raise, and retries get their first answers", async (context) => {
  const store = await storeAt(context, LEVEL_13);
  const send = await inSession(store);
  const bodies = [CALL, CALL.replace("12", "1"), CALL.replace("1m", "1h")];
  const sendAll = async () => {
    const answers = [];
    for (const [at, body] of bodies.entries()) answers.push(await send(at + 1, body));
    return answers;
  };
  const first = await sendAll();
  assert.deepEqual(
    first.map(({ allowed, error }) => allowed ?? error.code),
    [true, false, "OTHER_WINDOW"],
  );
  assert.deepEqual(await sendAll(), first);
  store.gateway.raiseLevel(LEVEL_14);
  assert.deepEqual(await sendAll(), first);
  assert.equal((await send(4)).remaining, 10);
  await assert.rejects(store.kv.rateLimit("r", HOUR), OTHER_WINDOW);
});

/** Returns a store of level 13 with a window. `change` gets the outcomes of all later commands. */
async function interrupted(
  context: TestContext,
  change: (store: Store, outcome: WriteOutcome, number: number) => Promise<WriteOutcome>,
): Promise<Store> {
  const store = await storeAt(context, LEVEL_13);
  await store.kv.rateLimit("r", { ...MINUTE, cost: 2 });
  const submit = store.gateway.submit.bind(store.gateway);
  let number = 0;
  store.gateway.submit = (write, done) => {
    number += 1;
    const own = number;
    submit(write, (outcome) => void change(store, outcome, own).then(done));
  };
  return store;
}

async function endingWindow(store: Store, outcome: WriteOutcome, number: number) {
  if (number === 1) pass(store, 60_000);
  return outcome;
}

test("At level 13, a window that ends in the middle of a call is followed by a new one", async (context) => {
  const { kv } = await interrupted(context, endingWindow);
  assert.deepEqual(await kv.rateLimit("r", MINUTE), {
    allowed: true,
    remaining: 11,
    resetMs: 60_000,
  });
  await assert.rejects(kv.rateLimit("r", HOUR), OTHER_WINDOW);
});

test("At level 13, a call that has met another window is refused as such, also if that ends", async (context) => {
  const { kv } = await interrupted(context, endingWindow);
  await assert.rejects(kv.rateLimit("r", HOUR), OTHER_WINDOW);
});

test("At level 13, a call that has counted is allowed, also if another window has just begun", async (context) => {
  const { kv } = await interrupted(context, async (store, outcome, number) => {
    await endingWindow(store, outcome, number);
    if (number === 1) await store.kv.rateLimit("r", HOUR);
    return outcome;
  });
  assert.deepEqual(await kv.rateLimit("r", MINUTE), {
    allowed: true,
    remaining: 10,
    resetMs: 3_600_000,
  });
});

test("At level 13, a call whose look at the window was lost does not count unseen", async (context) => {
  const lost = { kind: "unknown", reason: "timeout" } as const;
  const { kv, http } = await interrupted(context, async (_, outcome, number) =>
    number === 1 ? lost : outcome,
  );
  const { error } = await http("POST", "/v1/rate-limit", CALL);
  assert.deepEqual([error.code, await kv.counter("r").get()], ["OUTCOME_UNKNOWN", 2]);
});

test("At level 13, an answer that has lost its records still tells whether the call counted", async (context) => {
  const { kv } = await interrupted(context, async (_, outcome) => {
    if (outcome.kind !== "applied" || outcome.result.kind !== "transaction") return outcome;
    return { ...outcome, result: { ...outcome.result, results: "omitted" } };
  });
  for (const allowed of [true, false]) {
    const result = await kv.rateLimit("r", { ...MINUTE, limit: 3 });
    assert.deepEqual(result, { allowed, remaining: 0, resetMs: 1 });
  }
});

test("An Idempotency-Key counts a call once, and needs level 14", async (context) => {
  const { gateway, kv, http } = await storeAt(context, LEVEL_13);
  const send = () => http("POST", "/v1/rate-limit", CALL, { "Idempotency-Key": "k" });
  assert.deepEqual([(await send()).error.code, await kv.count()], ["UPGRADING", 0]);
  gateway.raiseLevel(LEVEL_14);
  const { submitted } = gateway;
  const first = await send();
  assert.equal(gateway.submitted, submitted + 1);
  assert.deepEqual(first, { allowed: true, remaining: 11, resetMs: 60_000 });
  assert.deepEqual(
    [await send(), (await http("POST", "/v1/requests/k/settle", "")).answer],
    [first, first],
  );
});

test("A wrong body is refused with the field's name", async (context) => {
  const { kv, http } = await storeAt(context, LEVEL_14);
  for (const [body, message] of [
    ["[]", /must be a JSON object/u],
    ["{", /is invalid/u],
    ['{"limit":1,"window":"1m"}', /key/u],
    ['{"key":"r","window":"1m"}', /limit must be a whole number/u],
    ['{"key":"r","limit":1}', /window must be a time/u],
    ['{"key":"r","limit":1,"window":"0s"}', /window must be a time/u],
    ['{"key":"r","limit":1,"windowMs":0}', /windowMs must be a whole number from 1/u],
    ['{"key":"r","limit":1,"window":"1m","windowMs":5}', /one of window and windowMs/u],
    ['{"key":"r","limit":1,"window":"1m","cost":-1}', /cost must be a whole number/u],
    ['{"key":"r","limit":1,"window":"1m","ttl":"1m"}', /ttl is not allowed/u],
  ] as const) {
    assert.match((await http("POST", "/v1/rate-limit", body)).error.message, message);
  }
  assert.equal(await kv.count(), 0);
});
