/**
 * Random commands for hashes, lists, sets, sorted sets and streams. Where Redis chooses elements at
 * random, the arguments ask for all of them, or for none.
 */
import type { Draw, Drawing, Words } from "./random-commands.ts";
import { STREAMS } from "./random-streams.ts";

const FIELDS = ["f", "g", "h", "7", "a long field name", "", "f", "g", "h", "\0\r\n\xff"];
const MEMBERS = [
  "a",
  "b",
  "c",
  "d",
  "e",
  "1",
  "2",
  "10",
  "aa",
  "",
  "\0\xff",
  "\r\n",
  "a\0",
  "\xff",
  "a",
  "b",
  "c",
  "d",
  "e",
  "m".repeat(300),
];
const ELEMENTS = ["x", "y", "z", "1", "2", "", "x", "hello", "\xff\r\n\0", "e".repeat(100)];
/** The limits of 64-bit numbers, and numbers beyond them. */
const EXTREMES = [
  "9223372036854775807",
  "-9223372036854775808",
  "9223372036854775808",
  "4294967296",
  "-9223372036854775807",
  "9007199254740993",
  "-2147483649",
  "5001",
  "1.0",
  " 1",
  "+1",
  "01",
];
const RANKS = ["0", "1", "2", "-1", "-2", "3", "-3", "100", "-100", "0", "-1"];
const COUNTS = ["0", "1", "2", "-1", "3", "100", "x"];
/** Sums of these are exact. */
const SCORES = [
  "1",
  "2",
  "3",
  "-1",
  "0",
  "0.5",
  "1.5",
  "2.25",
  "10",
  "1e3",
  "inf",
  "-inf",
  "+inf",
  "1",
  "2",
  "3",
  "1",
  "2",
  "3",
  "4",
  "5",
  "6",
  "7",
  "8",
  "9",
  "10",
  "11",
  "12",
  "13",
  "14",
  "x",
  "nan",
  "",
  "100000000000000000000",
  "0x10",
  "1e-7",
  "-0",
  "1e308",
  "1e400",
  "-nan",
  "infinity",
  "0.1",
  "1e-400",
  "9007199254740993",
  " 1",
  "1 ",
  ".5",
  "5.",
  "1e",
  "-inf",
];
const SCORE_ENDS = ["-inf", "+inf", "1", "(1", "2", "(2", "3", "0", "-1", "(0.5", "x", "(", "inf"];
const NAME_ENDS = ["-", "+", "[a", "(a", "[b", "(c", "[d", "[", "(", "x", "[1", ""];
const PATTERNS = ["*", "a*", "?", "[a-c]", "1*", ""];
const NOTHING: Words = [];

/** Repeats a choice, such as pairs of fields and values. */
function several(draw: Drawing, one: () => Words): Words {
  return Array.from({ length: draw.one([1, 1, 2, 3, 6]) }, one).flat();
}

function rarely<Item>(draw: Drawing, usual: Item, rare: Item): Item {
  return draw.one([...Array<Item>(19).fill(usual), rare]);
}

const key: Draw = (draw) => [draw.key];
const ranks: Draw = (draw) => [draw.key, rank(draw), rank(draw)];

function rank(draw: Drawing): string {
  return rarely(draw, draw.one(RANKS), draw.one(["x", ...EXTREMES]));
}

function number(draw: Drawing): string {
  return rarely(draw, draw.one(COUNTS), draw.one(EXTREMES));
}

function scan(draw: Drawing): Words {
  const match = draw.one([NOTHING, ["MATCH", draw.one(PATTERNS)]]);
  const count = draw.one([
    ["COUNT", "1000"],
    ["count", "1000"],
    ["COUNT", "0"],
    ["COUNT", "x"],
  ]);
  return [draw.key, rarely(draw, "0", "x"), ...draw.shuffled([match, count]), ...extra(draw)];
}

function extra(draw: Drawing): Words {
  return rarely(draw, NOTHING, ["extra"]);
}

function end(draw: Drawing): string {
  return rarely(draw, draw.one(["LEFT", "RIGHT", "left", "right"]), "x");
}

