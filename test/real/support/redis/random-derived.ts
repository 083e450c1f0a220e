/**
 * Random commands that the Redis port builds from other operations: SORT, RESTORE, positions and
 * HyperLogLogs. They have keys of their own, so that no order or byte that Redis leaves open is
 * compared.
 */
import type { Draw, Drawing, Words } from "./random-commands.ts";

const NOTHING: Words = [];
const NAMES = ["a", "b", "c", "d", "e", "absent"];
/** Dumps of Redis 7.0.15: a string, a list, a sorted set, and one that is damaged. */
const DUMPS = [
  "\x00\x05hello\n\x00cr\xdfve4 \n",
  "\x12\x01\x02\r\r\x00\x00\x00\x03\x00\x03\x01\x01\x01\x02\x01\xff\n\x00\x8a\xbeY\xd5\xc4\xcc\xdc\x02",
  "\x11\x14\x14\x00\x00\x00\x04\x00\x81a\x02\x01\x01\x81b\x02\x832.5\x04\xff\n\x00\xd4Ln\xa4\xf6D\xd9\xd7",
  "\x00\x05hallo\n\x00cr\xdfve4 \n",
];

function maybe(draw: Drawing, ...options: readonly Words[]): Words {
  return draw.one([NOTHING, NOTHING, ...options]);
}

function sorting(draw: Drawing, ...more: readonly Words[]): Words {
  const limit = ["LIMIT", draw.one(["0", "1", "-1", "x"]), draw.one(["2", "0", "-1", "100"])];
  return [
    draw.one(["items", "items", "restored", "absent"]),
    ...draw.shuffled([
      maybe(draw, ["ALPHA"]),
      maybe(draw, ["DESC"], ["asc"]),
      maybe(draw, limit),
      maybe(draw, ["GET", "#"], ["GET", "restore*", "GET", "#"]),
      ...more,
    ]),
  ];
}

/** Each member has a longitude of its own, so that no two distances are equal. */
function position(draw: Drawing, name: string): Words {
  const longitude = `${10 + NAMES.indexOf(name)}.${draw.one(["1", "25", "777"])}`;
  return [longitude, draw.one(["38.1", "37.5", "41.9", "40.3", "-12", "85.2"])];
}

function center(draw: Drawing): Words {
  return [draw.one(["13.3", "15.01", "-179.9", "181"]), draw.one(["38", "40.2", "x"])];
}

function length(draw: Drawing): string {
  return draw.one(["0", "200", "500", "20000", "20000", "-1"]);
}

function unit(draw: Drawing): string {
  return draw.one(["km", "km", "KM", "mi", "m", "ft", "x"]);
}

function order(draw: Drawing): Words {
  return [draw.one(["ASC", "DESC"]), ...maybe(draw, ["COUNT", draw.one(["1", "2", "0"])])];
}

function details(draw: Drawing): Words {
  return ["WITHDIST", "WITHHASH", "WITHCOORD"].flatMap((word) => maybe(draw, [word]));
}

function search(draw: Drawing): Words {
  const from = draw.one([
    ["FROMMEMBER", draw.one(NAMES)],
    ["FROMLONLAT", ...center(draw)],
  ]);
  const shape = draw.one([
    ["BYRADIUS", length(draw), unit(draw)],
    ["BYBOX", length(draw), length(draw), unit(draw)],
  ]);
  return ["map", ...draw.shuffled([from, shape, order(draw)])];
}

function circle(draw: Drawing, around: Words, last = details(draw)): Words {
  return ["map", ...around, length(draw), unit(draw), ...order(draw), ...last];
}

const names: Draw = (draw) => ["map", draw.one(NAMES), draw.one(NAMES)];
const counter = (draw: Drawing): string => draw.one(["count 1", "count 2", "count 3", "items"]);
const storing: Draw = (draw) => draw.one([details(draw), ["STORE", "found"]]);

export const DERIVED: Readonly<Record<string, Draw>> = {
  del: (draw) => [draw.one(["items", "restored", "count 1", "sorted"])],
  dump: () => ["absent"],
  geoadd: (draw) => {
    const name = draw.one(NAMES.slice(0, -1));
    return ["map", ...maybe(draw, ["NX"], ["XX", "CH"], ["CH"]), ...position(draw, name), name];
  },
  geodist: (draw) => [...names(draw), ...maybe(draw, [unit(draw)])],
  geohash: names,
  geopos: names,
  georadius: (draw) => circle(draw, center(draw), storing(draw)),
  georadius_ro: (draw) => circle(draw, center(draw)),
  georadiusbymember: (draw) => circle(draw, [draw.one(NAMES)], storing(draw)),
  georadiusbymember_ro: (draw) => circle(draw, [draw.one(NAMES)]),
  geosearch: (draw) => [...search(draw), ...details(draw)],
  geosearchstore: (draw) => ["found", ...search(draw)],
  lrange: (draw) => [draw.one(["sorted", "restored"]), "0", "-1"],
  pfadd: (draw) => [counter(draw), ...maybe(draw, [draw.value], [draw.value, draw.number])],
  pfcount: (draw) => [counter(draw), ...maybe(draw, [counter(draw)])],
  pfmerge: (draw) => [counter(draw), ...maybe(draw, [counter(draw), counter(draw)])],
  restore: (draw) => [
    "restored",
    draw.one(["0", "0", "900000", "-1", "x"]),
    draw.one(DUMPS),
    ...maybe(draw, ["REPLACE"], ["REPLACE", "IDLETIME", "5"], ["x"]),
  ],
  rpush: (draw) => ["items", draw.one(["1", "10", "2", "-3", "2.5", "1e1", "7", "8", "9", "d"])],
  sort: (draw) => sorting(draw, maybe(draw, ["STORE", "sorted"])),
  sort_ro: (draw) => sorting(draw),
  zrange: (draw) => [draw.one(["found", "restored"]), "0", "-1", "WITHSCORES"],
};
