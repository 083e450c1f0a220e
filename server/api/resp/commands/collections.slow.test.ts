/** Collections within transactions and scripts, and more elements than one command can remove. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Talker } from "../testing/talker.ts";

async function inMulti(talker: Talker, ...commands: readonly string[]): Promise<string> {
  await talker.command("MULTI");
  for (const command of commands) {
    assert.equal(await talker.command(...command.split(" ")), "+QUEUED\r\n");
  }
  return talker.command("EXEC");
}

test("in a transaction, writes that depend on reads see the commands before them", async () => {
  const talker = new Talker();
  const reply = await inMulti(talker, "SADD a x", "SMOVE a b x", "SUNIONSTORE c a b", "SCARD c");
  assert.equal(reply, "*4\r\n:1\r\n:1\r\n:1\r\n:1\r\n");
  await talker.command("RPUSH", "second", "1");
  const popped = await inMulti(talker, "LMPOP 2 first second LEFT", "BLPOP first second 0");
  assert.equal(popped, "*2\r\n*2\r\n$6\r\nsecond\r\n*1\r\n$1\r\n1\r\n*-1\r\n");
});

const TOO_LONG = /^-ERR the reply has more than 2 MiB; [^\r]*\r\n$/u;

test("a transaction that only reads collections has a reply of limited length", async () => {
  const talker = Talker.withLimits({ replyBytesMax: 2 * 1024 * 1024 });
  for (const field of ["a", "b", "c"]) {
    await talker.command("HSET", "long", field, field.repeat(100_000));
  }
  const reads = Array.from({ length: 20 }, () => "HGETALL long");
  assert.match(await inMulti(talker, ...reads, "HLEN long"), TOO_LONG);
  assert.match(await inMulti(talker, ...reads.slice(15), "HLEN long"), /^\*6\r\n.*:3\r\n$/su);
});

test("a transaction about many clients has a reply of limited length", async () => {
  const talker = Talker.withLimits({ replyBytesMax: 2 * 1024 * 1024 });
  const client = { id: 1, address: "127.0.0.1:1", localAddress: "127.0.0.1:2", sinceMs: 0 };
  const named = { ...client, name: "x".repeat(1_000), library: "", libraryVersion: "" };
  talker.clients.push(...Array.from({ length: 100 }, () => named));
  const lists = Array.from({ length: 40 }, () => "CLIENT LIST");
  assert.match(await inMulti(talker, ...lists), TOO_LONG);
  const reply = await inMulti(talker, "SET a 1", ...lists);
  assert(reply.length < 2_300_000, `${reply.length}`);
  assert(reply.endsWith("-ERR the command reads too much data\r\n"));
});

test("scripts use collections, and see what they wrote", async () => {
  const talker = new Talker();
  const script =
    "redis.call('RPUSH', KEYS[1], 'a', 'b') redis.call('ZADD', KEYS[2], 2, 'm') " +
    "return {redis.call('LPOP', KEYS[1]), redis.call('ZSCORE', KEYS[2], 'm'), " +
    "redis.call('TYPE', KEYS[2]).ok}";
  const reply = await talker.command("EVAL", script, "2", "jobs", "times");
  assert.equal(reply, "*3\r\n$1\r\na\r\n$1\r\n2\r\n$4\r\nzset\r\n");
  assert.equal(await talker.command("LLEN", "jobs"), ":1\r\n");
});

test("a range that is removed in parts is gone before the next command runs", async () => {
  const talker = new Talker();
  for (let start = 0; start < 12_000; start += 2_000) {
    const pairs = Array.from({ length: 2_000 }, (_, at) => [String(start + at), `m${start + at}`]);
    await talker.command("ZADD", "z", ...pairs.flat());
  }
  const pipeline = [
    ["ZREMRANGEBYSCORE", "z", "0", "11000"],
    ["ZADD", "z", "1", "new"],
    ["ZCARD", "z"],
  ];
  const bytes = pipeline
    .map((words) => `*${words.length}\r\n${words.map((w) => `$${w.length}\r\n${w}\r\n`).join("")}`)
    .join("");
  assert.equal(await talker.say(bytes), ":11001\r\n:1\r\n:1000\r\n");
});

test("MEMORY USAGE counts the elements of a collection", async () => {
  const talker = new Talker();
  const sizeOf = async (key: string): Promise<number> =>
    Number((await talker.command("MEMORY", "USAGE", key)).slice(1));
  await talker.command("HSET", "hash", "a", "x");
  const small = await sizeOf("hash");
  await talker.command("HSET", "hash", "b", "x".repeat(10_000));
  const large = await sizeOf("hash");
  assert(small > 0 && large - small > 10_000, `${small}, then ${large}`);
});
