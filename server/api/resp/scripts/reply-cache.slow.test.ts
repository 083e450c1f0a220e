import assert from "node:assert/strict";
import { test } from "node:test";
import { Talker } from "../testing/talker.ts";

/** Returns the reply to a script that finds the hash `h` and the sorted set `z`. */
async function replyTo(script: string): Promise<string> {
  const client = new Talker();
  await client.command("HSET", "h", "a", "1", "b", "2");
  await client.command("ZADD", "z", "1", "m");
  const reply = await client.command("EVAL", `local c = redis.call ${script}`, "0");
  return reply
    .replaceAll(/[$*]\d+\r\n/gu, "")
    .replaceAll("\r\n", " ")
    .trim();
}

for (const [change, expected] of [
  ["'HGET', 'h', 'b'", "1"],
  ["'HSET', 'h', 'a', 3", "3"],
  ["'DEL', 'h'", "$-1"],
  ["'RENAME', 'h', 'other'", "$-1"],
  ["'PEXPIREAT', 'h', 1", "$-1"],
  ["'FLUSHALL'", "$-1"],
  ["'SELECT', 1", "$-1"],
]) {
  test(`a script that repeats a read after ${change} gets ${expected}`, async () => {
    const read = "c('HGET', 'h', 'a')";
    assert.equal(await replyTo(`${read} c(${change}) return ${read}`), expected);
  });
}

test("a repeated read sees a value that has appeared under its key", async () => {
  const read = "c('HGET', 'new', 'a')";
  assert.match(await replyTo(`${read} c('SET', 'new', 1) return ${read}`), /^-WRONGTYPE/u);
});

test("other arguments and another protocol get replies of their own", async () => {
  const reads = "c('HMGET', 'h', 'a'), c('HMGET', 'h', 'b'), c('HMGET', 'h', 'a', 'b')";
  assert.equal(await replyTo(`return { ${reads} }`), "1 2 1 2");
  const score = "c('ZSCORE', 'z', 'm')";
  assert.equal(await replyTo(`${score} redis.setresp(3) return type(${score})`), "table");
});

test("a write that changed nothing is executed again after a change", async () => {
  const add = "c('ZADD', 'z', 1, 'm')";
  const script = `return { ${add}, ${add}, c('ZREM', 'z', 'm'), ${add}, ${add} }`;
  assert.equal(await replyTo(script), ":0 :0 :1 :1 :0");
});
