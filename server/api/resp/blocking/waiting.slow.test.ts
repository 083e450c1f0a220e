/** Clients that wait for elements, on connections that share a port. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeSystemWrite, QUOTAS, quotaToValue } from "../../../kv/index.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { RESP_LIMITS } from "../limits.ts";
import { encode, Talker } from "../testing/talker.ts";
import { cluster } from "../testing/wires.ts";

function clients(count: number): readonly Talker[] {
  const gateway = new FakeGateway();
  const first = new Talker(gateway);
  const others = Array.from({ length: count - 1 }, () => new Talker(gateway, first.accounts));
  return [first, ...others];
}

function popped(key: string, value: string): string {
  return `*2\r\n$${key.length}\r\n${key}\r\n$${value.length}\r\n${value}\r\n`;
}

test("blocked clients are served in the order in which they came", async () => {
  const [first, second, third, pushing] = clients(4);
  assert(first && second && third && pushing);
  for (const talker of [first, second, third]) {
    assert.equal(await talker.command("BLPOP", "none", "jobs", "0"), "");
  }
  assert.equal(await pushing.command("RPUSH", "jobs", "1", "2"), ":2\r\n");
  assert.equal(first.sent, popped("jobs", "1"));
  assert.equal(second.sent, popped("jobs", "2"));
  assert.equal(third.sent, "");
  await pushing.command("RPUSH", "none", "3");
  assert.equal(third.sent, popped("none", "3"));
  assert.equal(await pushing.command("EXISTS", "jobs", "none"), ":0\r\n");
});

test("the first pop after a restart gets a new element, even if the clocks are the same", async () => {
  const [before] = clients(1);
  assert(before);
  await before.command("RPUSH", "jobs", "1", "2");
  assert.equal(await before.command("BLPOP", "jobs", "0"), popped("jobs", "1"));
  const after = new Talker(before.gateway);
  assert.equal(await after.command("BLPOP", "jobs", "0"), popped("jobs", "2"));
});

test("a wait ends at its timeout, and takes no later elements", async () => {
  const [waiting, pushing] = clients(2);
  assert(waiting && pushing);
  await waiting.command("BRPOP", "jobs", "0.5");
  waiting.clock.advance(499);
  assert.equal(waiting.sent, "");
  assert.equal(waiting.accounts.parts.waiting.size, 1);
  waiting.clock.advance(1);
  assert.equal(waiting.sent, "*-1\r\n");
  assert.equal(waiting.accounts.parts.waiting.size, 0);
  await pushing.command("RPUSH", "jobs", "1");
  assert.equal(await pushing.command("LLEN", "jobs"), ":1\r\n");
});

test("a client that has gone takes nothing", async () => {
  const [gone, waiting, pushing] = clients(3);
  assert(gone && waiting && pushing);
  await gone.command("BLPOP", "jobs", "0");
  await waiting.command("BLPOP", "jobs", "0");
  gone.connection.closed();
  await pushing.command("RPUSH", "jobs", "1");
  assert.equal(waiting.sent, popped("jobs", "1"));
});

test("a blocked connection is read on, and its wait ends when its input has no room", async () => {
  const [waiting, pushing] = clients(2);
  assert(waiting && pushing);
  const echo = encode(["ECHO", "v".repeat(RESP_LIMITS.waitingBytesMax)]);
  assert.equal(await waiting.say(`BLPOP jobs 0\r\n${echo}`), "");
  assert.equal(waiting.isPaused, false);
  const { memory } = waiting;
  assert.ok(memory.bytesOf("redis-pipelines") >= echo.length);
  memory.count("redis-pipelines", memory.limits.reserveBytes / 2);
  assert.match(await waiting.say("BLPOP jobs 0.5\r\n"), /^\*-1\r\n\$\d+\r\nv+\r\n$/u);
  waiting.clock.advance(500);
  await pushing.command("RPUSH", "jobs", "1");
  assert.equal(await pushing.command("LLEN", "jobs"), ":1\r\n");
});

test("a client that is disconnected takes nothing while its connection ends", async () => {
  const [waiting, pushing] = clients(2);
  assert(waiting && pushing);
  await waiting.command("HELLO", "3");
  await waiting.command("SUBSCRIBE", "news");
  await waiting.command("BLPOP", "jobs", "0");
  waiting.isTaking = false;
  const text = "x".repeat(1024 * 1024 - 100);
  // The socket takes the first message.
  for (let unread = -text.length; unread <= RESP_LIMITS.toldBytesMax; unread += text.length) {
    await pushing.command("PUBLISH", "news", text);
  }
  assert(waiting.isEnded);
  await pushing.command("RPUSH", "jobs", "1");
  assert.equal(await pushing.command("LLEN", "jobs"), ":1\r\n");
});

test("later commands of a connection wait, too", async () => {
  const [waiting, pushing] = clients(2);
  assert(waiting && pushing);
  await waiting.command("BLMOVE", "jobs", "active", "LEFT", "RIGHT", "0");
  await waiting.command("LLEN", "active");
  assert.equal(waiting.sent, "");
  await pushing.command("RPUSH", "jobs", "1");
  assert.equal(waiting.sent, "$1\r\n1\r\n:1\r\n");
});

test("a key that gets another type does not end a wait", async () => {
  const [waiting, pushing] = clients(2);
  assert(waiting && pushing);
  await waiting.command("BZPOPMIN", "jobs", "0");
  await pushing.command("RPUSH", "jobs", "1");
  await pushing.command("DEL", "jobs");
  assert.equal(waiting.sent, "");
  await pushing.command("ZADD", "jobs", "2", "a");
  assert.equal(waiting.sent, "*3\r\n$4\r\njobs\r\n$1\r\na\r\n$1\r\n2\r\n");
});

test("a renamed list wakes the clients that wait for its new name", async () => {
  const [waiting, pushing] = clients(2);
  assert(waiting && pushing);
  await waiting.command("BLPOP", "jobs", "0");
  await pushing.command("RPUSH", "other", "1");
  await pushing.command("RENAME", "other", "jobs");
  assert.equal(waiting.sent, popped("jobs", "1"));
});

test("a node that stops ends the connections that wait", async () => {
  const [waiting] = clients(1);
  assert(waiting);
  await waiting.command("BLPOP", "jobs", "0");
  waiting.connection.stop();
  assert(waiting.isEnded);
});

test("clients at different nodes are served in the order in which they came", async () => {
  const gateway = new FakeGateway();
  const { one, two, wires } = cluster(gateway);
  const pushing = new Talker(gateway);
  for (const [at, node] of [two, one].entries()) {
    gateway.clocks.clusterTime += 10;
    assert.equal(await node.command("BLPOP", "jobs", "0"), "", `client ${at}`);
    wires.deliver();
  }
  await pushing.command("RPUSH", "jobs", "1");
  assert.equal(one.sent, "");
  assert.equal(two.sent, popped("jobs", "1"));
  // Whoever comes back is behind the others.
  gateway.clocks.clusterTime += 10;
  await two.command("BLPOP", "jobs", "0");
  wires.deliver();
  await pushing.command("RPUSH", "jobs", "2");
  assert.equal(one.sent, popped("jobs", "2"));
  assert.equal(two.sent, popped("jobs", "1"));
});

test("a waiter that does not take the element left to it is skipped", async () => {
  const [waiting, pushing] = clients(2);
  assert(waiting && pushing);
  const gone = { id: 1, of: "list", since: 0, keys: ["jobs"] } as const;
  waiting.channels.others.waits.begin(2, [gone]);
  await waiting.command("BLPOP", "jobs", "0");
  await pushing.command("RPUSH", "jobs", "1");
  assert.equal(waiting.sent, "");
  waiting.clock.advance(100);
  await waiting.say("");
  assert.equal(waiting.sent, popped("jobs", "1"));
  // It is waited for again if it is heard of again, until its node is lost.
  waiting.channels.others.waits.begin(2, [gone]);
  await waiting.command("BLPOP", "jobs", "0");
  await pushing.command("RPUSH", "jobs", "2");
  assert.equal(waiting.sent, popped("jobs", "1"));
  waiting.channels.others.waits.clear(2);
  await waiting.say("");
  assert.equal(waiting.sent, popped("jobs", "1") + popped("jobs", "2"));
});

/** Returns a client that waits behind three clients of other nodes, for which a job has come. */
async function behindOtherNodes() {
  const [waiting, pushing] = clients(2);
  assert(waiting && pushing);
  const { waits } = waiting.channels.others;
  const wait = { of: "list", since: 0, keys: ["jobs"] } as const;
  for (const id of [1, 2]) waits.begin(2, [{ ...wait, id }]);
  waits.begin(3, [{ ...wait, id: 1 }]);
  await waiting.command("BLPOP", "jobs", "0");
  await pushing.command("RPUSH", "jobs", "1");
  return { waiting, pushing, waits };
}

