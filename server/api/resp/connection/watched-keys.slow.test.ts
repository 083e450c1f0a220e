/** WATCH and EXEC while other clients shorten the history. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCompaction } from "../../../kv/2-commands/command/wide-command.ts";
import { captureChunks, restoreFrom } from "../../../kv/testing/entries.ts";
import { Talker } from "../testing/talker.ts";

const ABORTED = /QUEUED\r\n\*-1\r\n$/u;
const EXECUTED = /QUEUED\r\n\*1\r\n:\d\r\n$/u;
/** The log, the node and the leader each check the watched keys of one kind of transaction. */
const TRANSACTIONS = ["INCR n", "EXISTS n", 'EVAL "return 1" 0'].map((one) => `MULTI;${one};EXEC`);
const KINDS = { "a value": "SET k 1", "a collection": "HSET k f 1", "an absent key": "PING" };

function send(talker: Talker, lines: string): Promise<string> {
  return talker.say(`${lines.replaceAll(";", "\r\n")}\r\n`);
}

async function watching(before: string) {
  const client = new Talker();
  const { gateway } = client;
  const other = client.beside();
  await send(other, before);
  await send(client, "WATCH k");
  const compact = async (): Promise<void> => {
    await send(other, "INCR other");
    const command = encodeCompaction(gateway.reader.revision);
    await new Promise((done) => gateway.submit({ command, forward: true }, done));
  };
  return { client, other, gateway, compact };
}

for (const transaction of TRANSACTIONS) {
  test(`After a compaction, ${transaction} is executed if its key is unchanged`, async () => {
    for (const [kind, before] of Object.entries(KINDS)) {
      const { client, compact } = await watching(before);
      await compact();
      assert.match(await send(client, transaction), EXECUTED, kind);
      assert.equal(client.memory.bytes, 0, kind);
    }
  });

  test(`A change that is compacted aborts ${transaction}`, async () => {
    for (const [before, change] of [
      ["SET k 1", "SET k 1"],
      ["HSET k f 1", "HSET k f 2"],
      ["SET k 1", "FLUSHALL"],
      ["PING", "SET k 1;DEL k"],
      ["PING", "RPUSH k 1;LPOP k"],
    ] as const) {
      const { client, other, compact } = await watching(before);
      await send(other, change);
      await compact();
      assert.match(await send(client, transaction), ABORTED, change);
    }
  });
}

for (const [change, replies] of [
  ["PING", "*1\r\n:1\r\n:2\r\n"],
  ["SET k 1;DEL k", "*-1\r\n:1\r\n"],
] as const) {
  test(`An EXEC that ${change} and a compaction overtake is answered in order`, async (context) => {
    const { client, other, gateway, compact } = await watching("PING");
    const submit = context.mock.method(gateway, "submit");
    submit.mock.mockImplementationOnce(async (...sent) => {
      await send(other, change);
      await compact();
      gateway.submit(...sent);
    });
    await send(client, "MULTI;INCR n;EXEC;INCR n");
    for (let passes = 0; passes < 3; passes += 1) await client.say("");
    assert.equal(client.sent, `+OK\r\n+OK\r\n+QUEUED\r\n${replies}`);
  });
}

test("A pop from several keys that a compaction overtakes is tried again", async (context) => {
  const { client, gateway, compact } = await watching("RPUSH jobs job");
  const submit = context.mock.method(gateway, "submit");
  submit.mock.mockImplementationOnce(async (...sent) => {
    await compact();
    gateway.submit(...sent);
  });
  await send(client, "BLPOP urgent jobs 0");
  await client.say("");
  assert.match(client.sent, /\r\njob\r\n$/u);
});

test("A snapshot that hides a change aborts EXEC", async () => {
  const { client, gateway } = await watching("PING");
  const elsewhere = await watching("SET k 1;DEL k");
  await elsewhere.compact();
  restoreFrom(gateway.machine, captureChunks(elsewhere.gateway.machine));
  assert.match(await send(client, "MULTI;EXISTS n;EXEC"), ABORTED);
});

test("The node forgets the watched keys that no EXEC will use", async () => {
  for (const end of [
    "UNWATCH",
    "RESET",
    "MULTI;DISCARD",
    "MULTI;NO SUCH;EXEC",
    "WATCH l;UNWATCH",
  ]) {
    const { client } = await watching("PING");
    assert.ok(client.memory.bytes > 0);
    await send(client, end);
    assert.equal(client.memory.bytes, 0, end);
  }
  const { client } = await watching("PING");
  const unanswered = send(client, "UNWATCH;WATCH l");
  client.connection.closed();
  await unanswered;
  assert.equal(client.memory.bytes, 0);
});
