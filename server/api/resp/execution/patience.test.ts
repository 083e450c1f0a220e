/** Commands that come while there is no leader. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { LEADER } from "../../http/testing/fake-gateway.ts";
import { encode, Talker } from "../testing/talker.ts";

const SCRIPT = "return redis.call('incr', KEYS[1])";

function loseLeader({ gateway }: Talker): void {
  gateway.currentLeader = undefined;
  gateway.writeOutcome = { kind: "not-applied", reason: "no-leader", leader: undefined };
  gateway.readOutcome = { kind: "refused", reason: "no-leader", leader: undefined };
}

async function findLeader(talker: Talker): Promise<void> {
  const { gateway, clock } = talker;
  gateway.currentLeader = LEADER;
  gateway.writeOutcome = undefined;
  gateway.readOutcome = undefined;
  clock.advance(100);
  await talker.say("");
}

const CALLS: readonly (readonly [string, readonly (readonly string[])[], string])[] = [
  ["a write", [["INCR", "a"]], ":1\r\n"],
  ["a read", [["GET", "a"]], "$-1\r\n"],
  ["a write that depends on reads", [["SMOVE", "a", "b", "x"]], ":0\r\n"],
  ["a script", [["EVAL", SCRIPT, "1", "a"]], ":1\r\n"],
  ["a command that takes elements", [["LMPOP", "2", "a", "b", "LEFT"]], "*-1\r\n"],
  ["all keys", [["KEYS", "*"]], "*0\r\n"],
  ["a transaction", [["MULTI"], ["INCR", "a"], ["EXEC"]], "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n"],
  [
    "a pipeline",
    [
      ["INCR", "a"],
      ["GET", "a"],
      ["INCR", "a"],
      ["GET", "a"],
    ],
    ":1\r\n$1\r\n1\r\n:2\r\n$1\r\n2\r\n",
  ],
];

for (const [name, commands, reply] of CALLS) {
  test(`${name} waits for the next leader`, async () => {
    const talker = new Talker();
    loseLeader(talker);
    await talker.say(commands.map(encode).join(""));
    talker.clock.advance(1_000);
    await talker.say("");
    assert.ok(!talker.sent.includes("LOADING"), talker.sent);
    await findLeader(talker);
    assert.equal(talker.sent, reply);
  });
}

test("a pipeline continues after the part that was done", async () => {
  const talker = new Talker();
  talker.gateway.isHolding = true;
  await talker.say(
    [
      ["INCR", "a"],
      ["GET", "a"],
      ["INCR", "a"],
    ]
      .map(encode)
      .join(""),
  );
  loseLeader(talker);
  talker.gateway.isHolding = false;
  talker.gateway.release();
  await talker.say("");
  assert.equal(talker.sent, ":1\r\n");
  await findLeader(talker);
  assert.equal(talker.sent, ":1\r\n$1\r\n1\r\n:2\r\n");
});

test("a write that may have been done is not repeated", async () => {
  const talker = new Talker();
  talker.gateway.writeOutcome = { kind: "unknown", reason: "leadership-lost" };
  assert.match(await talker.command("INCR", "a"), /^-UNCERTAIN outcome unknown/u);
  await findLeader(talker);
  assert.equal(talker.gateway.submitted, 1);
});

test("a node that stays without a leader refuses, and from then on at once", async () => {
  const talker = new Talker();
  loseLeader(talker);
  await talker.command("INCR", "a");
  talker.clock.advance(1_900);
  assert.equal(await talker.say(""), "");
  talker.clock.advance(100);
  await talker.say("");
  for (let at = 0; at < 4; at += 1) await talker.command(at % 2 ? "INCR" : "GET", "a");
  assert.equal(talker.sent.match(/-LOADING .*nothing was done/gu)?.length, 5);
  // The replica would let it wait for a leader to forward it to.
  assert.equal(talker.gateway.lastForward, false);
  assert.equal(talker.gateway.lastRead?.forward, false);
  await findLeader(talker);
  assert.equal(await talker.command("INCR", "a"), ":1\r\n");
  assert.equal(talker.gateway.lastForward, true);
  loseLeader(talker);
  assert.equal(await talker.command("INCR", "a"), "", "the next election has its own time");
  await findLeader(talker);
  assert.match(talker.sent, /:2\r\n$/u);
});

test("a closed connection ends its wait", async () => {
  const talker = new Talker();
  loseLeader(talker);
  await talker.command("INCR", "a");
  talker.connection.closed();
  await findLeader(talker);
  assert.equal(talker.gateway.submitted, 1);
  assert.equal(talker.gateway.reader.keyCount, 0);
});
