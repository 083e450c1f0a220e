/**
 * Fills a Redis with keys of all types in three databases, and compares two servers that have them.
 */
import assert from "node:assert/strict";
import type { Redis } from "ioredis";

export const DATABASES = [0, 1, 15] as const;
const KEYS_PER_CALL = 500;
/** A time that was left is counted again from its arrival. */
const EXPIRY_SLACK_MS = 60_000;

/** Nine keys in ten are strings. A key's name begins with its type. One in 50,000 is large. */
const FILL = `
for n = tonumber(ARGV[1]), tonumber(ARGV[2]) do
  local kind = ({'hash', 'list', 'set', 'zset', 'stream'})[n % 50 + 1] or 'string'
  local key = kind .. ':' .. n .. (n % 7 == 0 and '\\255' or '')
  if kind == 'string' then redis.call('set', key, n % 3 == 0 and n or string.rep('v\\254' .. n, n % 9)) end
  for at = 1, kind == 'string' and 0 or n % 50000 < 5 and 3000 or n % 6 + 1 do
    local name = n % 4 == 0 and at * 1000 or 'é\\0' .. at
    if kind == 'hash' then redis.call('hset', key, name, '\\253' .. n)
    elseif kind == 'list' then redis.call('rpush', key, name)
    elseif kind == 'set' then redis.call('sadd', key, name)
    elseif kind == 'zset' then redis.call('zadd', key, at == 2 and '-inf' or n / at, name)
    else redis.call('xadd', key, n .. '-' .. at * 3, 'name', name) end
  end
  if kind == 'stream' and n % 3 > 0 then
    redis.call('xgroup', 'create', key, 'workers', 0)
    redis.call('xreadgroup', 'group', 'workers', 'ann', 'count', 1, 'streams', key, '>')
    redis.call('xreadgroup', 'group', 'workers', 'bob', 'count', 1200, 'streams', key, '>')
  elseif kind == 'stream' then redis.call('xdel', key, n .. '-3') end
  if n % 11 == 0 then redis.call('pexpire', key, 86400000 + n) end
end`;

/** Writes the keys with these numbers. */
export async function fill(redis: Redis, first: number, count: number): Promise<void> {
  for (let at = 0; at < count; at += KEYS_PER_CALL) {
    await redis.select(DATABASES[((first + at) / KEYS_PER_CALL) % DATABASES.length] ?? 0);
    await redis.eval(FILL, 0, first + at, first + Math.min(at + KEYS_PER_CALL, count) - 1);
  }
}

type Read = readonly [command: string, ...words: (string | Buffer)[]];

/** Visits all keys of all databases in pages, while both clients have selected the database. */
export async function eachPage(
  one: Redis,
  other: Redis,
  visit: (keys: readonly Buffer[]) => Promise<void>,
): Promise<void> {
  for (const database of DATABASES) {
    await Promise.all([one.select(database), other.select(database)]);
    for await (const keys of one.scanBufferStream({ count: KEYS_PER_CALL })) await visit(keys);
    assert.equal(await other.dbsize(), await one.dbsize(), `the keys of database ${database}`);
  }
}

/**
 * Rejects at the first difference. Resolves with the number of keys. If `isReplicated`, the counts
 * of a stream's past are left out, which RedisShake does not pass on.
 */
export async function compare(
  expected: Redis,
  found: Redis,
  isReplicated = false,
): Promise<number> {
  let count = 0;
  await eachPage(expected, found, async (keys) => {
    const reads = keys.flatMap(readsOf);
    const [wanted, got] = await Promise.all([answersTo(expected, reads), answersTo(found, reads)]);
    for (const [at, [command, ...words]] of reads.entries()) {
      const one = wanted[at];
      const other = got[at];
      if (isReplicated && command === "xinfo" && words[0] === "groups") {
        for (const group of [one, other].flat()) if (Array.isArray(group)) group.splice(-4);
      }
      if (isReplicated && command === "xinfo" && words[0] === "stream") {
        for (const about of [one, other]) if (Array.isArray(about)) about.splice(8, 4);
      }
      const isTime = command === "pexpiretime" && Number(one) > 0;
      if (isTime && Math.abs(Number(one) - Number(other)) < EXPIRY_SLACK_MS) continue;
      assert.deepEqual(
        normal(command, other),
        normal(command, one),
        `${command} ${words.join(" ")}`,
      );
    }
    count += keys.length;
  });
  return count;
}

function readsOf(key: Buffer): readonly Read[] {
  const [kind = "", number = ""] = key.toString("latin1").split(/[:\xff]/u);
  const pending: Read[] =
    Number(number) % 3 > 0 ? [["xpending", key, "workers", "-", "+", "2000"]] : [];
  const reads: Readonly<Record<string, readonly Read[]>> = {
    hash: [["hgetall", key]],
    list: [["lrange", key, "0", "-1"]],
    set: [["smembers", key]],
    zset: [["zrange", key, "0", "-1", "withscores"]],
    stream: [
      ["xrange", key, "-", "+"],
      ["xinfo", "stream", key],
      ["xinfo", "groups", key],
      ...pending,
    ],
  };
  return [["pexpiretime", key], ...(reads[kind] ?? [["get", key]])];
}

function answersTo(redis: Redis, reads: readonly Read[]): Promise<readonly unknown[]> {
  // In upper case, ioredis leaves the reply of HGETALL as a list.
  return Promise.all(
    reads.map(([command, ...words]) => redis.callBuffer(command.toUpperCase(), words)),
  );
}

/** Leaves out what may differ: the order of a hash or a set, idle times, and Redis's own sizes. */
function normal(command: string, answer: unknown): unknown {
  if (!Array.isArray(answer)) return answer;
  const texts = (): string[] => answer.map((bytes: Buffer) => bytes.toString("hex"));
  switch (command) {
    case "smembers":
      return texts().sort((one, other) => (one < other ? -1 : 1));
    case "hgetall":
      return texts()
        .flatMap((name, at, all) => (at % 2 === 0 ? [`${name} ${all[at + 1]}`] : []))
        .sort((one, other) => (one < other ? -1 : 1));
    // Redis 7.0 prints more digits than a score needs.
    case "zrange":
      return answer.map((bytes, at) =>
        at % 2 === 0 ? bytes : Number(String(bytes).replace("inf", "Infinity")),
      );
    case "xpending":
      return answer.map(([id, consumer, _idle, deliveries]) => [id, consumer, deliveries]);
    case "xinfo":
      return answer.filter((_, at) => !String(answer[at - 1]).startsWith("radix-tree"));
    default:
      return answer;
  }
}
