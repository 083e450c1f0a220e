/** Commands for positions on the earth, which are the members of a sorted set (geohash.ts). */

import type { ByteString, Steps } from "../../../kv/index.ts";
import { type Action, SYNTAX_ERROR } from "../action.ts";
import type { Commands } from "../commands/command.ts";
import { storedKeyFrom } from "../commands/description.ts";
import { ask, named } from "../commands/elements.ts";
import { addMembers } from "../commands/sorted-sets.ts";
import { collect, eachItem, type Items, sizeOf } from "../execution/steps.ts";
import type { Reply } from "../wire/reply.ts";
import { distanceOf, geohashOf, type Position, positionOf, scoreOf } from "./geohash.ts";
import { search, searchAndStore, searchRadius } from "./search.ts";
import { answerDistance, answerPosition, positionFrom, unitFrom } from "./words.ts";

function add([key = "", ...words]: readonly ByteString[]): Action {
  const first = words.findIndex((word) => !/^(?:nx|xx|ch)$/iu.test(word));
  if (first === -1 || (words.length - first) % 3 !== 0) return SYNTAX_ERROR;
  const options = words.slice(0, first).map((word) => word.toUpperCase());
  if (options.includes("NX") && options.includes("XX")) return SYNTAX_ERROR;
  const scored = [key, ...options];
  for (let at = first; at < words.length; at += 3) {
    const position = positionFrom(words.slice(at, at + 2));
    if ("kind" in position) return position;
    scored.push(String(scoreOf(position)), words[at + 2] ?? "");
  }
  return addMembers(scored);
}

/** The position of an absent member is undefined. */
function eachPosition(answer: (position: Position | undefined, reply: Reply) => void) {
  return ([key = "", ...names]: readonly ByteString[]): Action =>
    ask({ of: "sorted-set", key, pick: named(names) }, (found, reply) => {
      reply.list(sizeOf(found));
      return eachItem(found, (item) => answer(item && positionOf(item.score), reply));
    });
}

function distance([key = "", ...words]: readonly ByteString[]): Action {
  if (words.length > 3) return SYNTAX_ERROR;
  const unit = unitFrom(words[2] ?? "m");
  if (typeof unit !== "number") return unit;
  const pick = named(words.slice(0, 2));
  return ask({ of: "sorted-set", key, pick }, (found, reply) => answerBetween(found, unit, reply));
}

function* answerBetween(found: Items, unit: number, reply: Reply): Steps {
  const [from, to] = (yield* collect(found)).map(({ score }) => positionOf(score));
  if (from === undefined || to === undefined) reply.none();
  else answerDistance(distanceOf(from, to) / unit, reply);
}

const reading = { group: "geo", keys: [1, 1, 1], flags: ["readonly"] } as const;
const writing = { ...reading, flags: ["write", "denyoom"] } as const;
const mayStore = { ...reading, flags: ["write", "denyoom", "movablekeys"] } as const;

export const GEO_COMMANDS: Commands = {
  geoadd: { ...writing, arity: -5, summary: "Sets the positions of members.", compile: add },
  geopos: {
    ...reading,
    arity: -2,
    summary: "Returns the longitudes and latitudes of members.",
    compile: eachPosition((position, reply) =>
      position === undefined ? reply.noList() : answerPosition(position, reply),
    ),
  },
  geohash: {
    ...reading,
    arity: -2,
    summary: "Returns the positions of members as geohashes.",
    compile: eachPosition((position, reply) => reply.bulkOrNone(position && geohashOf(position))),
  },
  geodist: {
    ...reading,
    arity: -4,
    summary: "Returns the distance between two members.",
    compile: distance,
  },
  geosearch: {
    ...reading,
    arity: -7,
    summary: "Returns the members within a circle or a box.",
    compile: search,
  },
  geosearchstore: {
    ...writing,
    createsAt: 1,
    keys: [1, 2, 1],
    arity: -8,
    summary: "Replaces a key with the members within a circle or a box.",
    compile: searchAndStore,
  },
  georadius: {
    ...mayStore,
    createsAt: 0,
    arity: -6,
    summary: "Returns or stores the members within a radius of a position.",
    movableKeys: storedKeyFrom(5),
    compile: searchRadius("position", true),
  },
  georadius_ro: {
    ...reading,
    arity: -6,
    summary: "Returns the members within a radius of a position.",
    compile: searchRadius("position", false),
  },
  georadiusbymember: {
    ...mayStore,
    createsAt: 0,
    arity: -5,
    summary: "Returns or stores the members within a radius of a member.",
    movableKeys: storedKeyFrom(4),
    compile: searchRadius("member", true),
  },
  georadiusbymember_ro: {
    ...reading,
    arity: -5,
    summary: "Returns the members within a radius of a member.",
    compile: searchRadius("member", false),
  },
};
