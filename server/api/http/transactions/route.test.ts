import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { LIMITS } from "../../../../clients/contract.ts";
import { FEATURE_LEVEL_MAX } from "../../../kv/index.ts";
import { HISTORY_LEVEL } from "../../../kv/testing/levels.ts";
import { FakeGateway } from "../testing/fake-gateway.ts";
import { errorCode, type Fixture, request, startFixture } from "../testing/http-fixture.ts";

let fixture: Fixture;
before(async () => {
  fixture = await startFixture({ valueBytesMax: LIMITS.shortValueBytesMax });
});
after(() => fixture.close());

async function post(body: unknown, query = "", headers: readonly string[] = []) {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  const bytes = Buffer.from(text).toString("latin1");
  return request(fixture.port, `POST /v1/txn${query}`, headers, bytes);
}

/** Returns the parsed answer of a successful transaction. */
async function run(body: unknown) {
  const answer = await post(body);
  assert.equal(answer.status, 200, answer.body);
  return JSON.parse(Buffer.from(answer.body, "latin1").toString());
}

const put = (key: string, value: unknown) => ({ op: "put", key, value });
const get = (key: string) => ({ op: "get", key });

test("operations are done in order, as one revision, and answered in order", async () => {
  const before = fixture.gateway.reader.revision;
  const then = [
    put("order/a", "1"),
    get("order/a"),
    { op: "add", key: "order/n", by: 5 },
    { op: "append", key: "order/log", value: "ü" },
    { op: "range", prefix: "order/" },
    get("order/none"),
  ];
  const { succeeded, revision, results } = await run({ then });
  assert.deepEqual([succeeded, revision], [true, before + 1]);
  const [written, read, sum, grown, range, none] = results;
  assert.deepEqual(written, { revision, createRevision: revision, version: 1 });
  const record = { type: "text", ...written };
  assert.deepEqual(read, { key: "order/a", value: "1", ...record });
  assert.deepEqual(sum, { key: "order/n", value: "5", ...record });
  assert.deepEqual(grown, { key: "order/log", value: "ü", ...record });
  assert.deepEqual(range, { items: [read, grown, sum] });
  assert.equal(none, null);
  const around = [put("order", ""), put("order0", ""), { op: "delete", key: "x" }];
  const gone = await run({ then: [{ op: "delete", prefix: "order/" }, ...around] });
  assert.deepEqual([gone.results[0], gone.results[3]], [{ deleted: 3 }, { deleted: 0 }]);
});

test("values are what they would be in a PUT, byte for byte", async () => {
  const json = '{"big": 12345678901234567890, "twice": 1, "twice": 2}';
  const body = `{"then": [
    {"op":"put", "key":"kinds/json", "value": ${json} },
    {"op":"put", "key":"kinds/escaped", "value": "a\\"\\u00fc\\n"},
    {"op":"put", "key":"kinds/string", "value": "s", "type": "json"},
    {"op":"put", "key":"kinds/binary", "value": "AP8=", "type": "binary"},
    {"op":"put", "key":"a/9r", "keyEncoding":"base64", "value": false}
  ]}`;
  await run(body);
  const { reader } = fixture.gateway;
  const stored = (key: string) => [reader.get(key)?.type, reader.get(key)?.value];
  assert.deepEqual(stored("kinds/json"), ["json", json]);
  assert.deepEqual(stored("kinds/escaped"), ["text", Buffer.from('a"ü\n').toString("latin1")]);
  assert.deepEqual(stored("kinds/string"), ["json", '"s"']);
  assert.deepEqual(stored("kinds/binary"), ["binary", "\x00\xff"]);
  assert.deepEqual(stored("k\xffk"), ["json", "false"]);
});

