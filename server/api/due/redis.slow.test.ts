/**
 * Every Redis command that reads must answer during a backlog as it does once the log has removed
 * all that is due.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Talker } from "../resp/testing/talker.ts";
import { BACKLOG, repliesTo, storeAt } from "../testing/backlog.ts";

/** These wait for a range, and so for the backlog. */
const OF_RANGES = ["DBSIZE", "KEYS *", "SCAN 0 COUNT 1000"];
const EXAMPLES = [
  ...OF_RANGES,
  "KEYS due:*",
  "GET due:text",
  "MGET live:text due:text",
  "STRLEN due:text",
  "GETRANGE due:text 0 -1",
  "SUBSTR due:text 0 -1",
  "GETBIT due:bits 2",
  "BITCOUNT due:bits",
  "BITPOS due:bits 1",
  "BITFIELD_RO due:bits GET u8 0",
  "LCS live:text due:text",
  "EXISTS due:text",
  "EXISTS due:emptied",
  "TOUCH due:list",
  "TYPE due:emptied",
  "TTL due:set",
  "PTTL due:text",
  "EXPIRETIME due:text",
  "PEXPIRETIME due:text",
  "OBJECT ENCODING due:text",
  "MEMORY USAGE due:text",
  "DUMP due:text",
  "DUMP mixed",
  "SORT_RO due:list",
  "SORT due:list",
  "SORT_RO live:list BY due:weight:*",
  "SORT_RO live:names ALPHA GET due:*",
  "SORT_RO live:hashes ALPHA GET mi*->due",
  "HGET due:hash field",
  "HGET mixed due",
  "HMGET mixed live due",
  `HMGET mixed ${"live ".repeat(16)}due`,
  "HGETALL mixed",
  "HKEYS mixed",
  "HVALS mixed",
  "HEXISTS mixed due",
  "HLEN mixed",
  "HSTRLEN mixed due",
  "HSCAN mixed 0",
  "HRANDFIELD mixed 5",
  "HTTL mixed FIELDS 1 due",
  "HPTTL mixed FIELDS 1 due",
  "HEXPIRETIME mixed FIELDS 1 due",
  "HPEXPIRETIME mixed FIELDS 1 due",
  "LLEN due:list",
  "LINDEX due:list 0",
  "LRANGE due:list 0 -1",
  "LPOS due:list 1",
  "SMEMBERS due:set",
  "SISMEMBER due:set 1",
  "SMISMEMBER due:set 1",
  "SCARD due:set",
  "SRANDMEMBER due:set",
  "SSCAN due:set 0",
  "SINTER live:set due:set",
  "SUNION absent due:set",
  "SDIFF live:set due:set",
  "SINTERCARD 2 live:set due:set",
  "ZCARD due:sorted",
  "ZSCORE due:sorted a",
  "ZMSCORE due:sorted a",
  "ZRANK due:sorted a",
  "ZREVRANK due:sorted a",
  "ZSCAN due:sorted 0",
  "ZRANDMEMBER due:sorted",
  "ZRANGE due:sorted 0 -1",
  "ZREVRANGE due:sorted 0 -1",
  "ZRANGEBYSCORE due:sorted 0 1",
  "ZREVRANGEBYSCORE due:sorted 1 0",
  "ZRANGEBYLEX due:sorted - +",
  "ZREVRANGEBYLEX due:sorted + -",
  "ZCOUNT due:sorted 0 1",
  "ZLEXCOUNT due:sorted - +",
  "ZUNION 2 absent due:sorted",
  "ZINTER 2 live:sorted due:sorted",
  "ZDIFF 2 live:sorted due:sorted",
  "ZINTERCARD 2 live:sorted due:sorted",
  "XLEN due:stream",
  "XRANGE due:stream - +",
  "XREVRANGE due:stream + -",
  "XREAD STREAMS due:stream 0",
  "XPENDING due:stream group",
  "XINFO STREAM due:stream",
  "XINFO GROUPS due:stream",
  "GEOPOS due:places a",
  "GEOHASH due:places a",
  "GEODIST due:places a b",
  "GEOSEARCH due:places FROMLONLAT 10 50 BYRADIUS 1 km",
  "GEORADIUS_RO due:places 10 50 1 km",
  "GEORADIUSBYMEMBER_RO due:places a 1 km",
  "PFCOUNT due:log",
  "LMPOP 1 due:text LEFT",
  "ZMPOP 1 due:text MIN",
];
/** RANDOMKEY has its own test. The leader runs scripts on a draft, which reads as a write does. */
const TESTED_ELSEWHERE = ["randomkey", "eval_ro", "evalsha_ro"];

