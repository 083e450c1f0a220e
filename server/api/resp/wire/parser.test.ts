import assert from "node:assert/strict";
import { test } from "node:test";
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