/** Keys after their number, which is sometimes wrong. */
function counted(draw: Drawing): Words {
  const keys = Array.from({ length: draw.one([1, 2, 2, 3]) }, () => draw.key);
  return [rarely(draw, String(keys.length), draw.one(["0", "-1", "x", "9", "1"])), ...keys];
}

const HASHES: Readonly<Record<string, Draw>> = {
  hdel: (draw) => [draw.key, ...several(draw, () => [draw.one(FIELDS)])],
  hexists: (draw) => [draw.key, draw.one(FIELDS)],
  hget: (draw) => [draw.key, draw.one(FIELDS)],
  hgetall: key,
  hincrby: (draw) => [draw.key, draw.one(FIELDS), draw.number],
  hincrbyfloat: (draw) => [
    "floats",
    draw.one(FIELDS),
    draw.one(["0.5", "-0.25", "1", "1e2", "x", "", " 1", "-3", "inf", "nan"]),
  ],
  hkeys: key,
  hlen: key,
  hmget: (draw) => [draw.key, ...several(draw, () => [draw.one(FIELDS)])],
  hmset: (draw) => [
    draw.key,
    ...several(draw, () => [draw.one(FIELDS), draw.value]),
    ...extra(draw),
  ],
  hrandfield: (draw) => [
    draw.key,
    ...draw.one([["100"], ["0"], ["100", "WITHVALUES"], ["x"], ["100", "x"], ["1", "x", "y"]]),
  ],
  hscan: scan,
  hset: (draw) => [
    draw.key,
    ...several(draw, () => [draw.one(FIELDS), draw.value]),
    ...extra(draw),
  ],
  hsetnx: (draw) => [draw.key, draw.one(FIELDS), draw.value],
  hstrlen: (draw) => [draw.key, draw.one(FIELDS)],
  hvals: key,
};

const push: Draw = (draw) => [draw.key, ...several(draw, () => [draw.one(ELEMENTS)])];
const pop: Draw = (draw) => [draw.key, ...draw.one([NOTHING, NOTHING, [number(draw)]])];
const blockingPop: Draw = (draw) => [
  draw.key,
  draw.key,
  draw.one(["0.01", "0.01", "0.01", "0.01", "0.01", "-1", "x"]),
];

const LISTS: Readonly<Record<string, Draw>> = {
  blmove: (draw) => [draw.key, draw.key, end(draw), end(draw), draw.one(["0.01", "x", "-1"])],
  blmpop: (draw) => [
    draw.one(["0.01", "0.01", "x", "-1"]),
    ...counted(draw),
    end(draw),
    ...draw.one([NOTHING, ["COUNT", number(draw)], ["x"]]),
  ],
  blpop: blockingPop,
  brpop: blockingPop,
  brpoplpush: (draw) => [draw.key, draw.key, draw.one(["0.01", "x", "-1"])],
  lindex: (draw) => [draw.key, rank(draw)],
  linsert: (draw) => [
    draw.key,
    rarely(draw, draw.one(["BEFORE", "AFTER", "before"]), "x"),
    draw.one(ELEMENTS),
    draw.one(ELEMENTS),
  ],
  llen: key,
  lmove: (draw) => [draw.key, draw.key, end(draw), end(draw)],
  lmpop: (draw) => [
    ...counted(draw),
    end(draw),
    ...draw.one([NOTHING, ["COUNT", number(draw)], ["x"], ["COUNT"]]),
  ],
  lpop: pop,
  lpos: (draw) => [
    draw.key,
    draw.one(ELEMENTS),
    ...draw.shuffled([
      draw.one([NOTHING, ["RANK", draw.one(["1", "2", "-1", "-2", "0", "x"])]]),
      draw.one([NOTHING, ["COUNT", number(draw)]]),
      draw.one([NOTHING, ["MAXLEN", number(draw)]]),
    ]),
    ...extra(draw),
  ],
  lpush: push,
  lpushx: push,
  lrange: ranks,
  lrem: (draw) => [
    draw.key,
    draw.one(["0", "1", "-1", "2", "-2", "x", rank(draw)]),
    draw.one(ELEMENTS),
  ],
  lset: (draw) => [draw.key, rank(draw), draw.one(ELEMENTS)],
  ltrim: ranks,
  rpop: pop,
  rpoplpush: (draw) => [draw.key, draw.key],
  rpush: push,
  rpushx: push,
};