for (const [taker, node, pauseMs] of [
  ["a waiter of node 2", 2, 400],
  ["a waiter of node 3", 3, 99],
  ["a client that did not wait", 0, 400],
] as const) {
  test(`waiters of other nodes keep their places ${pauseMs} ms after ${taker} took a job`, async () => {
    const { waiting, pushing, waits } = await behindOtherNodes();
    await pushing.command("LPOP", "jobs");
    waits.end(node, [1]);
    waiting.clock.advance(pauseMs);
    await pushing.command("RPUSH", "jobs", "2");
    waiting.clock.advance(50);
    await waiting.say("");
    assert.equal(waiting.sent, "");
  });
}

test("all waiters of silent nodes are skipped at once", async () => {
  const { waiting } = await behindOtherNodes();
  waiting.clock.advance(100);
  await waiting.say("");
  assert.equal(waiting.sent, popped("jobs", "1"));
});

/** Returns a client that is about to get an item, with a gateway that holds back its command. */
async function almostServed(...command: readonly string[]) {
  const [waiting, pushing] = clients(2);
  assert(waiting && pushing);
  const { gateway } = waiting;
  await waiting.command(...command);
  gateway.isHolding = true;
  await pushing.command("RPUSH", "jobs", "1", "2", "3");
  return { waiting, pushing, gateway };
}

