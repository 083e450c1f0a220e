/**
 * The rows of `npm run bench -- commands`. Each command that touches data is in one of them. A row
 * leaves the data as large as it was, so a command that removes has a partner that adds.
 *
 * In a row, `;` separates commands, and data.ts has the keys. `#` is the number of a random
 * element, `%` that of a new one, `@` a random place, `N` the size of the keys, and `V` a value.
 */
import { createHash } from "node:crypto";
import type { Words } from "../../loads/redis-line.ts";
import { type Draws, times, VALUE } from "./data.ts";

export interface Row {
  readonly name: string;
  readonly commands: (draws: Draws) => readonly Words[];
}

type Template = string | ((draws: Draws) => string);

/** Within one template, `#` is the same number each time, and so is `%`. */
function row(name: string, template: Template): Row {
  const commands: Row["commands"] = (draws) => {
    const text = (typeof template === "string" ? template : template(draws))
      .replaceAll("#", `${draws.below()}`)
      .replaceAll("%", `${draws.fresh()}`)
      .replaceAll("@", () => draws.place())
      .replaceAll(/\bN\b/gu, `${draws.size}`)
      .replaceAll(/\bV\b/gu, VALUE);
    return text.split("; ").map((line) => line.split(" "));
  };
  return { name, commands };
}

/** Names each row after its commands. */
function rows(...templates: readonly string[]): readonly Row[] {
  return templates.map((template) => {
    const names = new Set(template.split("; ").map((line) => line.split(" ")[0]));
    return row([...names].join(" "), template);
  });
}

function several(count: number, start: string, words: (at: number) => string): Template {
  return (draws) => `${start} ${times(count, () => words(draws.below())).join(" ")}`;
}

/** `bounds` gets the first and the last of ten ranks. */
function ten(template: (bounds: string) => string): Template {
  return (draws) => {
    const first = draws.below();
    return template(`${first} ${first + 9}`);
  };
}

const LATER = 4_000_000_000;

const STRINGS = [
  ...rows("GET k:#", "SET k:# V", "SETNX k:# V", "GETSET k:# V", "GETDEL k:#; SET k:# V"),
  ...rows("SETEX t:# 9000 V", "PSETEX t:# 9000000 V", "GETEX k:# PERSIST", "MSETNX k:# V k:0 V"),
  ...rows("STRLEN k:#", "GETRANGE k:# 4 9", "SUBSTR k:# 4 9", "SETRANGE k:# 4 abc"),
  ...rows("APPEND k:# V; SET k:# V", "DELEX k:# IFEQ V; SET k:# V", "LCS words words2 LEN"),
  ...rows("INCR c", "DECR c", "INCRBY c 5", "DECRBY c 5", "INCRBYFLOAT float 0.5"),
  ...rows("MSETEX 2 t:# V t:0 V EX 9000"),
  row("SET EX", "SET t:# V EX 9000"),
  row(
    "MGET 100",
    several(100, "MGET", (at) => `k:${at}`),
  ),
  row(
    "MSET 100",
    several(100, "MSET", (at) => `k:${at} V`),
  ),
  ...rows("SETBIT bits 7# 1; SETBIT bits 7# 0", "GETBIT bits #", "BITCOUNT bits"),
  ...rows("BITPOS bits 1", "BITFIELD bits INCRBY u8 7# 1", "BITFIELD_RO bits GET u8 7#"),
  ...rows("PFADD hll %", "PFCOUNT hll2", "PFMERGE merged hll hll2"),
  row("PFCOUNT 2", "PFCOUNT hll hll2"),
];

const KEYS = [
  ...rows("EXISTS k:#", "TOUCH k:#", "TYPE k:#", "TTL k:#", "PTTL k:#", "OBJECT ENCODING k:#"),
  ...rows("EXPIRETIME k:#", "PEXPIRETIME k:#", "DEL k:#; SET k:# V", "UNLINK k:#; SET k:# V"),
  ...rows("EXPIRE k:# 9000; PERSIST k:#", "PEXPIRE k:# 9000000; PERSIST k:#"),
  ...rows(`EXPIREAT k:# ${LATER}; PERSIST k:#`, `PEXPIREAT k:# ${LATER}000; PERSIST k:#`),
  ...rows("RENAME h moved; RENAME moved h", "RENAMENX h moved; RENAMENX moved h"),
  ...rows("MOVE k:# 1; SELECT 1; MOVE k:# 0; SELECT 0", "SELECT 2; SET a V; FLUSHDB; SELECT 0"),
  ...rows("SCAN 0 COUNT 100", "KEYS *:77", "DBSIZE", "RANDOMKEY", "INFO", "MEMORY USAGE h"),
  ...rows("SORT numbers LIMIT 0 10", "SORT_RO numbers LIMIT 0 10 ALPHA", "DUMP h"),
  ...rows("MULTI; INCR c; EXPIRE c 9000; EXEC", "WATCH k:#; UNWATCH"),
  ...rows("PUBLISH nobody V", "SPUBLISH nobody V"),
  { name: "RESTORE", commands: () => [["RESTORE", "restored", 0, PAYLOAD, "REPLACE"]] },
];

