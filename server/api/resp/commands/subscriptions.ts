/** Channels: messages between clients, and keyspace events. Nothing of it is stored. */
import { LIMITS } from "../../../../clients/contract.ts";
import type { ByteString } from "../../../kv/index.ts";
import { type Action, fail, now, unknownPart } from "../action.ts";
import type { NameKind } from "../channels/names.ts";
import { mayHaveEvents } from "../channels/notifications.ts";
import type { PublishChannels } from "../channels/outbox.ts";
import { LONG_CHANNEL } from "../channels/subscriptions.ts";
import type { Session } from "../connection/session.ts";
import { allMatching, TOO_SLOW_PATTERN } from "../keys/glob.ts";
import type { Command, Commands } from "./command.ts";

const pubsub = { group: "pubsub", keys: [0, 0, 0], flags: ["loading", "stale"] } as const;

function subscribing(kind: NameKind, summary: string): Command {
  return {
    ...pubsub,
    flags: ["noscript", "loading", "stale"],
    arity: -2,
    summary,
    compile: (names, { subscriptions }) => subscriptions.subscribe(names, kind),
  };
}

function unsubscribing(kind: NameKind, summary: string): Command {
  return {
    ...pubsub,
    flags: ["noscript", "loading", "stale"],
    arity: -1,
    summary,
    compile: (names, { subscriptions }) => subscriptions.unsubscribe(names, kind),
  };
}

function publishing(to: "channel" | "shard", summary: string): Command {
  return {
    ...pubsub,
    arity: 3,
    summary,
    compile: ([channel = "", text = ""], { channels }) => {
      // A long channel name would be slow to compare with all patterns.
      if (channel.length > LIMITS.nameBytesMax) return LONG_CHANNEL;
      return mayHaveEvents(channel, to)
        ? fail("ERR only the store publishes keyspace events")
        : now((reply) => reply.integer(channels.publish(to, channel, text)));
    },
  };
}

function list(
  channels: PublishChannels,
  kind: NameKind,
  [pattern = "*"]: readonly ByteString[],
): Action {
  return now((reply) => {
    const found = allMatching(pattern, [...channels.all(kind).keys()], (name) => name);
    if (found === undefined) reply.error(TOO_SLOW_PATTERN);
    else reply.bulks(found);
  });
}

function count(channels: PublishChannels, kind: NameKind, names: readonly ByteString[]): Action {
  return now((reply) => {
    reply.list(2 * names.length);
    for (const name of names) {
      reply.bulk(name);
      reply.integer(channels.count(kind, name));
    }
  });
}

/** PUBSUB answers for all nodes together. */
function describe([what = "", ...rest]: readonly ByteString[], { channels }: Session): Action {
  const name = what.toUpperCase();
  if (name === "NUMSUB") return count(channels, "channel", rest);
  if (name === "SHARDNUMSUB") return count(channels, "shard", rest);
  if (name === "NUMPAT") {
    return rest.length === 0
      ? now((reply) => reply.integer(channels.all("pattern").size))
      : fail("ERR wrong number of arguments for 'pubsub|numpat' command");
  }
  if (name !== "CHANNELS" && name !== "SHARDCHANNELS") return unknownPart("PUBSUB", what);
  if (rest.length <= 1) return list(channels, name === "CHANNELS" ? "channel" : "shard", rest);
  const problem = "unknown subcommand or wrong number of arguments for";
  return fail(`ERR ${problem} '${what}'. Try PUBSUB HELP.`);
}

export const SUBSCRIPTION_COMMANDS: Commands = {
  subscribe: subscribing("channel", "Subscribes to channels."),
  psubscribe: subscribing("pattern", "Subscribes to all channels that match a pattern."),
  ssubscribe: subscribing("shard", "Subscribes to channels of SPUBLISH."),
  unsubscribe: unsubscribing("channel", "Ends subscriptions of SUBSCRIBE."),
  punsubscribe: unsubscribing("pattern", "Ends subscriptions of PSUBSCRIBE."),
  sunsubscribe: unsubscribing("shard", "Ends subscriptions of SSUBSCRIBE."),
  publish: publishing("channel", "Sends a message to all who subscribe to a channel."),
  spublish: publishing("shard", "Sends a message to all who use SSUBSCRIBE for a channel."),
  pubsub: {
    ...pubsub,
    arity: -2,
    summary: "Lists and counts the subscriptions at all nodes.",
    compile: describe,
  },
};
