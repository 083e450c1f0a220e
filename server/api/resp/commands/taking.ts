/**
 * LMPOP and ZMPOP, which take elements from the first key that has any, and BLPOP and the other
 * commands that wait for some.
 */
import { type ByteString, type CollectionKind, nameOf } from "../../../kv/index.ts";
import { type Action, type Elements, fail, SYNTAX_ERROR, type Take } from "../action.ts";
import { double } from "../wire/doubles.ts";
import { placeIn, safeInteger } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import type { Commands } from "./command.ts";
import { outermost, type Picked, presentIn } from "./elements.ts";
import { type End, endOf } from "./lists.ts";

const SECOND_MS = 1_000;
/** Timers cannot be longer, and more than three weeks are as good as no limit. */
const WAIT_MS_MAX = 2 ** 31 - 1;

/** Returns how long the command may wait, or an error. */
function waitOf(word: ByteString | undefined): number | Action {
  const seconds = double(word);
  if (seconds === undefined) return fail("ERR timeout is not a float or out of range");
  if (seconds < 0) return fail("ERR timeout is negative");
  if (!Number.isFinite(seconds)) return fail("ERR timeout is out of range");
  const ms = Math.ceil(seconds * SECOND_MS);
  return ms === 0 || ms > WAIT_MS_MAX ? Number.POSITIVE_INFINITY : ms;
}

function noList(reply: Reply): void {
  reply.noList();
}

/** Puts elements where they were. The item that is pushed last is the outermost one. */
function backTo(of: CollectionKind, pick: Picked): NonNullable<Take["giveBack"]> {
  const end = pick.by === "rank" && pick.reverse ? "last" : "first";
  return (key, taken) => {
    const elements = presentIn(taken);
    const values = elements.map(({ value }) => value).reverse();
    return of === "list"
      ? { kind: "push", key, end, values, onlyExisting: false }
      : { kind: "set-elements", of, key, elements, when: "absent", than: "any" };
  };
}

type Taking = Pick<Take, "answer" | "keys" | "of" | "waitMs"> & { readonly pick: Picked };

function take({ of, keys, pick, waitMs, answer }: Taking): Action {
  return {
    kind: "take",
    of,
    keys,
    count: pick.by === "rank" ? pick.last + 1 : Number.POSITIVE_INFINITY,
    operation: (key) => ({ kind: "take", of, key, pick, shows: "all" }),
    answer,
    giveBack: backTo(of, pick),
    answerNone: noList,
    waitMs,
  };
}

function answerItem(key: ByteString, { items: [item] }: Elements, reply: Reply): void {
  reply.bulks([nameOf(key), item?.value ?? ""]);
}

function answerMember(key: ByteString, { items: [item] }: Elements, reply: Reply): void {
  reply.list(3);
  reply.bulk(nameOf(key));
  reply.bulk(item?.name ?? "");
  reply.double(item?.score ?? 0);
}

/** One element from the first key that has any. */
function waitForOne(of: CollectionKind, pick: Picked, answer: Take["answer"]) {
  return (words: readonly ByteString[]): Action => {
    const waitMs = waitOf(words.at(-1));
    if (typeof waitMs !== "number") return waitMs;
    return take({ of, keys: words.slice(0, -1), pick, waitMs, answer });
  };
}

interface Several {
  readonly of: CollectionKind;
  readonly pickAt: (word: ByteString | undefined) => ((count: number) => Picked) | undefined;
  readonly answer: Take["answer"];
}

const LISTS: Several = {
  of: "list",
  pickAt: (word) => {
    const end = endOf(word);
    return end && ((count) => outermost(end === "last", count));
  },
  answer: (key, taken, reply) => {
    reply.list(2);
    reply.bulk(nameOf(key));
    reply.bulks(presentIn(taken).map(({ value }) => value));
  },
};

const SORTED_SETS: Several = {
  of: "sorted-set",
  pickAt: (word) => {
    const name = word?.toUpperCase();
    if (name !== "MIN" && name !== "MAX") return undefined;
    return (count) => outermost(name === "MAX", count);
  },
  answer: (key, taken, reply) => {
    const present = presentIn(taken);
    reply.list(2);
    reply.bulk(nameOf(key));
    reply.list(present.length);
    for (const { name, score } of present) {
      reply.list(2);
      reply.bulk(name);
      reply.double(score);
    }
  },
};

/** Several elements: `numkeys key … END [COUNT count]`. */
function takeSeveral({ of, pickAt, answer }: Several, waitMs: number | undefined) {
  return ([amount, ...words]: readonly ByteString[]): Action => {
    const keyCount = safeInteger(amount);
    if (keyCount === undefined || keyCount < 1) {
      return fail("ERR numkeys should be greater than 0");
    }
    const keys = words.slice(0, keyCount);
    const pickOf = pickAt(words[keyCount]);
    if (pickOf === undefined) return SYNTAX_ERROR;
    const [option, count, ...more] = words.slice(keyCount + 1);
    if (option === undefined) return take({ of, keys, pick: pickOf(1), waitMs, answer });
    const isCounted = option.toUpperCase() === "COUNT" && count !== undefined;
    if (!isCounted || more.length > 0) return SYNTAX_ERROR;
    const most = placeIn(count);
    if (most === undefined || most < 1) return fail("ERR count should be greater than 0");
    return take({ of, keys, pick: pickOf(most), waitMs, answer });
  };
}