test("an element that was popped for a client that has gone is given back", async () => {
  for (const [command, left] of [
    [
      ["BLPOP", "jobs", "0"],
      ["1", "2", "3"],
    ],
    [
      ["BRPOP", "jobs", "0"],
      ["1", "2", "3"],
    ],
    [
      ["BLMPOP", "0", "1", "jobs", "RIGHT", "COUNT", "2"],
      ["1", "2", "3"],
    ],
  ] as const) {
    const { waiting, pushing, gateway } = await almostServed(...command);
    gateway.release();
    await waiting.say("");
    waiting.connection.closed();
    gateway.isHolding = false;
    gateway.release();
    const items = left.map((item) => `$1\r\n${item}\r\n`).join("");
    await pushing.say("");
    const before = pushing.sent.length;
    await pushing.command("LRANGE", "jobs", "0", "-1");
    assert.equal(pushing.sent.slice(before), `*3\r\n${items}`, command.join(" "));
    assert.equal(waiting.sent, "");
  }
});

test("an element is given back once, although the leader changes meanwhile", async () => {
  for (const outcome of [
    { kind: "not-applied", reason: "no-leader", leader: undefined },
    { kind: "unknown", reason: "leadership-lost" },
  ] as const) {
    const { waiting, pushing, gateway } = await almostServed("BLPOP", "jobs", "0");
    gateway.release();
    await waiting.say("");
    waiting.connection.closed();
    const { submit } = gateway;
    gateway.submit = ({ command, forward }, done) => {
      gateway.submit = submit;
      // What is unknown was done here, and must not be done twice.
      if (outcome.kind === "unknown")
        submit.call(gateway, { command, forward }, () => done(outcome));
      else done(outcome);
    };
    gateway.isHolding = false;
    gateway.release();
    await pushing.say("");
    for (let passes = 0; passes < 3; passes += 1) {
      waiting.clock.advance(200);
      await pushing.say("");
    }
    const items = ["1", "2", "3"].map((item) => `$1\r\n${item}\r\n`).join("");
    assert.equal(await pushing.command("LRANGE", "jobs", "0", "-1"), `*3\r\n${items}`);
  }
});

const LINK_LOST = { kind: "unknown", reason: "link-lost" } as const;

/** The leader dies with the next write of a client, before or after the log has it. */
function loseLeader({ gateway }: Talker, moment: "before" | "after"): void {
  const { submit } = gateway;
  gateway.submit = ({ command, forward }, done) => {
    gateway.submit = submit;
    if (moment === "after") submit.call(gateway, { command, forward }, () => done(LINK_LOST));
    else done(LINK_LOST);
  };
}

