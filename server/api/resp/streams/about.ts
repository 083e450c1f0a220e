/** XINFO: what a stream, its groups and their consumers have. */

import {
  type ByteString,
  consumerIn,
  DELIVERY_BYTES,
  deliveryIn,
  groupIn,
  lagOf,
  type Operation,
  type ReadResult,
  rangeOf,
  type Steps,
  type StreamPart,
  streamStateAt,
} from "../../../kv/index.ts";
import {
  type Action,
  type Derivation,
  fail,
  NOT_AN_INTEGER,
  type ReadMore,
  unknownPart,
  wrongPart,
} from "../action.ts";
import type { Commands } from "../commands/command.ts";
import type { Element } from "../commands/elements.ts";
import type { Session } from "../connection/session.ts";
import { collect, type Rest } from "../execution/steps.ts";
import { shownName } from "../keys/key-limits.ts";
import { placeIn } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import { answerEntry, ENTRIES_MAX, errorOf } from "./entries.ts";
import { firstOf, itemsOf, ofAll, reads } from "./groups.ts";
import { bulkId, LAST_ID, ZERO_ID } from "./ids.ts";

const ENTRIES_PER_NODE = 100;
/** The number of entries that FULL shows without a COUNT. */
const FULL_COUNT = 10;
/** The time of a consumer that never got an entry. */
const NEVER = -1;

type Pair = readonly [name: string, answer: (reply: Reply) => Rest];

function* answerPairs(pairs: readonly Pair[], reply: Reply): Steps {
  reply.map(pairs.length);
  for (const [name, answer] of pairs) {
    reply.bulk(name);
    yield* answer(reply) ?? [];
  }
}

function count(name: string, value: number | undefined): Pair {
  return [name, (reply) => (value === undefined ? reply.none() : reply.integer(value))];
}

function id(name: string, value: ByteString): Pair {
  return [name, (reply) => bulkId(value, reply)];
}

function entry(name: string, value: Element | undefined): Pair {
  return [name, (reply) => (value === undefined ? reply.none() : answerEntry(value, reply))];
}

function list<Item>(
  name: string,
  items: readonly Item[],
  answer: (item: Item, reply: Reply) => Rest,
): Pair {
  return [name, (reply) => answerAll(items, answer, reply)];
}

function* answerAll<Item>(
  items: readonly Item[],
  answer: (item: Item, reply: Reply) => Rest,
  reply: Reply,
): Steps {
  reply.list(items.length);
  for (const item of items) {
    yield* answer(item, reply) ?? [];
    yield 0;
  }
}

const NO_SUCH_KEY = { "no-such-key": errorOf("ERR no such key") };

function endOf(key: ByteString, reverse: boolean) {
  const pick = { by: "rank", first: 0, last: 0, reverse } as const;
  return { kind: "elements", of: "stream", key, pick, shows: "all" } as const;
}

/** The first fields of both forms of XINFO STREAM. */
function summaryOf(stream: Stream): readonly Pair[] {
  const nodes = Math.ceil(stream.length / ENTRIES_PER_NODE);
  return [
    count("length", stream.length),
    count("radix-tree-keys", nodes),
    count("radix-tree-nodes", nodes + 1),
    id("last-generated-id", stream.last),
    id("max-deleted-entry-id", stream.deleted),
    count("entries-added", stream.added),
    id("recorded-first-entry-id", stream.first),
  ];
}

function stateOf(key: ByteString): Operation<ByteString> {
  return reads(key, { part: "state" });
}

type Stream = NonNullable<ReturnType<typeof streamIn>>;

/** `oldest` has the first entries. Undefined if there is no such key. */
function streamIn(state: ReadResult | undefined, oldest: ReadResult | undefined) {
  const item = firstOf(state);
  if (item === undefined || state?.kind !== "elements") return undefined;
  const first = firstOf(oldest)?.name ?? ZERO_ID;
  return { ...streamStateAt(rangeOf(item.value).bytes, 0), length: state.length, first };
}

