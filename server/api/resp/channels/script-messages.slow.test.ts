/** The client of node 1 runs scripts on the leader, node 3. Messages between nodes take a while. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { encode, Talker } from "../testing/talker.ts";
import { Wires } from "../testing/wires.ts";
import { Channels } from "./channels.ts";

async function start(hasRedisPort: boolean) {
  const gateway = new FakeGateway();
  const client = new Talker(gateway, undefined, new Channels(gateway.clock));
  const leader = new Talker(gateway);
  const subscriber = hasRedisPort ? client.beside() : leader;
  await subscriber.say("SUBSCRIBE news\r\nSSUBSCRIBE news\r\n");
  const wires = new Wires();
  if (hasRedisPort) {
    wires.join(1, client);
    wires.join(3, leader);
    wires.connect(1, 3);
    wires.connect(3, 1);
    wires.deliver();
  }
  const heard = async (): Promise<readonly string[]> => {
    wires.deliver();
    await subscriber.say("");
    return subscriber.sent.match(/(?<=news\r\n\$\d+\r\n)[^\r]*/gu) ?? [];
  };
  return { client, wires, heard };
}

function script(text: string, command = "publish"): string {
  return encode(["EVAL", `return redis.call('${command}', 'news', ARGV[1])`, "0", text]);
}

test("The messages of a connection keep their order, whoever executes its commands", async () => {
  const { client, heard } = await start(true);
  const transaction = `MULTI\r\nPUBLISH news 5\r\n${script("6\n\xff")}EXEC\r\n`;
  const replies = await client.say(
    `PUBLISH news 1\r\n${script("2")}PUBLISH news 3\r\n${script("", "spublish")}${transaction}PUBLISH news 7\r\n`,
  );
  assert.equal(
    replies,
    `${":1\r\n".repeat(4)}+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n${":1\r\n".repeat(3)}`,
  );
  assert.deepEqual(await heard(), ["1", "2", "3", "", "5", "6\n\xff", "7"]);
});

test("The message of a script arrives although the leader sends nothing any more", async () => {
  const { client, wires, heard } = await start(true);
  wires.loses = (from) => from === 3;
  await client.say(script("saved"));
  assert.deepEqual(await heard(), ["saved"]);
});

test("The leader sends the messages for a node that has no connections for channels", async () => {
  const { client, heard } = await start(false);
  await client.say(script("by the leader"));
  assert.deepEqual(await heard(), ["by the leader"]);
});
