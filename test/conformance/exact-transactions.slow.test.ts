/** A transaction compares numbers as numbers, loses no part of a range, and keeps expiries. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_13 } from "../../server/kv/testing/levels.ts";
import { SERVED_LEVELS, storeAt } from "./served-level.ts";

/** In ascending order. The spellings in one row are equal, and the first one is JSON. */
const NUMBERS = [
  ["-1e30"],
  ["-9007199254740993"],
  ["-9007199254740992"],
  ["-10"],
  ["-0.5", "-.5"],
  ["0", "-0", "0.00"],
  ["1e-30"],
  ["5", "005", "+5"],
  ["10", "1e1", "10.0"],
  ["10.000000000000000000001"],
  ["9007199254740992"],
  ["9007199254740993"],
  ["1E+30"],
];

function comparing(key: string, op: string, value: string, then = ""): string {
  const compare = `{"key":"${key}","target":"value","op":"${op}","value":${value}}`;
  return `{"compare":[${compare}],"then":[${then}]}`;
}

test("A condition that orders against a number compares numbers exactly", async (context) => {
  const { kv, txn } = await storeAt(context, LEVEL_13);
  for (const [at, spellings] of NUMBERS.entries()) {
    for (const stored of spellings) {
      await kv.put("n", stored);
      for (const [other, [operand = ""]] of NUMBERS.entries()) {
        const truths = { "<": at < other, "<=": at <= other, ">": at > other, ">=": at >= other };
        for (const [op, holds] of Object.entries(truths)) {
          const { succeeded } = await txn(comparing("n", op, operand));
          assert.equal(succeeded, holds, `${stored} ${op} ${operand}`);
        }
      }
    }
  }
});

test("The client compares numbers and bigints as numbers, and strings as bytes", async (context) => {
  const { kv } = await storeAt(context, LEVEL_13);
  await kv.put("n", " 5\n", { type: "json" });
  await kv.put("text", "5");
  const commits = [
    kv.txn().if("n", "value", ">=", 10),
    kv.txn().if("n", "value", "<", 2n ** 70n),
    kv.txn().if("text", "value", ">=", 10),
    kv.txn().if("text", "value", ">=", "10"),
    kv.txn().if("text", "value", "=", 5),
    kv.txn().if("absent", "value", "<", 10),
    kv.txn().if("absent", "value", ">=", 0),
  ].map(async (one) => (await one.add("taken", 1).commit()).succeeded);
  assert.deepEqual(await Promise.all(commits), [false, true, false, true, true, false, false]);
  for (const operand of [Number.NaN, Number.POSITIVE_INFINITY])
    assert.throws(() => kv.txn().if("n", "value", "<", operand), { code: "INVALID_ARGUMENT" });
});

test("What has no order as a number refuses the transaction", async (context) => {
  const { kv, txn, redis } = await storeAt(context, LEVEL_13);
  const write = '{"op":"put","key":"written","value":"v"}';
  for (const stored of ["", "five", "5 ", "0x5", "Infinity", '"5"', "5".repeat(100_000)]) {
    await kv.put("n", stored);
    assert.equal((await txn(comparing("n", "<", "9", write))).error?.code, "NOT_A_NUMBER", stored);
  }
  await redis.command("SADD", "set", "5");
  assert.equal((await txn(comparing("set", "<", "9", write))).error?.code, "NOT_A_NUMBER");
  for (const operand of ["true", "null", "[1]", "{}", "1e1000"])
    assert.equal((await txn(comparing("n", "<", operand, write))).error?.code, "BAD_REQUEST");
  assert.equal(await kv.get("written"), undefined);
});

test("A whole number may have a decimal point or an exponent", async (context) => {
  const { kv, txn } = await storeAt(context, LEVEL_13);
  for (const number of ["9000.0", "9e3", "9.000E+3", "90000e-1"]) {
    const then = `{"op":"put","key":"k","value":"v","ttlMs":${number}},{"op":"add","key":"n","by":-${number}}`;
    const compare = `{"key":"k","target":"version","op":"<","value":${number}}`;
    assert.equal((await txn(`{"compare":[${compare}],"then":[${then}]}`)).succeeded, true, number);
    assert.equal((await kv.get("k"))?.ttlMs, 9_000);
  }
  assert.equal((await kv.get("n"))?.value, "-36000");
  for (const number of ["9000.5", "9000.0000000000000001", '"9000"', "1e30"]) {
    for (const step of [`"put","value":"v","ttlMs":${number}`, `"add","by":${number}`])
      assert.equal((await txn(`{"then":[{"key":"n","op":${step}}]}`)).error?.code, "BAD_REQUEST");
  }
});

