/**
 * The complexity that Redis documents for each command and its options, with a call that shows it
 * (../growth.slow.test.ts). N is the size that the test varies, and M an argument or a result that
 * stays small. Where Redis's text depends on the arguments, a row has the result for its own.
 *
 * - Only the last command of a row is measured. Those before a `;` prepare it.
 * - `#` is a number near N/2 that is new for each call, and `@` the next one.
 * - `hash`, `timed`, `list`, `set`, `other`, `zset`, `lex`, `geo`, `stream` and `text` have
 *   the size N, and there are N keys. `few` and `zfew` have three members. `tmp` is absent.
 * - The members of `long` have the same score, and share 1,000 bytes, which `~` stands for.
 */

/** How much the cost may grow with N. */
export type Growth = "not" | "linearly";

export interface Complexity {
  readonly documented: string;
  readonly grows: Growth;
  readonly calls: readonly string[];
}

function rows(documented: string, grows: Growth, calls: string): Complexity {
  return { documented, grows, calls: calls.trim().split(/\s*[|\n]\s*/u) };
}

const STRINGS = [
  rows(
    "O(1)",
    "not",
    `GET key# | SET key# v | SET tmp v NX | SET key# v XX GET | SET key# v EX 999 | SETNX tmp v
    SET key# v KEEPTTL | SET key# v IFEQ v | SET key# w IFNE x | SET key# v PXAT 9999999999999
    SETEX key# 999 v | PSETEX key# 999999 v | GETSET key# v | GETDEL key# | GETEX key# EX 999
    GETEX key# PERSIST | DELEX key# | DELEX key# IFEQ v | APPEND text v | STRLEN text
    SETRANGE text # v | INCR tmp | DECR tmp | INCRBY tmp 2 | DECRBY tmp 2 | INCRBYFLOAT tmp 0.5
    SETBIT text # 1 | GETBIT text # | BITFIELD text GET u8 # SET u8 # 1 OVERFLOW SAT INCRBY u8 # 1
    BITFIELD_RO text GET u8 # | PFADD log # | PFCOUNT log`,
  ),
  rows(
    "O(M)",
    "not",
    `MGET key# key@ | MSET key# v key@ v | MSETNX tmp v | MSETEX 2 key# v key@ v EX 999
    GETRANGE text # @ | SUBSTR text # @ | GETRANGE text -2 -1 | BITCOUNT text # @
    BITCOUNT text # @ BIT | BITPOS text 1 # @ | BITPOS text 1 # @ BIT | BITOP AND tmp key# key@
    LCS key# key@ | LCS key# key@ IDX | PFCOUNT log tmp | PFMERGE tmp log`,
  ),
  rows(
    "O(N)",
    "linearly",
    "GET text | BITCOUNT text | BITPOS text 1 | BITOP NOT tmp text | BITOP XOR tmp text text",
  ),
];

const KEYS = [
  rows(
    "O(1)",
    "not",
    `DEL key# | EXISTS key# text set | TOUCH key# text set | TYPE set | TYPE text | TTL text
    PTTL set | EXPIRETIME set | PEXPIRETIME text | EXPIRE set 9999 | EXPIRE text 9999
    PEXPIRE hash 9999999 NX | EXPIREAT zset 9999999999 GT | PEXPIREAT list 9999999999999 LT
    EXPIRE set 9999; PERSIST set | EXPIRE text 9999; PERSIST text | OBJECT ENCODING set
    OBJECT ENCODING text | OBJECT REFCOUNT zset | OBJECT IDLETIME hash | MEMORY USAGE hash
    MEMORY USAGE text | MEMORY USAGE zset SAMPLES 5 | COPY set tmp; UNLINK tmp
    COPY zset tmp; RENAME tmp tmp2 | COPY timed tmp; RENAMENX tmp tmp2 | COPY hash tmp; MOVE tmp 1
    RENAME key# tmp | COPY text tmp; UNLINK tmp | RANDOMKEY | DBSIZE | SCAN 0
    SCAN 0 COUNT 20 | SCAN 0 MATCH *7 | SCAN 0 MATCH key* | SCAN 0 TYPE set`,
  ),
  rows(
    "O(M)",
    "not",
    `COPY few tmp | DUMP few | RESTORE tmp 0 DUMPED | SORT few ALPHA | SORT_RO few BY key* GET key* ALPHA
    SORT few ALPHA DESC LIMIT 0 1 STORE tmp`,
  ),
  rows(
    "O(M), without sorting",
    "not",
    "SORT list BY nosort LIMIT 0 5 | SORT_RO zset BY nosort LIMIT 0 5",
  ),
  rows(
    "O(N)",
    "linearly",
    `COPY set tmp; DEL tmp | COPY set tmp | COPY stream tmp REPLACE | COPY list tmp DB 1
    DUMP hash | KEYS *7`,
  ),
  // The history keeps the old key, and two keys of an engine share no pieces of a value.
  rows("O(1), but an engine copies a string", "linearly", "COPY text tmp; RENAME tmp tmp2"),
  rows("O(N log N)", "linearly", "SORT list ALPHA LIMIT 0 5 | SORT_RO set BY key* ALPHA"),
];

