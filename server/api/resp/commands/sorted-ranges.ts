/** ZRANGE and the other commands for a part of a sorted set. */

import type { ByteString, ReadResult, Steps } from "../../../kv/index.ts";
import { type Action, type Derivation, TOO_MUCH_TO_READ } from "../action.ts";
import { collect } from "../execution/steps.ts";
import type { Commands } from "./command.ts";
import { store, toStore } from "./derived.ts";
import { answerCount, ask, takeOrAdd } from "./elements.ts";
import { type Fixed, type Order, pickBetween, rangeOf, WHOLE } from "./score-ranges.ts";
import { answerElements } from "./sorted-sets.ts";

const of = "sorted-set";

function range(fixed?: Fixed) {
  return ([key = "", ...words]: readonly ByteString[]): Action => {
    const options = rangeOf(words, { fixed, mayHaveScores: true });
    if (!("pick" in options)) return options;
    const { pick, withScores } = options;
    return ask({ of, key, pick, shows: withScores ? "all" : "names" }, (found, reply) =>
      answerElements(found, withScores, reply),
    );
  };
}

function storeRange([to = "", key = "", ...words]: readonly ByteString[]): Action {
  const options = rangeOf(words, { mayHaveScores: false });
  if (!("pick" in options)) return options;
  const { pick } = options;
  return {
    kind: "derived",
    needs: toStore(to),
    reads: [{ kind: "elements", of, key, pick, shows: "all" }],
    then: ([found], revision) => storing(found, key, to, revision),
  };
}

function* storing(
  found: ReadResult | undefined,
  key: ByteString,
  to: ByteString,
  revision: number,
): Steps<Derivation> {
  if (found?.kind !== "elements" || found.isMore) {
    return (reply) => reply.error(TOO_MUCH_TO_READ);
  }
  return store({ of, to, elements: yield* collect(found), keys: [key], revision });
}

function count(order: Order) {
  return ([key = "", first, last]: readonly ByteString[]): Action => {
    const pick = pickBetween(order, [first, last], WHOLE);
    return "by" in pick ? ask({ of, key, pick, shows: "count" }, answerCount) : pick;
  };
}

function remove(order: Order) {
  return ([key = "", first, last]: readonly ByteString[]): Action => {
    const pick = pickBetween(order, [first, last], WHOLE);
    if (!("by" in pick)) return pick;
    const taking = { kind: "take", of, key, pick, shows: "count" } as const;
    return takeOrAdd(taking, answerCount);
  };
}

const one = { group: "sorted-set", keys: [1, 1, 1], arity: 4 } as const;
const reading = { ...one, flags: ["readonly"], arity: -4 } as const;
const counting = { ...one, flags: ["readonly", "fast"] } as const;
const removing = { ...one, flags: ["write"] } as const;

export const SORTED_RANGE_COMMANDS: Commands = {
  zrange: {
    ...reading,
    summary: "Returns members by rank, by score, or by name.",
    compile: range(),
  },
  zrevrange: {
    ...reading,
    summary: "Returns members by rank, from the highest score on.",
    compile: range({ order: "rank", reverse: true }),
  },
  zrangebyscore: {
    ...reading,
    summary: "Returns members by score.",
    compile: range({ order: "score", reverse: false }),
  },
  zrevrangebyscore: {
    ...reading,
    summary: "Returns members by score, from the highest on.",
    compile: range({ order: "score", reverse: true }),
  },
  zrangebylex: {
    ...reading,
    summary: "Returns members by name, if all have the same score.",
    compile: range({ order: "lex", reverse: false }),
  },
  zrevrangebylex: {
    ...reading,
    summary: "Returns members by name, from the last on.",
    compile: range({ order: "lex", reverse: true }),
  },
  zrangestore: {
    group: "sorted-set",
    keys: [1, 2, 1],
    createsAt: 1,
    arity: -5,
    flags: ["write", "denyoom"],
    summary: "Replaces a key with members by rank, by score, or by name.",
    compile: storeRange,
  },
  zcount: { ...counting, summary: "Counts members by score.", compile: count("score") },
  zlexcount: { ...counting, summary: "Counts members by name.", compile: count("lex") },
  zremrangebyrank: { ...removing, summary: "Removes members by rank.", compile: remove("rank") },
  zremrangebyscore: { ...removing, summary: "Removes members by score.", compile: remove("score") },
  zremrangebylex: { ...removing, summary: "Removes members by name.", compile: remove("lex") },
};