function aboutStream(
  key: ByteString,
  words: readonly ByteString[],
  what: ByteString,
  session: Session,
): Action {
  const [full, option, amount = String(FULL_COUNT), ...more] = words.map((word) =>
    word.toUpperCase(),
  );
  if (full === undefined) return aboutEnds(key);
  const isCounted = option === "COUNT" && words.length === 3;
  if (full !== "FULL" || more.length > 0 || (option !== undefined && !isCounted)) {
    return wrongPart("XINFO", what);
  }
  const limit = placeIn(amount);
  if (limit === undefined) return NOT_AN_INTEGER;
  return aboutAll(
    key,
    limit < 0 ? FULL_COUNT : Math.min(limit || ENTRIES_MAX, ENTRIES_MAX),
    session,
  );
}

/** `limit` applies to the entries, and to each list of pending ones. */
function aboutAll(key: ByteString, limit: number, { node }: Session): Action {
  return {
    kind: "derived",
    needs: [],
    reads: [stateOf(key)],
    then: ([state], _revision, read) => describingAll(key, limit, node, state, read),
  };
}

function* describingAll(
  key: ByteString,
  limit: number,
  node: Session["node"],
  state: ReadResult | undefined,
  read: ReadMore,
): Steps<Derivation> {
  const oldest = endOf(key, false);
  if (firstOf(state) === undefined) return NO_SUCH_KEY["no-such-key"];
  const entries = yield* read({ ...oldest, pick: { ...oldest.pick, last: limit - 1 } });
  const stream = streamIn(state, entries);
  if (stream === undefined) return NO_SUCH_KEY["no-such-key"];
  const parts: Whole["parts"] = (part) => partOf(key, part, read);
  const offsetMs = node.clockOffset.between(node.clocks);
  const isLegacy = node.hasLegacyXinfo();
  const groups: (readonly Pair[])[] = [];
  for (const group of yield* parts({ part: "groups" })) {
    groups.push(yield* wholeGroup(group, { stream, parts, limit, offsetMs, isLegacy }));
  }
  const first = yield* collect(itemsOf(entries));
  const pairs: readonly Pair[] = [
    ...summaryOf(stream),
    list("entries", first, answerEntry),
    list("groups", groups, answerPairs),
  ];
  return (reply) => answerPairs(pairs, reply);
}

function* partOf(
  key: ByteString,
  part: StreamPart<ByteString>,
  read: ReadMore,
): Steps<readonly Element[]> {
  return yield* collect(itemsOf(yield* read(reads(key, part))));
}

interface Whole {
  readonly stream: Stream;
  readonly parts: (part: StreamPart<ByteString>) => Steps<readonly Element[]>;
  readonly limit: number;
  /** From cluster time to the wall clock. */
  readonly offsetMs: number;
  readonly isLegacy: boolean;
}

function* wholeGroup({ name, value }: Element, whole: Whole): Steps<readonly Pair[]> {
  const { stream, parts, offsetMs, isLegacy } = whole;

  const consumers: (readonly Pair[])[] = [];
  for (const one of yield* parts({ part: "consumers", group: name })) {
    const consumer = consumerIn(rangeOf(one.value));
    const activeMs = consumer.active === undefined ? NEVER : consumer.active + offsetMs;
    consumers.push([
      ["name", (to) => to.bulk(one.name)],
      count("seen-time", consumer.seen + offsetMs),
      count("pel-count", consumer.pending),
      yield* pendingOf(name, one.name, whole),
      // Redis has this field in the middle, where it would move fields that programs read by place.
      ...(isLegacy ? [] : [count("active-time", activeMs)]),
    ]);
  }
  const group = groupIn(rangeOf(value));
  return [
    ["name", (to) => to.bulk(name)],
    id("last-delivered-id", group.last),
    count("entries-read", group.read),
    count("lag", lagOf(stream, group)),
    count("pel-count", group.pending),
    yield* pendingOf(name, undefined, whole),
    list("consumers", consumers, answerPairs),
  ];
}

