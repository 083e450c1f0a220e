import assert from "node:assert/strict";
import { test } from "node:test";
import { cursorOf } from "../keys/scan-cursors.ts";
import { encode, Talker } from "../testing/talker.ts";

test("replies come in the order of the commands, reads seeing the writes before them", async () => {
  const talker = new Talker();
  const lines = ["SET a 1", "GET a", "INCR a", "GET a", "PING", "DEL a", "GET a", "SET a 5"];
  const reply = await talker.say(lines.map((line) => encode(line.split(" "))).join(""));
  assert.equal(reply, "+OK\r\n$1\r\n1\r\n:2\r\n$1\r\n2\r\n+PONG\r\n:1\r\n$-1\r\n+OK\r\n");
});

test("writes that come together are one command of the log", async () => {
  const talker = new Talker();
  const writes = Array.from({ length: 100 }, (_, n) => encode(["SET", `key ${n}`, "x"])).join("");
  assert.equal(await talker.say(writes), "+OK\r\n".repeat(100));
  assert.equal(talker.gateway.submitted, 1);
  assert.equal(talker.gateway.reader.revision, 100);
});

test("commands that arrive during a run wait, and form the next run", async () => {
  const talker = new Talker();
  talker.gateway.isHolding = true;
  await talker.command("SET", "a", "1");
  await talker.command("SET", "a", "2");
  await talker.command("SET", "a", "3");
  assert.equal(talker.gateway.submitted, 1);
  talker.gateway.isHolding = false;
  talker.gateway.release();
  assert.equal(await talker.say(""), "+OK\r\n".repeat(2));
  assert.equal(talker.sent, "+OK\r\n".repeat(3));
  assert.equal(talker.gateway.submitted, 2);
});

test("a transaction is one revision, and none at all when a watched key changed", async () => {
  const talker = new Talker();
  const other = new Talker(talker.gateway);
  await talker.command("SET", "a", "1");
  const before = talker.gateway.reader.revision;
  await talker.command("MULTI");
  await talker.command("INCR", "a");
  await talker.command("GET", "a");
  await talker.command("SET", "b", "x");
  assert.equal(await talker.command("EXEC"), "*3\r\n:2\r\n$1\r\n2\r\n+OK\r\n");
  assert.equal(talker.gateway.reader.revision, before + 1);
  await talker.command("WATCH", "a", "none");
  await other.command("SET", "none", "here");
  await other.command("DEL", "none");
  await talker.command("MULTI");
  await talker.command("SET", "a", "never");
  assert.equal(await talker.command("EXEC"), "*-1\r\n");
  assert.equal(await talker.command("GET", "a"), "$1\r\n2\r\n");
});

test("no error claims that nothing was done if the outcome is unknown", async () => {
  const talker = new Talker();
  talker.gateway.writeOutcome = { kind: "unknown", reason: "timeout" };
  assert.match(await talker.command("INCR", "a"), /^-UNCERTAIN outcome unknown/u);
  talker.gateway.writeOutcome = { kind: "not-applied", reason: "no-leader", leader: undefined };
  assert.match(await talker.vainCommand("INCR", "a"), /^-LOADING .*nothing was done/u);
  talker.gateway.readOutcome = { kind: "refused", reason: "starting", leader: undefined };
  assert.match(await talker.command("GET", "a"), /^-LOADING/u);
});

test("a page in a browser cannot make its visitor write", async () => {
  const talker = new Talker();
  const request = "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\nSET a 1\r\n";
  assert.equal(await talker.say(request), "");
  assert.equal(talker.isEnded, true);
  assert.equal(talker.gateway.submitted, 0);
});

test("KEYS, SCAN and FLUSHALL come to the end of many keys, a slice at a time", async () => {
  const talker = new Talker();
  const all = Array.from({ length: 4_500 }, (_, n) => `key ${n}`);
  await talker.say(all.map((key) => encode(["SET", key, "x"])).join(""));
  const listed = (await talker.command("KEYS", "key 4*")).split("\r\n");
  assert.equal(listed[0], "*611");
  const other = new Talker(talker.gateway);
  const seen = new Set<string>();
  let cursor = "0";
  do {
    // The calls alternate between two nodes, so a node must find the cursor's position by its key.
    const asked = seen.size % 2 === 0 ? talker : other;
    const reply = (await asked.command("SCAN", cursor, "COUNT", "999")).split("\r\n");
    cursor = reply[2] ?? "";
    for (let at = 5; at < reply.length; at += 2) seen.add(reply[at] ?? "");
  } while (cursor !== "0");
  assert.equal(seen.size, all.length);
  assert.equal(await talker.command("FLUSHALL"), "+OK\r\n");
  assert.equal(talker.gateway.reader.keyCount, 0);
});

