import assert from "node:assert/strict";
import { test } from "node:test";
import { encode, Talker } from "../testing/talker.ts";

test("KEYS returns each matching key once, whether it keeps all, some or none of them", async () => {
  const talker = new Talker();
  const keys = Array.from({ length: 2_100 }, (_, at) => `key:${`${at}`.padStart(8, "0")}`);
  await talker.command("MSET", ...keys.flatMap((key) => [key, ""]));
  const patterns = {
    "*": /./u,
    "key:*7": /7$/u,
    "*2099": /2099$/u,
    "key:00000*": /:00000/u,
    x: /x/u,
  };
  for (const [pattern, expression] of Object.entries(patterns)) {
    const expected = encode(keys.filter((key) => expression.test(key)));
    assert.equal(await talker.command("KEYS", pattern), expected, pattern);
    const replies = await talker.say(`MULTI\r\nKEYS ${pattern}\r\nEXEC\r\n`);
    assert.equal(replies, `+OK\r\n+QUEUED\r\n*1\r\n${expected}`, pattern);
    const script = "return redis.call('KEYS', ARGV[1])";
    assert.equal(await talker.command("EVAL", script, "0", pattern), expected, pattern);
  }
});
