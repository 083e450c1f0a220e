/**
 * Uses @upstash/redis and @upstash/ratelimit at the given URL without a pause. After each line of
 * input, every call must succeed again. No write may be lost or count twice.
 */
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { Ratelimit } from "@upstash/ratelimit";
import { Redis } from "@upstash/redis";

const redis = new Redis({ url: process.argv[2], token: "ignored" });
const LIMIT = 1_000_000;
/** Windows are counted from 1970, so this one does not end during the test. */
const WINDOW = "36500 d";

/** Each function adds one to a counter, and returns the sum. */
const counters = {
  incr: () => redis.incr("n"),
  async multi() {
    const job = { text: "grüße" };
    const calls = redis.multi().incr("jobs").rpush("list", job).lindex("list", -1);
    const [count, length, last] = await calls.exec();
    assert.deepEqual([length, last], [count, job]);
    return count;
  },
};
for (const prefix of ["fixedWindow", "slidingWindow", "tokenBucket"]) {
  // After its timeout, the library would allow a request without counting it.
  const limiterOf = (limit) =>
    new Ratelimit({ redis, prefix, timeout: 0, limiter: Ratelimit[prefix](limit, WINDOW, limit) });
  const narrow = limiterOf(2);
  const wide = limiterOf(LIMIT);
  for (const success of [true, true, false]) {
    assert.equal((await narrow.limit("ana")).success, success, prefix);
  }
  counters[prefix] = async () => LIMIT - (await wide.limit("ben")).remaining;
}

await redis.sadd("typed", 1);
const [, typed] = await redis.scan(0, { match: "typed", count: 1_000, withType: true });
assert.deepEqual(typed, [{ key: "typed", type: "set" }]);

let isOver = false;
const lagging = new Set();
const loops = Object.entries(counters).map(async ([name, add]) => {
  let acknowledged = 0;
  let unknown = 0;
  let last = 0;
  while (!isOver) {
    const isAsked = lagging.has(name);
    const sum = await add().catch((error) => {
      if (error.message.includes("outcome unknown")) unknown += 1;
      else assert.match(error.message, /nothing was done/u);
    });
    if (sum === undefined) continue;
    acknowledged += 1;
    assert.ok(sum > last, `${name} lost a write: ${sum} after ${last}`);
    assert.ok(sum <= acknowledged + unknown, `${name} counted twice: ${sum} of ${acknowledged}`);
    last = sum;
    if (isAsked && lagging.delete(name) && lagging.size === 0) console.log("all succeed");
  }
  return `${name}: ${acknowledged} acknowledged, ${unknown} unknown`;
});

for await (const _line of createInterface(process.stdin)) {
  for (const name of Object.keys(counters)) lagging.add(name);
}
isOver = true;
console.log((await Promise.all(loops)).join("; "));
