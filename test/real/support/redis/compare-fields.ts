/**
 * Compares the replies to commands for expiring fields with those of Redis 8, without any tolerance
 * for times. Redis gets a few commands between two calls of TIME. If those show different
 * milliseconds, its data is put back, and it gets the commands again. This store then runs them
 * with its clock at that millisecond.
 */

import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { SeededRandom } from "../../../../raft/index.ts";
import { encode, Talker } from "../../../../server/api/resp/testing/talker.ts";
import type { Difference } from "./compare.ts";
import { Drawing, type Words } from "./random-commands.ts";
import {
  BRIEF_MS_MAX,
  drawFieldCommand,
  FIELD_DATABASES,
  type FieldDrawing,
  LONG_NAMES,
  NAMES,
} from "./random-fields.ts";
import type { RedisServer } from "./redis-server.ts";
import { firstReply, type Parsed } from "./reply.ts";

const KEYS = ["a", "b", "c"];
const TRIES_MAX = 1_000;
/** The data is also compared whenever something was meant to expire. */
const ROUNDS_PER_CHECK = 10;
/** Copies the databases in use to the spare ones behind them, or back. */
const COPY_ALL = `for _, db in ipairs({${FIELD_DATABASES.join()}}) do
  redis.call('select', db + ARGV[2]) redis.call('del', unpack(KEYS)) redis.call('select', db + ARGV[1])
  for _, key in ipairs(KEYS) do redis.call('copy', key, key, 'db', db + ARGV[2]) end
end`;
const SAVE = ["EVAL", COPY_ALL, String(KEYS.length), ...KEYS, "0", "8"];
const PUT_BACK = ["EVAL", COPY_ALL, String(KEYS.length), ...KEYS, "8", "0"];

/** A command that is sent, and those whose replies its own reply lists, if it has a list. */
interface Sent {
  readonly words: Words;
  readonly inner?: readonly Sent[];
}

export interface FieldsCompared {
  /** The first one, since the data may differ from then on. */
  readonly difference?: Difference & { readonly round: readonly Words[] };
  /** How many fields Redis has removed because their time had come. */
  readonly expired: number;
}

/** Sends at least `count` random commands: alone, in pipelines, in transactions and in scripts. */
export async function compareFields(
  redis: RedisServer,
  seed: number,
  count: number,
): Promise<FieldsCompared> {
  const random = new SeededRandom(seed);
  const draw = new Drawing(random, 0, KEYS);
  const names = seed % 4 === 3 ? LONG_NAMES : NAMES;
  const hello = ["HELLO", draw.one(["2", "3"])];
  const talker = new Talker();
  await redis.askAll([["RESET"], ["FLUSHALL"], hello]);
  await talker.command(...hello);
  let expired = 0;
  for (let left = count, rounds = 1; left > 0; rounds += 1) {
    const drawing = { draw, names, nowMs: Date.now(), isBrief: random.below(8) === 0 };
    const size = drawing.isBrief ? 8 : draw.one([1, 2, 4, 8]);
    left -= size;
    const sent = drawRound(drawing, size);
    const round = sent.map(({ words }) => words);
    const { replies, timeMs } = await inOneMillisecond(redis, round);
    let difference = firstDifference(sent, replies, await answersAt(timeMs, talker, round));
    if (difference === undefined && (drawing.isBrief || rounds % ROUNDS_PER_CHECK === 0)) {
      const before = await expiredIn(redis);
      while (drawing.isBrief && Date.now() <= timeMs + BRIEF_MS_MAX + 1) await setTimeout(1);
      difference = await differenceInData(redis, talker, names);
      expired += (await expiredIn(redis)) - before;
    }
    if (difference !== undefined) return { difference: { ...difference, round }, expired };
  }
  return { expired };
}

/** A round leaves nothing behind in the connection, so Redis can get it again. */
function drawRound(drawing: FieldDrawing, size: number): readonly Sent[] {
  const { draw } = drawing;
  const commands = Array.from({ length: size }, () => ({ words: drawFieldCommand(drawing) }));
  const select = { words: ["SELECT", draw.one(["0", ...FIELD_DATABASES])] };
  const way = draw.one(["plain", "plain", "script", "transaction", "watching"] as const);
  if (way === "plain") return [select, ...commands];
  if (way === "script") return [select, inScript(draw, commands)];
  const before = way === "watching" ? watching(draw.key, commands.splice(0, 1)) : [];
  const inner = draw.one([commands, commands, [inScript(draw, commands)]]);
  return [select, ...before, { words: ["MULTI"] }, ...inner, { words: ["EXEC"], inner }];
}

/**
 * WATCH does not notice a key that one command creates and removes, as HSETEX does with a time in
 * the past (docs/redis.md). So the key is created beforehand for that command.
 */
function watching(key: string, commands: readonly Sent[]): readonly Sent[] {
  const mayCreate = commands.some(({ words }) => words[0] === "HSETEX" && words[1] === key);
  const creation = mayCreate ? [{ words: ["HSETNX", key, "f", "0"] }] : [];
  return [...creation, { words: ["WATCH", key] }, ...commands];
}