test("a client gets its element although the leader dies with the pop", async () => {
  for (const [command, reply] of [
    ["BLPOP jobs 0", popped("jobs", "1")],
    ["BRPOP none jobs 1", popped("jobs", "3")],
    ["BLMOVE jobs active LEFT RIGHT 0", "$1\r\n1\r\n"],
    ["LMPOP 1 jobs LEFT", "*2\r\n$4\r\njobs\r\n*1\r\n$1\r\n1\r\n"],
    ["BZPOPMIN times 0", "*3\r\n$5\r\ntimes\r\n$1\r\na\r\n$1\r\n1\r\n"],
  ] as const) {
    for (const moment of ["before", "after"] as const) {
      const [taking] = clients(1);
      assert(taking);
      await taking.command("RPUSH", "jobs", "1", "2", "3");
      await taking.command("ZADD", "times", "1", "a", "2", "b", "3", "c");
      loseLeader(taking, moment);
      assert.equal(await taking.command(...command.split(" ")), reply, `${command}, ${moment}`);
      const count = command.includes("times") ? ["ZCARD", "times"] : ["LLEN", "jobs"];
      assert.equal(await taking.command(...count), ":2\r\n");
    }
  }
});

/** Returns a client whose pop was done by a leader that died, and whose node finds no other. */
async function leftInDoubt() {
  const [taking, other] = clients(2);
  assert(taking && other);
  const { gateway } = taking;
  await other.command("RPUSH", "jobs", "1", "2");
  const { submit } = gateway;
  gateway.submit = ({ command, forward }, done) => {
    gateway.submit = submit;
    submit.call(gateway, { command, forward }, () => {
      gateway.writeOutcome = { kind: "not-applied", reason: "no-leader", leader: undefined };
      done(LINK_LOST);
    });
  };
  await taking.command("BLPOP", "jobs", "1");
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 100) {
      taking.clock.advance(100);
      await taking.say("");
    }
  };
  return { taking, other, gateway, pass };
}

test("a pop in doubt waits for the next leader, also beyond its own time", async () => {
  const { taking, gateway, pass } = await leftInDoubt();
  await pass(5_000);
  assert.equal(taking.sent, "");
  gateway.writeOutcome = undefined;
  await pass(500);
  assert.equal(taking.sent, popped("jobs", "1"));
});

test("a pop in doubt is given back if its client goes", async () => {
  const { taking, other, gateway, pass } = await leftInDoubt();
  taking.connection.closed();
  gateway.writeOutcome = undefined;
  await pass(3_000);
  assert.equal(await other.command("LINDEX", "jobs", "0"), "$1\r\n1\r\n");
});

test("a pop stays unknown if no leader comes while the log remembers it", async () => {
  const { taking, pass } = await leftInDoubt();
  await pass(13_000);
  assert.match(taking.sent, /^-UNCERTAIN outcome unknown/u);
});

test("a pop that is too large to be remembered is unknown, and is not done twice", async () => {
  const [taking] = clients(1);
  assert(taking);
  const large = "x".repeat(20_000);
  await taking.command("RPUSH", "jobs", large, large, "3");
  assert.equal(await taking.command("BLPOP", "jobs", "0"), popped("jobs", large));
  loseLeader(taking, "after");
  assert.match(await taking.command("BLPOP", "jobs", "0"), /^-UNCERTAIN outcome unknown/u);
  assert.equal(await taking.command("LLEN", "jobs"), ":1\r\n");
});

test("a node that starts again does not get the element of its last pop once more", async () => {
  const [before] = clients(1);
  assert(before);
  await before.command("RPUSH", "jobs", "1", "2");
  assert.equal(await before.command("BLPOP", "jobs", "0"), popped("jobs", "1"));
  before.gateway.clocks.wallTimeMs += 300;
  const after = new Talker(before.gateway);
  assert.equal(await after.command("BLPOP", "jobs", "0"), popped("jobs", "2"));
});

test("pops go on when the log has no room to remember them", async () => {
  const [taking] = clients(1);
  assert(taking);
  const { gateway } = taking;
  await taking.command("RPUSH", "jobs", "1");
  const { submit } = gateway;
  gateway.submit = (_write, done) => {
    gateway.submit = submit;
    done({ kind: "applied", result: { kind: "requests-full" } });
  };
  assert.equal(await taking.command("BLPOP", "jobs", "0"), popped("jobs", "1"));
});

/** Limits the size of all keys that begin with "jobs". */
function limit({ gateway }: Talker, bytesMax: number): void {
  const changes = [{ name: `${QUOTAS}jobs`, value: quotaToValue({ bytesMax }), ttlMs: 0 }];
  gateway.submit(
    { command: encodeSystemWrite({ compares: [], changes }), forward: true },
    () => {},
  );
}

