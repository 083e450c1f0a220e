import assert from "node:assert/strict";
import { test } from "node:test";
import { COLLECTIONS_LEVEL, LEVEL_6 } from "../../kv/index.ts";
import { Talker } from "./testing/talker.ts";

function talker(level = LEVEL_6): Talker {
  const made = new Talker();
  made.gateway.raiseLevel(level);
  return made;
}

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
    assert.equal(await errorAfter(talker(), command, 30), 0);
  });
}

test("a deadline from an old reading of the cluster time does not shorten a key's life", async () => {
  assert.equal(await errorAfter(talker(), "PEXPIREAT k", 5_000), 5_000);
});

test("below feature level 6, the log gets only the duration", async () => {
  assert.equal(await errorAfter(talker(COLLECTIONS_LEVEL), "PEXPIREAT k", 30), 30 + 1);
});
