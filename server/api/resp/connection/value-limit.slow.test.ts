/** What the limit on a value means for edits and for scripts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeSystemWrite, FEATURE_LEVEL_MAX } from "../../../kv/index.ts";
import { LEVEL_8 } from "../../../kv/testing/levels.ts";
import { VALUE_RECORD } from "../../access/settings.ts";
import { encode, Talker } from "../testing/talker.ts";

type Words = readonly string[];

const CALL = "return redis.call(unpack(ARGV))";
/** The ways to send a command. Each returns the command's own reply. */
const WAYS: Readonly<Record<string, (talker: Talker, words: Words) => Promise<string>>> = {
  alone: (talker, words) => talker.command(...words),
  "in a script": (talker, words) => talker.command("EVAL", CALL, "0", ...words),
  "in MULTI": async (talker, words) => {
    const replies = await talker.say([["MULTI"], words, ["EXEC"]].map(encode).join(""));
    return replies.replace(/^\+OK\r\n(?:\+QUEUED\r\n(?:\*1\r\n)?)?/u, "");
  },
};
const TOO_LONG = /^-.*(?:exceeds maximum allowed size|the limit is|too large|too much)/u;

function limitValues({ gateway }: Talker, most: number): Promise<unknown> {
  const changes = [{ name: VALUE_RECORD, value: `${most}`, ttlMs: 0 }];
  return new Promise((resolve) =>
    gateway.submit(
      { command: encodeSystemWrite({ compares: [], changes }), forward: true },
      resolve,
    ),
  );
}

const LENGTH = 1_000;
const LAST_BIT = 8 * LENGTH - 1;

/** The key "k" has a string that was stored before the limit was lowered to 100 bytes. */
async function withLongString(level: number): Promise<Talker> {
  const talker = Talker.at(level);
  await talker.command("SETBIT", "k", `${LAST_BIT}`, "1");
  await limitValues(talker, 100);
  return talker;
}

const WITHIN: readonly (readonly [Words, string])[] = [
  [["SETBIT", "k", `${LAST_BIT}`, "0"], ":1\r\n"],
  [["SETRANGE", "k", `${LENGTH - 2}`, "ab"], `:${LENGTH}\r\n`],
  [["BITFIELD", "k", "INCRBY", "u8", `#${LENGTH - 1}`, "1"], "*1\r\n:99\r\n"],
  [["APPEND", "k", ""], `:${LENGTH}\r\n`],
];
const BEYOND: readonly Words[] = [
  ["SETBIT", "k", `${LAST_BIT + 1}`, "0"],
  ["SETRANGE", "k", `${LENGTH - 1}`, "ab"],
  ["BITFIELD", "k", "SET", "u8", "0", "1", "SET", "u8", `${LAST_BIT}`, "1"],
  ["BITFIELD", "k", "SET", "u1", `${2 ** 32 - 1}`, "1"],
  ["APPEND", "k", "a"],
  ["SETBIT", "new", `${LAST_BIT}`, "1"],
];

for (const [way, send] of Object.entries(WAYS)) {
  test(`a string above the limit takes edits that keep its length (${way})`, async () => {
    const talker = await withLongString(FEATURE_LEVEL_MAX);
    for (const [words, reply] of WITHIN) assert.equal(await send(talker, words), reply, words[0]);
    for (const words of BEYOND) assert.match(await send(talker, words), TOO_LONG, words.join());
    assert.equal(
      await talker.command("GET", "k"),
      `$${LENGTH}\r\n${"\0".repeat(LENGTH - 2)}ac\r\n`,
    );
    assert.equal(await talker.command("EXISTS", "new"), ":0\r\n");
  });

  test(`the log of level 8 refuses an edit that ends above the limit (${way})`, async () => {
    const talker = await withLongString(LEVEL_8);
    for (const [words] of WITHIN) assert.match(await send(talker, words), TOO_LONG, words[0]);
  });

  test(`a HyperLogLog above the limit changes unless it grows (${way})`, async () => {
    const many = Array.from({ length: 3_000 }, (_, at) => `${at}`);
    const talker = new Talker();
    await talker.command("PFADD", "dense", ...many);
    await talker.command("PFADD", "sparse", ...many.slice(0, 100));
    await limitValues(talker, 100);
    assert.match(await send(talker, ["PFADD", "dense", "a", "b"]), /^:1/u);
    for (const key of ["dense", "sparse"]) {
      assert.match(await send(talker, ["PFMERGE", key, "sparse"]), /^\+OK/u);
    }
    assert.match(await send(talker, ["PFADD", "sparse", "a", "b"]), TOO_LONG);
    assert.match(await send(talker, ["PFMERGE", "new", "dense"]), TOO_LONG);
  });
}

const BUILDING: readonly string[] = [
  "redis.call('set', 'string', text)",
  "redis.call('append', 'appended', text)",
  "redis.call('setbit', 'bits', 8 * #text, 1)",
  "redis.call('bitfield', 'fields', 'set', 'u8', 8 * #text, 1)",
  "redis.call('hset', 'hash', 'field', text)",
  "redis.call('rpush', 'list', text)",
  "for at = 1, 200 do redis.call('pfadd', 'counter', at) end",
];

function build(talker: Talker, bytes: number, lua: string): Promise<string> {
  return talker.command("EVAL", `local text = string.rep('x', ${bytes}) ${lua} return 1`, "0");
}

test("a lower limit on values binds scripts", async () => {
  const talker = new Talker();
  for (const lua of BUILDING) assert.equal(await build(talker, 1_000, lua), ":1\r\n", lua);
  await talker.command("FLUSHALL");
  await limitValues(talker, 200);
  for (const lua of BUILDING) assert.match(await build(talker, 1_000, lua), TOO_LONG, lua);
});
