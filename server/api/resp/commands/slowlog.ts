/** SLOWLOG: the slow requests of this node, of all protocols, with keys in place of arguments. */
import type { ByteString } from "../../../kv/index.ts";
import { bytesOf } from "../../../kv/utf8.ts";
import { type Action, fail, now, unknownPart } from "../action.ts";
import type { Session } from "../connection/session.ts";
import { safeInteger } from "../wire/numbers.ts";
import type { Commands } from "./command.ts";

const BAD_COUNT = fail("ERR count should be greater than or equal to -1");

function slowlog([what = "", ...rest]: readonly ByteString[], { node }: Session): Action {
  const name = what.toLowerCase();
  const { activity } = node;
  if (!["get", "len", "reset"].includes(name)) return unknownPart("SLOWLOG", what);
  if (rest.length > (name === "get" ? 1 : 0)) {
    return fail(`ERR wrong number of arguments for 'slowlog|${name}' command`);
  }
  if (name === "len") return now((reply) => reply.integer(activity?.slow.length ?? 0));
  if (name === "reset") {
    return now((reply) => {
      activity?.forgetSlow();
      reply.ok();
    });
  }
  const count = safeInteger(rest[0] ?? "10");
  if (count === undefined || count < -1) return BAD_COUNT;
  return now((reply) => {
    const entries = activity?.slow.slice(0, count === -1 ? undefined : count) ?? [];
    reply.list(entries.length);
    for (const entry of entries) {
      reply.list(6);
      reply.integer(entry.id);
      reply.integer(Math.floor(entry.time / 1_000));
      reply.integer(Math.round(entry.durationMs * 1_000));
      reply.bulks([entry.command, ...entry.keys.map(bytesOf)]);
      reply.bulk(entry.address);
      reply.bulk(entry.name);
    }
  });
}

export const SLOWLOG_COMMANDS: Commands = {
  slowlog: {
    group: "server",
    keys: [0, 0, 0],
    flags: ["noscript", "loading", "stale"],
    arity: -2,
    summary: "Returns the slow requests of this node.",
    compile: slowlog,
  },
};
