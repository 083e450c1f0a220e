/** Random commands for streams. Ids come from the client, since those of two clocks differ. */
import type { Draw, Drawing, Words } from "./random-commands.ts";

const NOTHING: Words = [];
const IDS = ["1-1", "1-2", "2", "2-5", "3-1", "4-0", "5", "7-7", "9", "0-1", "12-1", "20"];
const ENDS = ["-", "+", "(1-2", "(3", "x", "(", "0", ...IDS];
const GROUPS = ["g", "g", "h"];
const CONSUMERS = ["one", "two", "three"];
const COUNTS = ["1", "2", "5", "100", "0", "-1"];

function rarely<Item>(draw: Drawing, usual: Item, rare: Item): Item {
  return draw.one([...Array<Item>(19).fill(usual), rare]);
}

function id(draw: Drawing): string {
  return rarely(draw, draw.one(IDS), draw.one(["x", "0-0", "1-2-3", ""]));
}

function ids(draw: Drawing): Words {
  return Array.from({ length: draw.one([1, 1, 2, 4]) }, () => id(draw));
}

function group(draw: Drawing): string {
  return rarely(draw, draw.one(GROUPS), "none");
}

function consumer(draw: Drawing): string {
  return draw.one(CONSUMERS);
}

function count(draw: Drawing): Words {
  return draw.one([NOTHING, ["COUNT", draw.one(COUNTS)], rarely(draw, NOTHING, ["COUNT", "x"])]);
}

/** Without `~`, whose effect depends on how Redis stores entries. */
function trim(draw: Drawing): Words {
  const sign = draw.one([NOTHING, ["="]]);
  return draw.one([
    ["MAXLEN", ...sign, draw.one(["5", "3", "10", "1", "0", "-1", "x"])],
    ["MINID", ...sign, id(draw)],
  ]);
}

/** Most ids rise, or hardly any entry would be added. */
const add: Draw = (draw) => {
  const risen = `${draw.one(["10", "15", "21", "30", "40", "55", "70", "99", "120"])}-*`;
  const trimmed = draw.one([NOTHING, NOTHING, NOTHING, trim(draw)]);
  return [
    draw.key,
    ...draw.one([NOTHING, NOTHING, NOTHING, ["NOMKSTREAM"]]),
    ...trimmed,
    draw.one([risen, risen, risen, id(draw)]),
    "f",
    draw.value,
    ...draw.one([NOTHING, NOTHING, ["g", draw.value], rarely(draw, NOTHING, ["odd"])]),
  ];
};

const manage: Draw = (draw) => {
  const name = group(draw);
  const one = consumer(draw);
  const read = draw.one([NOTHING, NOTHING, ["ENTRIESREAD", draw.one(["0", "3", "-1", "-2", "x"])]]);
  const where = draw.one(["0", "0", "$", id(draw)]);
  return draw.one([
    ...Array<Words>(4).fill(["CREATE", draw.key, name, where, "MKSTREAM", ...read]),
    ["CREATE", draw.key, name, where, ...read],
    ["SETID", draw.key, name, where, ...read],
    ["CREATECONSUMER", draw.key, name, one],
    ["DELCONSUMER", draw.key, name, one],
    rarely(draw, ["CREATECONSUMER", draw.key, name, one], ["DESTROY", draw.key, name]),
  ]);
};

function claimOptions(draw: Drawing): Words {
  return draw.shuffled([
    draw.one([NOTHING, ["FORCE"]]),
    draw.one([NOTHING, ["JUSTID"]]),
    draw.one([NOTHING, NOTHING, ["RETRYCOUNT", draw.one(["4", "0", "x", "-1"])]]),
    draw.one([NOTHING, NOTHING, ["LASTID", id(draw)]]),
    rarely(draw, NOTHING, ["FOO"]),
  ]);
}

function idle(draw: Drawing): string {
  return draw.one(["0", "0", "0", "900000", rarely(draw, "0", "x")]);
}

const readGroup: Draw = (draw) => [
  "GROUP",
  group(draw),
  consumer(draw),
  ...count(draw),
  ...draw.one([NOTHING, ["NOACK"]]),
  "STREAMS",
  draw.key,
  draw.one([">", ">", ">", "0", id(draw), rarely(draw, ">", "$")]),
];

export const STREAMS: Readonly<Record<string, Draw>> = {
  xack: (draw) => [draw.key, group(draw), ...ids(draw)],
  xadd: add,
  xautoclaim: (draw) => [
    draw.key,
    group(draw),
    consumer(draw),
    idle(draw),
    draw.one(["0", "0", id(draw), "(1-2"]),
    ...draw.one([NOTHING, ["COUNT", draw.one(["1", "2", "0", "x"])]]),
    ...draw.one([NOTHING, ["JUSTID"]]),
  ],
  xclaim: (draw) => [
    draw.key,
    group(draw),
    consumer(draw),
    idle(draw),
    ...ids(draw),
    ...claimOptions(draw),
  ],
  xdel: (draw) => [draw.key, ...ids(draw)],
  xgroup: manage,
  xinfo: (draw) =>
    draw.one([
      ["STREAM", draw.key],
      ["GROUPS", draw.key],
      ["CONSUMERS", draw.key, group(draw)],
    ]),
  xlen: (draw) => [draw.key],
  xpending: (draw) => [
    draw.key,
    group(draw),
    ...draw.one([
      NOTHING,
      [draw.one(ENDS), draw.one(ENDS), draw.one(COUNTS), ...draw.one([NOTHING, [consumer(draw)]])],
      ["-", "+", "10"],
      ["IDLE", draw.one(["0", "900000", "x"]), "-", "+", "10"],
    ]),
  ],
  xrange: (draw) => [draw.key, draw.one(ENDS), draw.one(ENDS), ...count(draw)],
  xread: (draw) => [
    ...count(draw),
    ...draw.one([NOTHING, NOTHING, ["BLOCK", draw.one(["10", "10", "x"])]]),
    "STREAMS",
    draw.key,
    draw.key,
    draw.one(["$", id(draw)]),
    id(draw),
  ],
  xreadgroup: readGroup,
  xrevrange: (draw) => [draw.key, draw.one(ENDS), draw.one(ENDS), ...count(draw)],
  xsetid: (draw) => [
    draw.key,
    id(draw),
    ...draw.one([NOTHING, ["ENTRIESADDED", draw.one(["50", "1", "x"]), "MAXDELETEDID", id(draw)]]),
  ],
  xtrim: (draw) => [draw.key, ...trim(draw)],
};