function* pendingOf(
  name: ByteString,
  consumer: ByteString | undefined,
  { parts, limit, offsetMs }: Whole,
): Steps<Pair> {
  const all = { first: ZERO_ID, last: LAST_ID, reverse: false, until: Number.MAX_SAFE_INTEGER };
  return list(
    "pending",
    yield* parts({ part: "pending", group: name, consumer, limit, ...all }),
    (one, reply) => {
      const delivery = deliveryIn(rangeOf(one.value));
      reply.list(consumer === undefined ? 4 : 3);
      bulkId(one.name, reply);
      if (consumer === undefined) reply.bulk(one.value.slice(DELIVERY_BYTES));
      reply.integer(delivery.time + offsetMs);
      reply.integer(delivery.count);
    },
  );
}

function aboutEnds(key: ByteString): Action {
  return {
    kind: "ask",
    operations: [stateOf(key), endOf(key, false), endOf(key, true)],
    answer: ofAll(([found, first, last], reply) => {
      const stream = streamIn(found, first);
      if (stream === undefined) return reply.error("ERR no such key");
      const pairs = [
        ...summaryOf(stream),
        count("groups", stream.groups),
        entry("first-entry", firstOf(first)),
        entry("last-entry", firstOf(last)),
      ];
      return answerPairs(pairs, reply);
    }),
  };
}

function aboutGroups(key: ByteString): Action {
  return {
    kind: "ask",
    operations: [reads(key, { part: "groups" }), stateOf(key), endOf(key, false)],
    refusals: NO_SUCH_KEY,
    answer: ofAll(answerGroups),
  };
}

function* answerGroups([groups, found, oldest]: readonly ReadResult[], reply: Reply): Steps {
  const stream = streamIn(found, oldest);
  if (stream === undefined) return;
  const items = yield* collect(itemsOf(groups));
  reply.list(items.length);
  for (const { name, value } of items) {
    const group = groupIn(rangeOf(value));
    const pairs: readonly Pair[] = [
      ["name", (to) => to.bulk(name)],
      count("consumers", group.consumers),
      count("pending", group.pending),
      id("last-delivered-id", group.last),
      count("entries-read", group.read),
      count("lag", lagOf(stream, group)),
    ];
    yield* answerPairs(pairs, reply);
    yield 0;
  }
}

function aboutConsumers(key: ByteString, group: ByteString, { node }: Session): Action {
  const error = `NOGROUP No such consumer group '${group}' for key name '${shownName(key)}'`;
  return {
    kind: "ask",
    operations: [{ kind: "read-stream", key, part: { part: "consumers", group } }],
    refusals: { ...NO_SUCH_KEY, "no-such-group": errorOf(error) },
    answer: ofAll(([found], reply) => answerConsumers(found, node, reply)),
  };
}

function* answerConsumers(
  found: ReadResult | undefined,
  node: Session["node"],
  reply: Reply,
): Steps {
  const items = yield* collect(itemsOf(found));
  const isLegacy = node.hasLegacyXinfo();
  const { clusterTime } = node.clocks;
  const since = (time: number): number => Math.max(0, clusterTime - time);
  reply.list(items.length);
  for (const { name, value } of items) {
    const { pending, seen, active } = consumerIn(rangeOf(value));
    const pairs: readonly Pair[] = [
      ["name", (to) => to.bulk(name)],
      count("pending", pending),
      count("idle", since(seen)),
      ...(isLegacy ? [] : [count("inactive", active === undefined ? NEVER : since(active))]),
    ];
    yield* answerPairs(pairs, reply);
    yield 0;
  }
}

function about([what = "", key = "", ...words]: readonly ByteString[], session: Session): Action {
  const name = what.toUpperCase();
  const [group] = words;
  if (name === "STREAM") return aboutStream(key, words, what, session);
  if (name === "GROUPS" && words.length === 0) return aboutGroups(key);
  if (name === "CONSUMERS" && group !== undefined && words.length === 1) {
    return aboutConsumers(key, group, session);
  }
  if (name !== "GROUPS" && name !== "CONSUMERS") return unknownPart("XINFO", what);
  return fail(`ERR wrong number of arguments for 'xinfo|${name.toLowerCase()}' command`);
}

export const ABOUT_COMMANDS: Commands = {
  xinfo: {
    group: "stream",
    keys: [2, 2, 1],
    arity: -3,
    flags: ["readonly"],
    summary: "Describes a stream, its groups or the consumers of a group.",
    compile: about,
  },
};
