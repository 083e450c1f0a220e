import assert from "node:assert/strict";
import { test } from "node:test";
import { Talker } from "../testing/talker.ts";

/** The command is compiled `delayMs` before the log gets it. Returns the error of PEXPIRETIME. */
async function errorAfter(client: Talker, command: string, delayMs: number): Promise<number> {
  const { clocks } = client.gateway;
  const at = clocks.wallTimeMs + 60_000;
  await client.say(`SET k 1\r\nMULTI\r\n${command} ${at}\r\n`);
  clocks.clusterTime += delayMs;
  // Two clocks are never read at the same moment.
  clocks.wallTimeMs += delayMs + 1;
  await client.command("EXEC");
  return Number((await client.command("PEXPIRETIME", "k")).slice(1)) - at;
}

for (const command of ["SET k 1 PXAT", "PEXPIREAT k", "GETEX k PXAT"]) {
  test(`PEXPIRETIME returns the time of ${command}`, async () => {
    assert.equal(await errorAfter(new Talker(), command, 30), 0);
  });
}

test("PEXPIRETIME returns the time of RESTORE with ABSTTL", async () => {
  const client = new Talker();
  await client.command("SET", "k", "1");
  const payload = (await client.command("DUMP", "k")).replace(/^\$\d+\r\n/u, "").slice(0, -2);
  const { clocks } = client.gateway;
  const at = clocks.wallTimeMs + 60_000;
  await client.command("MULTI");
  await client.command("RESTORE", "k", `${at}`, payload, "REPLACE", "ABSTTL");
  clocks.clusterTime += 30;
  clocks.wallTimeMs += 30;
  await client.command("EXEC");
  assert.equal(Number((await client.command("PEXPIRETIME", "k")).slice(1)), at);
});

test("a deadline from an old reading of the cluster time does not shorten a key's life", async () => {
  assert.equal(await errorAfter(new Talker(), "PEXPIREAT k", 5_000), 5_000);
});

const AFTER_PAST = [
  ["SET k new NX", "+OK"],
  ["INCR k", ":1"],
  ["RPUSH k item", ":1"],
] as const;

for (const past of ["SET k 5 PXAT 1", "SET k 5 IFNE 4 EXAT 1", "MSETEX 1 k 5 XX PXAT 1"]) {
  test(`a write after ${past} finds no key and stays, in a script or transaction`, async () => {
    const call = (command: string): string => `redis.call('${command.replaceAll(" ", "','")}')`;
    for (const [write, reply] of AFTER_PAST) {
      const script = `EVAL "${call(past)} return ${call(write)}" 0`;
      for (const together of [script, `MULTI\r\n${past}\r\n${write}\r\nEXEC`]) {
        const replies = await new Talker().say(`SET k old\r\n${together}\r\nPTTL k\r\n`);
        assert.ok(replies.endsWith(`\n${reply}\r\n:-1\r\n`), `${together}: ${replies}`);
      }
    }
  });

  test(`a write after ${past} in a pipeline waits until the key has expired`, async () => {
    for (const [write, reply] of AFTER_PAST) {
      const client = new Talker();
      const listener = new Talker(client.gateway);
      await client.command("SET", "k", "old");
      await listener.command("SUBSCRIBE", "__keyspace@0__:k");
      assert.equal(await client.say(`${past}\r\n${write}\r\nPTTL k\r\n`), "");
      client.gateway.clocks.clusterTime += 2;
      client.clock.advance(2);
      await client.say("");
      assert.ok(client.sent.endsWith(`\n${reply}\r\n:-1\r\n`), client.sent);
      assert.match(listener.sent, /expired/u);
    }
  });
}
