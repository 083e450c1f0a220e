import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeSystemWrite, quotaToName, quotaToValue } from "../../../kv/index.ts";
import { encode, Talker } from "../testing/talker.ts";

test("commands are executed even if their replies are switched off", async () => {
  const talker = new Talker();
  const lines = [
    "PING",
    "CLIENT REPLY OFF",
    "INCR n",
    "KEYS *",
    "CLIENT REPLY ON",
    "INCR n",
    "CLIENT REPLY SKIP",
    "INCR n",
    "INCR n",
    "CLIENT REPLY SKIP",
    "KEYS *",
    "GET n",
  ];
  const sent = lines.map((line) => encode(line.split(" "))).join("");
  assert.equal(await talker.say(sent), "+PONG\r\n+OK\r\n:2\r\n:4\r\n$1\r\n4\r\n");
  await talker.command("CLIENT", "REPLY", "OFF");
  assert.equal(await talker.command("RESET"), "+RESET\r\n");
});

test("CLIENT KILL ends the connections that match its filters", async () => {
  const talker = new Talker();
  const rest = { localAddress: "", sinceMs: 0, name: "", library: "", libraryVersion: "" };
  talker.clients.push(
    { id: 7, address: "1.1.1.1:1", ...rest },
    { id: 8, address: "1.1.1.1:2", ...rest },
    { id: 9, address: "1.1.1.1:3", ...rest },
  );
  assert.equal(await talker.command("CLIENT", "KILL", "ID", "8"), ":1\r\n");
  assert.equal(await talker.command("CLIENT", "KILL", "1.1.1.1:3"), "+OK\r\n");
  assert.deepEqual(talker.killed, [8, 9]);
  assert.equal(await talker.command("CLIENT", "KILL", "TYPE", "pubsub"), ":0\r\n");
  assert.equal(await talker.command("CLIENT", "KILL", "TYPE", "normal"), ":2\r\n");
  assert.equal(talker.isEnded, false);
  assert.equal(await talker.command("CLIENT", "KILL", "ID", "7", "SKIPME", "no"), ":1\r\n");
  assert.equal(talker.isEnded, true);
});

test("CLIENT LIST and CLIENT KILL apply their filters", async () => {
  const talker = new Talker();
  const subscriber = new Talker();
  talker.clients.push(talker.client, { ...subscriber.client, id: 8 });
  const ids = async (filter: string): Promise<unknown> =>
    (await talker.say(`CLIENT LIST ${filter}\r\n`)).match(/(?<=id=)\d+/gu)?.join();
  await subscriber.command("SUBSCRIBE", "news");
  assert.equal(await ids("TYPE pubsub"), "8");
  assert.equal(await ids("TYPE normal"), "7");
  assert.equal(await ids("ID 8 9"), "8");
  assert.equal(await talker.say("CLIENT LIST TYPE replica\r\n"), "$0\r\n\r\n");
  assert.equal(await talker.say("CLIENT KILL TYPE normal\r\n"), ":0\r\n");
  assert.equal(await talker.say("CLIENT KILL USER other\r\n"), ":0\r\n");
  assert.equal(await talker.say("CLIENT KILL USER default TYPE pubsub\r\n"), ":1\r\n");
  await subscriber.command("UNSUBSCRIBE");
  assert.equal(await ids("TYPE normal"), "7,8");
});

test("invalid and surplus arguments are refused instead of ignored", async () => {
  const talker = new Talker();
  await talker.command("SET", "k", "1");
  for (const line of [
    "CLIENT LIST x",
    "CLIENT LIST ID",
    "CLIENT LIST ID x",
    "CLIENT LIST TYPE x",
    "CLIENT ID x",
    "CLIENT SETNAME",
    "CLIENT SETNAME a b",
    "CLIENT NO-EVICT x",
    "ACL WHOAMI x",
    "COMMAND LIST x",
    "COMMAND LIST FILTERBY x y",
    "CONFIG GET",
    "FLUSHDB SYNC 3",
    "SCRIPT DEBUG x",
    "MEMORY USAGE k SAMPLES x",
    "OBJECT ENCODING k x",
  ]) {
    assert.match(await talker.say(`${line}\r\n`), /^-ERR/u, line);
  }
  assert.equal(await talker.say("COMMAND LIST FILTERBY PATTERN ECH?\r\n"), encode(["echo"]));
  assert.equal(await talker.say("COMMAND LIST FILTERBY MODULE *\r\n"), "*0\r\n");
});

