/** XINFO: what a stream, its groups and their consumers have. */
import {
  type ByteString,
  consumerIn,
  groupIn,
  lagOf,
  rangeOf,
  streamStateAt,
} from "../../../kv/index.ts";
import { type Action, fail, unknownPart, wrongPart } from "../action.ts";
import type { Commands } from "../commands/command.ts";
import type { Element } from "../commands/elements.ts";
import type { Reply } from "../reply.ts";
import type { Session } from "../session.ts";
import { answerEntry, errorOf } from "./entries.ts";
import { itemsOf, ofAll } from "./groups.ts";
import { bulkId, ZERO_ID } from "./ids.ts";

const ENTRIES_PER_NODE = 100;

type Pair = readonly [name: string, answer: (reply: Reply) => void];

function answerPairs(pairs: readonly Pair[], reply: Reply): void {
  reply.map(pairs.length);
  for (const [name, answer] of pairs) {
    reply.bulk(name);
    answer(reply);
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

const NO_SUCH_KEY = { "no-such-key": errorOf("ERR no such key") };

function endOf(key: ByteString, reverse: boolean) {
  const pick = { by: "rank", first: 0, last: 0, reverse } as const;
  return { kind: "elements", of: "stream", key, pick, shows: "all" } as const;
}

function aboutStream(key: ByteString): Action {
  return {
    kind: "ask",
    operations: [
      { kind: "read-stream", key, part: { part: "state" } },
      endOf(key, false),
      endOf(key, true),
    ],
    answer: ofAll(([found, first, last], reply) => {
      const [item] = itemsOf(found);
      if (item === undefined || found?.kind !== "elements") {
        reply.error("ERR no such key");
        return;
      }
      const state = streamStateAt(rangeOf(item.value).bytes, 0);
      const [oldest] = itemsOf(first);
      const nodes = Math.ceil(found.length / ENTRIES_PER_NODE);
      const pairs = [
        count("length", found.length),
        count("radix-tree-keys", nodes),
        count("radix-tree-nodes", nodes + 1),
        id("last-generated-id", state.last),
        id("max-deleted-entry-id", state.deleted),
        count("entries-added", state.added),
        id("recorded-first-entry-id", oldest?.name ?? ZERO_ID),
        count("groups", state.groups),
        entry("first-entry", oldest),
        entry("last-entry", itemsOf(last)[0]),
      ];
      answerPairs(pairs, reply);
    }),
  };
}

function aboutGroups(key: ByteString): Action {
  return {
    kind: "ask",
    operations: [
      { kind: "read-stream", key, part: { part: "groups" } },
      { kind: "read-stream", key, part: { part: "state" } },
      endOf(key, false),
    ],
    refusals: NO_SUCH_KEY,
    answer: ofAll(([groups, found, oldest], reply) => {
      const [item] = itemsOf(found);
      if (item === undefined || found?.kind !== "elements") return;
      const state = streamStateAt(rangeOf(item.value).bytes, 0);
      const first = itemsOf(oldest)[0]?.name ?? ZERO_ID;
      const stream = { ...state, length: found.length, first };
      const items = itemsOf(groups);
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
        answerPairs(pairs, reply);
      }
    }),
  };
}

function aboutConsumers(key: ByteString, group: ByteString, { node }: Session): Action {
  const error = `NOGROUP No such consumer group '${group}' for key name '${key}'`;
  return {
    kind: "ask",
    operations: [{ kind: "read-stream", key, part: { part: "consumers", group } }],
    refusals: { ...NO_SUCH_KEY, "no-such-group": errorOf(error) },
    answer: ofAll(([found], reply) => {
      const items = itemsOf(found);
      reply.list(items.length);
      for (const { name, value } of items) {
        const { pending, seen } = consumerIn(rangeOf(value));
        const pairs: readonly Pair[] = [
          ["name", (to) => to.bulk(name)],
          count("pending", pending),
          count("idle", Math.max(0, node.clocks.clusterTime - seen)),
        ];
        answerPairs(pairs, reply);
      }
    }),
  };
}

function about([what = "", key = "", ...words]: readonly ByteString[], session: Session): Action {
  const name = what.toUpperCase();
  const [group] = words;
  if (name === "STREAM") return words.length === 0 ? aboutStream(key) : wrongPart("XINFO", what);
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
