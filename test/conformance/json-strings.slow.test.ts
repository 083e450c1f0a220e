/** A condition on a text sees a stored JSON string as `get` shows it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_13, LEVEL_14 } from "../../server/kv/testing/levels.ts";
import { storeAt } from "./served-level.ts";

const TEXTS = ["", "a", "ab", "cancelled", 'a"b', "a\n", "é", "😀", `${"é\n".repeat(200)}z`];

/** As Python writes it. */
function inAscii(text: string): string {
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return ` "${text.split("").map(escaped).join("")}"\n`;
}

test("Each operator compares a text with the content of a JSON string", async (context) => {
  const { kv } = await storeAt(context, LEVEL_14);
  for (const stored of TEXTS) {
    await kv.put("text", stored);
    await kv.putJson("json", stored);
    await kv.put("ascii", inAscii(stored), { type: "json" });
    for (const operand of TEXTS) {
      for (const operator of ["=", "!=", "<", ">="] as const) {
        const answers = [];
        for (const key of ["text", "json", "ascii"]) {
          const guarded = () => kv.txn().if(key, "value", operator, operand);
          answers.push((await guarded().get("out").commit()).succeeded);
          answers.push((await guarded().put("out", "1").commit()).succeeded);
        }
        assert.equal(new Set(answers).size, 1, `${stored} ${operator} ${operand}: ${answers}`);
      }
    }
  }
});

test("An operand with quotes, and an entry of level 13, compare the stored bytes", async (t) => {
  for (const level of [LEVEL_13, LEVEL_14]) {
    const { kv } = await storeAt(t, level);
    await kv.putJson("k", "a");
    const equals = async (operand: string): Promise<boolean> =>
      (await kv.txn().if("k", "value", "=", operand).put("out", "1").commit()).succeeded;
    assert.deepEqual([await equals('"a"'), await equals("a")], [true, level === LEVEL_14]);
  }
});

test("A transaction that only reads follows the level, too", async (context) => {
  for (const level of [LEVEL_13, LEVEL_14]) {
    const { kv } = await storeAt(context, level);
    await kv.putJson("k", "a");
    const { succeeded } = await kv.txn().if("k", "value", "=", "a").get("k").commit();
    assert.equal(succeeded, level === LEVEL_14);
  }
});

test("A JSON string with quotes in its content equals that content and its bytes", async (t) => {
  const { kv } = await storeAt(t, LEVEL_14);
  const holds = async (operator: "=" | "!=" | ">", operand: string): Promise<boolean> =>
    (await kv.txn().if("k", "value", operator, operand).put("out", "1").commit()).succeeded;
  for (const text of ['"b3a64df5"', '""', '"Ann" or "Bob"', 'W/"1"']) {
    await kv.putJson("k", text);
    for (const same of [text, JSON.stringify(text)])
      assert.deepEqual([await holds("=", same), await holds("!=", same)], [true, false], same);
    assert.equal(await holds("=", '"other"'), false);
  }
  await kv.putJson("k", '"b"');
  assert.deepEqual([await holds(">", '"a"'), await holds(">", '"c"')], [true, false]);
});

test("An ordering of two numerals is refused where bytes and numbers disagree", async (t) => {
  const cases = [
    ["9", ">=", "100", true, "NOT_A_NUMBER"],
    ["100", ">", "9.5", false, "NOT_A_NUMBER"],
    ["-5", "<", "-3", false, "NOT_A_NUMBER"],
    ["10", ">=", "10.0", false, "NOT_A_NUMBER"],
    ["9", ">=", "100\n", true, "NOT_A_NUMBER"],
    ["9", ">=", " +100", true, "NOT_A_NUMBER"],
    ["5.5e-17", ">=", "100", true, "NOT_A_NUMBER"],
    ["0.25", ">=", ".50", true, "NOT_A_NUMBER"],
    ["20270110", "<", "20270111", true, true],
    ["009", ">=", "100", false, false],
    ["10", "=", "10.0", false, false],
    ["9a", ">=", "100", true, true],
    ["1e3", "<", "200", true, true],
  ] as const;
  for (const level of [LEVEL_13, LEVEL_14]) {
    const { kv } = await storeAt(t, level);
    for (const [stored, operator, operand, before, now] of cases) {
      await kv.put("k", stored);
      const guarded = () => kv.txn().if("k", "value", operator, operand);
      for (const txn of [guarded().get("k"), guarded().put("out", "1")]) {
        const answer = await txn.commit().then(
          ({ succeeded }) => succeeded,
          ({ code }) => code,
        );
        assert.equal(answer, level === LEVEL_14 ? now : before, `${stored} ${operator} ${operand}`);
      }
    }
  }
});

