import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeCall, isCall } from "../../../kv/index.ts";
import { Talker } from "../testing/talker.ts";
import { cluster } from "../testing/wires.ts";
import { isSuspectCall } from "./call-text.ts";

const UNLOCK = `if redis.call("get", KEYS[1]) == ARGV[1] then
  return redis.call("del", KEYS[1])
else return 0 end`;

const TOO_LONG = /^-TRYAGAIN the leader failed while it had this script, which takes too long/u;

/**
 * The leader fails at the first attempt of each script. The second attempt then has the limit on
 * the steps of a short script, and does not go on as long work, which hides that limit.
 */
function withSuspects(): Talker {
  const client = new Talker();
  const { gateway } = client;
  const submit = gateway.submit.bind(gateway);
  gateway.submit = (write, done) => {
    const call = isCall(write.command) ? decodeCall(write.command) : undefined;
    if (call === undefined || isSuspectCall(call.payload)) submit(write, done);
    else done({ kind: "not-applied", reason: "leader-silent", leader: undefined });
  };
  return client;
}

test("a script reads and writes as one step", async () => {
  const client = new Talker();
  await client.command("SET", "lock", "mine");
  assert.equal(await client.command("EVAL", UNLOCK, "1", "lock", "other"), ":0\r\n");
  assert.equal(await client.command("EVAL", UNLOCK, "1", "lock", "mine"), ":1\r\n");
  assert.equal(await client.command("GET", "lock"), "$-1\r\n");
});

test("a new script is known after a transaction that the leader executes", async () => {
  const client = new Talker();
  const pipeline = "MULTI\r\nSMOVE a b x\r\nEXEC\r\nEVAL 'return 7' 0\r\n";
  assert.equal(await client.say(pipeline), "+OK\r\n+QUEUED\r\n*1\r\n:0\r\n:7\r\n");
});

test("SCRIPT FLUSH makes every node forget its scripts", async () => {
  const { one: leader, two, wires } = cluster();
  const follower = new Talker(leader.gateway, undefined, two.channels);
  const sha = (await follower.command("SCRIPT", "LOAD", "return 7")).split("\r\n")[1] ?? "";
  assert.equal(await leader.command("SCRIPT", "FLUSH"), "+OK\r\n");
  wires.deliver();
  assert.match(await follower.command("EVALSHA", sha, "0"), /^-NOSCRIPT/u);
});

test("SCRIPT FLUSH takes no script from an EVAL that is queued or pipelined", async () => {
  const client = new Talker();
  const pipeline = "EVAL 'return 1' 0\r\nSCRIPT FLUSH\r\nEVAL 'return 2' 0\r\n";
  assert.equal(await client.say(pipeline), ":1\r\n+OK\r\n:2\r\n");
  await client.say("MULTI\r\nEVAL 'return 3' 0\r\n");
  await new Talker(client.gateway).command("SCRIPT", "FLUSH");
  assert.equal(await client.command("EXEC"), "*1\r\n:3\r\n");
});

test("the settings of cjson end with their script", async () => {
  const client = new Talker();
  assert.equal(await client.command("EVAL", "return cjson.encode_max_depth(1)", "0"), ":1\r\n");
  assert.equal(await client.command("EVAL", "return cjson.encode_max_depth()", "0"), ":1000\r\n");
});

test("the writes of a script before its error are kept", async () => {
  const client = new Talker();
  const script = "redis.call('set', 'a', '1') redis.call('incr', 'a') error('no')";
  assert.match(await client.command("EVAL", script, "0"), /^-ERR user_script:1: no script: /u);
  assert.equal(await client.command("GET", "a"), "$1\r\n2\r\n");
});

test("a suspect script that runs too long has done nothing", async () => {
  const client = withSuspects();
  const script = "redis.call('set', 'a', '1') while true do pcall(redis.call, 'incr', 'a') end";
  assert.match(await client.command("EVAL", script, "0"), TOO_LONG);
  assert.equal(await client.command("GET", "a"), "$-1\r\n");
  assert.equal(await client.command("EVAL", "return 'well'", "0"), "$4\r\nwell\r\n");
});

test("NaN does not lift the limit of a suspect script", async () => {
  const client = withSuspects();
  for (const text of ["string.rep('x', 0/0)", "string.rep('', 1/0)"]) {
    const script = `local text = ${text} for n = 1, 9000000 do end return text`;
    assert.match(await client.command("EVAL", script, "0"), TOO_LONG);
    assert.equal(await client.command("EVAL", `return ${text}`, "0"), "$0\r\n\r\n");
  }
});