const LARGE = "x".repeat(2 ** 20);
const INBOX = { prefix: "in/" };

test("A transaction that writes is refused exactly if a range would be cut", async (context) => {
  const { kv, gateway } = await storeAt(context, LEVEL_13);
  for (const key of ["in/1", "in/2", "in/3", "in/4", "large"]) await kv.put(key, LARGE);
  for (const part of ["a", "b"])
    await kv.batch(Array.from({ length: 1_000 }, (_, at) => [`many/${part}${at}`, ""] as const));
  const before = gateway.reader.revision;
  for (const cut of [
    kv.txn().get("large").range(INBOX).deleteRange(INBOX),
    kv.txn().append("large", "x").range(INBOX),
    kv.txn().range({ prefix: "large" }, 1).range(INBOX).delete("large"),
    kv.txn().put("in/5", "v").range(INBOX),
    kv.txn().add("in/5", 1).range(INBOX),
    kv.txn().put("many/c", "v").range({ prefix: "many/" }),
    kv.txn().ifAbsent("large").else().range({ start: "in/", end: "m" }).delete("large"),
  ])
    await assert.rejects(cut.commit(), { code: "TOO_MANY_KEYS", message: /limit/u });
  assert.equal(gateway.reader.revision, before);

  const grown = await kv.txn().range(INBOX).put("in/5", LARGE).commit();
  assert.deepEqual([grown.results[0].length, grown.results[0].more], [4, false]);
  const limited = await kv.txn().range(INBOX, 9).put("other", "v").commit();
  assert.deepEqual([limited.results[0].length, limited.results[0].more], [4, true]);
  const shrunk = await kv.txn().put("in/1", "v").range(INBOX).commit();
  assert.equal(shrunk.results[1].length, 5);
  await kv.put("in/1", LARGE);
  const fewer = await kv.txn().deleteRange({ prefix: "in/2" }).range(INBOX).commit();
  assert.equal(fewer.results[1].length, 4);
});

test("The client hides no cut of a range that the node has allowed", async (context) => {
  const { kv } = await storeAt(context, LEVEL_13);
  for (const at of [1, 2, 3, 4, 5]) await kv.put(`in/${at}`, LARGE);
  const done = await kv.txn().range(INBOX).commit();
  assert.throws(() => done.results, /results are missing/u);
});

for (const level of SERVED_LEVELS) {
  test(`putItem keeps an expiry with one request at level ${level}`, async (context) => {
    const { kv, sent, gateway } = await storeAt(context, level);
    const items = kv.collection("items");
    const lease = await kv.lease({ ttl: "1h" });
    const other = await kv.lease({ ttl: "1h" });
    const endOf = (key: string) => {
      const record = gateway.reader.get(key);
      return [record?.lease, record?.expiresAt];
    };
    for (const given of [{}, { ttl: "1m" }, { lease: other }] as const) {
      for (const first of [{}, { ttl: "1d" }, { lease }, undefined] as const) {
        await kv.delete("items/a");
        await kv.putJson(first === undefined ? "model" : "items/a", 1, first ?? given);
        const expected = endOf(first === undefined ? "model" : "items/a");
        sent.length = 0;
        await kv
          .txn()
          .putItem(items, "a", 2, { keepExpiry: true, ...given })
          .commit();
        assert.deepEqual([endOf("items/a"), sent], [expected, ["POST /v1/txn"]]);
      }
    }
  });
}

test("A put that keeps an expiry ignores the lease that a new key would get", async (context) => {
  const { kv, txn } = await storeAt(context, LEVEL_13);
  const put = '{"then":[{"op":"put","key":"k","value":"v","keepExpiry":true,"lease":999}]}';
  assert.equal((await txn(put)).error?.code, "NO_SUCH_LEASE");
  await kv.put("k", "old");
  assert.equal((await txn(put)).succeeded, true);
});