const HASHES = ["hash", "timed"].flatMap((key) => [
  rows(
    "O(1), or O(M) for M fields",
    "not",
    `HSET ${key} # 1 | HMSET ${key} # 1 new# 1 | HSETNX ${key} new# 1 | HGET ${key} #
    HMGET ${key} # @ | HDEL ${key} # | HEXISTS ${key} # | HLEN ${key} | HSTRLEN ${key} #
    HINCRBY ${key} # 1 | HINCRBYFLOAT ${key} # 1 | HSCAN ${key} 0 | HSCAN ${key} 0 MATCH *7 NOVALUES
    HRANDFIELD ${key} | HRANDFIELD ${key} 2 WITHVALUES | HRANDFIELD ${key} -2
    HEXPIRE ${key} 9999 FIELDS 1 # | HPEXPIRE ${key} 9999999 LT FIELDS 1 #
    HEXPIREAT ${key} 9999999999 GT FIELDS 1 # | HPEXPIREAT ${key} 9999999999999 NX FIELDS 1 #
    HEXPIRE ${key} 0 FIELDS 1 # | HPERSIST ${key} FIELDS 1 # | HTTL ${key} FIELDS 1 #
    HPTTL ${key} FIELDS 1 # | HEXPIRETIME ${key} FIELDS 1 # | HPEXPIRETIME ${key} FIELDS 1 #
    HGETEX ${key} EX 999 FIELDS 1 # | HGETEX ${key} PERSIST FIELDS 1 # | HGETDEL ${key} FIELDS 1 #
    HSETEX ${key} EX 999 FIELDS 1 # 1 | HSETEX ${key} FXX KEEPTTL FIELDS 1 # 1`,
  ),
  rows("O(N)", "linearly", `HGETALL ${key} | HKEYS ${key} | HVALS ${key}`),
]);

const LISTS = [
  rows(
    "O(1), or O(M) for M items",
    "not",
    `LPUSH list a b | RPUSH list a b | LPUSHX list a | RPUSHX list a | LPOP list | RPOP list
    LPOP list 2 | RPOP list 2 | LLEN list | LMOVE list tmp LEFT RIGHT | LMOVE list list RIGHT LEFT
    RPOPLPUSH list tmp | LMPOP 2 tmp list LEFT COUNT 2 | BLPOP tmp list 0 | BRPOP list 0
    BLMPOP 0 1 list RIGHT | BLMOVE list tmp LEFT LEFT 0 | BRPOPLPUSH list tmp 0`,
  ),
  rows(
    "O(M), the distance from the nearer end, and the removed items",
    "not",
    `LINDEX list 0 | LINDEX list -1 | LSET list 0 a | LSET list -1 a | LRANGE list 0 5
    LRANGE list -5 -1 | LTRIM list 1 -1 | LTRIM list 0 -2 | LTRIM list 0 -1
    LPUSH list x#; LPOS list x# | RPUSH list x#; LPOS list x# RANK -1 | LPOS list x COUNT 0 MAXLEN 5
    LPUSH list x# x#; LPOS list x# COUNT 2 | LPUSH list x#; LINSERT list AFTER x# y
    LPUSH list x#; LINSERT list BEFORE x# y | LPUSH list x#; LREM list 1 x#
    RPUSH list x#; LREM list -1 x#`,
  ),
  rows(
    "O(N)",
    "linearly",
    `LINDEX list # | LSET list # # | LRANGE list 0 -1 | LPOS list x | LINSERT list BEFORE # y
    LREM list 0 # | COPY list tmp; LTRIM tmp 0 5`,
  ),
];