test("a suspect script whose single steps take long has done nothing", async () => {
  const client = withSuspects();
  const list = "local list = {} for n = 1, 100000 do list[n] = '' end for n = 1, 300 do";
  for (const script of [
    `${list} table.concat(list) end`,
    `${list} table.insert(list, 1, '') end`,
    `${list} table.remove(list, 1) end`,
    `${list} table.maxn(list) end`,
    "table.insert({}, -100000000, 1)",
  ]) {
    assert.match(await client.command("EVAL", script, "0"), TOO_LONG);
  }
  client.gateway.workMs = 30;
  const comparing = "for n = 1, 9999 do local isLess = 'a' < 'b' end";
  assert.match(await client.command("EVAL", comparing, "0"), TOO_LONG);
});

test("a suspect script cannot flood the log of its node", async () => {
  const client = withSuspects();
  const many = "for n = 1, 20000 do redis.log(redis.LOG_WARNING, ARGV[1]) end";
  assert.match(await client.command("EVAL", many, "0", "x".repeat(2_000)), TOO_LONG);
  const { logged } = client.gateway;
  assert(logged.length < 1_000, `${logged.length} lines`);
  assert.equal(logged[0], "x".repeat(1_024));
});

test("a long script cannot flood the log either, and the next script may log again", async () => {
  const client = new Talker();
  const many = "for n = 1, 2000 do redis.log(redis.LOG_WARNING, 'x') end return 1";
  assert.equal(await client.command("EVAL", many, "0"), ":1\r\n");
  const { logged } = client.gateway;
  assert(logged.length <= 1_000, `${logged.length} lines`);
  await client.command("EVAL", "redis.log(redis.LOG_WARNING, 'next')", "0");
  assert.equal(logged.at(-1), "next");
});

test("functions for long texts cost as much as they do", async () => {
  const client = withSuspects();
  for (const script of [
    "return string.find(string.rep('a', 3000), '[' .. string.rep('x', 100000) .. ']')",
    "return tonumber(string.rep('1', 2000000), 16)",
    "return struct.size(string.rep('x', 4000000))",
    "return #string.format(string.rep('%%', 2000000))",
    "return #cjson.decode('[' .. string.rep('1,', 5500000) .. '1]')",
  ]) {
    const answer = await client.command("EVAL", script, "0");
    assert.match(answer.slice(0, 99), TOO_LONG, script);
  }
});

test("a table that contains others many times is not written out without end", async () => {
  const client = withSuspects();
  const nested = "local t = {} for n = 1, 21 do t = {t, t} end";
  const itself = "local t = {} for n = 1, 3 do t[n] = t end";
  for (const script of [
    `${nested} return t`,
    `${nested} return cjson.encode(t)`,
    `${itself} return #cmsgpack.pack(t)`,
    "return #string.gsub(string.rep('a', 300), 'a', string.rep('b', 1000000))",
  ]) {
    const answer = await client.command("EVAL", script, "0");
    assert.match(answer.slice(0, 99), TOO_LONG, script);
  }
  assert.equal(await client.command("EVAL", "return {{1, 2}}", "0"), "*1\r\n*2\r\n:1\r\n:2\r\n");
});

test("a suspect script whose commands take long has done nothing", async () => {
  const client = withSuspects();
  client.gateway.workMs = 30;
  const script = "for n = 1, 9 do redis.call('incr', 'a') end";
  assert.match(await client.command("EVAL", script, "0"), TOO_LONG);
  assert.equal(await client.command("GET", "a"), "$-1\r\n");
  assert.equal(await client.command("EVAL", "return redis.call('incr', 'a')", "0"), ":1\r\n");
});

test("the commands of a suspect script, or of its transaction, have a tenth of a second", async () => {
  const client = withSuspects();
  const together = async (count: number): Promise<string> => {
    await client.command("MULTI");
    for (let left = count; left > 0; left -= 1) {
      await client.command("EVAL", "return redis.call('incr', 'a')", "0");
    }
    return await client.command("EXEC");
  };
  client.gateway.workMs = 2.5;
  assert.match(await together(12), /^\*12\r\n/u);
  assert.match(await together(60), TOO_LONG);
  assert.equal(await client.command("GET", "a"), "$2\r\n12\r\n");
  const counting = "for n = 1, ARGV[1] do redis.call('incr', 'a') end return 1";
  assert.equal(await client.command("EVAL", counting, "0", "25"), ":1\r\n");
  assert.match(await client.command("EVAL", counting, "0", "50"), TOO_LONG);
});

test("a script ends as soon as it has written too much", async () => {
  const client = new Talker();
  const script = `local text = string.rep("x", 1000000)
    for n = 1, 100 do redis.pcall("set", n, text) redis.pcall("publish", "count", n) end`;
  const listener = new Talker(client.gateway, client.accounts);
  await listener.command("SUBSCRIBE", "count");
  const before = listener.sent.length;
  assert.match(
    await client.command("EVAL", script, "0"),
    /^-ERR the command writes more than \d+ bytes/u,
  );
  assert.equal(await client.command("DBSIZE"), ":0\r\n");
  assert.equal(listener.sent.length, before);
});