test("conditions of every kind decide which branch is done", async () => {
  const { revision } = await run({ then: [put("if/a", "5"), put("if/json", [1])] });
  const holding = [
    { key: "if/a", target: "revision", op: "=", value: revision },
    { key: "if/a", target: "createRevision", op: "<", value: revision + 1 },
    { key: "if/none", target: "createRevision", op: "=", value: 0 },
    { key: "if/a", target: "version", op: "!=", value: 2 },
    { key: "if/a", target: "value", op: ">", value: "4" },
    { key: "if/json", target: "value", value: [1] },
    { key: "if/a", target: "exists", value: true },
    { key: "if/a", target: "exists", op: "!=", value: false },
    { key: "if/none", target: "exists", value: false },
    { prefix: "if/", target: "changed", op: "<=", value: revision },
  ];
  const branches = { then: [get("if/a")], else: [] };
  for (const compare of holding) {
    const { succeeded, results } = await run({ compare: [compare], ...branches });
    assert.deepEqual([succeeded, results.length], [true, 1], JSON.stringify(compare));
  }
  await run({ then: [put("if/b", "")] });
  const failing = [
    { key: "if/a", target: "revision", op: ">", value: revision },
    { key: "if/a", target: "value", value: "50" },
    { key: "if/none", target: "exists", value: true },
    { start: "if/a", end: "if/c", target: "changed", op: "<=", value: revision },
  ];
  for (const compare of failing) {
    const { succeeded, results } = await run({ compare: [holding[0], compare], ...branches });
    assert.deepEqual([succeeded, results.length], [false, 0], JSON.stringify(compare));
  }
});

test("a condition on changes that the store has forgotten is refused", async (context) => {
  const { port, close, gateway } = await startFixture({}, FakeGateway.at(HISTORY_LEVEL - 1));
  context.after(close);
  for (const key of ["a", "b"]) await request(port, `PUT /v1/kv/${key}`, [], "1");
  // The history begins here.
  gateway.raiseLevel(FEATURE_LEVEL_MAX);
  const compare = [{ start: "a", end: "c", target: "changed", value: 1 }];
  const answer = await request(
    port,
    "POST /v1/txn",
    [],
    JSON.stringify({ compare, then: [get("a")] }),
  );
  assert.deepEqual([answer.status, errorCode(answer)], [410, "COMPACTED"]);
});

test("what only reads takes no place in the log", async () => {
  await run({ then: [put("read/a", "1")] });
  const { submitted } = fixture.gateway;
  const reading = {
    compare: [{ key: "read/a", target: "exists", value: true }],
    then: [get("read/a")],
  };
  await run(reading);
  assert.equal(fixture.gateway.lastRead?.consistency, "linearizable");
  const answer = await post(reading, "?consistency=stale");
  assert.equal(answer.headers.get("x-raft-kv-consistency"), "stale");
  assert.equal(JSON.parse(answer.body).results[0].value, "1");
  assert.equal(fixture.gateway.submitted, submitted);
  const writing = await post({ then: [put("read/a", "2")] }, "?consistency=stale");
  assert.deepEqual([writing.status, errorCode(writing)], [400, "BAD_REQUEST"]);
});

