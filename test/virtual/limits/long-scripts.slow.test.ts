/** Tests that long scripts postpone and merge their writes, and that no client can tell. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { sized } from "../../../raft/testing/sized.ts";
import { ScriptHost } from "../../../server/api/resp/scripts/script-host.ts";
import { encode, type Talker } from "../../../server/api/resp/testing/talker.ts";
import { DraftElements } from "../../../server/kv/4-read-only/draft/draft-elements.ts";
import { DraftSteps } from "../../../server/kv/4-read-only/draft/draft-steps.ts";
import { LongDraft } from "../../../server/kv/4-read-only/draft/long-draft.ts";
import { MergedStep } from "../../../server/kv/4-read-only/draft/merged-step.ts";
import { BUDGET_RECORDS } from "../../../server/kv/index.ts";
import {
  drawScript,
  historyOf,
  openEngineStore,
  setSystem,
  talkerWith,
} from "./postponed-scripts.ts";

const SEEDS = Number(process.env["SCRIPT_SEEDS"] ?? sized(3, 6));
const SHOW_ALL = `local all = {}
  local reads = { hash = {'hgetall'}, list = {'lrange', 0, -1}, stream = {'xrange', '-', '+'},
    string = {'get'}, set = {'smembers'}, zset = {'zrange', 0, -1, 'withscores'} }
  for _, key in ipairs(redis.call('keys', '*')) do
    local read = reads[redis.call('type', key).ok]
    all[#all + 1] = { key, redis.call('pttl', key), redis.call(read[1], key, unpack(read, 2)) }
  end
  return all`;
/** The settings or quotas of the random scripts, by seed. */
const LIMITS: readonly (readonly (readonly [string, string])[])[] = [
  [],
  [[BUDGET_RECORDS.elementsMax, "9"]],
  [[BUDGET_RECORDS.bytesMax, "60"]],
  [[BUDGET_RECORDS.elementsMax, "16"]],
  [["quota/L", "2000 0 0 0"]],
  [["quota/Z", "1200 0 0 0 allkeys"]],
];

/** Spares the tests the thousands of calls that make a script long. */
function makeAllLong({ mock }: TestContext): void {
  const { run } = ScriptHost.prototype;
  mock.method(
    ScriptHost.prototype,
    "run",
    function (this: ScriptHost, ...[calls, isAlone]: Parameters<typeof run>) {
      return run.call(this, calls, isAlone, true);
    },
  );
}

function run(talker: Talker, script: string): Promise<string> {
  return talker.command("EVAL", script, "0");
}

/** Merging changes the internal ids of new collections, so the hashes of states may differ. */
async function outcomesOf(seed: number): Promise<readonly string[]> {
  const random = new SeededRandom(seed);
  const talker = talkerWith(random.below(2) === 0 ? openEngineStore : undefined);
  for (const [name, value] of LIMITS[seed % LIMITS.length] ?? []) {
    await setSystem(talker, name, value);
  }
  const outcomes: string[] = [];
  for (let left = 20; left > 0; left -= 1) {
    const scripts = Array.from({ length: 3 }, () =>
      encode(["EVAL", drawScript(random, 50, 3), "0"]),
    );
    outcomes.push(await talker.say(scripts.join("")), await run(talker, SHOW_ALL));
  }
  assert.deepEqual(talker.gateway.logged, []);
  // A step counts as late as its last write, even if that write has changed nothing.
  return [...outcomes, ...historyOf(talker).toSorted((a, b) => a.localeCompare(b))];
}

for (let seed = 1; seed <= SEEDS; seed += 1) {
  test(`long scripts have the same outcomes without postponing, seed ${seed}`, async (t) => {
    makeAllLong(t);
    const postponed = t.mock.method(LongDraft.prototype, "postpone");
    const outcomes = await outcomesOf(seed);
    assert.ok(postponed.mock.calls.some(({ result }) => result));
    postponed.mock.mockImplementation(() => false);
    assert.deepEqual(outcomes, await outcomesOf(seed));
  });
}

test("a script that moves 5,000 jobs gives the log a few steps", async ({ mock }) => {
  const talker = talkerWith();
  const jobs = Array.from({ length: 5_000 }, (_, at) => `job ${at}`);
  await talker.command("ZADD", "due", ...jobs.flatMap((job, at) => [`${at}`, job]));
  const effects = mock.method(LongDraft.prototype, "effects");
  await run(
    talker,
    `for _, job in ipairs(redis.call('zrange', 'due', 0, -1)) do
      redis.call('zrem', 'due', job) redis.call('rpush', 'ready', job)
    end`,
  );
  assert.equal(effects.mock.calls[0]?.result?.kinds.length, 8);
  assert.equal(await talker.command("EXISTS", "due"), ":0\r\n");
  assert.equal(await talker.command("LRANGE", "ready", "0", "-1"), encode(jobs));
});

