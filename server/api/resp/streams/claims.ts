/** XCLAIM and XAUTOCLAIM: a consumer takes over the entries of others that have gone. */
import { type ByteString, CURSOR, GONE } from "../../../kv/index.ts";
import { type Action, fail, SYNTAX_ERROR } from "../action.ts";
import type { Commands } from "../commands/command.ts";
import { type Element, presentIn } from "../commands/elements.ts";
import type { Session } from "../connection/session.ts";
import { safeInteger } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import { answerEntries, changeStream } from "./entries.ts";
import { neitherOf } from "./groups.ts";
import { bulkId, INVALID_ID, idFrom, idRangeFrom } from "./ids.ts";

interface Options {
  idleMs: number;
  deliveries: number | undefined;
  isForced: boolean;
  onlyIds: boolean;
  last: ByteString | undefined;
}

function idleFrom(word: ByteString | undefined, command: string): number | Action {
  const ms = safeInteger(word);
  return ms === undefined
    ? fail(`ERR Invalid min-idle-time argument for ${command}`)
    : Math.max(0, ms);
}

function answerClaimed(entries: readonly Element[], onlyIds: boolean, reply: Reply): void {
  if (onlyIds) {
    reply.list(entries.length);
    for (const { name } of entries) bulkId(name, reply);
  } else answerEntries({ items: entries }, reply);
}

function claim(words: readonly ByteString[], { node }: Session): Action {
  const [key = "", group = "", consumer = "", idle, ...rest] = words;
  const minIdleMs = idleFrom(idle, "XCLAIM");
  if (typeof minIdleMs !== "number") return minIdleMs;
  const ids: ByteString[] = [];
  for (const word of rest) {
    const id = idFrom(word);
    if (id === undefined) break;
    ids.push(id);
  }
  const options = optionsFrom(rest.slice(ids.length), node.clocks.wallTimeMs);
  if ("kind" in options) return options;
  const change = { does: "claim", group, consumer, minIdleMs, ids, ...options } as const;
  return changeStream(
    key,
    change,
    (claimed, reply) => answerClaimed(presentIn(claimed), options.onlyIds, reply),
    neitherOf(key, group),
  );
}

function optionsFrom(words: readonly ByteString[], wallTimeMs: number): Options | Action {
  const options: Options = {
    idleMs: 0,
    deliveries: undefined,
    isForced: false,
    onlyIds: false,
    last: undefined,
  };
  for (let at = 0; at < words.length; at += 1) {
    const name = words[at]?.toUpperCase();
    const value = words[at + 1];
    if (name === "FORCE") options.isForced = true;
    else if (name === "JUSTID") options.onlyIds = true;
    else if (value === undefined) return unknownOption(words[at] ?? "");
    else if (name === "LASTID") {
      options.last = idFrom(value);
      if (options.last === undefined) return INVALID_ID;
      at += 1;
    } else if (name === "IDLE" || name === "TIME" || name === "RETRYCOUNT") {
      const number = safeInteger(value);
      if (number === undefined) return fail(`ERR Invalid ${name} option argument for XCLAIM`);
      if (name === "RETRYCOUNT") options.deliveries = number < 0 ? undefined : number;
      else options.idleMs = idleFor(name === "IDLE" ? number : wallTimeMs - number);
      at += 1;
    } else return unknownOption(words[at] ?? "");
  }
  return options;
}

/** Clamps the idle time to a safe integer, since the log holds no larger one. */
function idleFor(ms: number): number {
  return Math.min(Math.max(0, ms), Number.MAX_SAFE_INTEGER);
}

function unknownOption(word: ByteString): Action {
  return fail(`ERR Unrecognized XCLAIM option '${word}'`);
}

const COUNT_MAX = 0xffff_ffff;

function claimIdle(words: readonly ByteString[]): Action {
  const [key = "", group = "", consumer = "", idle, start = "", ...rest] = words;
  const minIdleMs = idleFrom(idle, "XAUTOCLAIM");
  if (typeof minIdleMs !== "number") return minIdleMs;
  const ids = idRangeFrom(start, "+");
  if (!("first" in ids)) return ids;
  let limit = 100;
  let onlyIds = false;
  for (let at = 0; at < rest.length; at += 1) {
    const name = rest[at]?.toUpperCase();
    if (name === "COUNT" && at + 1 < rest.length) {
      const count = safeInteger(rest[at + 1]);
      if (count === undefined || count < 1) return fail("ERR COUNT must be > 0");
      limit = Math.min(count, COUNT_MAX);
      at += 1;
    } else if (name === "JUSTID") onlyIds = true;
    else return SYNTAX_ERROR;
  }
  const { first } = ids;
  const change = {
    does: "claim-idle",
    group,
    consumer,
    minIdleMs,
    onlyIds,
    first,
    limit,
  } as const;
  return changeStream(
    key,
    change,
    (done, reply) => {
      const items = presentIn(done);
      reply.list(3);
      for (const { name, score } of items) if (score === CURSOR) bulkId(name, reply);
      answerClaimed(
        items.filter(({ score }) => score === 0),
        onlyIds,
        reply,
      );
      answerClaimed(
        items.filter(({ score }) => score === GONE),
        true,
        reply,
      );
    },
    neitherOf(key, group),
  );
}

const claiming = { group: "stream", keys: [1, 1, 1], arity: -6, flags: ["write", "fast"] } as const;

export const CLAIM_COMMANDS: Commands = {
  xclaim: {
    ...claiming,
    summary: "Gives entries that were delivered to another consumer to this one.",
    compile: claim,
  },
  xautoclaim: {
    ...claiming,
    summary: "Gives entries that nobody has finished for long to this consumer.",
    compile: claimIdle,
  },
};
