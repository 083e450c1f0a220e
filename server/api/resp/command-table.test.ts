/** No command needs a feature above the lowest served level, so these tests let SETEX need one. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { LEVEL_11, LEVEL_12 } from "../../kv/testing/levels.ts";
import { STRING_COMMANDS } from "./commands/strings.ts";
import { Talker } from "./testing/talker.ts";

const UPGRADING = /^-TRYAGAIN .*'raft-kv upgrade finish'; nothing was done/u;
const WORDS = ["SETEX", "k", "100", "v"];
const SETEX = STRING_COMMANDS["setex"] ?? assert.fail();

function beforeUpgrade(context: TestContext): Talker {
  Object.assign(SETEX, { needs: "hasExpiringFields" });
  context.after(() => Reflect.deleteProperty(SETEX, "needs"));
  return Talker.at(LEVEL_11);
}

test("a command is refused until the cluster has the feature that the command needs", async (context) => {
  const talker = beforeUpgrade(context);
  assert.match(await talker.command(...WORDS), UPGRADING);
  talker.gateway.raiseLevel(LEVEL_12);
  assert.equal(await talker.command(...WORDS), "+OK\r\n");
});

test("such a command aborts its transaction", async (context) => {
  const talker = beforeUpgrade(context);
  await talker.say("MULTI\r\nSET other 1\r\n");
  assert.match(await talker.command(...WORDS), UPGRADING);
  assert.match(await talker.command("EXEC"), /^-EXECABORT /u);
  assert.equal(talker.gateway.reader.revision, 0);
});

test("such a command undoes its script, unless the script catches the error", async (context) => {
  const talker = beforeUpgrade(context);
  const { reader } = talker.gateway;
  const run = (call: string) =>
    talker.command("EVAL", `redis.call('SET', 'other', 1) ${call}(unpack(ARGV))`, "0", ...WORDS);
  assert.match(await run("return redis.call"), UPGRADING);
  assert.equal(reader.revision, 0, "the error says that nothing was done");
  await run("redis.pcall");
  assert.equal(reader.revision, 1);
  talker.gateway.raiseLevel(LEVEL_12);
  assert.equal(await run("return redis.call"), "+OK\r\n");
});