async function talkerAt(stage: Parameters<typeof storeAt>[0]): Promise<Talker> {
  const addList = async (gateway: Talker["gateway"]): Promise<void> => {
    await repliesTo(new Talker(gateway), ["RPUSH live:hashes xed"]);
  };
  return new Talker(await storeAt(stage, addList));
}

test("Each command with the flag readonly has an example", async () => {
  const table = await new Talker().command("COMMAND");
  const rows = table.matchAll(/\*10\r\n\$\d+\r\n(\w+)\r\n:-?\d+\r\n\*\d+\r\n((?:\+\w+\r\n)*)/gu);
  const reading = [...rows].filter(([, , flags]) => flags?.includes("+readonly"));
  assert.ok(reading.length > 80);
  const known = [...EXAMPLES.map((line) => line.split(" ")[0]?.toLowerCase()), ...TESTED_ELSEWHERE];
  assert.deepEqual(
    reading.map(([, name]) => name).filter((name) => !known.includes(name)),
    [],
  );
});

test("No read shows or counts a due key or field, and only a range awaits the backlog", async () => {
  const early = await talkerAt("early");
  const removed = await talkerAt("removed");
  const wrong: string[] = [];
  for (const line of EXAMPLES) {
    const right = await repliesTo(removed, [line]);
    assert.notEqual(await repliesTo(early, [line]), right, `${line} must depend on what expires`);
    const talker = await talkerAt("due");
    if ((await repliesTo(talker, [line])) !== right) wrong.push(line);
    const isBacklogLeft = talker.gateway.reader.keyCount > BACKLOG / 3;
    assert.ok(
      isBacklogLeft || OF_RANGES.includes(line) || line.includes("mixed") || line.includes("->"),
      line,
    );
  }
  assert.deepEqual(wrong, []);
});

test("A transaction that only reads shows nothing that is due", async () => {
  const lines = ["MULTI", "GET due:text", "HGET mixed due", "KEYS due:*", "LLEN due:list", "EXEC"];
  const replies = await repliesTo(await talkerAt("due"), lines);
  assert.ok(replies.endsWith("*4\r\n$-1\r\n$-1\r\n*0\r\n:0\r\n"), replies);
});

test("RANDOMKEY draws no due key", async () => {
  const replies = await repliesTo(await talkerAt("due"), Array(50).fill("RANDOMKEY"));
  assert.doesNotMatch(replies, /due:|backlog:|^-/mu);
});

test("A page of SCAN does not wait for due keys that cannot match", async () => {
  const talker = await talkerAt("due");
  talker.gateway.submitted = 0;
  assert.match(await repliesTo(talker, ["SCAN 0 MATCH live:*"]), /\*0\r\n$/u);
  assert.equal(talker.gateway.submitted, 0);
});

test("A key that was due before WATCH does not abort the transaction by its removal", async () => {
  const talker = await talkerAt("due");
  await repliesTo(talker, ["WATCH due:text"]);
  await repliesTo(talker.beside(), ["DBSIZE"]);
  assert.match(await repliesTo(talker, ["MULTI", "PING", "EXEC"]), /\+PONG\r\n$/u);
});

test("A watched key that has become due aborts a transaction that only reads", async () => {
  const talker = await talkerAt("early");
  await repliesTo(talker, ["WATCH due:text"]);
  talker.gateway.clocks = { ...talker.gateway.clocks, clusterTime: 5_000 };
  assert.match(await repliesTo(talker, ["MULTI", "GET live:text", "EXEC"]), /\*-1\r\n$/u);
});

test("A blocking pop waits at a due key of another type, as at an absent key", async () => {
  const talker = await talkerAt("due");
  assert.equal(await talker.command("BLPOP", "due:text", "0"), "");
  assert.equal(talker.gateway.reader.get("due:text"), undefined);
  talker.connection.closed();
});