test("a transaction in which a script runs too long has done nothing", async () => {
  const client = new Talker();
  await client.command("MULTI");
  await client.command("SET", "a", "1");
  await client.command("EVAL", "while true do end", "0");
  client.gateway.workMs = 100;
  assert.match(await client.command("EXEC"), /^-ERR the script runs too long/u);
  assert.equal(await client.command("GET", "a"), "$-1\r\n");
});

test("a script publishes once it has taken effect", async () => {
  const client = new Talker();
  const { gateway, accounts } = client;
  const listener = new Talker(gateway, accounts);
  await listener.command("SUBSCRIBE", "news");
  const before = listener.sent.length;
  const publish = "return redis.call('publish', 'news', ARGV[1])";
  assert.equal(await client.command("EVAL", publish, "0", "hi"), ":1\r\n");
  assert.equal(
    await client.command("EVAL", `${publish} + redis.call('incr', 'n')`, "0", "ho"),
    ":2\r\n",
  );
  gateway.workMs = 100;
  const endless = "redis.call('publish', 'news', 'no') while true do end";
  assert.match(await client.command("EVAL", endless, "0"), /^-ERR/u);
  gateway.workMs = 0;
  assert.match(await client.command("EVAL_RO", publish, "0", "no"), /^-ERR Write commands/u);
  assert.match(await client.command("EVAL", "redis.call('subscribe', 'a')", "0"), /not allowed/u);
  const [hi, ho] = ["hi", "ho"].map(
    (text) => `*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$2\r\n${text}\r\n`,
  );
  assert.equal(listener.sent.slice(before), `${hi}${ho}`);
});

test("a script that only publishes leaves an entry, so that no later leader repeats it", async () => {
  const client = new Talker();
  const entriesOf = async (script: string): Promise<number> => {
    const before = client.gateway.status().commitIndex;
    assert.equal(await client.command("EVAL", script, "0"), ":0\r\n");
    return client.gateway.status().commitIndex - before;
  };
  assert.equal(await entriesOf("return 0"), 0);
  assert.equal(await entriesOf("return redis.call('publish', 'news', 'hi')"), 1);
});

test("a transaction with scripts can publish", async () => {
  const client = new Talker();
  const listener = new Talker(client.gateway, client.accounts);
  await listener.command("SUBSCRIBE", "news");
  await client.command("MULTI");
  await client.command("EVAL", "return 1", "0");
  await client.command("PUBLISH", "news", "hi");
  assert.equal(await client.command("EXEC"), "*2\r\n:1\r\n:1\r\n");
  assert.match(listener.sent, /hi\r\n$/u);
});

test("a transaction with scripts refuses to subscribe, and does the rest", async () => {
  const client = new Talker();
  await client.command("MULTI");
  await client.command("EVAL", "return redis.call('incr', 'n')", "0");
  await client.command("SUBSCRIBE", "news");
  await client.command("UNSUBSCRIBE", "news");
  const refused = "-ERR this command cannot be part of a transaction with scripts\r\n";
  assert.equal(await client.command("EXEC"), `*3\r\n:1\r\n${refused}${refused}`);
  assert.deepEqual(client.gateway.logged, []);
});

test("pipelined scripts see what earlier ones did", async () => {
  const client = new Talker();
  const one = "*3\r\n$4\r\nEVAL\r\n$29\r\nreturn redis.call('incr', 'n')\r\n$1\r\n0\r\n";
  const counted = one.replace("$29", `$${"return redis.call('incr', 'n')".length}`);
  assert.equal(await client.say(counted.repeat(3)), ":1\r\n:2\r\n:3\r\n");
});

test("scripts take part in transactions", async () => {
  const client = new Talker();
  await client.command("MULTI");
  await client.command("SET", "a", "5");
  await client.command("EVAL", "return redis.call('incrby', KEYS[1], ARGV[1])", "1", "a", "2");
  await client.command("GET", "a");
  assert.equal(await client.command("EXEC"), "*3\r\n+OK\r\n:7\r\n$1\r\n7\r\n");
  await client.command("WATCH", "a");
  await client.command("SET", "a", "1");
  await client.command("MULTI");
  await client.command("EVAL", "return 1", "0");
  assert.equal(await client.command("EXEC"), "*-1\r\n");
});

test("scripts call the few commands that do not concern data", async () => {
  const client = new Talker();
  for (const words of ["ping", "echo a", "select 0", "time", "dbsize", "memory usage a"]) {
    const command = words.split(" ");
    const script = "return redis.call(unpack(ARGV))";
    const answer = await client.command("EVAL", script, "0", ...command);
    assert.doesNotMatch(answer, /^-/u, words);
    await client.command("MULTI");
    await client.command("EVAL", "return 1", "0");
    await client.command(...command);
    assert.match(await client.command("EXEC"), /^\*2\r\n:1\r\n[^-]/u, words);
  }
  assert.deepEqual(client.gateway.logged, []);
});