const SETS = [
  rows(
    "O(1), or O(M) for M members",
    "not",
    `SADD set new# | SREM set # | SISMEMBER set # | SMISMEMBER set # @ | SCARD set | SPOP set
    SPOP set 2 | SRANDMEMBER set | SRANDMEMBER set 2 | SRANDMEMBER set -2 | SMOVE set other #
    SSCAN set 0 | SSCAN set 0 MATCH *7 COUNT 20`,
  ),
  rows(
    "O(M), the smallest set times the number of sets",
    "not",
    `SINTER set few | SINTER few set other | SINTER set tmp | SINTERSTORE tmp set few
    SINTERCARD 2 set few | SINTERCARD 2 set other LIMIT 3 | ZINTER 2 zset zfew WITHSCORES
    ZINTER 3 set zset few WEIGHTS 1 2 3 AGGREGATE MAX | ZINTERSTORE tmp 2 zset zfew
    ZINTERCARD 2 zset few | ZINTERCARD 2 zset lex LIMIT 3 | ZINTER 2 long zfew`,
  ),
  rows(
    "O(N), but Redis looks the members of a small first set up",
    "not",
    `SDIFF few set | SDIFF tmp set | SDIFFSTORE tmp few set other | ZDIFF 2 zfew zset WITHSCORES
    ZDIFFSTORE tmp 2 zfew zset`,
  ),
  rows(
    "O(M), the size of all sets",
    "not",
    "SUNION few few | SUNIONSTORE tmp few | ZUNION 2 zfew few | ZUNIONSTORE tmp 2 zfew few",
  ),
  rows(
    "O(N), or O(N log N) with scores",
    "linearly",
    `SMEMBERS set | SINTER set other | SUNION set few | SDIFF set few | SDIFF set other
    SINTERCARD 2 set other | SINTERCARD 2 set other LIMIT 99999 | SUNIONSTORE tmp set few
    ZINTER 2 zset set | ZUNION 2 zset zfew | ZDIFF 2 zset zfew`,
  ),
];

const SORTED_SETS = [
  rows("O(1)", "not", "ZCARD zset | ZSCORE zset # | ZMSCORE zset # @ | ZSCORE long ~#"),
  rows(
    "O(M)",
    "not",
    `ZRANDMEMBER zset | ZRANDMEMBER zset 2 WITHSCORES | ZRANDMEMBER zset -2 | ZSCAN zset 0
    ZSCAN long 0 | ZRANDMEMBER long`,
  ),
  rows(
    "O(log N + M), or O(M log N)",
    "not",
    `ZADD zset # new# | ZADD zset XX GT CH @ # | ZADD zset NX 1 new# | ZADD zset INCR 1 #
    ZINCRBY zset 1 # | ZREM zset # | ZRANK zset # | ZREVRANK zset # WITHSCORE | ZPOPMIN zset
    ZPOPMAX zset 2 | ZMPOP 2 tmp zset MIN COUNT 2 | BZPOPMIN zset 0 | BZPOPMAX tmp zset 0
    BZMPOP 0 1 zset MAX | ZRANGE zset # @ WITHSCORES | ZRANGE zset -2 -1 | ZRANGE zset # @ REV
    ZRANGE zset # +inf BYSCORE LIMIT 0 2 | ZRANGE zset # -inf BYSCORE REV LIMIT 1 2
    ZRANGE lex [# + BYLEX LIMIT 0 2 | ZREVRANGE zset # @ | ZRANGEBYSCORE zset # @
    ZREVRANGEBYSCORE zset +inf -inf LIMIT 0 2 | ZRANGEBYLEX lex - + LIMIT 0 2
    ZREVRANGEBYLEX lex [# - LIMIT 0 2 | ZRANGESTORE tmp zset # @ | ZCOUNT zset -inf +inf
    ZRANGESTORE tmp zset # +inf BYSCORE LIMIT 0 2 | ZCOUNT zset 9 (# | ZLEXCOUNT lex - +
    ZREMRANGEBYRANK zset # @ | ZREMRANGEBYSCORE zset # @ | ZREMRANGEBYLEX lex [# [#`,
  ),
  rows(
    "O(log N + M), also with long members",
    "not",
    `ZADD long 0 ~new# | ZREM long ~# | ZPOPMIN long | ZPOPMAX long | ZRANK long ~#
    ZADD long 0 ~new#; ZPOPMIN long | ZREM long ~#; ZRANGE long 0 1 | ZRANGE long # @
    ZRANGEBYSCORE long 0 0 LIMIT 0 2 | ZRANGEBYLEX long [~# + LIMIT 0 2 | ZLEXCOUNT long [~# +
    ZCOUNT long 0 0 | ZREMRANGEBYRANK long # # | ZREMRANGEBYLEX long [~# [~#`,
  ),
  rows("O(N)", "linearly", "ZRANGE zset 0 -1 | ZRANGEBYSCORE zset -inf +inf LIMIT # 2"),
  rows(
    "O(1), or O(log N + M) for M members in the area",
    "not",
    `GEOADD geo 10 10 new# | GEOADD geo XX CH 10 10 # | GEOPOS geo # | GEOHASH geo #
    GEODIST geo # @ km | GEOSEARCH geo FROMMEMBER # BYRADIUS 100 m ASC COUNT 2 WITHDIST
    GEOSEARCH geo FROMLONLAT 1 1 BYBOX 100 100 m | GEOSEARCHSTORE tmp geo FROMMEMBER # BYRADIUS 9 m
    GEORADIUS geo 1 1 100 m STORE tmp | GEORADIUS_RO geo 1 1 100 m COUNT 1 ANY
    GEORADIUSBYMEMBER geo # 100 m STOREDIST tmp | GEORADIUSBYMEMBER_RO geo # 100 m`,
  ),
];

