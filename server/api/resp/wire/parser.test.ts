import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { SeededRandom } from "../../../../raft/index.ts";
import { encode } from "../testing/talker.ts";
import { CommandParser, type Parsed } from "./parser.ts";

const LIMITS = { argumentsMax: 100, bulkBytesMax: 70_000, commandBytesMax: 100_000 };

function parse(...chunks: readonly (string | Buffer)[]): Parsed[] {
  const parser = new CommandParser(() => LIMITS);
  const found: Parsed[] = [];
  for (const chunk of chunks) {
    parser.push(typeof chunk === "string" ? Buffer.from(chunk, "latin1") : chunk);
    for (let parsed = parser.next(); parsed.kind !== "more"; parsed = parser.next()) {
      found.push(parsed);
      if (parsed.kind !== "command" && parsed.kind !== "dropped") return found;
    }
  }
  return found;
}

function wordsOf(parsed: readonly Parsed[]): readonly unknown[] {
  return parsed.map((one) => (one.kind === "command" ? one.words : one.kind));
}

test("commands are the same wherever the bytes are cut, also after a command that is too large", () => {
  const random = new SeededRandom(11);
  const commands = Array.from({ length: 40 }, () =>
    Array.from({ length: 1 + random.below(5) }, () =>
      String.fromCharCode(random.below(256)).repeat(
        random.below(10) === 0 ? 60_000 : random.below(9),
      ),
    ),
  );
  commands.splice(20, 0, Array(101).fill("a"), Array(3).fill("x".repeat(60_000)));
  const isKept = (words: readonly string[]): boolean =>
    words.length <= LIMITS.argumentsMax && words.join("").length <= LIMITS.commandBytesMax;
  const expected = commands.map((words) => (isKept(words) ? words : "dropped"));
  const bytes = Buffer.from(commands.map(encode).join(""), "latin1");
  for (let round = 0; round < 20; round += 1) {
    const chunks: Buffer[] = [];
    for (let at = 0; at < bytes.length; ) {
      const length = 1 + random.below(random.below(2) === 0 ? 5 : 50_000);
      chunks.push(bytes.subarray(at, at + length));
      at += length;
    }
    assert.deepEqual(wordsOf(parse(...chunks)), expected);
  }
});

test("the arguments that have come are not kept as input, and can be dropped", () => {
  const parser = new CommandParser(() => LIMITS);
  const bytes = Buffer.from(encode(Array(50).fill("x".repeat(1_000))) + encode(["PING"]));
  parser.push(bytes.subarray(0, 40_000));
  assert.equal(parser.next().kind, "more");
  assert.ok(parser.pendingBytes < 1_010 && parser.unfinishedBytes > 39_000);
  parser.drop();
  assert.equal(parser.unfinishedBytes, 0);
  parser.push(bytes.subarray(40_000));
  assert.deepEqual(parser.next(), { kind: "dropped", count: 50, bytes: 50_000, oversizedBytes: 0 });
  assert.deepEqual(parser.next(), { kind: "command", words: ["PING"], bytes: 4 });
});

const MIB = 1024 * 1024;
const LONG_LIMITS = { ...LIMITS, bulkBytesMax: 8 * MIB, commandBytesMax: 16 * MIB };
const LONG = Buffer.alloc(3 * MIB + 5, "\xff\r\nabcd", "latin1").toString("latin1");
const WITH_LONG = Buffer.from(encode(["MSET", "a", LONG, "b", LONG]) + encode(["PING"]), "latin1");
const END_OF_LONG = WITH_LONG.indexOf("\r\n$1\r\nb");

test("Long arguments are the same wherever their ends are cut", () => {
  for (const cut of [30, END_OF_LONG - 1, END_OF_LONG, END_OF_LONG + 1, END_OF_LONG + 2]) {
    const parser = new CommandParser(() => LONG_LIMITS);
    for (const [from, to] of [
      [0, 29],
      [29, cut],
      [cut, cut + 2 * MIB],
    ]) {
      parser.push(WITH_LONG.subarray(from, to));
      assert.equal(parser.next().kind, "more");
    }
    parser.push(WITH_LONG.subarray(cut + 2 * MIB));
    const expected = [["MSET", "a", LONG, "b", LONG], ["PING"]];
    assert.ok(isDeepStrictEqual(wordsOf([parser.next(), parser.next()]), expected), `at ${cut}`);
  }
});

test("A long argument counts as far as it has arrived, and can be dropped midway", () => {
  for (const cut of [100, 2 * MIB, END_OF_LONG + 1]) {
    const parser = new CommandParser(() => LONG_LIMITS);
    parser.push(WITH_LONG.subarray(0, cut));
    assert.equal(parser.next().kind, "more");
    assert.ok(Math.abs(parser.unfinishedBytes - cut) < 300, `${parser.unfinishedBytes} of ${cut}`);
    assert.ok(parser.pendingBytes <= 2, `${parser.pendingBytes} bytes wait to be joined`);
    parser.drop();
    parser.push(WITH_LONG.subarray(cut));
    const bytes = 6 + 2 * LONG.length;
    assert.deepEqual(parser.next(), { kind: "dropped", count: 5, bytes, oversizedBytes: 0 });
    assert.deepEqual(wordsOf([parser.next()]), [["PING"]]);
  }
});

test("lines typed by hand are commands, too", () => {
  assert.deepEqual(wordsOf(parse("PING\r\n", "set a \"x \\x41\\n\" 'it\\'s'\n", "\r\n")), [
    ["PING"],
    ["set", "a", "x A\n", "it's"],
    [],
  ]);
});

test("a protocol error is named, and no later input is read", () => {
  const cases = [
    ["*1\r\n+OK\r\n", "expected '$', got '+'"],
    ["*x\r\n", "invalid multibulk length"],
    ["*2147483648\r\n", "invalid multibulk length"],
    ["*1\r\n$536870913\r\n", "invalid bulk length"],
    ["*1\r\n$-1\r\n", "invalid bulk length"],
    ["*01\r\n", "invalid multibulk length"],
    ["*1\r\n$03\r\nGET\r\n", "invalid bulk length"],
    [`*${"1".repeat(40)}`, "invalid multibulk length"],
    ['get "a\r\n', "unbalanced quotes in request"],
    ["x".repeat(70_000), "too big inline request"],
  ] as const;
  for (const [bytes, message] of cases) {
    const [broken] = parse(bytes);
    assert.deepEqual(broken, { kind: "broken", message: `ERR Protocol error: ${message}` });
  }
});

test("browsers and TLS clients are told apart from Redis clients", () => {
  const strangers = [
    "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
    "POST / HTTP/1.1\r\n\r\nSET a 1\r\n",
    "FLUSHALL / HTTP/1.1\r\n",
    "Host: localhost:63791\r\n",
    Buffer.from([0x16, 0x03, 0x01, 0x02]),
  ];
  for (const bytes of strangers) assert.deepEqual(wordsOf(parse(bytes)), ["foreign"]);
  assert.deepEqual(wordsOf(parse("GET /\r\n")), [["GET", "/"]]);
});