test("a script is known by its hash once it was sent", async () => {
  const client = new Talker();
  const sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
  assert.match(await client.command("EVALSHA", sha, "0"), /^-NOSCRIPT /u);
  assert.equal(await client.command("SCRIPT", "LOAD", "return 1"), `$40\r\n${sha}\r\n`);
  assert.equal(await client.command("EVALSHA", sha.toUpperCase(), "0"), ":1\r\n");
  assert.equal(await client.command("SCRIPT", "EXISTS", sha, "x"), "*2\r\n:1\r\n:0\r\n");
  assert.equal(await client.command("SCRIPT", "FLUSH"), "+OK\r\n");
  assert.match(await client.command("EVALSHA", sha, "0"), /^-NOSCRIPT /u);
});

test("blocking commands return immediately in a script", async () => {
  const client = new Talker();
  const call = (words: string): Promise<string> =>
    client.command("EVAL", "return redis.call(unpack(ARGV))", "0", ...words.split(" "));
  for (const words of ["BLPOP a 0", "BLMOVE a b LEFT LEFT 0", "BZMPOP 0 1 a MIN", "BZPOPMAX a 0"]) {
    assert.equal(await call(words), "$-1\r\n", words);
  }
  await client.command("RPUSH", "a", "1", "2");
  assert.equal(await call("BRPOPLPUSH a b 0"), "$1\r\n2\r\n");
  assert.equal(await call("BRPOP none a 0"), "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
});

test("odd arguments of Lua's functions have the effects that they have in Redis 8", async () => {
  const client = new Talker();
  for (const [expression, reply] of [
    ["{double = -0.1}", "$4\r\n-0.1\r\n"],
    ["{double = 0/0}", "$3\r\nnan\r\n"],
    ["tonumber('a\\0b', 16)", ":10\r\n"],
    [
      "string.format('%x %x %x', 1e100, 2^63 + 2048, -1)",
      "$35\r\n0 8000000000000800 ffffffffffffffff\r\n",
    ],
    ["string.format('%q', 'a\\r\\0\\n')", '$11\r\n"a\\r\\000\\\n"\r\n'],
    ["string.gsub('a', '(', '<%0>')", "$5\r\n<>a<>\r\n"],
    ["string.gsub('a', '(', '%1')", "-ERR user_script:1: unfinished capture"],
    ["string.match('a', '(')", "-ERR user_script:1: unfinished capture"],
    ["struct.pack('c3', 1)", "-ERR user_script:1: bad argument #3 to 'pack'"],
  ] as const) {
    const answer = await client.command("EVAL", `return ${expression}`, "0");
    assert.equal(answer.slice(0, reply.length), reply, expression);
  }
});

for (const other of ["DEL a", "SMOVE a b x"]) {
  test(`BRPOPLPUSH of an empty list gets a missing value in a MULTI with ${other}`, async () => {
    const client = new Talker();
    const replies = await client.say(`MULTI\r\n${other}\r\nBRPOPLPUSH a b 0\r\nEXEC\r\n`);
    assert.equal(replies.slice(replies.indexOf("*")), "*2\r\n:0\r\n$-1\r\n");
  });
}

test("a script finds the fields of a map in the order of Redis", async () => {
  const client = new Talker();
  await client.say("XGROUP CREATE x g 0 MKSTREAM ENTRIESREAD 0\r\n");
  const script = `redis.setresp(3) local names = ""
    for name in pairs(redis.call("XINFO", "GROUPS", "x")[1].map) do names = names .. " " .. name end
    return names`;
  assert.match(await client.command("EVAL", script, "0"), / name consumers pending /u);
});

test("struct.unpack checks its position before its format", async () => {
  const reply = await new Talker().command("EVAL", "return struct.unpack('q', '', 2)", "0");
  assert.match(reply, /data string too short/u);
});

test("SCRIPT EXISTS denies a script that only the leader has", async () => {
  const loader = new Talker();
  // Each talker has the scripts of a node of its own.
  const client = new Talker(loader.gateway);
  const [, sha = ""] = (await loader.command("SCRIPT", "LOAD", "return 1")).split("\r\n");
  assert.equal(await client.command("SCRIPT", "EXISTS", sha), "*1\r\n:0\r\n");
  assert.match(await client.say(`MULTI\r\nSCRIPT EXISTS ${sha}\r\nEXEC\r\n`), /:0\r\n$/u);
  const pipeline = `SCRIPT LOAD "return 1"\r\nSCRIPT EXISTS ${sha.toUpperCase()}\r\n`;
  assert.match(await client.say(pipeline), /:1\r\n$/u);
});