test("an element is given back only once its quota has room", async () => {
  const { waiting, pushing, gateway } = await almostServed("BLPOP", "jobs", "0");
  gateway.release();
  await waiting.say("");
  waiting.connection.closed();
  // It comes before what is given back.
  limit(waiting, 1);
  gateway.isHolding = false;
  gateway.release();
  for (let passes = 0; passes < 3; passes += 1) {
    waiting.clock.advance(1_000);
    await pushing.say("");
  }
  const items = (...values: readonly string[]): string =>
    `*${values.length}\r\n${values.map((value) => `$1\r\n${value}\r\n`).join("")}`;
  assert.equal(await pushing.command("LRANGE", "jobs", "0", "-1"), items("2", "3"));
  limit(waiting, 10_000);
  waiting.clock.advance(1_000);
  await pushing.say("");
  assert.equal(await pushing.command("LRANGE", "jobs", "0", "-1"), items("1", "2", "3"));
  waiting.clock.advance(1_000);
  await pushing.say("");
  assert.equal(await pushing.command("LLEN", "jobs"), ":3\r\n");
  assert.equal(waiting.accounts.parts.waiting.homeless.bytes, 0);
});

test("an element that is given back keeps the expiry of its list", async () => {
  const [gone, pushing] = clients(2);
  assert(gone && pushing);
  await pushing.command("RPUSH", "jobs", "1");
  await pushing.command("PEXPIRE", "jobs", "5000");
  gone.gateway.isHolding = true;
  await gone.command("BLPOP", "jobs", "0");
  gone.connection.closed();
  gone.gateway.isHolding = false;
  gone.gateway.release();
  await pushing.say("");
  assert.equal(await pushing.command("PTTL", "jobs"), ":5000\r\n");
});

test("a node that stops still answers who is about to get something", async () => {
  const { waiting, gateway } = await almostServed("BLPOP", "jobs", "0");
  gateway.release();
  await waiting.say("");
  waiting.connection.stop();
  assert(!waiting.isEnded);
  gateway.release();
  await waiting.say("");
  assert.equal(waiting.sent, popped("jobs", "1"));
  assert(waiting.isEnded);
});

test("a half-closed client is answered if its running command cannot be undone", async () => {
  for (const command of [
    "BLMOVE jobs taken LEFT LEFT 0",
    "XREADGROUP GROUP workers one BLOCK 0 STREAMS events >",
  ]) {
    const [client] = clients(1);
    assert(client);
    await client.command("RPUSH", "jobs", "job");
    await client.command("XADD", "events", "1-1", "name", "job");
    await client.command("XGROUP", "CREATE", "events", "workers", "0");
    client.gateway.isHolding = true;
    assert.equal(await client.command(...command.split(" ")), "");
    client.connection.halfClosed();
    client.gateway.isHolding = false;
    client.gateway.release();
    await client.say("");
    assert.match(client.sent, /\r\njob\r\n$/u, command);
    assert(client.isEnded, command);
  }
});

test("an election does not end a wait", async () => {
  const { waiting, gateway } = await almostServed("BLPOP", "jobs", "0");
  gateway.writeOutcome = { kind: "not-applied", reason: "no-leader", leader: undefined };
  gateway.release();
  await waiting.say("");
  waiting.clock.advance(200);
  await waiting.say("");
  assert.equal(waiting.sent, "");
  gateway.writeOutcome = undefined;
  gateway.isHolding = false;
  waiting.clock.advance(200);
  await waiting.say("");
  assert.equal(waiting.sent, popped("jobs", "1"));
});

test("a client that waits at a node that has lost the cluster is told to go elsewhere", async () => {
  for (const command of ["BLPOP jobs 0", "XREAD BLOCK 0 STREAMS events $"]) {
    const [waiting] = clients(1);
    assert(waiting);
    await waiting.command(...command.split(" "));
    waiting.gateway.readOutcome = { kind: "refused", reason: "no-leader", leader: undefined };
    waiting.clock.advance(5_000);
    await waiting.say("");
    assert.equal(waiting.sent, "");
    waiting.clock.advance(5_000);
    await waiting.say("");
    assert.match(waiting.sent, /^-LOADING /u, command);
  }
});