test("arguments that both Redis and release 0.3.0 accept are not refused", async () => {
  const talker = new Talker();
  for (const line of ["CLIENT LIST ID", "MEMORY USAGE k SAMPLES"])
    assert.match(await talker.say(`${line} ${2n ** 63n - 1n}\r\n`), /^\$/u, line);
  for (const mode of ["YES", "sync", "NO"])
    assert.equal(await talker.command("SCRIPT", "DEBUG", mode), "+OK\r\n");
  for (const [category, expected] of [
    ["read", "get"],
    ["WRITE", "del"],
    ["keyspace", "del"],
    ["string", "get"],
    ["x", undefined],
  ]) {
    const names = await talker.say(`COMMAND LIST FILTERBY ACLCAT ${category}\r\n`);
    assert.equal(names.match(/^(?:get|del|-ERR.*)$/gmu)?.join(), expected, category);
  }
});

test("there are no modules, and BGSAVE names the command for backups", async () => {
  const talker = new Talker();
  assert.equal(await talker.command("MODULE", "LIST"), "*0\r\n");
  assert.match(await talker.command("BGSAVE"), /^-ERR .*raft-kv backup/u);
});

/** Returns the reply to EXEC. */
async function inMulti(talker: Talker, ...lines: readonly string[]): Promise<string> {
  await talker.say(`MULTI\r\n${lines.join("\r\n")}\r\n`);
  return talker.command("EXEC");
}

test("KEYS in a transaction sees the earlier writes and the selected database", async () => {
  const talker = new Talker();
  const written = await inMulti(talker, "SET a 1", "KEYS *", "SADD b 1");
  assert.equal(written, `*3\r\n+OK\r\n${encode(["a"])}:1\r\n`);
  const read = await inMulti(talker, "KEYS *", "SELECT 1", "KEYS *", "SELECT 0");
  assert.equal(read, `*4\r\n${encode(["a", "b"])}+OK\r\n*0\r\n+OK\r\n`);
});

test("the number of KEYS is limited only in a transaction that writes", async () => {
  const talker = new Talker();
  const fill = async (prefix: string, length: number): Promise<void> => {
    const pairs = Array.from({ length }, (_, at) => [`${prefix}${at}`, ""]).flat();
    assert.equal(await talker.say(encode(["MSET", ...pairs])), "+OK\r\n");
  };
  await fill("a", 24_000);
  await fill("b", 2_000);
  assert.match(await inMulti(talker, "KEYS *"), /^\*1\r\n\*26000\r\n/u);
  assert.match(await inMulti(talker, "KEYS a*", "INCR n"), /^\*2\r\n\*24000\r\n/u);
  assert.match(await inMulti(talker, "INCR n", "KEYS *"), /^-ERR/u);
  assert.equal(await talker.command("INCR", "n"), ":2\r\n");
});

test("the client's node answers CONFIG and CLIENT in a transaction with scripts", async () => {
  const talker = new Talker();
  const script = `EVAL "return {1, {'-a'}}" 0`;
  const replies = await inMulti(talker, "CONFIG GET timeout", script, "CLIENT ID", "INCR n");
  const nested = `*2\r\n:1\r\n${encode(["-a"])}`;
  assert.equal(replies, `*4\r\n${encode(["timeout", "0"])}${nested}:7\r\n:1\r\n`);
});

test("values that are too long for each other are not compared", async () => {
  const talker = new Talker();
  await talker.command("SET", "a", "x".repeat(2_100));
  await talker.command("SET", "b", "xy".repeat(300));
  assert.equal(await talker.command("LCS", "a", "b", "LEN"), ":300\r\n");
  assert.match(await talker.command("LCS", "a", "a"), /^-ERR the values are too long/u);
});

test("after CLIENT NO-TOUCH ON, only TOUCH counts as a read of a cache", async () => {
  const client = new Talker();
  const { gateway } = client;
  const value = quotaToValue({ keysMax: 10, evict: "allkeys" });
  const changes = [{ name: quotaToName(""), value, ttlMs: 0 }];
  await new Promise((done) =>
    gateway.submit({ command: encodeSystemWrite({ compares: [], changes }), forward: true }, done),
  );
  await client.say("SET a 1\r\nHSET h f 1\r\n");
  const readsAfter = async (command: string): Promise<number> => {
    const before = gateway.reader.cache.hits;
    await client.say(`${command}\r\nGET a\r\nMGET a a\r\nHGET h f\r\nHGETALL h\r\nTOUCH a\r\n`);
    return gateway.reader.cache.hits - before;
  };
  assert.equal(await readsAfter("CLIENT NO-TOUCH ON"), 1);
  assert.equal(await readsAfter("CLIENT NO-TOUCH OFF"), 6);
  assert.equal(await readsAfter("CLIENT NO-TOUCH ON\r\nRESET"), 6);
});
