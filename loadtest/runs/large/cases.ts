/** The scripts and large commands that `npm run bench -- large` measures, each for `n` elements. */
import type { Words } from "../../loads/redis-line.ts";

export interface LargeCase {
  readonly name: string;
  /** Creates what the commands need, in an empty store. */
  readonly before?: (n: number) => readonly Words[];
  readonly commands: (n: number) => readonly Words[];
}

const each = (n: number, words: (at: number) => Words): Words =>
  Array.from({ length: n }, (_, at) => words(at)).flat();
/** Scores are not in the order of the names. */
const scoreOf = (at: number): number => (at * 7_919) % 1_000_003;

const keys = (n: number): Words => each(n, (at) => [`key:${at}`]);
const pairs = (n: number): Words => each(n, (at) => [`key:${at}`, "value"]);
const values = (n: number): readonly Words[] => [["MSET", ...pairs(n)]];
const hash = (n: number): readonly Words[] => [["HSET", "a", ...pairs(n)]];
const set = (n: number): readonly Words[] => [["SADD", "a", ...keys(n)]];
const list = (n: number): readonly Words[] => [["RPUSH", "a", ...keys(n)]];
const sorted = (n: number): readonly Words[] => [
  ["ZADD", "a", ...each(n, (at) => [scoreOf(at), `key:${at}`])],
];

/** A script with `n` calls, of which `body` makes `calls`. */
function loop(body: string, calls = 1): LargeCase["commands"] {
  return (n) => [["EVAL", `for i = 1, ARGV[1] do ${body} end`, 0, n / calls]];
}

const MOVE_ALL = `for _, job in ipairs(redis.call('ZRANGE', 'a', 0, -1)) do
    redis.call('ZREM', 'a', job) redis.call('LPUSH', 'b', job)
  end
  return redis.call('LLEN', 'b')`;

export const SCRIPTS: readonly LargeCase[] = [
  { name: "script of SET", commands: loop("redis.call('SET', 'key:' .. i, 'value')") },
  { name: "script of HSET", commands: loop("redis.call('HSET', 'a', 'key:' .. i, 'value')") },
  {
    name: "script of ZADD",
    commands: loop("redis.call('ZADD', 'a', i * 7919 % 1000003, 'key:' .. i)"),
  },
  {
    name: "script of LPOP and RPUSH",
    before: list,
    commands: loop("redis.call('RPUSH', 'b', redis.call('LPOP', 'a'))", 2),
  },
  {
    name: "script that moves all jobs",
    before: (n) => [["ZADD", "a", ...each(n / 2, (at) => [at, `job:${at}`])]],
    commands: () => [["EVAL", MOVE_ALL, 0]],
  },
];

const MOVE_FIRST = `local job = redis.call('ZRANGEBYSCORE', 'a', '-inf', '+inf', 'LIMIT', 0, 1)[1]
  redis.call('ZREM', 'a', job) redis.call('ZCOUNT', 'a', 0, 500000) redis.call('LPUSH', 'b', job)`;

export const LARGE_COMMANDS: readonly LargeCase[] = [
  ...SCRIPTS,
  { name: "script that moves due jobs", before: sorted, commands: loop(MOVE_FIRST, 4) },
  { name: "MSET", commands: values },
  { name: "MGET", before: values, commands: (n) => [["MGET", ...keys(n)]] },
  { name: "DEL", before: values, commands: (n) => [["DEL", ...keys(n)]] },
  { name: "HSET", commands: hash },
  { name: "HGETALL", before: hash, commands: () => [["HGETALL", "a"]] },
  { name: "ZADD", commands: sorted },
  { name: "ZUNIONSTORE", before: sorted, commands: () => [["ZUNIONSTORE", "b", 2, "a", "c"]] },
  {
    name: "ZREMRANGEBYSCORE",
    before: sorted,
    commands: () => [["ZREMRANGEBYSCORE", "a", 0, 500_000]],
  },
  { name: "RPUSH", commands: list },
  { name: "LRANGE", before: list, commands: () => [["LRANGE", "a", 0, -1]] },
  { name: "LTRIM", before: list, commands: (n) => [["LTRIM", "a", n / 4, -n / 4]] },
  { name: "SPOP", before: set, commands: (n) => [["SPOP", "a", n / 2]] },
  { name: "COPY", before: set, commands: () => [["COPY", "a", "b"]] },
  {
    name: "MULTI of INCR",
    commands: (n) => [["MULTI"], ...keys(n).map((key) => ["INCR", key]), ["EXEC"]],
  },
];
