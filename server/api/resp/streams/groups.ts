/** XGROUP, XACK and XPENDING. */

import {
  type ByteString,
  consumerIn,
  DELIVERY_BYTES,
  deliveryIn,
  groupIn,
  type Operation,
  type ReadResult,
  rangeOf,
  type Steps,
  type StreamPart,
} from "../../../kv/index.ts";
import {
  type Action,
  type Ask,
  fail,
  NOT_AN_INTEGER,
  SYNTAX_ERROR,
  TOO_MUCH_TO_READ,
  unknownPart,
  type Write,
  wrongPart,
} from "../action.ts";
import type { Commands } from "../commands/command.ts";
import { answerCount, type Element } from "../commands/elements.ts";
import type { Session } from "../connection/session.ts";
import { collect, eachOf, type Items } from "../execution/steps.ts";
import { shownName } from "../keys/key-limits.ts";
import { inParts } from "../parts/in-parts.ts";
import { safeInteger } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import { changeStream, ENTRIES_MAX, errorOf, idsFrom } from "./entries.ts";
import { bulkId, endFrom, INVALID_ID, idFrom, idRangeFrom, LAST_ID, ZERO_ID } from "./ids.ts";

type Refusals = NonNullable<Write["refusals"]>;

const NO_KEY =
  "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use " +
  "the MKSTREAM option to create an empty stream automatically.";

function refusalsOf(key: ByteString, group: ByteString): Refusals {
  return {
    "no-such-key": errorOf(NO_KEY),
    "no-such-group": errorOf(
      `NOGROUP No such consumer group '${group}' for key name '${shownName(key)}'`,
    ),
  };
}

/** For commands that have one error for a missing key and a missing group. */
export function neitherOf(key: ByteString, group: ByteString): Refusals {
  const error = errorOf(`NOGROUP No such key '${shownName(key)}' or consumer group '${group}'`);
  return { "no-such-key": error, "no-such-group": error };
}

// ---- XGROUP ------------------------------------------------------------------------------------

const COUNTS: Readonly<Record<string, readonly [least: number, most: number]>> = {
  CREATE: [3, 6],
  SETID: [3, 5],
  DESTROY: [2, 2],
  CREATECONSUMER: [3, 3],
  DELCONSUMER: [3, 3],
};

function group([what = "", ...words]: readonly ByteString[]): Action {
  const name = what.toUpperCase();
  const counts = COUNTS[name];
  if (counts === undefined) return unknownPart("XGROUP", what);
  const [least, most] = counts;
  if (words.length < least || words.length > most) {
    return fail(`ERR wrong number of arguments for 'xgroup|${name.toLowerCase()}' command`);
  }
  const [key = "", own = "", third = ""] = words;
  const refusals = refusalsOf(key, own);
  switch (name) {
    case "CREATE":
    case "SETID":
      return setGroup(name, words);
    case "DESTROY":
      return changeStream(key, { does: "delete-group", group: own }, answerCount, refusals);
    case "CREATECONSUMER": {
      const change = { does: "create-consumer", group: own, consumer: third } as const;
      return changeStream(key, change, answerCount, refusals);
    }
    default: {
      const change = { does: "delete-consumer", group: own, consumer: third } as const;
      return inParts(changeStream(key, change, answerCount, refusals));
    }
  }
}

function setGroup(name: "CREATE" | "SETID", words: readonly ByteString[]): Action {
  const [key = "", own = "", where, ...options] = words;
  let makesStream = false;
  let read: number | undefined;
  for (let at = 0; at < options.length; at += 1) {
    const option = options[at]?.toUpperCase();
    if (option === "MKSTREAM" && name === "CREATE") makesStream = true;
    else if (option === "ENTRIESREAD" && at + 1 < options.length) {
      const count = safeInteger(options[at + 1]);
      if (count === undefined) return NOT_AN_INTEGER;
      if (count < -1) return fail("ERR value for ENTRIESREAD must be positive or -1");
      read = count === -1 ? undefined : count;
      at += 1;
    } else return wrongPart("XGROUP", name);
  }
  const after = idFrom(where) ?? (name === "SETID" ? endFrom(where) : undefined);
  if (where !== "$" && after === undefined) return INVALID_ID;
  const place = { group: own, after, read };
  return changeStream(
    key,
    name === "SETID"
      ? { does: "set-group", ...place }
      : { does: "create-group", ...place, makesStream },
    ({ count }, reply) => {
      if (count > 0) reply.ok();
      else reply.error("BUSYGROUP Consumer Group name already exists");
    },
    refusalsOf(key, own),
  );
}

function acknowledge([key = "", own = "", ...words]: readonly ByteString[]): Action {
  const ids = idsFrom(words);
  if (ids === undefined) return INVALID_ID;
  return changeStream(key, { does: "acknowledge", group: own, ids }, answerCount);
}

// ---- XPENDING ----------------------------------------------------------------------------------

export function itemsOf(result: ReadResult | undefined): Items {
  return result?.kind === "elements" ? result : { items: [] };
}