test("A condition does not order a JSON object or list against the text of a field", async (t) => {
  const cases = [
    ['{"balance":0}', ">=", "100", "NOT_A_NUMBER"],
    [' \n{"due":"2020-01-01"}', ">", "2027-01-01", "NOT_A_NUMBER"],
    ["[1]", ">", "5", "NOT_A_NUMBER"],
    ["[2]", ">", "[1]", true],
    ["{}", ">", "", true],
    ["{}", "!=", "pending", true],
  ] as const;
  for (const level of [LEVEL_13, LEVEL_14]) {
    const { kv } = await storeAt(t, level);
    for (const [stored, operator, operand, now] of cases) {
      await kv.put("k", stored, { type: "json" });
      const txn = kv.txn().if("k", "value", operator, operand).put("out", "1");
      const answer = await txn.commit().then(
        ({ succeeded }) => succeeded,
        ({ code }) => code,
      );
      // Level 13 compares the bytes, of which the first may be a space.
      const expected = level === LEVEL_14 ? now : !stored.startsWith(" ");
      assert.equal(answer, expected, `${stored} ${operator} ${operand}`);
    }
  }
});

test("ifUnchanged refuses a revision that does not exist yet, such as a time", async (t) => {
  const { kv } = await storeAt(t, LEVEL_14);
  const { revision } = await kv.put("seats/7", "bob");
  const booking = (since: number) =>
    kv.txn().ifUnchanged({ prefix: "seats/" }, since).put("seats/7", "ann").commit();
  await assert.rejects(booking(revision + 1), { code: "UNKNOWN_REVISION" });
  assert.equal((await booking(revision)).succeeded, true);
});

test("A number equals each way to write it, and differs from all other values", async (t) => {
  const cases = [
    ["0.0", "json", 0, false, true],
    [" 10\n", "json", 10, false, true],
    ["1.50", "text", 1.5, false, true],
    ["0\n", "text", 0, false, true],
    ['"0.00"', "json", 0, false, true],
    ["1e3", "json", 1_000, false, true],
    ["0.1", "json", 0, false, false],
    ["five", "text", 5, false, false],
    ['"5"', "json", 5, false, true],
    [undefined, "text", 0, false, false],
  ] as const;
  for (const level of [LEVEL_13, LEVEL_14]) {
    const { kv } = await storeAt(t, level);
    for (const [stored, type, operand, before, now] of cases) {
      await (stored === undefined ? kv.delete("k") : kv.put("k", stored, { type }));
      const isEqual = level === LEVEL_14 ? now : before;
      for (const operator of ["=", "!="] as const) {
        const guarded = () => kv.txn().if("k", "value", operator, operand);
        for (const txn of [guarded().get("k"), guarded().put("out", "1")]) {
          const { succeeded } = await txn.commit();
          assert.equal(succeeded, isEqual === (operator === "="), `${stored} ${operator}`);
        }
      }
    }
  }
});

test("White space between the tokens of JSON makes no value different", async (t) => {
  const cases = [
    ['{"a": 1, "b": [true, "x y"]}', '{"a":1,"b":[true,"x y"]}', true],
    ['{"a":"\\" b"}', '{\n  "a": "\\" b"\n}', true],
    ["true\n", "true", true],
    ['{"a": "x y"}', '{"a":"xy"}', false],
    ['{"a": "\\" b"}', '{"a":"\\"b"}', false],
    ['{"a": 1}', '{"a":12}', false],
    ["[12]", '"[1 2]"', false],
  ] as const;
  for (const level of [LEVEL_13, LEVEL_14]) {
    const { kv, txn } = await storeAt(t, level);
    for (const [stored, operand, isSame] of cases) {
      await kv.put("k", stored, { type: "json" });
      for (const op of ["=", "!="]) {
        const compare = `{"key":"k","target":"value","op":"${op}","value":${operand}}`;
        const { succeeded } = await txn(`{"compare":[${compare}]}`);
        const isEqual = isSame && level === LEVEL_14;
        assert.equal(succeeded, isEqual === (op === "="), `${stored} ${op} ${operand}`);
      }
    }
  }
});

test("A transaction does not append to JSON, which would become text", async (t) => {
  const { kv, redis } = await storeAt(t, LEVEL_14);
  await kv.putJson("list", [1]);
  await assert.rejects(kv.txn().put("out", "1").append("list", "2").commit(), {
    code: "WRONG_TYPE",
  });
  assert.deepEqual([(await kv.get("list"))?.value, await kv.get("out")], [[1], undefined]);
  await redis.command("APPEND", "list", "2");
  assert.equal((await kv.txn().append("list", "3").commit()).results[0]?.value, "[1]23");
  const older = await storeAt(t, LEVEL_13);
  await older.kv.putJson("list", [1]);
  assert.equal((await older.kv.txn().append("list", "2").commit()).results[0]?.value, "[1]2");
});