const members: Draw = (draw) => [draw.key, ...several(draw, () => [draw.one(MEMBERS)])];
const keys: Draw = (draw) => several(draw, () => [draw.key]);
const limited: Draw = (draw) => [
  ...counted(draw),
  ...draw.one([NOTHING, ["LIMIT", number(draw)], ["x"]]),
];

const SETS: Readonly<Record<string, Draw>> = {
  sadd: members,
  scard: key,
  sdiff: keys,
  sdiffstore: (draw) => [draw.key, ...keys(draw)],
  sinter: keys,
  sintercard: limited,
  sinterstore: (draw) => [draw.key, ...keys(draw)],
  sismember: (draw) => [draw.key, draw.one(MEMBERS)],
  smembers: key,
  smismember: members,
  smove: (draw) => [draw.key, draw.key, draw.one(MEMBERS)],
  spop: (draw) => [draw.key, ...draw.one([["100"], ["0"], ["-1"], ["x"], ["1", "x"]])],
  srandmember: (draw) => [draw.key, ...draw.one([["100"], ["0"], ["x"], ["1", "x"]])],
  srem: members,
  sscan: scan,
  sunion: keys,
  sunionstore: (draw) => [draw.key, ...keys(draw)],
};

function byScore(draw: Drawing): Words {
  return [draw.one(SCORE_ENDS), draw.one(SCORE_ENDS)];
}

/** Ranges of names are only defined if all scores are equal. */
const EQUAL = "equal scores";

function byName(draw: Drawing): Words {
  return [draw.one(NAME_ENDS), draw.one(NAME_ENDS)];
}

function limit(draw: Drawing): Words {
  const some = ["LIMIT", draw.one(["0", "1", "2", "-1", "x"]), draw.one(["1", "2", "-1", "0"])];
  return draw.one([NOTHING, NOTHING, some, rarely(draw, some, ["LIMIT", "1"])]);
}

function withScores(draw: Drawing): Words {
  return draw.one([NOTHING, NOTHING, ["WITHSCORES"], rarely(draw, ["withscores"], ["x"])]);
}

function range(draw: Drawing): Words {
  const reversed = draw.one([NOTHING, NOTHING, ["REV"]]);
  return draw.one([
    () => [rank(draw), rank(draw), ...draw.shuffled([reversed, withScores(draw)])],
    () => [
      ...byScore(draw),
      ...draw.shuffled([["BYSCORE"], reversed, limit(draw), withScores(draw)]),
    ],
    () => [
      rank(draw),
      rank(draw),
      ...draw.shuffled([draw.one([["BYLEX"], NOTHING]), limit(draw), withScores(draw)]),
    ],
  ])();
}

function rangeOfNames(draw: Drawing): Words {
  const reversed = draw.one([NOTHING, NOTHING, ["REV"]]);
  return [EQUAL, ...byName(draw), ...draw.shuffled([["BYLEX"], reversed, limit(draw)])];
}

function combined(draw: Drawing, isStoring: boolean): Words {
  const sources = counted(draw);
  const weights = sources.slice(1).map(() => rarely(draw, draw.one(["1", "2", "0.5"]), "x"));
  return [
    ...sources,
    ...draw.shuffled([
      draw.one([NOTHING, NOTHING, ["WEIGHTS", ...weights], ["WEIGHTS", "1"]]),
      draw.one([NOTHING, ["AGGREGATE", draw.one(["SUM", "min", "MAX", "x"])]]),
      isStoring ? NOTHING : withScores(draw),
    ]),
  ];
}

const scoredPop: Draw = (draw) => [draw.key, ...draw.one([NOTHING, NOTHING, [number(draw)]])];
const minOrMax: Draw = (draw) => [
  ...counted(draw),
  draw.one(["MIN", "MAX", "min", "max", rarely(draw, "MIN", "x")]),
  ...draw.one([NOTHING, ["COUNT", number(draw)], ["x"]]),
];
const member: Draw = (draw) => [draw.key, draw.one(MEMBERS)];
const ranked: Draw = (draw) => [
  ...member(draw),
  ...draw.one([NOTHING, NOTHING, ["WITHSCORE"], rarely(draw, ["withscore"], ["x"])]),
];
const differing: Draw = (draw) => [...counted(draw), ...withScores(draw)];

