/** LPUSH, RPOP and similar commands: items in order, which both ends give and take quickly. */

import type { ByteString } from "../../../kv/index.ts";
import { type Action, type Elements, fail, NOT_AN_INTEGER, SYNTAX_ERROR } from "../action.ts";
import type { Session } from "../connection/session.ts";
import { eachElement, type Rest, sizeOf } from "../execution/steps.ts";
import { removeAllEqual } from "../parts/remove-equal.ts";
import { placeIn } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import type { Commands } from "./command.ts";
import { ALL, answerCount, answerLength, ask, change, outermost, takeOrAdd } from "./elements.ts";
import { findPlaces } from "./list-places.ts";

const of = "list";
/** The ends of a list: its first item is on the left. */
export type End = "first" | "last";

export function endOf(word: ByteString | undefined): End | undefined {
  const name = word?.toUpperCase();
  return name === "LEFT" ? "first" : name === "RIGHT" ? "last" : undefined;
}

function push(end: End, onlyExisting: boolean) {
  return ([key = "", ...values]: readonly ByteString[]): Action =>
    change({ kind: "push", key, end, values, onlyExisting }, ({ length }, reply) =>
      reply.integer(length),
    );
}

const OUT_OF_RANGE = fail("ERR value is out of range, must be positive");

function pop(end: End, command: string) {
  return ([key = "", amount, ...more]: readonly ByteString[]): Action => {
    if (more.length > 0) return fail(`ERR wrong number of arguments for '${command}' command`);
    const taking = { kind: "take", of, key, shows: "all" } as const;
    if (amount === undefined) {
      return takeOrAdd(
        { pick: outermost(end === "last", 1), ...taking },
        ({ items: [item] }, reply) => reply.bulkOrNone(item?.value),
      );
    }
    const count = placeIn(amount);
    if (count === undefined || count < 0) return OUT_OF_RANGE;
    if (count === 0) return ask({ of, key, pick: ALL, shows: "count" }, answerNoItems);
    return takeOrAdd({ ...taking, pick: outermost(end === "last", count) }, (taken, reply) => {
      if (taken.items.length === 0) reply.noList();
      else answerItems(taken, reply);
    });
  };
}

function answerNoItems({ length }: Elements, reply: Reply): void {
  if (length === 0) reply.noList();
  else reply.list(0);
}

function answerItems(found: Elements, reply: Reply): Rest {
  reply.list(sizeOf(found));
  return eachElement(found, ({ value }) => reply.bulk(value));
}

interface Ranks {
  readonly first: number;
  readonly last: number;
}

function ranks(words: readonly ByteString[]): Ranks | undefined {
  const [first, last] = words.map(placeIn);
  return first === undefined || last === undefined ? undefined : { first, last };
}

function range([key = "", ...words]: readonly ByteString[]): Action {
  const span = ranks(words);
  if (span === undefined) return NOT_AN_INTEGER;
  return ask({ of, key, pick: { by: "rank", ...span, reverse: false } }, answerItems);
}

function trim([key = "", ...words]: readonly ByteString[]): Action {
  const span = ranks(words);
  if (span === undefined) return NOT_AN_INTEGER;
  return takeOrAdd({ kind: "trim", key, ...span }, (_taken, reply) => reply.ok());
}

function itemAt([key = "", word]: readonly ByteString[]): Action {
  const rank = placeIn(word);
  if (rank === undefined) return NOT_AN_INTEGER;
  const pick = { by: "rank", first: rank, last: rank, reverse: false } as const;
  return ask({ of, key, pick }, ({ items: [item] }, reply) => reply.bulkOrNone(item?.value));
}

function setItem([key = "", word, value = ""]: readonly ByteString[]): Action {
  const rank = placeIn(word);
  if (rank === undefined) return NOT_AN_INTEGER;
  return change({ kind: "set-item", key, rank, value }, (_done, reply) => reply.ok());
}