const HASHES = [
  ...rows("HGET h f#", "HSET h f# V", "HMSET h f# V", "HSETNX h f# V", "HEXISTS h f#"),
  ...rows("HDEL h f#; HSET h f# V", "HGETDEL h FIELDS 1 f#; HSET h f# V", "HSTRLEN h f#"),
  ...rows("HGETALL h", "HKEYS h", "HVALS h", "HLEN h", "HRANDFIELD h", "HSCAN h 0 COUNT 200"),
  ...rows("HINCRBY counts f# 1", "HINCRBYFLOAT floats f# 0.5"),
  row(
    "HMGET 20",
    several(20, "HMGET h", (at) => `f${at}`),
  ),
  ...rows(
    "HEXPIRE he 9000 FIELDS 1 f#",
    "HPERSIST he FIELDS 1 f#; HPEXPIRE he 9000000 FIELDS 1 f#",
  ),
  ...rows(`HEXPIREAT he ${LATER} FIELDS 1 f#`, `HPEXPIREAT he ${LATER}000 FIELDS 1 f#`),
  ...rows("HTTL he FIELDS 1 f#", "HPTTL he FIELDS 1 f#"),
  ...rows("HEXPIRETIME he FIELDS 1 f#", "HPEXPIRETIME he FIELDS 1 f#"),
  ...rows("HGETEX he EX 9000 FIELDS 1 f#", "HSETEX he EX 9000 FIELDS 1 f# V"),
  row("HGETALL expiring", "HGETALL he"),
];

const LISTS = [
  ...rows("RPUSH l e; LPOP l", "LPUSH l e; RPOP l", "RPUSHX l e; BLPOP l 1"),
  ...rows("LPUSHX l e; BRPOP l 1", "RPUSH l e; LMPOP 1 l LEFT", "RPUSH l e; BLMPOP 1 1 l LEFT"),
  ...rows("LMOVE l l LEFT RIGHT", "BLMOVE l l LEFT RIGHT 1", "RPOPLPUSH l l", "BRPOPLPUSH l l 1"),
  ...rows("LLEN l", "LINDEX l #", "LSET l # e", "LPOS l absent", "LREM l 1 absent"),
  row("LPUSH LTRIM", ({ size }) => `LPUSH l e#; LTRIM l 0 ${size - 1}`),
  row("LRANGE 100", "LRANGE l 0 99"),
  row("LRANGE all", "LRANGE l 0 -1"),
  row("LREM middle", ({ size }) => `LSET l ${size >> 1} gone; LREM l 1 gone; RPUSH l e`),
  row("LINSERT middle", ({ size }) => `LSET l ${size >> 1} p%; LINSERT l BEFORE p% e; RPOP l`),
];

const SETS = [
  ...rows("SISMEMBER s m#", "SMISMEMBER s m# m0 absent", "SCARD s", "SREM s m#; SADD s m#"),
  ...rows("SMEMBERS s", "SRANDMEMBER s", "SSCAN s 0 COUNT 200", "SPOP popped; SADD popped m%"),
  ...rows("SMOVE s other m#; SMOVE other s m#", "SINTERCARD 2 s s2"),
  ...rows("SINTER s s2", "SUNION s s2", "SDIFF s s2"),
  row("SRANDMEMBER 10", "SRANDMEMBER s 10"),
  row("SINTER few", "SINTER s few"),
  row("SDIFF few", "SDIFF few s"),
  row("SINTERCARD LIMIT", "SINTERCARD 2 s s2 LIMIT 5"),
];

const SORTED_SETS = [
  ...rows("ZSCORE z m#", "ZMSCORE z m# m0 absent", "ZRANK z m#", "ZREVRANK z m#", "ZCARD z"),
  ...rows("ZINCRBY z2 1 m0", "ZREM z m#; ZADD z # m#", "ZCOUNT z # N", "ZLEXCOUNT lex [m# +"),
  ...rows("ZRANDMEMBER z", "ZSCAN z 0 COUNT 200", "ZRANGEBYSCORE z -inf +inf LIMIT # 10"),
  ...rows("ZREVRANGEBYSCORE z # -inf LIMIT 0 10", "ZRANGEBYLEX lex [m# + LIMIT 0 10"),
  ...rows("ZREVRANGEBYLEX lex [m# - LIMIT 0 10", "ZREMRANGEBYLEX lex [m# [m#; ZADD lex 0 m#"),
  ...rows("ZREMRANGEBYRANK z # #; ZADD z # m#", "ZREMRANGEBYSCORE z # #; ZADD z # m#"),
  ...["ZPOPMIN due", "ZPOPMAX due", "ZMPOP 1 due MIN"].flatMap(afterAdding),
  ...["BZPOPMIN due 1", "BZPOPMAX due 1", "BZMPOP 1 1 due MIN"].flatMap(afterAdding),
  ...rows("ZUNION 2 z z2", "ZINTER 2 z z2", "ZDIFF 2 z z2", "ZINTERCARD 2 z z2"),
  row(
    "ZRANGE 10",
    ten((bounds) => `ZRANGE z ${bounds} WITHSCORES`),
  ),
  row(
    "ZREVRANGE 10",
    ten((bounds) => `ZREVRANGE z ${bounds}`),
  ),
  row("ZRANGE all", "ZRANGE z 0 -1 WITHSCORES"),
  row("ZINTER few", "ZINTER 2 z few"),
  row("ZDIFF few", "ZDIFF 2 few z"),
  ...rows("GEOADD geo @ p#", "GEOPOS geo p#", "GEOHASH geo p#", "GEODIST geo p# p0"),
  ...rows("GEOSEARCH geo FROMLONLAT @ BYRADIUS 50 km ASC COUNT 10"),
  ...rows("GEORADIUS geo @ 50 km COUNT 10", "GEORADIUSBYMEMBER geo p# 50 km COUNT 10"),
  ...rows("GEORADIUS_RO geo @ 50 km COUNT 10", "GEORADIUSBYMEMBER_RO geo p# 50 km COUNT 10"),
];