function waitForSeveral(several: Several) {
  return ([timeout, ...words]: readonly ByteString[]): Action => {
    const action = takeSeveral(several, undefined)(words);
    const waitMs = waitOf(timeout);
    if (action.kind !== "take") return action;
    return typeof waitMs === "number" ? { ...action, waitMs } : waitMs;
  };
}

interface Move {
  readonly key: ByteString;
  readonly to: ByteString;
  readonly from: End | undefined;
  readonly end: End | undefined;
}

function waitToMove({ key, to, from, end }: Move, timeout: ByteString | undefined): Action {
  if (from === undefined || end === undefined) return SYNTAX_ERROR;
  const waitMs = waitOf(timeout);
  if (typeof waitMs !== "number") return waitMs;
  return {
    kind: "take",
    of: "list",
    keys: [key],
    count: 1,
    operation: () => ({ kind: "move-item", key, from, to, end }),
    answer: (_key, { items: [item] }, reply) => reply.bulkOrNone(item?.value),
    answerNone: noList,
    answerNoneAtOnce: (reply) => reply.none(),
    waitMs,
  };
}

const waiting = { keys: [1, -2, 1], arity: -3, flags: ["write"] } as const;
const several = { keyCountAt: 1, arity: -4, flags: ["write", "movablekeys"] } as const;
const waitingSeveral = {
  keyCountAt: 2,
  arity: -5,
  flags: ["write", "movablekeys"],
} as const;

export const TAKING_COMMANDS: Commands = {
  lmpop: {
    ...several,
    group: "list",
    keys: [2, -1, 1],
    summary: "Removes items from the first list that has any, and returns them.",
    compile: takeSeveral(LISTS, undefined),
  },
  zmpop: {
    ...several,
    group: "sorted-set",
    keys: [2, -1, 1],
    summary: "Removes members from the first sorted set that has any, and returns them.",
    compile: takeSeveral(SORTED_SETS, undefined),
  },
  blpop: {
    ...waiting,
    group: "list",
    summary: "Removes the first item of a list, and waits for one if necessary.",
    compile: waitForOne("list", outermost(false, 1), answerItem),
  },
  brpop: {
    ...waiting,
    group: "list",
    summary: "Removes the last item of a list, and waits for one if necessary.",
    compile: waitForOne("list", outermost(true, 1), answerItem),
  },
  bzpopmin: {
    ...waiting,
    group: "sorted-set",
    summary: "Removes the member with the lowest score, and waits for one if necessary.",
    compile: waitForOne("sorted-set", outermost(false, 1), answerMember),
  },
  bzpopmax: {
    ...waiting,
    group: "sorted-set",
    summary: "Removes the member with the highest score, and waits for one if necessary.",
    compile: waitForOne("sorted-set", outermost(true, 1), answerMember),
  },
  blmpop: {
    ...waitingSeveral,
    group: "list",
    keys: [3, -1, 1],
    summary: "Does what LMPOP does, and waits for items if necessary.",
    compile: waitForSeveral(LISTS),
  },
  bzmpop: {
    ...waitingSeveral,
    group: "sorted-set",
    keys: [3, -1, 1],
    summary: "Does what ZMPOP does, and waits for members if necessary.",
    compile: waitForSeveral(SORTED_SETS),
  },
  blmove: {
    group: "list",
    keys: [1, 2, 1],
    createsAt: 2,
    arity: 6,
    flags: ["write", "denyoom"],
    summary: "Does what LMOVE does, and waits for an item if necessary.",
    compile: ([key = "", to = "", from, end, timeout]) =>
      waitToMove({ key, to, from: endOf(from), end: endOf(end) }, timeout),
  },
  brpoplpush: {
    group: "list",
    keys: [1, 2, 1],
    createsAt: 2,
    arity: 4,
    flags: ["write", "denyoom"],
    summary: "Does what RPOPLPUSH does, and waits for an item if necessary.",
    compile: ([key = "", to = "", timeout]) =>
      waitToMove({ key, to, from: "last", end: "first" }, timeout),
  },
};

/**
 * The commands that may join a run of pops (blocking/take-plan.ts). Their actions do not depend on
 * when they are compiled.
 */
export const TAKE_RUN_NAMES: ReadonlySet<string> = new Set([
  ...Object.keys(TAKING_COMMANDS),
  "lpush",
  "rpush",
  "lpushx",
  "rpushx",
  "zadd",
]);
