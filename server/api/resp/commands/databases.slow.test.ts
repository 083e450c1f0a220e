import assert from "node:assert/strict";
import { test } from "node:test";
import { keyIn } from "../../../kv/index.ts";
import { asNode, changeSystem, type Decide } from "../../access/system-change.ts";
import { type Grant, newToken } from "../../access/token.ts";
import { issue, requireTokens, type TokenRefusal } from "../../access/tokens.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { decodeTalk, encodeTalk } from "../channels/talk.ts";
import { encode, Talker } from "../testing/talker.ts";

/** Sends the commands together. Returns the lines of the replies without those of lengths. */
async function ask(talker: Talker, commands: string): Promise<string> {
  const sent = commands.split("; ").map((command) => encode(command.split(" ")));
  const lines = (await talker.say(sent.join(""))).trimEnd().split("\r\n");
  const shown = lines.filter((line) => !/^[$*]\d/u.test(line));
  return shown.map((line) => line.replace(/^(-[A-Z]+) .*/u, "$1")).join(" ");
}

function change(gateway: FakeGateway, decide: Decide<TokenRefusal>): Promise<unknown> {
  return new Promise((resolve) => changeSystem(asNode(gateway), true, decide, resolve));
}

async function loggedIn(gateway: FakeGateway, grant: Omit<Grant, "name">): Promise<Talker> {
  const token = newToken();
  await change(
    gateway,
    issue(token, { name: "some", ...grant }, 0, () => {}),
  );
  await change(gateway, requireTokens(true));
  const talker = new Talker(gateway);
  assert.equal(await ask(talker, `AUTH ${token}`), "+OK");
  return talker;
}

test("commands for all keys see only the selected database", async () => {
  const talker = new Talker(new FakeGateway());
  await ask(talker, "SET \xff 0; SELECT 1; SET a 1; SADD b 1; SELECT 15; SET c 1; SELECT 1");
  assert.equal(await ask(talker, "KEYS *; DBSIZE; SCAN 0"), "a b :2 0 a b");
  assert.equal(await ask(talker, "FLUSHDB; RANDOMKEY; SELECT 15; RANDOMKEY"), "+OK $-1 +OK c");
  assert.equal(
    await ask(talker, "RESET; KEYS *; FLUSHDB; SELECT 15; DBSIZE"),
    "+RESET \xff +OK +OK :1",
  );
  assert.equal(await ask(talker, "SELECT 0; SET a 0; FLUSHALL"), "+OK +OK +OK");
  assert.equal(talker.gateway.reader.withCollections.keyCount, 0);
  assert.equal(await ask(talker, "SELECT 16; SET a 1; SELECT -1; SELECT 2"), "-ERR -ERR -ERR +OK");
});

test("a cursor of another database shows no key of that database", async () => {
  const talker = new Talker(new FakeGateway());
  await ask(talker, "SELECT 1; MSET a 1 b 1");
  const [cursor] = (await ask(talker, "SCAN 0 COUNT 1")).split(" ");
  assert.equal(await ask(talker, `SELECT 2; SET c 1; SCAN ${cursor}`), "+OK +OK 0 c");
});

test("a key of the greatest length can be used and watched in any database", async () => {
  const talker = new Talker(new FakeGateway());
  const key = "\xff".repeat(1_024);
  await ask(talker, `SELECT 2; SET a 2; SELECT 1; WATCH ${key}`);
  await ask(new Talker(talker.gateway), `SET ${key} 0; SELECT 2; SET a 3`);
  const replies = await ask(talker, `EXISTS ${key}; MULTI; SET ${key} 1; EXEC; GET ${key}`);
  assert.equal(replies, ":0 +OK +QUEUED +OK 1");
});

test("MOVE and COPY take a key with its expiry to another database", async () => {
  const talker = new Talker(new FakeGateway());
  await ask(talker, "RPUSH a x; EXPIRE a 100; SET b 0");
  const first = await ask(
    talker,
    "MOVE a 1; MOVE a 1; MOVE b 0; MOVE b 16; COPY b b DB 1; MOVE b 1",
  );
  assert.equal(first, ":1 :0 -ERR -ERR :1 :0");
  const second = await ask(
    talker,
    "SELECT 1; TTL a; COPY a b DB 0; COPY a b DB 0 REPLACE; RPUSH a y",
  );
  assert.equal(second, "+OK :100 :0 :1 :2");
  assert.equal(await ask(talker, "SELECT 0; LRANGE b 0 -1; EXISTS a"), "+OK x :0");
});

test("a SELECT within MULTI counts for the connection only if it is executed", async () => {
  const gateway = new FakeGateway();
  const queued = "+OK +QUEUED +QUEUED";
  const talker = new Talker(gateway);
  const other = new Talker(gateway);
  assert.equal(await ask(talker, "MULTI; SELECT 1; SET a 1; EXEC; GET a"), `${queued} +OK +OK 1`);
  assert.equal(await ask(talker, "MULTI; SELECT 2; SET a 2; DISCARD; GET a"), `${queued} +OK 1`);
  await ask(talker, "WATCH a");
  await ask(other, "SELECT 1; SET a 3");
  assert.equal(await ask(talker, "MULTI; SELECT 2; SET a 2; EXEC; GET a"), `${queued} *-1 3`);
  await ask(talker, "WATCH a");
  await ask(other, "SELECT 0; SET a 0");
  await ask(talker, "MULTI; SELECT 2; SET a 2; SELECT 1; EXEC");
  assert.equal(await ask(talker, "GET a; SELECT 2; GET a"), "3 +OK 2");
});