test("a subscriber is notified of changes, and in RESP2 its connection only listens", async () => {
  const talker = new Talker();
  const listener = new Talker(talker.gateway);
  const asked = await listener.command("SUBSCRIBE", "__keyspace@0__:a");
  assert.equal(asked, "*3\r\n$9\r\nsubscribe\r\n$16\r\n__keyspace@0__:a\r\n:1\r\n");
  await listener.command("PSUBSCRIBE", "__keyevent@0__:d*");
  const before = listener.sent.length;
  await talker.command("SET", "a", "1");
  await talker.command("SET", "b", "1");
  await talker.command("DEL", "a", "b");
  const told = listener.sent.slice(before).match(/\$\d+\r\n[^\r]*/gu) ?? [];
  const words = told.map((bulk) => bulk.split("\r\n")[1]);
  assert.deepEqual(words, [
    "message",
    "__keyspace@0__:a",
    "set",
    "message",
    "__keyspace@0__:a",
    "del",
    "pmessage",
    "__keyevent@0__:d*",
    "__keyevent@0__:del",
    "a",
    "pmessage",
    "__keyevent@0__:d*",
    "__keyevent@0__:del",
    "b",
  ]);
  assert.match(await listener.command("GET", "a"), /^-ERR Can't execute 'get'/u);
  assert.equal(await listener.command("PING"), "*2\r\n$4\r\npong\r\n$0\r\n\r\n");
  assert.match(await talker.command("PUBLISH", "__keyspace@0__:a", "set"), /^-ERR only the store/u);
  assert.equal(await listener.command("RESET"), "+RESET\r\n");
  assert.equal(await listener.command("GET", "a"), "$-1\r\n");
});

test("a subscription reports no write that was acknowledged before it", async () => {
  const talker = new Talker();
  const listener = new Talker(talker.gateway);
  await listener.command("SUBSCRIBE", "__keyspace@0__:other");
  const before = listener.sent.length;
  talker.connection.receive(Buffer.from(encode(["SET", "a", "1"])));
  while (!talker.sent.endsWith("+OK\r\n")) await Promise.resolve();
  await listener.command("SUBSCRIBE", "__keyspace@0__:a");
  assert.doesNotMatch(listener.sent.slice(before), /message/u);
  await talker.command("SET", "a", "2");
  assert.match(listener.sent.slice(before), /message/u);
});

test("a subscription works without a leader", async () => {
  const talker = new Talker();
  talker.gateway.readOutcome = { kind: "refused", reason: "no-leader", leader: undefined };
  assert.match(await talker.command("SUBSCRIBE", "__keyspace@0__:a"), /subscribe/u);
});

test("events tell a new deadline from a new value", async () => {
  const talker = new Talker();
  const listener = new Talker(talker.gateway);
  await listener.command("SUBSCRIBE", "__keyspace@0__:a");
  const before = listener.sent.length;
  for (const command of ["SET a 1", "EXPIRE a 100", "INCR a", "PERSIST a", "SET a 2 EX 5"]) {
    await talker.command(...command.split(" "));
  }
  const told = listener.sent.slice(before).match(/(?<=__:a\r\n\$\d+\r\n)\w+/gu);
  assert.deepEqual(told, ["set", "expire", "set", "persist", "set", "expire"]);
});

test("a scan goes on when the key of its cursor is gone, at whichever node", async () => {
  const talker = new Talker();
  const keys = ["a", "b", "c", "d", "e"];
  for (const key of keys) await talker.command("SET", key, "x");
  const cursor = (await talker.command("SCAN", "0", "COUNT", "2")).split("\r\n")[2] ?? "";
  await talker.command("DEL", "c");
  const others = [talker, new Talker(talker.gateway)];
  for (const node of others) {
    const reply = await node.command("SCAN", cursor, "COUNT", "10");
    assert.match(reply, /^\*2\r\n\$1\r\n0\r\n.*\r\nd\r\n\$1\r\ne\r\n$/su);
  }
});

/** What comes back from a Lua program that has kept a cursor as a number of 14 digits. */
const ROUNDINGS: Readonly<Record<string, (cursor: number) => string>> = {
  "as tostring writes it": (cursor) => (cursor < 1e14 ? String(cursor) : cursor.toPrecision(14)),
  "as an integer": (cursor) => String(Number(cursor.toPrecision(14))),
  "with a 5 rounded down": (cursor) =>
    String(cursor < 1e14 ? cursor : Math.ceil(cursor / 10 - 0.5) * 10),
};

for (const [how, rounded] of Object.entries(ROUNDINGS)) {
  test(`a scan returns each name once if Lua sends its cursor back ${how}`, async () => {
    const talker = new Talker();
    const names = Array.from({ length: 3_000 }, (_, n) => `name${1_000 + n}`);
    await talker.command("MSET", ...names.flatMap((name) => [name, "x"]));
    await talker.command("SADD", "set", ...names);
    for (const command of [["SCAN"], ["SSCAN", "set"]]) {
      const seen: string[] = [];
      let cursor = "0";
      for (let calls = 0; calls === 0 || (cursor !== "0" && calls < 100); calls += 1) {
        // Every other node has to search for the cursor.
        const node = calls % 2 === 0 ? new Talker(talker.gateway) : talker;
        const reply = await node.command(...command, cursor, "COUNT", "50");
        seen.push(...(reply.match(/name\d+/gu) ?? []));
        cursor = rounded(Number(reply.split("\r\n")[2]));
      }
      assert.deepEqual(seen, names);
    }
  });
}

test("READONLY gets the error of a Redis without a cluster, which valkey-cli accepts", async () => {
  const reply = await new Talker().command("READONLY");
  assert.equal(reply, "-ERR This instance has cluster support disabled\r\n");
});

test("EXEC minds watched keys of any length, and a WATCH that was refused", async () => {
  const talker = new Talker();
  const key = "k".repeat(1_024);
  await talker.command("WATCH", key);
  await talker.command("MULTI");
  await talker.command("INCR", key);
  assert.equal(await talker.command("EXEC"), "*1\r\n:1\r\n");
  talker.gateway.readOutcome = { kind: "refused", reason: "no-leader", leader: undefined };
  assert.match(await talker.vainCommand("WATCH", key), /^-LOADING/u);
  talker.gateway.readOutcome = undefined;
  await talker.command("MULTI");
  await talker.command("INCR", key);
  assert.equal(await talker.command("EXEC"), "*-1\r\n");
});

test("EXEC does nothing after a refused WATCH of a key that never existed", async () => {
  for (const command of ["INCR", "GET"]) {
    const talker = new Talker();
    talker.gateway.readOutcome = { kind: "refused", reason: "no-leader", leader: undefined };
    assert.match(await talker.vainCommand("WATCH", "new"), /^-LOADING/u);
    talker.gateway.readOutcome = undefined;
    await talker.command("MULTI");
    await talker.command(command, "new");
    assert.equal(await talker.command("EXEC"), "*-1\r\n", command);
  }
});

test("more values than one reply may hold are refused, and counting keys reads none", async () => {
  const talker = Talker.withLimits({ keptBytesMax: 4 * 1024 * 1024 });
  await talker.command("SET", "a", "x".repeat(1024 * 1024));
  const many = Array.from({ length: 600 }, () => "a");
  assert.match(await talker.command("MGET", ...many), /^-ERR the command needs more than 4 MiB/u);
  assert.equal(await talker.command("EXISTS", ...many), ":600\r\n");
  assert.match(await talker.command("MGET", "a", "a"), /^\*2\r\n\$1048576\r\n/u);
});

test("a message comes after a long reply, not between its parts", async () => {
  const talker = new Talker();
  const other = new Talker(talker.gateway);
  const keys = Array.from({ length: 1_500 }, (_, n) => `key ${n}`);
  await talker.say(keys.map((key) => encode(["SET", key, "x"])).join(""));
  await talker.command("HELLO", "3");
  await talker.command("SUBSCRIBE", "__keyspace@0__:a");
  const before = talker.sent.length;
  talker.connection.receive(Buffer.from(encode(["KEYS", "*"])));
  while (talker.sent.length === before) await new Promise((resolve) => setImmediate(resolve));
  other.connection.receive(Buffer.from(encode(["SET", "a", "1"])));
  await other.say("");
  const [message, ...rest] = talker.sent.slice(before).split(">3\r\n").reverse();
  assert.match(message ?? "", /^\$7\r\nmessage\r\n/u);
  assert.equal(rest.length, 1);
  assert.equal(rest[0]?.match(/\$\d+\r\nkey/gu)?.length, keys.length);
});

test("the state that KEYS holds is released when its client leaves", async (context) => {
  const talker = new Talker();
  await talker.command("SET", "a", "1");
  const reader = talker.gateway.reader.withCollections;
  const pin = reader.pin.bind(reader);
  const release = context.mock.fn();
  context.mock.method(reader, "pin", () => ({ ...pin(), release }));
  talker.connection.receive(Buffer.from(encode(["KEYS", "*"])));
  talker.connection.closed();
  await talker.say("");
  assert.equal(release.mock.callCount(), 1);
});

test("a node that stops ends a connection after its KEYS, too", async () => {
  const talker = new Talker();
  talker.connection.receive(Buffer.from(encode(["KEYS", "*"])));
  talker.connection.stop();
  await talker.say("");
  assert.equal(talker.sent, "*0\r\n");
  assert.equal(talker.isEnded, true);
});

test("keys do not share a cursor", () => {
  const cursors = new Set<number>();
  const count = 300_000;
  for (let n = 0; n < count; n += 1)
    cursors.add(cursorOf(String((n * 7_919) % 1e9).padStart(9, "0")));
  assert.equal(cursors.size, count);
});

test("after a refused SELECT nothing is done before one that works", async () => {
  const talker = new Talker();
  await talker.command("SET", "a", "of database 0");
  const refused = /^-ERR nothing is executed after a refused SELECT; select a database again/u;
  // The commands are sent together, as `redis-cli -n 99` and ioredis with `db: 99` do.
  const lines = ["SELECT 99", "SET a 3", "FLUSHDB", "PING", "MULTI", "DEL a", "EXEC", "GET a"];
  const replies = await talker.say(lines.map((line) => encode(line.split(" "))).join(""));
  const [first = "", ...others] = replies.trimEnd().split("\r\n");
  assert.equal(first, "-ERR DB index is out of range");
  assert.equal(others.length, lines.length - 1);
  for (const reply of others) assert.match(reply, refused);
  for (const words of [["HELLO", "3"], ["CLIENT", "SETNAME", "x"], ["INFO"], ["HELLO", "2"]]) {
    assert.doesNotMatch(await talker.command(...words), /^-/u, words.join(" "));
    assert.match(await talker.command("SET", "a", "3"), refused);
  }
  assert.equal(await talker.command("SELECT", "0"), "+OK\r\n");
  assert.equal(await talker.command("GET", "a"), "$13\r\nof database 0\r\n");
  await talker.command("SELECT", "no number");
  assert.match(await talker.command("GET", "a"), refused);
  await talker.command("RESET");
  assert.equal(await talker.command("EXISTS", "a"), ":1\r\n");
});

test("a refused SELECT within MULTI does not let the rest of it happen in another database", async () => {
  const talker = new Talker();
  await talker.command("SET", "a", "of database 0");
  const lines = ["MULTI", "SELECT 99", "FLUSHDB", "SET a 3", "EXEC", "SET a 3"];
  const replies = await talker.say(lines.map((line) => encode(line.split(" "))).join(""));
  assert.match(
    replies,
    /-EXECABORT [^\r]*\r\n-ERR nothing is executed after a refused SELECT[^\r]*\r\n$/u,
  );
  // A SELECT that is never executed does not return to database 0, either.
  await talker.command("SELECT", "0");
  await talker.command("MULTI");
  await talker.command("SELECT", "99");
  await talker.command("SELECT", "0");
  assert.equal(await talker.command("DISCARD"), "+OK\r\n");
  assert.match(await talker.command("SET", "a", "3"), /^-ERR nothing is executed/u);
  await talker.command("SELECT", "0");
  assert.equal(await talker.command("GET", "a"), "$13\r\nof database 0\r\n");
});
