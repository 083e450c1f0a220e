/** The limit on the reply of a transaction does not count large values that no reply shows. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodePut, FEATURE_LEVEL_MAX } from "../../../kv/index.ts";
import { LEVEL_8 } from "../../../kv/testing/levels.ts";
import { encode, Talker } from "../testing/talker.ts";

type Words = readonly string[];

const VALUE_BYTES = 200_000;
const COUNT = 5;
const REPLY_BYTES_MAX = 4 * VALUE_BYTES;

/** As a leader with little memory does, the gateway refuses a command whose result is too large. */
async function talkerAt(level: number): Promise<Talker> {
  const talker = Talker.at(level);
  const { gateway } = talker;
  const submit = gateway.submit.bind(gateway);
  gateway.submit = ({ command, forward }, done) => {
    const result = gateway.reader.refusalByMemory(command, REPLY_BYTES_MAX);
    if (result === undefined) submit({ command, forward }, done);
    else done({ kind: "applied", result });
  };
  const command = encodePut({ key: "k", value: Buffer.alloc(VALUE_BYTES, 1), type: "text" });
  await new Promise((resolve) => talker.gateway.submit({ command, forward: true }, resolve));
  await talker.command("SET", "small", "1");
  return talker;
}

/** Returns the reply to EXEC after a write, and several times the command. */
async function transact(talker: Talker, words: Words): Promise<string> {
  const queued = [["MULTI"], ["SET", "other", "1"], ...Array.from({ length: COUNT }, () => words)];
  await talker.say(queued.map(encode).join(""));
  return talker.command("EXEC");
}

function replies(reply: string): string {
  return `*${COUNT + 1}\r\n+OK\r\n${reply.repeat(COUNT)}`;
}

const FAILING: readonly (readonly [Words, string])[] = [
  [["SET", "k", "v", "NX"], "$-1\r\n"],
  [["SETNX", "k", "v"], ":0\r\n"],
  [["RENAMENX", "small", "k"], ":0\r\n"],
];

test("writes whose condition fails count no value, unless they have GET", async () => {
  const talker = await talkerAt(FEATURE_LEVEL_MAX);
  for (const [words, reply] of FAILING) assert.equal(await transact(talker, words), replies(reply));
  assert.match(await transact(talker, ["SET", "k", "v", "NX", "GET"]), /^-.*reply/u);
  assert.equal(await talker.command("SET", "small", "v", "NX", "GET"), "$1\r\n1\r\n");
});

test("the log of level 8 returns the value to such writes, which then counts", async () => {
  assert.match(await transact(await talkerAt(LEVEL_8), ["SET", "k", "v", "NX"]), /^-.*reply/u);
});

test("short replies about a large value count as they are", async () => {
  const talker = await talkerAt(FEATURE_LEVEL_MAX);
  const cases: readonly (readonly [Words, string])[] = [
    [["BITCOUNT", "k", "10", "19"], ":10\r\n"],
    [["BITPOS", "k", "1", "-2"], `:${8 * VALUE_BYTES - 9}\r\n`],
    [["BITCOUNT", "k"], `:${VALUE_BYTES}\r\n`],
    [["OBJECT", "ENCODING", "k"], "$3\r\nraw\r\n"],
  ];
  for (const [words, reply] of cases) assert.equal(await transact(talker, words), replies(reply));
});

test("a range of bits has the same reply, whether its part is read or the whole value", async () => {
  const value = "\x1f\xff\xff\x00";
  const places = [-40, -33, -9, -8, -1, 0, 3, 4, 8, 24, 31, 32];
  const bits = "00011111111111111111111100000000";
  const ranges = places.flatMap((start) => places.map((end) => [start, end] as const));
  const expected = ranges.map(([start, end]) => {
    const [first = 0, last = 0] = [start, end].map((at) => Math.max(0, at < 0 ? 32 + at : at));
    const some = bits.slice(first, last + 1);
    const ones = start < 0 && end < 0 && start > end ? 0 : some.replaceAll("0", "").length;
    return `:${ones}\r\n:${some.includes("0") ? first + some.indexOf("0") : -1}\r\n`;
  });
  const talker = new Talker();
  await talker.command("SET", "k", value);
  const commands = ranges.flatMap(([start, end]) => [
    ["BITCOUNT", "k", `${start}`, `${end}`, "BIT"],
    ["BITPOS", "k", "0", `${start}`, `${end}`, "BIT"],
  ]);
  assert.equal(await talker.say(commands.map(encode).join("")), expected.join(""));
});