test("a script begins in the database of its connection, and its select ends with it", async () => {
  const talker = new Talker(new FakeGateway());
  await ask(talker, "SET z 0; SELECT 1; SET b 1");
  const script = [
    "redis.call('set',KEYS[1],KEYS[1])redis.call('select',2)redis.call('set',KEYS[1],2)",
    "redis.call('copy','a','c','db',0)return{redis.call('keys','*'),redis.call('dbsize')}",
  ].join("");
  assert.equal(await ask(talker, `EVAL ${script} 1 a; GET a`), "a :1 a");
  assert.match(await ask(talker, `MULTI; EVAL ${script} 1 a; GET a; EXEC`), / a :1 a$/u);
  const flush = "redis.call('set','d',1)redis.call('flushall')return(redis.call('dbsize'))";
  assert.equal(await ask(talker, `SELECT 0; KEYS *; EVAL ${flush} 0`), "+OK c z :0");
  assert.equal(talker.gateway.reader.withCollections.keyCount, 0);
});

test("a script that flushes its database removes its own keys there", async () => {
  const talker = new Talker(new FakeGateway());
  await ask(talker, "SET z 0; SELECT 1");
  const script = [
    "redis.call('set','z',1)redis.call('flushdb')",
    "return{redis.call('exists','z'),redis.call('select',0),redis.call('exists','z')}",
  ].join("");
  assert.equal(await ask(talker, `EVAL ${script} 0`), ":0 +OK :1");
});

test("a blocked command is woken only by its database", async () => {
  const gateway = new FakeGateway();
  const pusher = new Talker(gateway);
  const popper = new Talker(gateway);
  const reader = new Talker(gateway);
  await ask(popper, "SELECT 1; BLPOP a 0");
  await ask(reader, "SELECT 1; XREAD BLOCK 0 STREAMS s $");
  await ask(pusher, "RPUSH a zero; XADD s 1-1 f zero");
  assert.deepEqual([popper.sent, reader.sent], ["+OK\r\n", "+OK\r\n"]);
  await ask(pusher, "MOVE a 1; SELECT 1; XADD s 2-2 f one");
  assert.equal(popper.sent, `+OK\r\n${encode(["a", "zero"])}`);
  assert.match(reader.sent, /\$1\r\ns\r\n.*2-2.*one/su);
});

test("other nodes learn in which database a client waits", () => {
  const begun = [{ id: 1, of: "sorted-set", since: 2, keys: [keyIn(15, "a")] }] as const;
  const talk = { kind: "waits", begun, ended: [] } as const;
  assert.deepEqual(decodeTalk(encodeTalk(talk)), talk);
});

test("events name their database, and come in the order of the writes", async () => {
  const gateway = new FakeGateway();
  const writer = new Talker(gateway);
  const listener = new Talker(gateway);
  await ask(listener, "PSUBSCRIBE __keyspace@*");
  const databases = Array.from({ length: 1_300 }, (_, at) => (at % 7 === 0 ? 0 : 11 - (at % 2)));
  await ask(writer, databases.map((database) => `SELECT ${database}; SET a 1`).join("; "));
  await listener.say("");
  const heard = [...listener.sent.matchAll(/__keyspace@(\d+)__:a\r/gu)];
  assert.deepEqual(
    heard.map(([, database]) => Number(database)),
    databases,
  );
});

test("a token without a database in its roles sees only database 0", async () => {
  const gateway = new FakeGateway();
  const admin = await loggedIn(gateway, { admin: true });
  const roles: Grant["roles"] = [{ prefix: "", may: ["read", "write"] }];
  const old = await loggedIn(gateway, { roles });
  const listener = await loggedIn(gateway, { roles });
  assert.equal(await ask(listener, "SUBSCRIBE __keyspace@1__:a"), "-NOPERM");
  await ask(listener, "PSUBSCRIBE __key*");
  await ask(admin, "SELECT 1; SET a 1; SELECT 0; SET a 0");
  await listener.say("");
  assert.deepEqual(listener.sent.match(/__key\w+@\d+/gu), ["__keyspace@0", "__keyevent@0"]);
  assert.equal(
    await ask(old, "MOVE a 1; COPY a b DB 1; FLUSHALL; DBSIZE"),
    "-NOPERM -NOPERM +OK :0",
  );
  await ask(old, "SELECT 1");
  for (const command of [
    "GET a",
    "SET a 2",
    "KEYS *",
    "SCAN 0",
    "DBSIZE",
    "RANDOMKEY",
    "FLUSHDB",
    "WATCH a",
    "MOVE a 0",
    "BLPOP a 0",
    "XREAD STREAMS a 0",
    "SORT a",
    "EVAL return(redis.pcall('get','a')) 0",
  ]) {
    assert.equal(await ask(old, command), "-NOPERM", command);
  }
  assert.equal(await ask(admin, "SELECT 1; GET a"), "+OK 1");
});

test("a token for one database can flush it, and no other", async () => {
  const gateway = new FakeGateway();
  await ask(await loggedIn(gateway, { admin: true }), "SET a 0");
  const talker = await loggedIn(gateway, {
    roles: [{ db: 1, prefix: "", may: ["read", "write"] }],
  });
  assert.equal(await ask(talker, "GET a; SELECT 1; SET a 1; KEYS *"), "-NOPERM +OK +OK a");
  assert.equal(await ask(talker, "FLUSHALL; FLUSHDB; SELECT 2; DBSIZE"), "-NOPERM +OK +OK -NOPERM");
  assert.equal(gateway.reader.withCollections.keyCount, 1);
  assert.match(await ask(talker, "SUBSCRIBE __keyevent@1__:set"), /^subscribe /u);
});