export function firstOf(result: ReadResult | undefined): Element | undefined {
  return itemsOf(result).items[0];
}

/** A reply that would lack something is an error. */
export function ofAll(answer: Ask["answer"]): Ask["answer"] {
  return (results, reply) => {
    const isMore = results.some((result) => result.kind === "elements" && result.isMore);
    return isMore ? reply.error(TOO_MUCH_TO_READ) : answer(results, reply);
  };
}

export function reads(key: ByteString, part: StreamPart<ByteString>): Operation<ByteString> {
  return { kind: "read-stream", key, part };
}

function pending(words: readonly ByteString[], session: Session): Action {
  const [key = "", own = "", ...rest] = words;
  return rest.length === 0 ? summarize(key, own) : listPending(key, own, rest, session);
}

function summarize(key: ByteString, own: ByteString): Action {
  const all = {
    part: "pending",
    group: own,
    consumer: undefined,
    first: ZERO_ID,
    last: LAST_ID,
    limit: 1,
    until: Number.MAX_SAFE_INTEGER,
  } as const;
  return {
    kind: "ask",
    operations: [
      reads(key, { part: "group", group: own }),
      reads(key, { ...all, reverse: false }),
      reads(key, { ...all, reverse: true }),
      reads(key, { part: "consumers", group: own }),
    ],
    refusals: neitherOf(key, own),
    answer: ofAll(answerSummary),
  };
}

function* answerSummary(
  [found, first, last, consumers]: readonly ReadResult[],
  reply: Reply,
): Steps {
  const state = firstOf(found);
  const count = state === undefined ? 0 : groupIn(rangeOf(state.value)).pending;
  reply.list(4);
  reply.integer(count);
  for (const end of [firstOf(first), firstOf(last)]) {
    if (end === undefined) reply.none();
    else bulkId(end.name, reply);
  }
  if (count === 0) reply.noList();
  else answerOwners(yield* collect(itemsOf(consumers)), reply);
}

function answerOwners(consumers: readonly Element[], reply: Reply): void {
  const owners = consumers
    .map(({ name, value }) => ({ name, count: consumerIn(rangeOf(value)).pending }))
    .filter(({ count }) => count > 0);
  reply.list(owners.length);
  for (const { name, count } of owners) reply.bulks([name, String(count)]);
}

function listPending(
  key: ByteString,
  own: ByteString,
  words: readonly ByteString[],
  { node }: Session,
): Action {
  const isIdle = words[0]?.toUpperCase() === "IDLE";
  const minIdleMs = isIdle ? safeInteger(words[1]) : 0;
  if (minIdleMs === undefined) return NOT_AN_INTEGER;
  const [start, end, amount, consumer, ...more] = isIdle ? words.slice(2) : words;
  if (start === undefined || end === undefined || amount === undefined || more.length > 0) {
    return SYNTAX_ERROR;
  }
  const count = safeInteger(amount);
  if (count === undefined) return NOT_AN_INTEGER;
  const ids = idRangeFrom(start, end);
  if (!("first" in ids)) return ids;
  const { clusterTime } = node.clocks;
  const until = minIdleMs > 0 ? Math.max(0, clusterTime - minIdleMs) : Number.MAX_SAFE_INTEGER;
  const limit = Math.max(0, Math.min(count, ENTRIES_MAX));
  const part = {
    part: "pending",
    group: own,
    consumer,
    ...ids,
    reverse: false,
    limit,
    until,
  } as const;
  return {
    kind: "ask",
    operations: [reads(key, part)],
    refusals: neitherOf(key, own),
    answer: ofAll(([found], reply) => answerPending(found, node, reply)),
  };
}

function* answerPending(found: ReadResult | undefined, node: Session["node"], reply: Reply): Steps {
  // How many have been idle for so long is only known at the end.
  const entries = yield* collect(itemsOf(found));
  const answeredAt = node.clocks.clusterTime;
  reply.list(entries.length);
  yield* eachOf(entries, ({ name, value }) => {
    const delivery = deliveryIn(rangeOf(value));
    reply.list(4);
    bulkId(name, reply);
    reply.bulk(value.slice(DELIVERY_BYTES));
    reply.integer(Math.max(0, answeredAt - delivery.time));
    reply.integer(delivery.count);
    return value.length;
  });
}

export const GROUP_COMMANDS: Commands = {
  xgroup: {
    group: "stream",
    keys: [2, 2, 1],
    arity: -3,
    flags: ["write", "denyoom"],
    summary: "Manages the consumer groups of a stream.",
    compile: group,
  },
  xack: {
    group: "stream",
    keys: [1, 1, 1],
    arity: -4,
    flags: ["write", "fast"],
    summary: "Acknowledges entries that a consumer has finished.",
    compile: acknowledge,
  },
  xpending: {
    group: "stream",
    keys: [1, 1, 1],
    arity: -3,
    flags: ["readonly"],
    summary: "Returns the entries that consumers have not acknowledged.",
    compile: pending,
  },
};
