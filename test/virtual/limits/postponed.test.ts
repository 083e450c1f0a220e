/** Tests that postponed writes and cached heads change neither a reply nor the state. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { FakeGateway } from "../../../server/api/http/testing/fake-gateway.ts";
import { encode, Talker } from "../../../server/api/resp/testing/talker.ts";
import { textOf } from "../../../server/kv/1-store/bytes/byte-range.ts";
import { EngineStore } from "../../../server/kv/1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../../server/kv/1-store/engines/skip-list.ts";
import type { OpenStore } from "../../../server/kv/1-store/records/record-store.ts";
import { Collections } from "../../../server/kv/3-execution/collections/collections.ts";
import { Draft } from "../../../server/kv/4-views/draft/draft.ts";
import { DraftElements } from "../../../server/kv/4-views/draft/draft-elements.ts";
import { PostponedSteps } from "../../../server/kv/4-views/draft/postponed-steps.ts";
import { KvStateMachine, LEVEL_6 } from "../../../server/kv/index.ts";

const openEngineStore: OpenStore = (...parts) => new EngineStore(new SkipListEngine(), ...parts);

/** `H`, `L`, `X` and `S` are keys that mostly have this type. `K` is any key, `N` a number. */
const WRITES = [
  "hset H N N",
  "hset H N x N N",
  "hincrby H N N",
  "hincrby H N 9223372036854775807",
  "hdel H N",
  "hsetnx H N N",
  "lpush L N",
  "rpush L N N",
  "lpushx L N",
  "lpop L",
  "lrem L 0 N",
  "rpoplpush L L",
  "linsert L before N N",
  "ltrim L 1 N",
  "set S N",
  "incr S",
  "xadd X * a N",
  "xadd X maxlen N * a N",
  "xadd X maxlen ~ N * a N",
  "xtrim X maxlen N",
  "xadd X nomkstream * a N",
  "set S N px 90000",
  "set S N nx",
  "del K",
  "pexpire K 80000",
];
const READS = ["hgetall H", "lrange L 0 -1", "xrange X - +", "get S", "type K", "pttl K", "llen L"];
const RARE = [
  "rename K K",
  "copy K K replace",
  "del K K",
  "dbsize",
  "keys *",
  "mget K K",
  "mset K 1 K 2",
  "select 1",
  "sort L store K",
  "blpop L 0",
  "memory usage K",
  "flushdb",
  "move K 1",
  "xadd X 18446744073709551615-18446744073709551614 a 1",
];
/** Meets a limit, so the script is undone. */
const UNDOING = "redis.call('set', '', 1)";

function drawScript(random: SeededRandom, rarity: number): string {
  const one = (items: readonly string[]): string => items[random.below(items.length)] ?? "";
  const fill = (letter: string): string => {
    if (letter === "N") return String(random.below(4));
    return (letter === "K" || random.below(25) === 0 ? one([..."HLXS"]) : letter) + random.below(3);
  };
  const lines = Array.from({ length: 1 + random.below(30) }, () => {
    const commands = random.below(rarity) === 0 ? RARE : random.below(5) === 0 ? READS : WRITES;
    const words = one(commands).replaceAll(/[A-Z]/gu, fill).replaceAll(" ", "', '");
    const isIgnored = commands === WRITES && random.below(4) > 0;
    return `r[#r + 1] = {pcall(function() ${isIgnored ? "" : "return"} redis.call('${words}') end)}`;
  });
  return `local r = {} ${lines.join("\n")} ${random.below(5) === 0 ? UNDOING : ""} return r`;
}

function talkerWith(open?: OpenStore): Talker {
  const machine = new KvStateMachine({ openStore: open });
  const talker = new Talker(new FakeGateway(machine));
  talker.gateway.raiseLevel(LEVEL_6);
  return talker;
}

/** Returns the replies and the hash after each pipeline of scripts, and then the history. */
async function outcomesOf(seed: number): Promise<readonly string[]> {
  const random = new SeededRandom(seed);
  const talker = talkerWith(seed % 2 === 0 ? openEngineStore : undefined);
  const outcomes: string[] = [];
  for (let left = 20; left > 0; left -= 1) {
    // Most rare commands turn the cache of heads off.
    const rarity = left % 2 === 0 ? 20 : 1_000;
    const scripts = Array.from({ length: 8 }, () =>
      encode(["EVAL", drawScript(random, rarity), "0"]),
    );
    outcomes.push(await talker.say(scripts.join("")), talker.gateway.machine.hash.value);
  }
  talker.gateway.reader.withCollections.changesAfter(
    0,
    ({ kind, key, revision }) => outcomes.push(`${revision} ${kind} ${textOf(key)}`) > 0,
  );
  assert.deepEqual(talker.gateway.logged, []);
  return outcomes;
}

for (const seed of [1, 2, 3, 4]) {
  test(`scripts have the same outcomes without postponing and caching, seed ${seed}`, async ({
    mock,
  }) => {
    const postponed = mock.method(PostponedSteps.prototype, "add");
    const cached = mock.method(Collections.prototype, "withCachedHeads");
    const outcomes = await outcomesOf(seed);
    assert.ok(postponed.mock.callCount() > 100 && cached.mock.callCount() > 0);
    mock.method(Draft.prototype, "postpone", () => false);
    cached.mock.mockImplementation((_planned, work) => work());
    assert.deepEqual(outcomes, await outcomesOf(seed));
  });
}

test("only the log executes writes that no script reads", async ({ mock }) => {
  const talker = talkerWith();
  const tried = mock.method(DraftElements.prototype, "put");
  await talker.command("EVAL", "for i = 1, 50 do redis.call('xadd', 'x', '*', 'a', i) end", "0");
  assert.equal(tried.mock.callCount(), 0);
  assert.equal(await talker.command("XLEN", "x"), ":50\r\n");
});

test("a trim of many entries is metered, although its reply is ignored", async ({ mock }) => {
  const talker = talkerWith();
  const add = "redis.call('xadd', 'x', '*', 'a', 1)";
  await talker.command("EVAL", `for i = 1, 50 do ${add} end`, "0");
  const tried = mock.method(DraftElements.prototype, "remove");
  await talker.command("EVAL", `${add} redis.call('xtrim', 'x', 'maxlen', 1)`, "0");
  assert.equal(tried.mock.callCount(), 50);
});

test("on an engine, a script finds a long value again after it has postponed a write", async () => {
  const talker = talkerWith(openEngineStore);
  await talker.command("SET", "a", "v".repeat(2_000));
  await talker.command("RPUSH", "b", "1");
  const script = `redis.call('exists', 'a') redis.call('rpush', 'b', 2)
    return redis.call('append', 'a', 'w')`;
  assert.equal(await talker.command("EVAL", script, "0"), ":2001\r\n");
});