test("what has no meaning is refused by name, and nothing is done", async () => {
  const cases: readonly (readonly [unknown, RegExp])[] = [
    ["[]", /A transaction must be a JSON object/],
    [{ thn: [] }, /Unknown field, thn\./],
    [{ then: {} }, /then must be a list/],
    ['{"then":[],"then":[]}', /then is given twice/],
    [{ then: [put("a", "1"), 1] }, /then\[1\]: It must be a JSON object/],
    [{ then: [{ ...put("a", "1"), tll: 5 }] }, /then\[0\]: It has an unknown field, tll/],
    [{ then: [{ ...put("a", "1"), by: 5 }] }, /The field by is not allowed in it/],
    [{ then: [{ op: "put", key: "a" }] }, /It needs a value/],
    [{ then: [{ op: "putt", key: "a" }] }, /Its op must be one of put, get/],
    [{ then: [{ op: "add", key: "a", by: 1.5 }] }, /64-bit integer/],
    [{ then: [{ op: "append", key: "a", value: 1 }] }, /Only text and binary/],
    [{ then: [{ op: "delete" }] }, /It needs a key, a prefix/],
    [{ then: [{ op: "delete", prefix: "" }] }, /An empty prefix is every key/],
    [{ then: [{ ...put("a", "?"), type: "binary" }] }, /base64/],
    [{ then: [{ ...put("a", 1), type: "text" }] }, /must be a string/],
    ['{"then":[{"op":"put","key":"a","value":"\\ud800"}]}', /surrogate/],
    [{ compare: [{ key: "a", target: "revision", op: "~", value: 1 }] }, /Its op must be one of =/],
    [{ compare: [{ key: "a", target: "exists", value: 1 }] }, /true or false/],
    [{ then: [put("a", "1"), put("a", "2")] }, /can write each key only once/],
    [
      { then: [put("a", "1"), { op: "delete", start: "", end: "b" }] },
      /can write each key only once/,
    ],
    [
      {
        else: [
          { op: "delete", prefix: "a" },
          { op: "delete", prefix: "ab" },
        ],
      },
      /each key only once/,
    ],
    [{ then: [put("a\0", "1"), { op: "delete", start: "a", end: "b" }] }, /each key only once/],
    [{ then: Array(LIMITS.transactionStepsMax + 1).fill(get("a")) }, /at most 1000 elements/],
  ];
  const { submitted } = fixture.gateway;
  for (const [body, message] of cases) {
    const answer = await post(body);
    assert.deepEqual([answer.status, errorCode(answer)], [400, "BAD_REQUEST"], answer.body);
    assert.match(JSON.parse(answer.body).error.message, message);
  }
  for (const [body, code] of [
    ["{", "BAD_JSON"],
    ["", "BAD_JSON"],
    [{ then: [get("")] }, "BAD_KEY"],
    [{ then: [get("k".repeat(LIMITS.keyBytesMax + 1))] }, "BAD_KEY"],
    [{ then: [{ op: "get", key: 1 }] }, "BAD_KEY"],
  ] as const) {
    assert.equal(errorCode(await post(body)), code);
  }
  assert.equal(fixture.gateway.submitted, submitted);
});

test("what cannot be done says why, and changes nothing", async () => {
  await run({ then: [put("no/text", "many"), put("no/most", String(2n ** 63n - 1n))] });
  const { revision } = fixture.gateway.reader;
  const cases = [
    [{ op: "add", key: "no/text", by: 1 }, 409, "NOT_A_NUMBER"],
    [{ op: "add", key: "no/most", by: 1 }, 409, "NUMBER_OVERFLOW"],
    [{ ...put("no/lease", "1"), lease: 7 }, 409, "NO_SUCH_LEASE"],
    [{ ...put("no/large", "v".repeat(LIMITS.shortValueBytesMax + 1)) }, 413, "BODY_TOO_LARGE"],
  ] as const;
  for (const [operation, status, code] of cases) {
    const answer = await post({ then: [put("no/a", "1"), operation] });
    assert.deepEqual([answer.status, errorCode(answer)], [status, code]);
  }
  assert.equal(fixture.gateway.reader.revision, revision);
});

test("large values come back whole, and a body may be longer than a value", async () => {
  const values = ["x", 'y"'].map((unit) => unit.repeat(600_000 / unit.length));
  const then = values.map((value, at) => put(`large/${at}`, value));
  await run({ then });
  const reading = { then: [{ op: "range", prefix: "large/" }, get("large/1")] };
  const url = `http://127.0.0.1:${fixture.port}/v1/txn`;
  const answer = await fetch(url, { method: "POST", body: JSON.stringify(reading) });
  const [range, one] = Object(await answer.json()).results;
  assert.deepEqual(
    range.items.map(({ value }: { value: string }) => value),
    values,
  );
  assert.equal(one.value, values[1]);
  const tooLong = await post(" ".repeat(LIMITS.transactionBytesMax + 1));
  assert.deepEqual([tooLong.status, errorCode(tooLong)], [413, "BODY_TOO_LARGE"]);
});