function afterAdding(pop: string): readonly Row[] {
  return rows(`ZADD due % m%; ${pop}`);
}

const STREAMS = [
  ...rows("XLEN x", "XRANGE x # + COUNT 100", "XREVRANGE x # - COUNT 100", "XPENDING x g"),
  ...rows(
    "XREAD COUNT 10 STREAMS x #",
    "XCLAIM x g c 0 #-0",
    "XAUTOCLAIM x g d 9000000 0 COUNT 10",
  ),
  ...rows("XADD ids %-0 f V; XDEL ids %-0; XSETID ids %-1", "XADD log * f V; XTRIM log MAXLEN N"),
  ...rows("XADD jobs MAXLEN N %-0 f V; XREADGROUP GROUP g c STREAMS jobs >; XACK jobs g %-0"),
  ...rows("XGROUP CREATE x other $; XGROUP DESTROY x other"),
  row("XADD MAXLEN", "XADD capped MAXLEN ~ N * f V"),
  row("XPENDING IDLE", "XPENDING x g IDLE 9000000 - + 10"),
  row("XINFO STREAM", "XINFO STREAM x"),
  row("XINFO GROUPS", "XINFO GROUPS x"),
  row("XINFO CONSUMERS", "XINFO CONSUMERS x g"),
];

const LIMITER = `local count = redis.call('incr', KEYS[1])
  if count == 1 then redis.call('expire', KEYS[1], 9000) end return count`;
const READS = `local sum = 0
  for i = 0, 99 do sum = sum + #redis.call('hget', KEYS[1], 'f' .. i) end return sum`;
const JSON_TEXTS = `local rows = {} for i = 1, 100 do rows[i] = {id = i, name = 'n' .. i} end
  return #cjson.decode(cjson.encode(rows))`;
const ONE_READ = "return redis.call('hget', KEYS[1], 'f0')";

/** Every system gets these before the rows. */
export const PREPARATION: readonly Words[] = [
  ["FLUSHALL"],
  ["SCRIPT", "LOAD", LIMITER],
  ["SCRIPT", "LOAD", ONE_READ],
];

function script(name: string, ...words: Words): Row {
  return { name, commands: () => [words] };
}

function hashOf(text: string): string {
  return createHash("sha1").update(text).digest("hex");
}

const SCRIPTS = [
  script("EVAL limiter", "EVAL", LIMITER, 1, "limit"),
  script("EVALSHA limiter", "EVALSHA", hashOf(LIMITER), 1, "limit"),
  script("EVAL 100 reads", "EVAL", READS, 1, "h"),
  script("EVAL cjson", "EVAL", JSON_TEXTS, 0),
  script("EVAL_RO", "EVAL_RO", ONE_READ, 1, "h"),
  script("EVALSHA_RO", "EVALSHA_RO", hashOf(ONE_READ), 1, "h"),
];

/** `VALUE` in version 9 of Redis's format, with its checksum. */
const PAYLOAD = `\0\x20${VALUE}\x09\0\x2b\x75\xdd\x60\x59\x85\x29\x12`;

/**
 * The groups are measured one after the other. A node removes the elements of a replaced key within
 * later writes, so the rows that replace one come late, and the row that removes all keys last.
 */
export const GROUPS: readonly (readonly Row[])[] = [
  [...STRINGS, ...KEYS, ...HASHES, ...LISTS, ...SETS, ...SORTED_SETS, ...STREAMS, ...SCRIPTS],
  [
    ...rows("SINTERSTORE out s s2", "SUNIONSTORE out s s2", "SDIFFSTORE out s s2"),
    ...rows("ZINTERSTORE out 2 z z2", "ZUNIONSTORE out 2 z z2", "ZDIFFSTORE out 2 z z2"),
    ...rows("ZRANGESTORE out z 0 -1", "GEOSEARCHSTORE out geo FROMLONLAT @ BYRADIUS 50 km"),
    ...rows("BITOP NOT out bits", "COPY h copy; DEL copy"),
  ],
  rows("SET a V; FLUSHALL"),
];
