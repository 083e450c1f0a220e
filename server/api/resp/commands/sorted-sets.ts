/** ZADD, ZSCORE and similar commands: members in the order of their scores. */

import type { ByteString } from "../../../kv/index.ts";
import { type Action, type Elements, fail, SYNTAX_ERROR } from "../action.ts";
import { eachElement, eachItem, type Items, type Rest, sizeOf } from "../execution/steps.ts";
import { double, textOfDouble } from "../wire/doubles.ts";
import { placeIn } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import type { Commands } from "./command.ts";
import {
  ALL,
  answerCount,
  answerLength,
  ask,
  change,
  type Element,
  named,
  outermost,
  presentIn,
  takeOrAdd,
} from "./elements.ts";
import { drawElements } from "./random-elements.ts";
import { scanElements } from "./scan-elements.ts";

const of = "sorted-set";
const NOT_A_FLOAT = fail("ERR value is not a valid float");
const NO_SUM = {
  "not-a-number": (reply: Reply) => reply.error("ERR resulting score is not a number (NaN)"),
} as const;

interface Flags {
  readonly when: "always" | "absent" | "present";
  readonly than: "any" | "greater" | "less";
  readonly isCounting: boolean;
  readonly isAdding: boolean;
}

function flagsOf(names: ReadonlySet<string>): Flags | Action {
  const isNew = names.has("NX");
  const isOld = names.has("XX");
  const isGreater = names.has("GT");
  const isLess = names.has("LT");
  if (isNew && isOld) {
    return fail("ERR XX and NX options at the same time are not compatible");
  }
  if ((isGreater && (isNew || isLess)) || (isLess && isNew)) {
    return fail("ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  return {
    when: isNew ? "absent" : isOld ? "present" : "always",
    than: isGreater ? "greater" : isLess ? "less" : "any",
    isCounting: names.has("CH"),
    isAdding: names.has("INCR"),
  };
}

const OPTIONS: ReadonlySet<string> = new Set(["NX", "XX", "GT", "LT", "CH", "INCR"]);

export function addMembers([key = "", ...words]: readonly ByteString[]): Action {
  const names = new Set<string>();
  let start = 0;
  for (; OPTIONS.has(words[start]?.toUpperCase() ?? ""); start += 1) {
    names.add(words[start]?.toUpperCase() ?? "");
  }
  const pairs = words.slice(start);
  if (pairs.length === 0 || pairs.length % 2 !== 0) return SYNTAX_ERROR;
  const flags = flagsOf(names);
  if (!("when" in flags)) return flags;
  if (flags.isAdding && pairs.length > 2) {
    return fail("ERR INCR option supports a single increment-element pair");
  }
  const elements: Element[] = [];
  for (let at = 0; at < pairs.length; at += 2) {
    const score = double(pairs[at]);
    if (score === undefined) return NOT_A_FLOAT;
    elements.push({ name: pairs[at + 1] ?? "", value: "", score });
  }
  const { when, than, isCounting, isAdding } = flags;
  const { name, score } = elements[0] ?? { name: "", score: 0 };
  if (isAdding) return addScore(key, name, score, { when, than });
  return change(
    { kind: "set-elements", of, key, elements, when, than },
    ({ created, changed }, reply) => reply.integer(isCounting ? created + changed : created),
  );
}

function addScore(
  key: ByteString,
  name: ByteString,
  amount: number,
  permission: Pick<Flags, "when" | "than">,
): Action {
  const by = { kind: "score", amount } as const;
  return takeOrAdd(
    { kind: "add-to-element", of, key, name, by, ...permission },
    answerScore,
    NO_SUM,
  );
}

function answerScore({ items: [item] }: Elements, reply: Reply): void {
  if (item === undefined) reply.none();
  else reply.double(item.score);
}

function addTo([key = "", word, name = ""]: readonly ByteString[]): Action {
  const amount = double(word);
  if (amount === undefined) return NOT_A_FLOAT;
  return addScore(key, name, amount, { when: "always", than: "any" });
}

function rankOf(reverse: boolean) {
  return ([key = "", name = "", option, ...more]: readonly ByteString[]): Action => {
    if (more.length > 0) {
      return fail(`ERR wrong number of arguments for '${reverse ? "zrevrank" : "zrank"}' command`);
    }
    const withScore = option !== undefined;
    if (withScore && option.toUpperCase() !== "WITHSCORE") return SYNTAX_ERROR;
    return {
      kind: "ask",
      operations: [{ kind: "rank", of, key, name, reverse }],
      answer: ([found], reply) => {
        const { count = 0, items: [item] = [] } = found?.kind === "elements" ? found : {};
        if (item === undefined) return withScore ? reply.noList() : reply.none();
        if (withScore) reply.list(2);
        reply.integer(count);
        if (withScore) reply.double(item.score);
      },
    };
  };
}

const OUT_OF_RANGE = fail("ERR value is out of range, must be positive");

function pop(reverse: boolean) {
  return ([key = "", amount, ...more]: readonly ByteString[]): Action => {
    if (more.length > 0) return SYNTAX_ERROR;
    const taking = { kind: "take", of, key, shows: "all" } as const;
    if (amount === undefined) {
      return takeOrAdd({ pick: outermost(reverse, 1), ...taking }, (taken, reply) => {
        const present = presentIn(taken);
        reply.list(2 * present.length);
        for (const { name, score } of present) {
          reply.bulk(name);
          reply.double(score);
        }
      });
    }
    const count = placeIn(amount);
    if (count === undefined || count < 0) return OUT_OF_RANGE;
    if (count > 0) return takeOrAdd({ ...taking, pick: outermost(reverse, count) }, answerScored);
    return ask({ of, key, pick: ALL, shows: "count" }, (_found, reply) => reply.list(0));
  };
}

function answerScored(found: Elements, reply: Reply): Rest {
  return answerElements(found, true, reply);
}

export function answerElements(found: Items, withScores: boolean, reply: Reply): Rest {
  beginElements(sizeOf(found), withScores, reply);
  return eachElement(found, (element) => answerElement(element, withScores, reply));
}

export function beginElements(count: number, withScores: boolean, reply: Reply): void {
  if (withScores) reply.pairs(count);
  else reply.list(count);
}

export function answerElement({ name, score }: Element, withScores: boolean, reply: Reply): void {
  if (withScores) reply.pair();
  reply.bulk(name);
  if (withScores) reply.double(score);
}

const one = { group: "sorted-set", keys: [1, 1, 1] } as const;
const reading = { ...one, flags: ["readonly"] } as const;
const readingFast = { ...one, flags: ["readonly", "fast"] } as const;
const writingFast = { ...one, flags: ["write", "denyoom", "fast"] } as const;
const removing = { ...one, flags: ["write", "fast"] } as const;

export const SORTED_SET_COMMANDS: Commands = {
  zadd: {
    ...writingFast,
    arity: -4,
    summary: "Adds members with their scores, or changes these.",
    compile: addMembers,
  },
  zincrby: { ...writingFast, arity: 4, summary: "Adds to the score of a member.", compile: addTo },
  zrem: {
    ...removing,
    arity: -3,
    summary: "Removes members of a sorted set.",
    compile: ([key = "", ...names]) =>
      takeOrAdd({ kind: "take", of, key, pick: named(names), shows: "count" }, answerCount),
  },
  zcard: {
    ...readingFast,
    arity: 2,
    summary: "Counts the members of a sorted set.",
    compile: ([key = ""]) => ask({ of, key, pick: ALL, shows: "count" }, answerLength),
  },
  zscore: {
    ...readingFast,
    arity: 3,
    summary: "Returns the score of a member.",
    compile: ([key = "", name = ""]) => ask({ of, key, pick: named([name]) }, answerScore),
  },
  zmscore: {
    ...readingFast,
    arity: -3,
    summary: "Returns the scores of several members.",
    compile: ([key = "", ...names]) =>
      ask({ of, key, pick: named(names) }, (found, reply) => {
        reply.list(sizeOf(found));
        return eachItem(found, (item) =>
          item === undefined ? reply.none() : reply.double(item.score),
        );
      }),
  },
  zrank: {
    ...readingFast,
    arity: -3,
    summary: "Returns how many members have a lower score.",
    compile: rankOf(false),
  },
  zrevrank: {
    ...readingFast,
    arity: -3,
    summary: "Returns how many members have a higher score.",
    compile: rankOf(true),
  },
  zpopmin: {
    ...removing,
    arity: -2,
    summary: "Removes the members with the lowest scores, and returns them.",
    compile: pop(false),
  },
  zpopmax: {
    ...removing,
    arity: -2,
    summary: "Removes the members with the highest scores, and returns them.",
    compile: pop(true),
  },
  zscan: {
    ...reading,
    arity: -3,
    summary: "Returns all members of a sorted set in several calls.",
    compile: scanElements(of, ({ name, score }) => [name, textOfDouble(score)]),
  },
  zrandmember: {
    ...reading,
    arity: -2,
    summary: "Returns members that are chosen at random.",
    compile: drawElements(of, "WITHSCORES", ({ score }, reply) => reply.double(score)),
  },
};