function inScript(draw: Drawing, inner: readonly Sent[]): Sent {
  const script = `redis.setresp(${draw.one([2, 3])}) local replies, at = {}, 1
while ARGV[at] do
  local last = at + ARGV[at]
  replies[#replies + 1] = redis.${draw.one(["call", "pcall", "pcall"])}(unpack(ARGV, at + 1, last)) or false
  at = last + 1
end
return replies`;
  const counted = inner.flatMap(({ words }) => [String(words.length), ...words]);
  return { words: ["EVAL", script, "0", ...counted], inner };
}

async function inOneMillisecond(
  redis: RedisServer,
  round: readonly Words[],
): Promise<{ readonly replies: readonly Parsed[]; readonly timeMs: number }> {
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const all = [tries === 0 ? SAVE : PUT_BACK, ["TIME"], ...round, ["TIME"]];
    const [copied, first = "", ...replies] = await redis.askAll(all);
    assert.doesNotMatch(String(copied), /^-/u);
    const timeMs = millisecondsOf(first);
    if (timeMs === millisecondsOf(replies.pop() ?? "")) return { replies, timeMs };
  }
  throw new Error(`Redis never ran these in one millisecond: ${JSON.stringify(round)}`);
}

function millisecondsOf([, seconds = "", micros = ""]: Parsed): number {
  return 1_000 * Number(seconds.slice(1)) + Math.floor(Number(micros.slice(1)) / 1_000);
}

async function answersAt(
  timeMs: number,
  talker: Talker,
  round: readonly Words[],
): Promise<readonly Parsed[]> {
  const { clocks, reader } = talker.gateway;
  // The two clocks stay far apart, as in a real cluster.
  const clusterTime = clocks.clusterTime + timeMs - clocks.wallTimeMs;
  Object.assign(clocks, { clusterTime, wallTimeMs: timeMs });
  // A leader adds an entry when something is due.
  const isDue = (reader.withCollections.expiring.next ?? Infinity) <= clusterTime;
  if (isDue) await talker.command("DEL", "nothing");
  talker.sent = "";
  const text = await talker.say(round.map(encode).join(""));
  const replies: Parsed[] = [];
  for (let next = firstReply(text); next !== undefined; next = firstReply(text, next.end)) {
    replies.push(next.reply);
  }
  return replies;
}

async function differenceInData(
  redis: RedisServer,
  talker: Talker,
  names: Words,
): Promise<Difference | undefined> {
  // Redis counts an expired field until a command such as HMGET names it.
  const readsOf = (key: string): readonly Words[] => [
    ["HMGET", key, ...names],
    ["HPEXPIRETIME", key, "FIELDS", String(names.length), ...names],
    ["HLEN", key],
    ["TYPE", key],
    ["PEXPIRETIME", key],
  ];
  const reads = FIELD_DATABASES.flatMap((one) => [["SELECT", one], ...KEYS.flatMap(readsOf)]);
  const [time = "", ...theirs] = await redis.askAll([["TIME"], ...reads]);
  const ours = await answersAt(millisecondsOf(time), talker, reads);
  const sent = reads.map((words) => ({ words }));
  return firstDifference(sent, theirs, ours);
}

async function expiredIn(redis: RedisServer): Promise<number> {
  return Number(/expired_subkeys:(\d+)/u.exec(String(await redis.ask(["INFO", "stats"])))?.[1]);
}

function firstDifference(
  sent: readonly Sent[],
  theirs: readonly Parsed[],
  ours: readonly Parsed[],
): Difference | undefined {
  return sent
    .map((one, at) => ({
      words: one.words,
      redis: inOrder(one, theirs[at] ?? "no reply"),
      ours: inOrder(one, ours[at] ?? "no reply"),
    }))
    .find((both) => !isDeepStrictEqual(both.redis, both.ours));
}

/** Sorts the fields of a reply, whose order is not fixed. Each value stays with its name. */
function inOrder({ words, inner }: Sent, reply: Parsed): Parsed {
  if (typeof reply === "string") return reply;
  if (inner !== undefined) {
    return reply.map((each, at) => inOrder(inner[at - 1] ?? { words: [] }, each));
  }
  const [command = ""] = words;
  if (command === "HGETALL") return sorted(reply, 2);
  if (["HKEYS", "HVALS", "HRANDFIELD"].includes(command)) return sorted(reply, 1);
  if (command !== "HSCAN") return reply;
  const isBare = words.some((word, at) => /^novalues$/iu.test(word) && words[at - 1] !== "MATCH");
  return reply.map((each) => (typeof each === "string" ? each : sorted(each, isBare ? 1 : 2)));
}

function sorted([mark = "", ...items]: readonly Parsed[], width: 1 | 2): Parsed {
  const groups = items.flatMap((_, at) => (at % width === 0 ? [items.slice(at, at + width)] : []));
  return [mark, ...groups.sort((one, other) => (String(one) < String(other) ? -1 : 1))];
}
