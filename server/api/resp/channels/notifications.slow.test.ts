import assert from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_12 } from "../../../kv/testing/levels.ts";
import { Talker } from "../testing/talker.ts";

/** How a key of each type is created with `count` elements, and the event of that write. */
const TYPES = [
  { event: "set", create: (key: string, count: number) => `SET ${key} ${count}` },
  {
    event: "hset",
    create: (key: string, count: number) => `HSET ${key}${" f 1 g 2".slice(0, 4 * count)}`,
  },
  { event: "rpush", create: (key: string, count: number) => `RPUSH ${key}${" a".repeat(count)}` },
  {
    event: "sadd",
    create: (key: string, count: number) => `SADD ${key}${" a b".slice(0, 2 * count)}`,
  },
  {
    event: "zadd",
    create: (key: string, count: number) => `ZADD ${key}${" 1 a 2 b".slice(0, 4 * count)}`,
  },
  { event: "xadd", create: (key: string) => `XADD ${key} 1 f v` },
] as const;

/** Returns the events of the key `k` that the commands of `change` cause. */
async function eventsOf(
  before: string,
  change: string,
  writer = new Talker(),
): Promise<readonly string[]> {
  const write = async (lines: string): Promise<void> =>
    assert.doesNotMatch(await writer.say(`${lines.replaceAll(";", "\r\n")}\r\n`), /^-/mu, lines);
  await write(before);
  const listener = new Talker(writer.gateway);
  await listener.command("SUBSCRIBE", "__keyspace@0__:k");
  await write(change);
  return listener.sent.match(/(?<=__:k\r\n\$\d+\r\n)\w+/gu) ?? [];
}

for (const { event, create } of TYPES) {
  test(`the last event of a replaced key is ${event}, whatever the key had before`, async () => {
    const script = `redis.call('del','k') redis.call('${create("k", 1).replaceAll(" ", "','")}')`;
    const changes = [
      `MULTI;DEL k;${create("k", 1)};EXEC`,
      `EVAL "${script}" 0`,
      "COPY source k REPLACE",
      ...(event === "set" ? ["SET k 1", "MSET k 1", "BITOP NOT k source"] : []),
      ...(event === "sadd" ? ["SUNIONSTORE k source", "SDIFFSTORE k source"] : []),
      ...(event === "zadd" ? ["ZUNIONSTORE k 1 source", "ZRANGESTORE k source 0 -1"] : []),
      ...(event === "rpush" ? ["SORT source ALPHA STORE k"] : []),
    ];
    for (const old of TYPES) {
      for (const change of changes) {
        const before = `${old.create("k", 2)};${create("source", 1)}`;
        const events = (await eventsOf(before, change)).join();
        assert.match(events, new RegExp(`^(?:del,)?${event}$`, "u"), `${before};${change}`);
      }
    }
  });
}

for (const [before, change, events] of [
  ["SET k 1 EX 9", "MULTI;DEL k;SET k 1;EXEC", ["set"]],
  ["SET k 1", "MULTI;DEL k;SET k 1 EX 9;EXEC", ["set", "expire"]],
  ["SET k 1", "MULTI;EXPIRE k 9;SET k 1;EXEC", ["set"]],
  ["SET k 1", "MULTI;EXPIRE k 9;INCR k;EXEC", ["set", "expire"]],
  ["SADD k a", "MULTI;EXPIRE k 9;SADD k b;EXEC", ["sadd", "expire"]],
  ["SADD k a", "EXPIRE k 9", ["expire"]],
  ["SADD k a;EXPIRE k 9", "PERSIST k", ["persist"]],
] as const) {
  test(`after ${before}, the events of ${change} are ${events.join(" and ")}`, async () => {
    assert.deepEqual(await eventsOf(before, change), events);
  });
}

for (const { event, create } of TYPES) {
  test(`a key that ${event} has made is renamed and moved with the events of Redis`, async () => {
    const own = `${create("k", 1)};EXPIRE k 9`;
    const other = `${create("source", 1)};EXPIRE source 9`;
    const cases = [
      [own, "RENAME k new", "rename_from"],
      [own, "RENAMENX k new", "rename_from"],
      [own, `EVAL "redis.call('rename','k','new')" 0`, "rename_from"],
      [own, "MOVE k 1", "move_from"],
      [`SELECT 1;${own}`, "MOVE k 0", "move_to"],
      [other, "RENAME source k", "rename_to"],
      [other, "MULTI;SET a 2;RENAME source k;SET z 2;EXEC", "rename_to"],
      [other, "MULTI;RENAME source new;SET k 2 EX 8;EXEC", "set,expire"],
      ...TYPES.map((old) => [`${old.create("k", 2)};${other}`, "RENAME source k", "rename_to"]),
    ];
    for (const [before = "", change = "", events] of cases) {
      assert.equal((await eventsOf(before, change)).join(), events, `${before};${change}`);
    }
  });
}

test("an entry of level 12 renames a key by deleting it", async () => {
  assert.deepEqual(await eventsOf("SET k 1", "RENAME k new", Talker.at(LEVEL_12)), ["del"]);
});
