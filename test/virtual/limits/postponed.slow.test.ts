/** Tests that postponed writes and cached heads change neither a reply nor the state. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { sized } from "../../../raft/testing/sized.ts";
import { encode } from "../../../server/api/resp/testing/talker.ts";
import { Collections } from "../../../server/kv/3-execution/collections/collections.ts";
import { Draft } from "../../../server/kv/4-read-only/draft/draft.ts";
import { DraftElements } from "../../../server/kv/4-read-only/draft/draft-elements.ts";
import { PostponedSteps } from "../../../server/kv/4-read-only/draft/postponed-steps.ts";
import {
  drawScript,
  historyOf,
  openEngineStore,
  setSystem,
  talkerWith,
} from "./postponed-scripts.ts";

/** Returns the replies and the hash after each pipeline of scripts, and then the history. */
async function outcomesOf(seed: number): Promise<readonly string[]> {
  const random = new SeededRandom(seed);
  const talker = talkerWith(seed % 2 === 0 ? openEngineStore : undefined);
  if (seed > 2) await setSystem(talker, "quota/X1", "1500 0 0 0");
  const outcomes: string[] = [];
  for (let left = 20; left > 0; left -= 1) {
    // Most rare commands turn the cache of heads off.
    const rarity = left % 2 === 0 ? 20 : 1_000;
    const scripts = Array.from({ length: 8 }, () =>
      encode(["EVAL", drawScript(random, rarity), "0"]),
    );
    outcomes.push(await talker.say(scripts.join("")), talker.gateway.machine.hash.value);
  }
  assert.deepEqual(talker.gateway.logged, []);
  return [...outcomes, ...historyOf(talker)];
}

for (let seed = 1; seed <= sized(2, 4); seed += 1) {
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

for (const [policy, reply] of [
  ["", /^-OOM /u],
  [" allkeys", /^:1\r/u],
] as const) {
  test(`the quota "0 1 0 0${policy}" slows only scripts that write its keys`, async ({ mock }) => {
    const talker = talkerWith();
    await setSystem(talker, "quota/cache:", `0 1 0 0${policy}`);
    const postponed = mock.method(PostponedSteps.prototype, "add");
    const cached = mock.method(Collections.prototype, "withCachedHeads");
    const script = "for i = 1, 40 do redis.call('rpush', KEYS[1], i) end return 1";
    for (const key of ["jobs", "cache:a"]) {
      assert.equal(await talker.command("EVAL", script, "1", key), ":1\r\n");
      assert.deepEqual([postponed.mock.callCount(), cached.mock.callCount()], [40, 1]);
    }
    assert.match(await talker.command("EVAL", script, "1", "cache:b"), reply);
    assert.equal(await talker.command("LLEN", "jobs"), ":40\r\n");
  });
}
