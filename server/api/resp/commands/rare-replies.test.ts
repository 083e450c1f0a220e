/** Replies that the random comparisons with Redis do not draw. All are those of Redis 8.8. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PortNode } from "../testing/ports.ts";
import { encode, Talker } from "../testing/talker.ts";

test("CLIENT KILL refuses an age that is not a positive number, and ends no connection", async () => {
  const talker = new Talker();
  talker.clients.push({ ...talker.client, id: 8 });
  for (const [age, error] of [
    ["0", "should be greater than 0"],
    ["-1", "should be greater than 0"],
    ["x", "is not an integer or out of range"],
  ] as const) {
    assert.equal(await talker.command("CLIENT", "KILL", "MAXAGE", age), `-ERR maxage ${error}\r\n`);
  }
  assert.deepEqual(talker.killed, []);
});

test("EXEC with an argument ends the transaction and its WATCH", async () => {
  const talker = new Talker();
  const aborted =
    "-EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command\r\n";
  assert.equal(await talker.command("EXEC", "now"), aborted);
  await talker.say("WATCH a\r\nMULTI\r\nSET a 1\r\n");
  assert.equal(await talker.command("exec", "now"), aborted);
  assert.equal(await talker.say("INCR a\r\nMULTI\r\nEXEC\r\n"), ":1\r\n+OK\r\n*0\r\n");
});

test("Infinite scores are combined from the smallest set on", async () => {
  const talker = new Talker();
  await talker.say("ZADD up inf m\r\nZADD down -inf m 1 n\r\n");
  for (const [command, scores] of [
    ["ZINTER 2 up up WEIGHTS 1 0", "m 0"],
    ["ZINTER 2 up up WEIGHTS 0 1", "m inf"],
    ["ZINTER 2 up up WEIGHTS 1 0 AGGREGATE MIN", "m inf"],
    ["ZINTER 2 down down WEIGHTS 1 0 AGGREGATE MAX", "m -inf n 1"],
    ["ZINTER 3 up down up", "m 0"],
    ["ZUNION 2 up up WEIGHTS 1 0", "m inf"],
    ["ZUNION 2 up up WEIGHTS 1 0 AGGREGATE MIN", "m 0"],
    ["ZUNION 3 up down up", "m 0 n 1"],
    ["ZUNION 3 down up up", "m 0 n 1"],
    ["ZDIFF 2 down up", "n 1"],
  ] as const) {
    assert.equal(await talker.say(`${command} WITHSCORES\r\n`), encode(scores.split(" ")), command);
  }
});

test("INFO and CLIENT LIST have the fields that Redis 7.4 has added", async () => {
  const node = new PortNode(1, false);
  await node.atRedis().command("WATCH", "a", "b");
  await node.atRedis().command("SUBSCRIBE", "news");
  const client = node.atRedis();
  await client.command("WATCH", "b");
  const lines = (await client.command("INFO")).split("\r\n");
  const wanted = "redis_version:7.4.0 pubsub_clients:1 watching_clients:2 total_watched_keys:2";
  for (const line of [...wanted.split(" "), "evicted_scripts:0"])
    assert.ok(lines.includes(line), line);
  const listed = await client.command("CLIENT", "LIST");
  assert.deepEqual(listed.match(/watch=\d/gu), ["watch=2", "watch=0", "watch=1"]);
});

test("A script sees Redis 7.4, whose library os has only a clock", async () => {
  const script =
    "local at = os.clock() return {redis.REDIS_VERSION, ''..redis.REDIS_VERSION_NUM, type(at), type(os.exit)}";
  assert.equal(
    await new Talker().command("EVAL", script, "0"),
    encode(["7.4.0", "459776", "number", "nil"]),
  );
});
