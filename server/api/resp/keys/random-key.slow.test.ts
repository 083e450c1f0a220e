import assert from "node:assert/strict";
import { test } from "node:test";
import { keyIn } from "../../../kv/index.ts";
import { Talker } from "../testing/talker.ts";

const VALUES = ["\0", "a", "aa", "aaa", "b\xff\xff", "user:1", "user:10", "\xff\xff"];
const SETS = ["a set", "b", "zebra"];

test("each key of the database has the same share of the draws, whatever its name and type", async () => {
  const talker = new Talker();
  for (const database of [1, 0, 2]) {
    await talker.command("SELECT", `${database}`);
    assert.equal(await talker.command("RANDOMKEY"), "$-1\r\n");
    for (const key of VALUES) await talker.command("SET", key, "");
    for (const key of SETS) await talker.command("SADD", key, "m");
    const keys = [...VALUES, ...SETS].map((key) => keyIn(database, key));
    const { withCollections } = talker.gateway.reader;
    const drawn = keys.map((_, at) =>
      withCollections.randomKey(database, (at + 0.5) / keys.length),
    );
    assert.deepEqual(drawn, keys);
  }
});

test("a script draws the keys that it has written, and none that it has deleted", async () => {
  const talker = new Talker();
  await talker.command("SELECT", "3");
  await talker.command("MSET", ..."0123456789".split("").flatMap((key) => [key, ""]));
  const script = `redis.call('DEL', '0', '5', '9') redis.call('SET', '55', '') redis.call('SADD', 's', 'm')
    local seen, keys = {}, {}
    for i = 1, 600 do seen[redis.call('RANDOMKEY')] = true end
    for key in pairs(seen) do keys[#keys + 1] = key end
    table.sort(keys) return table.concat(keys, ' ')`;
  assert.equal(await talker.command("EVAL", script, "0"), "$18\r\n1 2 3 4 55 6 7 8 s\r\n");
});

test("a reader that holds its state draws none of the later keys", async () => {
  const talker = new Talker();
  await talker.command("SET", "m", "");
  const reader = talker.gateway.reader.withCollections.pausable(talker.accounts.parts.limits);
  reader.hold();
  await talker.say("MSET a 1 z 1\r\nDEL m\r\n");
  assert.deepEqual([reader.randomKey(0, 0), reader.randomKey(0, 0.9)], ["m", "m"]);
  reader.release();
});
