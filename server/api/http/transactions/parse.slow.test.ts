import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { JsonCheck, type Operation, textOf } from "../../../kv/index.ts";
import { RequestRefusal } from "../response/refusal.ts";
import { parseTransaction } from "./parse.ts";

const VALUE_BYTES_MAX = 100_000;
const SEED = 20_261_217;

/**
 * Parses a transaction like the route, which first checks that the body is JSON. Returns undefined
 * if it is not.
 */
function parse(body: Buffer) {
  const check = new JsonCheck(body);
  if (check.advance(body.length) !== "valid") return undefined;
  const slices = parseTransaction(body, VALUE_BYTES_MAX);
  for (let count = 1; ; count += 1) {
    const slice = slices.next();
    if (slice.done === true) return { parsed: slice.value, slices: count };
  }
}

const TEXTS = [
  "",
  "a",
  "é€😀",
  'say "hi"',
  "back\\slash\\",
  "\n\t\u0000",
  "\u2028",
  "x".repeat(40),
];
const VALUES = [...TEXTS, 0, -1.5e300, true, null, [], {}, [1, [2, { a: "]" }]], { '"}': "{[" }];
const SPACES = ["", " ", "\n  ", "\t\r\n"];

function pick<Item>(random: SeededRandom, items: readonly Item[]): Item {
  const item = items[random.below(items.length)];
  assert(item !== undefined);
  return item;
}

/** Returns one of the many representations of the same JSON. */
function spelled(random: SeededRandom, value: unknown): string {
  const space = () => pick(random, SPACES);
  if (typeof value === "string" && random.below(4) === 0) {
    const units = Array.from({ length: value.length }, (_, at) => value.charCodeAt(at));
    return `"${units.map((unit) => `\\u${unit.toString(16).padStart(4, "0")}`).join("")}"`;
  }
  if (Array.isArray(value)) {
    const items = value.map((each) => spelled(random, each)).join(`${space()},`);
    return `[${space()}${items}${space()}]`;
  }
  return JSON.stringify(value);
}

function shown(operation: Operation): unknown {
  assert(operation.kind === "put");
  const { key, value, type } = operation;
  const [keyText, valueText] = [key, value].map((range) =>
    Buffer.from(textOf(range), "latin1").toString(),
  );
  return [keyText, type === "json" ? JSON.parse(valueText ?? "") : valueText, type];
}

test("however a transaction is spelled, it means what JSON.parse finds in it", () => {
  const random = new SeededRandom(SEED);
  for (let round = 0; round < 500; round += 1) {
    const puts = Array.from({ length: 1 + random.below(20) }, (_, at) => ({
      key: `${at}${pick(random, TEXTS)}`,
      value: pick(random, VALUES),
    }));
    const members = puts.map(({ key, value }) => {
      const fields = ['"op":"put"', `"key":${spelled(random, key)}`];
      fields.splice(random.below(3), 0, `"value" :${spelled(random, value)}`);
      return `{${fields.join(`,${pick(random, SPACES)}`)}}`;
    });
    const body = Buffer.from(`${pick(random, SPACES)}{"then":[${members.join()}]}`);
    const result = parse(body)?.parsed;
    assert(result !== undefined && !(result instanceof RequestRefusal), `${round}: ${body}`);
    const expected = puts.map(({ key, value }) => [
      key,
      value,
      typeof value === "string" ? "text" : "json",
    ]);
    assert.deepEqual(result.whenMet.map(shown), expected, `seed ${SEED}, round ${round}`);
  }
});

test("whatever JSON arrives is a transaction or a refusal", () => {
  const random = new SeededRandom(SEED);
  const original =
    '{"compare":[{"key":"a","target":"version","op":"<","value":3},{"prefix":"b","target":"changed",' +
    '"value":7}],"then":[{"op":"put","key":"a","value":{"n":[1,"x"]},"ttlMs":5},{"op":"add","key":"n",' +
    '"by":-7},{"op":"delete","start":"c","end":"d"}],"else":[{"op":"range","prefix":"é","limit":2}]}';
  const tokens = [...'{}[]:,"0', "null", '"key"', '"then"', '"value":1', "1e9", '"\\u', "\\"];
  const seen = new Map<string, number>();
  for (let round = 0; round < 20_000; round += 1) {
    let text = original;
    for (let count = 1 + random.below(2); count > 0; count -= 1) {
      const at = random.below(text.length);
      text = text.slice(0, at) + pick(random, tokens) + text.slice(at + random.below(8));
    }
    const parsed = parse(Buffer.from(text))?.parsed;
    const kind = parsed === undefined ? "none" : parsed instanceof RequestRefusal ? "no" : "yes";
    seen.set(kind, (seen.get(kind) ?? 0) + 1);
  }
  for (const kind of ["none", "no", "yes"]) assert((seen.get(kind) ?? 0) > 100, kind);
});

test("a long transaction is parsed in slices", () => {
  const then = Array.from({ length: 1_000 }, (_, at) => ({
    op: "put",
    key: String(at),
    value: "v".repeat(1_000),
  }));
  const result = parse(Buffer.from(JSON.stringify({ then })));
  assert((result?.slices ?? 0) > 20);
});

test("a key of a transaction ends after a time with a unit, or in milliseconds", () => {
  const put = (ending: string) => {
    const body = `{"then":[{"op":"put","key":"a","value":"1",${ending}}]}`;
    const parsed = parse(Buffer.from(body))?.parsed;
    if (parsed === undefined || parsed instanceof RequestRefusal) return parsed?.message;
    const [operation] = parsed.whenMet;
    return operation?.kind === "put" ? operation.expiry : undefined;
  };
  assert.deepEqual(put('"ttl":"30s"'), { kind: "ttl", ttlMs: 30_000 });
  assert.deepEqual(put('"ttlMs":30'), { kind: "ttl", ttlMs: 30 });
  for (const wrong of ['"ttl":30', '"ttl":"30"', '"ttl":"0s"', '"ttl":"900000d"']) {
    assert.match(String(put(wrong)), /Its ttl must be a time such as 30s, 5m or 1h, up to 36500d/u);
  }
  assert.match(String(put('"ttl":"1s","ttlMs":1')), /one of ttl and ttlMs/u);
});