const scored: Draw = (draw) => [
  draw.key,
  ...draw.shuffled([
    draw.one([NOTHING, NOTHING, NOTHING, ["NX"], ["XX"], ["nx", "xx"]]),
    draw.one([NOTHING, NOTHING, NOTHING, ["GT"], ["LT"], ["GT", "LT"]]),
    draw.one([NOTHING, NOTHING, ["CH"]]),
    draw.one([NOTHING, NOTHING, NOTHING, ["INCR"]]),
  ]),
  ...several(draw, () => [draw.one(SCORES), draw.one(MEMBERS)]),
  ...extra(draw),
];
const addEqual: Draw = (draw) => [EQUAL, ...several(draw, () => ["0", draw.one(MEMBERS)])];

const SORTED_SETS: Readonly<Record<string, Draw>> = {
  bzmpop: (draw) => [draw.one(["0.01", "0.01", "x", "-1"]), ...minOrMax(draw)],
  bzpopmax: blockingPop,
  bzpopmin: blockingPop,
  zadd: (draw) => draw.one([scored, scored, scored, addEqual])(draw),
  zcard: key,
  zcount: (draw) => [draw.key, ...byScore(draw)],
  zdiff: differing,
  zdiffstore: (draw) => [draw.key, ...counted(draw)],
  zincrby: (draw) => [draw.key, draw.one(SCORES), draw.one(MEMBERS)],
  zinter: (draw) => combined(draw, false),
  zintercard: limited,
  zinterstore: (draw) => [draw.key, ...combined(draw, true)],
  zlexcount: (draw) => [EQUAL, ...byName(draw)],
  zmpop: minOrMax,
  zmscore: members,
  zpopmax: scoredPop,
  zpopmin: scoredPop,
  zrandmember: (draw) => [
    draw.key,
    ...draw.one([["100"], ["0"], ["100", "WITHSCORES"], ["x"], ["100", "x"]]),
  ],
  zrange: (draw) => draw.one([() => [draw.key, ...range(draw)], () => rangeOfNames(draw)])(),
  zrangebylex: (draw) => [EQUAL, ...byName(draw), ...limit(draw)],
  zrangebyscore: (draw) => [
    draw.key,
    ...byScore(draw),
    ...draw.shuffled([limit(draw), withScores(draw)]),
  ],
  zrangestore: (draw) => [
    draw.key,
    ...draw.one([() => [draw.key, ...range(draw)], () => rangeOfNames(draw)])(),
  ],
  zrank: ranked,
  zrem: members,
  zremrangebylex: (draw) => [EQUAL, ...byName(draw)],
  zremrangebyrank: ranks,
  zremrangebyscore: (draw) => [draw.key, ...byScore(draw)],
  zrevrange: (draw) => [...ranks(draw), ...withScores(draw)],
  zrevrangebylex: (draw) => [EQUAL, ...byName(draw), ...limit(draw)],
  zrevrangebyscore: (draw) => [
    draw.key,
    ...byScore(draw),
    ...draw.shuffled([limit(draw), withScores(draw)]),
  ],
  zrevrank: ranked,
  zscan: scan,
  zscore: member,
  zunion: (draw) => combined(draw, false),
  zunionstore: (draw) => [draw.key, ...combined(draw, true)],
};

export const COLLECTION_DRAWS = {
  hashes: HASHES,
  lists: LISTS,
  sets: SETS,
  "sorted-sets": SORTED_SETS,
  streams: STREAMS,
} as const;

export type CollectionFamily = keyof typeof COLLECTION_DRAWS;
export const FAMILIES = ["hashes", "lists", "sets", "sorted-sets", "streams"] as const;

/** These are more frequent, so that there are elements to read. */
export const FILLING: Readonly<Record<CollectionFamily, Words>> = {
  hashes: Array<string>(6).fill("hset"),
  lists: [...Array<string>(8).fill("rpush"), ...Array<string>(4).fill("lpush")],
  sets: Array<string>(10).fill("sadd"),
  "sorted-sets": Array<string>(16).fill("zadd"),
  streams: [
    ...Array<string>(12).fill("xadd"),
    ...Array<string>(6).fill("xreadgroup"),
    ...Array<string>(3).fill("xgroup"),
  ],
};