/** The group `all` has N pending entries of the consumer `busy`. The group `none` has read none. */
const STREAMS = [
  rows(
    "O(1), or O(M) for M entries",
    "not",
    `XADD stream * f v | XADD stream NOMKSTREAM MAXLEN 99999 * f v | XADD stream MINID 2 * f v
    XADD stream MAXLEN ~ 9 LIMIT 2 * f v | XLEN stream | XRANGE stream # + COUNT 2
    XREVRANGE stream + - COUNT 2 | XRANGE stream # @ | XDEL stream # | XTRIM stream MAXLEN 99999
    XTRIM stream MINID 9 | XTRIM stream MINID ~ # LIMIT 2 | XADD tmp 1 f v; XSETID tmp 2
    XREAD COUNT 2 STREAMS stream # | XREAD STREAMS stream $ | XACK stream all #
    XREADGROUP GROUP none c COUNT 2 STREAMS stream >
    XREADGROUP GROUP none c COUNT 2 NOACK STREAMS stream >
    XREADGROUP GROUP all busy COUNT 2 STREAMS stream # | XREADGROUP GROUP all idle STREAMS stream 0
    XGROUP CREATE stream new# 0; XGROUP SETID stream new# # | XGROUP CREATE stream new# $
    XGROUP CREATE stream new# 0; XGROUP DESTROY stream new# | XGROUP CREATECONSUMER stream all c#
    XGROUP CREATECONSUMER stream all c#; XGROUP DELCONSUMER stream all c#
    XPENDING stream all | XPENDING stream all # + 2 | XPENDING stream all - + 2 idle
    XINFO STREAM stream | XINFO STREAM stream FULL COUNT 2 | XINFO GROUPS stream
    XINFO CONSUMERS stream all | XAUTOCLAIM stream all c 0 # COUNT 2
    XAUTOCLAIM stream all c 99999999 0 COUNT 2 JUSTID`,
  ),
  rows("O(log N)", "not", "XCLAIM stream all c 0 # | XCLAIM stream none c 0 # FORCE JUSTID"),
  rows(
    "O(N)",
    "linearly",
    `XRANGE stream - + | XPENDING stream all IDLE 99999999 - + 2
    COPY stream tmp; XTRIM tmp MAXLEN 2 | COPY stream tmp; XGROUP DELCONSUMER tmp all busy`,
  ),
];

/** The commands that touch data. Each is also called in scripts and in transactions. */
export const OF_DATA: readonly Complexity[] = [
  ...STRINGS,
  ...KEYS,
  ...HASHES,
  ...LISTS,
  ...SETS,
  ...SORTED_SETS,
  ...STREAMS,
  // These come last, since only the strings are written again behind them.
  rows("O(N)", "linearly", "FLUSHDB | FLUSHALL ASYNC"),
];

export const OF_CONNECTIONS: Complexity = rows(
  "independent of the data",
  "not",
  `SELECT 1 | PING | ECHO a | HELLO 3 | AUTH a | ACL WHOAMI | CLIENT LIST | READONLY | QUIT | RESET
  SENTINEL MASTERS | ROLE | SLOWLOG GET | COMMAND COUNT | CONFIG GET * | INFO | MODULE LIST | TIME
  WAIT 0 0 | WAITAOF 0 0 0 | MULTI | WATCH set text; MULTI; EXEC | MULTI; DISCARD | WATCH set
  UNWATCH | SUBSCRIBE a | PSUBSCRIBE * | SSUBSCRIBE a | UNSUBSCRIBE | PUNSUBSCRIBE | SUNSUBSCRIBE
  PUBLISH a b | SPUBLISH a b | PUBSUB CHANNELS | EVAL return 1 set | EVAL_RO return 1 set
  EVALSHA a 0 | EVALSHA_RO a 0 | SCRIPT EXISTS a`,
);