test("only the log executes the writes that a long script does not read", async (t) => {
  makeAllLong(t);
  const talker = talkerWith();
  const tried = t.mock.method(DraftElements.prototype, "put");
  await run(talker, "for i = 1, 50 do redis.call('sadd', 's', i) redis.call('hset', i, 1, 1) end");
  assert.equal(tried.mock.callCount(), 0);
  assert.equal(await talker.command("DBSIZE"), ":51\r\n");
});

test("the length of a list is known without its postponed pushes", async (t) => {
  makeAllLong(t);
  const talker = talkerWith();
  await talker.command("RPUSH", "l", "1");
  const tried = t.mock.method(DraftElements.prototype, "put");
  const script = `for i = 1, 5 do redis.call('rpush', 'l', i) end redis.call('lpush', 'l', 1, 2)
    return redis.call('llen', 'l')`;
  assert.equal(await run(talker, script), ":8\r\n");
  assert.equal(tried.mock.callCount(), 0);
});

test("keys change in the order of their last writes", async (t) => {
  makeAllLong(t);
  const talker = talkerWith();
  const joined = t.mock.method(MergedStep.prototype, "join");
  const script = [..."abcbad"].map((key) => `redis.call('rpush', '${key}', 1)`).join(" ");
  await run(talker, `${script} return redis.call('rpush', 'e', 1)`);
  assert.equal(joined.mock.callCount(), 2);
  assert.deepEqual(
    historyOf(talker).map((change) => change.at(-1)),
    [..."cbade"],
  );
});

for (const [what, calls, changing] of [
  ["pushes", "redis.call('rpush', 'l', i)", 1],
  ["removals of absent members", "redis.call('srem', 's', -i) redis.call('rpush', 'l', i)", 1],
  ["pushes and values", "redis.call('rpush', 'l', i) redis.call('set', i, i)", 2],
] as const) {
  test(`the budget counts ignored ${what} exactly`, async () => {
    const talker = talkerWith();
    await talker.command("SADD", "s", "1");
    await setSystem(talker, BUDGET_RECORDS.elementsMax, "100");
    const most = 100 / changing;
    assert.match(await run(talker, `for i = 1, ${most + 1} do ${calls} end`), /more than 100 /u);
    assert.equal(await talker.command("DBSIZE"), ":1\r\n");
    assert.equal(await run(talker, `for i = 1, ${most} do ${calls} end`), "$-1\r\n");
    assert.equal(await talker.command("LLEN", "l"), `:${most}\r\n`);
  });
}

test("a key that postponed removals have emptied is not deleted again", async (t) => {
  makeAllLong(t);
  const talker = talkerWith();
  await talker.command("SADD", "s", "1", "2");
  const script = "for i = 1, 2 do redis.call('srem', 's', i) end return redis.call('del', 's')";
  assert.equal(await run(talker, script), ":0\r\n");
});

for (const [member, reply] of [
  ["absent", "*1\r\n:7\r\n"],
  ["1", "*-1\r\n"],
] as const) {
  test(`WATCH sees whether a postponed removal of "${member}" changes its key`, async (t) => {
    makeAllLong(t);
    const talker = talkerWith();
    await talker.command("SADD", "s", "1", "2");
    await talker.command("WATCH", "s");
    const removal = ["EVAL", `redis.call('srem', 's', '${member}')`, "0"];
    const commands = [removal, ["MULTI"], ["EVAL", "return 7", "0"], ["EXEC"]];
    const replies = await talker.say(commands.map(encode).join(""));
    assert.equal(replies, `$-1\r\n+OK\r\n+QUEUED\r\n${reply}`);
  });
}

test("an error keeps the merged writes before it, and a limit undoes them", async (t) => {
  makeAllLong(t);
  const talker = talkerWith();
  const pushes = "for i = 1, 9 do redis.call('rpush', 'l', i) end";
  assert.match(await run(talker, `${pushes} redis.call('sadd', 'l', 1) ${pushes}`), /^-WRONGTYPE/u);
  const tooLarge = "redis.call('rpush', 'l', string.rep('v', 2 * 1024 * 1024))";
  assert.match(await run(talker, `${pushes} ${tooLarge}`), /^-ERR .*value/u);
  assert.equal(await talker.command("LLEN", "l"), ":9\r\n");
});

test("few steps that change nothing reach the log", async (t) => {
  makeAllLong(t);
  const talker = talkerWith();
  const added = t.mock.method(DraftSteps.prototype, "add");
  await run(talker, "for i = 1, 200 do redis.call('hset', i, 1, 1) redis.call('hdel', i, 2) end");
  assert.equal(added.mock.callCount(), 200 + 64);
});
