import assert from "node:assert/strict";
import { test } from "node:test";
import { RESP_LIMITS } from "../limits.ts";
import { encode, Talker } from "../testing/talker.ts";

const GET = encode(["GET", "a"]);

async function start(): Promise<Talker> {
  const talker = new Talker();
  await talker.command("SET", "a", "1");
  return talker;
}

test("a pipeline of slow reads is confirmed anew after each slice of time", async (context) => {
  const talker = await start();
  const { mock } = context.mock.method(talker.gateway, "read");
  await talker.say(GET.repeat(8));
  assert.equal(mock.callCount(), 1);
  talker.gateway.workMs = RESP_LIMITS.sliceMs + 1;
  assert.equal(await talker.say(GET.repeat(8)), "$1\r\n1\r\n".repeat(8));
  assert.equal(mock.callCount(), 9);
});

test("a pipeline of slow commands that read nothing lets other work in between", async () => {
  const talker = await start();
  talker.gateway.workMs = RESP_LIMITS.sliceMs + 1;
  talker.sent = "";
  talker.connection.receive(Buffer.from(encode(["PING"]).repeat(8)));
  assert.equal(talker.sent, "+PONG\r\n");
  await talker.say("");
  assert.equal(talker.sent, "+PONG\r\n".repeat(8));
});

test("the reads of a transaction go on in later turns, however long they take", async () => {
  const talker = await start();
  await talker.say(encode(["MULTI"]) + GET.repeat(10));
  talker.gateway.workMs = 30;
  assert.equal(await talker.command("EXEC"), `*10\r\n${"$1\r\n1\r\n".repeat(10)}`);
});

test("a long pattern is compared with fewer keys at a time", async () => {
  const talker = await start();
  await talker.say(Array.from({ length: 200 }, (_, n) => encode(["SET", `${n}`, "x"])).join(""));
  const pattern = "*".repeat(640);
  const scanned = await talker.command("SCAN", "0", "MATCH", pattern, "COUNT", "1000");
  assert.match(scanned, /^\*2\r\n\$\d+\r\n[1-9]\d*\r\n\*100\r\n/u);
  assert.match(await talker.command("KEYS", pattern), /^\*201\r\n/u);
});

test("a pattern that would take too long for the names is refused", async () => {
  const talker = await start();
  const refused = /^-ERR the pattern takes too long/u;
  await talker.command("HSET", "h", `${"a".repeat(100_000)}b`, "1");
  const scan = (pattern: string) => talker.command("HSCAN", "h", "0", "MATCH", pattern);
  assert.match(await scan(`*${"a".repeat(50_000)}b`), refused);
  assert.match(await scan("*aab"), /ab\r\n\$1\r\n1\r\n$/u);
  const channels = Array.from({ length: 100 }, (_, n) => `${"a".repeat(1_000)}${n}`);
  await new Talker(talker.gateway).command("SUBSCRIBE", ...channels);
  assert.match(await talker.command("PUBSUB", "CHANNELS", `*${"a".repeat(500)}b`), refused);
  assert.match(await talker.command("PUBSUB", "CHANNELS", "*a7?"), /^\*10\r\n/u);
});