function insert([key = "", where, pivot = "", value = ""]: readonly ByteString[]): Action {
  const name = where?.toUpperCase();
  if (name !== "BEFORE" && name !== "AFTER") return SYNTAX_ERROR;
  const inserting = {
    kind: "insert-item",
    key,
    pivot,
    value,
    isBefore: name === "BEFORE",
  } as const;
  return change(inserting, ({ length, created }, reply) =>
    reply.integer(length > 0 && created === 0 ? -1 : length),
  );
}

function removeItems(
  [key = "", amount, value = ""]: readonly ByteString[],
  { node }: Session,
): Action {
  const count = placeIn(amount);
  if (count === undefined) return NOT_AN_INTEGER;
  if (count === 0) return removeAllEqual(key, value, node.commandLimits);
  return takeOrAdd({ kind: "remove-items", key, value, count }, answerCount);
}

function move(words: readonly ByteString[]): Action {
  const [key = "", to = "", fromWord, endWord] = words;
  const from = endOf(fromWord);
  const end = endOf(endWord);
  return from === undefined || end === undefined ? SYNTAX_ERROR : moveItem(key, to, from, end);
}

function moveItem(key: ByteString, to: ByteString, from: End, end: End): Action {
  return takeOrAdd({ kind: "move-item", key, from, to, end }, ({ items: [item] }, reply) =>
    reply.bulkOrNone(item?.value),
  );
}

const list = { group: "list", keys: [1, 1, 1] } as const;
const reading = { ...list, flags: ["readonly"] } as const;
const pushing = { ...list, arity: -3, flags: ["write", "denyoom", "fast"] } as const;
const popping = { ...list, arity: -2, flags: ["write", "fast"] } as const;
const writing = { ...list, flags: ["write", "denyoom"] } as const;

export const LIST_COMMANDS: Commands = {
  lpush: { ...pushing, summary: "Adds items in front of a list.", compile: push("first", false) },
  rpush: { ...pushing, summary: "Adds items behind a list.", compile: push("last", false) },
  lpushx: {
    ...pushing,
    summary: "Adds items in front of a list that exists.",
    compile: push("first", true),
  },
  rpushx: {
    ...pushing,
    summary: "Adds items behind a list that exists.",
    compile: push("last", true),
  },
  lpop: {
    ...popping,
    summary: "Removes the first items of a list, and returns them.",
    compile: pop("first", "lpop"),
  },
  rpop: {
    ...popping,
    summary: "Removes the last items of a list, and returns them.",
    compile: pop("last", "rpop"),
  },
  llen: {
    ...list,
    arity: 2,
    flags: ["readonly", "fast"],
    summary: "Counts the items of a list.",
    compile: ([key = ""]) => ask({ of, key, pick: ALL, shows: "count" }, answerLength),
  },
  lindex: { ...reading, arity: 3, summary: "Returns an item by its place.", compile: itemAt },
  lrange: { ...reading, arity: 4, summary: "Returns a part of a list.", compile: range },
  lpos: {
    ...reading,
    arity: -3,
    summary: "Returns the places of an item in a list.",
    compile: findPlaces,
  },
  lset: { ...writing, arity: 4, summary: "Replaces an item of a list.", compile: setItem },
  linsert: {
    ...writing,
    arity: 5,
    summary: "Inserts an item before or after another one.",
    compile: insert,
  },
  lrem: {
    ...list,
    arity: 4,
    flags: ["write"],
    summary: "Removes equal items of a list.",
    compile: removeItems,
  },
  ltrim: {
    ...list,
    arity: 4,
    flags: ["write"],
    summary: "Removes everything except a part of a list.",
    compile: trim,
  },
  lmove: {
    ...writing,
    createsAt: 2,
    keys: [1, 2, 1],
    arity: 5,
    summary: "Moves an item from an end of a list to an end of another one.",
    compile: move,
  },
  rpoplpush: {
    ...writing,
    createsAt: 2,
    keys: [1, 2, 1],
    arity: 3,
    summary: "Moves the last item of a list to the front of another one.",
    compile: ([key = "", to = ""]) => moveItem(key, to, "last", "first"),
  },
};
