import assert from "node:assert/strict";
import { test } from "node:test";
import { encode, Talker } from "../testing/talker.ts";
import { TOO_SLOW_PATTERN } from "./glob.ts";
import { ScanCursors } from "./scan-cursors.ts";

const LONGEST = "k".repeat(16_384);
const BEYOND = `${LONGEST}k`;

const FILLING = ["SET s v", "RPUSH l 1", "SADD e 1", "ZADD z 1 a", "PFADD p a", "GEOADD g 1 1 a"];
/** `#` stands for the key. */
const READS = [
  "GET #",
  "MGET s #",
  "EXISTS # s",
  "TYPE #",
  "TTL #",
  "HGETALL #",
  "LRANGE # 0 -1",
  "SUNION e #",
  "ZCARD #",
  "XRANGE # - +",
  "STRLEN #",
  "DUMP #",
];
const OTHERS_WITHOUT_KEY = [
  "DEL #",
  "UNLINK #",
  "GETDEL #",
  "HDEL # f",
  "LPOP #",
  "EXPIRE # 5",
  "RENAME # t",
  "COPY # t",
  "SMOVE # e 1",
  "LMOVE # l LEFT LEFT",
  "SUNIONSTORE t e #",
  "MOVE # 1",
  "ZUNIONSTORE t 2 z #",
  "XREAD STREAMS # 0",
  "SORT #",
  "BITOP OR t s #",
  "WATCH #",
];
const CREATING = [
  "SET # v",
  "MSET t v # v",
  "INCR #",
  "HSET # f v",
  "RENAME s #",
  "RENAMENX s #",
  "COPY s #",
  "SMOVE e # 1",
  "LMOVE l # LEFT LEFT",
  "RPOPLPUSH l #",
  "BLMOVE l # LEFT LEFT 1",
  "BRPOPLPUSH l # 1",
  "SUNIONSTORE # e",
  "SINTERSTORE # e",
  "SDIFFSTORE # e",
  "PFMERGE # p",
  "ZUNIONSTORE # 1 z",
  "ZRANGESTORE # z 0 -1",
  "BITOP NOT # s",
  "SORT l STORE #",
  "GEORADIUS g 1 1 9 km STORE #",
  "GEOSEARCHSTORE # g FROMMEMBER a BYRADIUS 9 km",
  "XGROUP CREATE # g $ MKSTREAM",
  "XADD # * f v",
];

function wordsOf(line: string, key: string): readonly string[] {
  return line.split(" ").map((word) => (word === "#" ? key : word));
}

async function filled(): Promise<Talker> {
  const talker = new Talker();
  await talker.say(FILLING.map((line) => encode(line.split(" "))).join(""));
  return talker;
}

test("reading or deleting a key beyond the limit answers as for a missing key", async () => {
  const talker = await filled();
  await talker.command("SET", LONGEST, "another key");
  for (const line of [...READS, ...OTHERS_WITHOUT_KEY]) {
    const missing = await talker.command(...wordsOf(line, "missing"));
    assert.equal(await talker.command(...wordsOf(line, BEYOND)), missing, line);
  }
  const transaction = [["MULTI"], ["SET", "a", "1"], ["GET", BEYOND], ["DEL", BEYOND], ["EXEC"]];
  assert.match(
    await talker.say(transaction.map(encode).join("")),
    /\*3\r\n\+OK\r\n\$-1\r\n:0\r\n$/u,
  );
  assert.equal(
    await talker.command("EVAL", "return redis.call('del', KEYS[1])", "1", BEYOND),
    ":0\r\n",
  );
  assert.equal(await talker.command("STRLEN", LONGEST), ":11\r\n");
});

test("a command may create the longest key, and no longer one", async () => {
  for (const line of CREATING) {
    const talker = await filled();
    const refusal = await talker.command(...wordsOf(line, BEYOND));
    assert.equal(refusal, "-ERR a key has at most 16384 bytes\r\n", line);
    await talker.command(...wordsOf(line, LONGEST));
    assert.equal(await talker.command("EXISTS", LONGEST), ":1\r\n", line);
  }
});

test("WATCH of a key of 1,024 bytes sees that key alone", async () => {
  const key = "k".repeat(1_024);
  const talker = await filled();
  const afterWriting = async (written: string): Promise<string> => {
    await talker.command("WATCH", key);
    await talker.command("SET", written, "v");
    return talker.say([["MULTI"], ["SET", "a", "1"], ["EXEC"]].map(encode).join(""));
  };
  assert.match(await afterWriting(`${key}k`), /\*1\r\n\+OK\r\n$/u);
  assert.match(await afterWriting(key), /\*-1\r\n$/u);
});

test("a client can subscribe to the events of the longest key", async () => {
  const talker = await filled();
  assert.match(await talker.command("SUBSCRIBE", `__keyspace@0__:${LONGEST}`), /:1\r\n$/u);
  await new Talker(talker.gateway).command("SET", LONGEST, "v");
  assert.ok(talker.sent.endsWith(`${LONGEST}\r\n$3\r\nset\r\n`));
});

test("the remembered cursors of SCAN are limited by their bytes", () => {
  const cursors = new ScanCursors();
  const all = Array.from({ length: 700 }, (_, n) => cursors.cursorFor(String(n).padEnd(16_384)));
  assert.equal(all.filter((cursor) => cursors.find(cursor) !== undefined).length, 640);
});

test("an error names a key beyond the limit without the ending of its stand-in", async () => {
  const talker = await filled();
  for (const line of ["XREADGROUP GROUP g c STREAMS # >", "XPENDING # g", "XCLAIM # g c 0 1-1"]) {
    const reply = await talker.command(...wordsOf(line, BEYOND));
    assert.match(reply, /^-NOGROUP No such key 'k+\.\.\.' or/u, line);
  }
});

test("a pattern that takes too long for a long key is refused, but never for a short key", async () => {
  const talker = await filled();
  const slow = `*${"k".repeat(512)}x`;
  await talker.command("SET", "k".repeat(1_024), "v");
  assert.equal(await talker.command("KEYS", slow), "*0\r\n");
  await talker.command("SET", LONGEST, "v");
  assert.equal(await talker.command("KEYS", `*${"k".repeat(62)}x`), "*0\r\n");
  const refusal = `-${TOO_SLOW_PATTERN}\r\n`;
  assert.equal(await talker.command("KEYS", slow), refusal);
  assert.equal(await talker.command("SCAN", "0", "MATCH", slow), refusal);
  const transaction = [["MULTI"], ["KEYS", slow], ["EXEC"]].map(encode).join("");
  assert.ok((await talker.say(transaction)).endsWith(`*1\r\n${refusal}`));
});

test("a pattern that takes too long for a long key gets no event of that key", async () => {
  const talker = await filled();
  await talker.command("PSUBSCRIBE", `__keyspace@0__:*${"k".repeat(512)}x`);
  const writer = new Talker(talker.gateway);
  for (const length of [16_384, 1_024]) await writer.command("SET", "x".padStart(length, "k"), "v");
  assert.equal(talker.sent.split("pmessage").length - 1, 1);
});

test("commands with conditions take a key of 1,024 bytes", async () => {
  const talker = await filled();
  const key = "k".repeat(1_024);
  await talker.command("SADD", key, "2");
  assert.equal(await talker.command("SUNIONSTORE", "t", "e", key), ":2\r\n");
  const script = "return redis.call('sunionstore', 'u', 'e', KEYS[1])";
  assert.equal(await talker.command("EVAL", script, "1", key), ":2\r\n");
});
