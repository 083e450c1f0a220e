/**
 * Sends the same commands to a redis-server and to a connection of this store, one after another.
 * The answers must be equal, including the text of errors.
 */

import { isDeepStrictEqual } from "node:util";
import { SeededRandom } from "../../../../raft/index.ts";
import { encode, Talker } from "../../../../server/api/resp/testing/talker.ts";
import { COLLECTION_DRAWS } from "./random-collections.ts";
import { Drawing, drawCommand, type Family, KEYS, LONG_KEYS } from "./random-commands.ts";
import { DERIVED } from "./random-derived.ts";
import { drawScript } from "./random-scripts.ts";
import type { RedisServer } from "./redis-server.ts";
import { firstReply, type Parsed } from "./reply.ts";

type Words = readonly string[];

/** These commands are not atomic here, so transactions refuse them (docs/redis.md). */
const NOT_IN_MULTI = new Set(["KEYS", "LCS", "DBSIZE", "SCAN", "FLUSHALL", "FLUSHDB"]);
/** The answers for a missing key, regardless of the other arguments (docs/redis.md). */
const NOTHING_THERE: ReadonlyMap<string, readonly string[]> = new Map([
  ["BITCOUNT", [":0"]],
  ["BITPOS", [":0", ":-1"]],
  ["GETEX", ["$-1", "_"]],
]);
/** Times and positions cannot be compared inside of scripts. */
const NOT_IN_SCRIPTS = new Set([
  ...NOTHING_THERE.keys(),
  "TTL",
  "PTTL",
  "EXPIRETIME",
  "PEXPIRETIME",
  "KEYS",
  "SCAN",
  "DBSIZE",
]);
/**
 * Redis refuses the first in scripts (docs/redis.md), and Redis 7.0 most of the others,
 * too.
 */
const BLOCKING_READ = /^XREAD .*BLOCK/u;
const BLOCKING_POP = /^B[LRZ]/u;
const IN_ANY_ORDER = new Set([
  "KEYS",
  "SCAN",
  "HGETALL",
  "HKEYS",
  "HVALS",
  "HSCAN",
  "HRANDFIELD",
  "SMEMBERS",
  "SSCAN",
  "SPOP",
  "SRANDMEMBER",
  "SINTER",
  "SUNION",
  "SDIFF",
  "ZSCAN",
  "ZRANDMEMBER",
]);
/** Redis 7.0 writes more digits of a score than necessary. */
const SCORE = /^[$,]-?\d+(?:\.\d+)?(?:e[+-]\d+)?$/u;
/** Invalid arguments are refused here whatever the key has (docs/redis.md). */
const WRONG_TYPE = "-WRONGTYPE Operation against a key holding the wrong kind of value";
const ABOUT_THE_KEY = /^-(?:NOGROUP |BUSYKEY |ERR could not decode requested zset member$)/u;
const NOTHING: readonly string[] = [":0", "$-1", "*-1", "_", "$0", "-ERR no such key"];
/**
 * The maximum difference between two answers about times, since the commands do not run at the same
 * time.
 */
const APART: ReadonlyMap<string, number> = new Map([
  ...(["TTL", "EXPIRETIME"] as const).map((name) => [name, 1] as const),
  ...(["PTTL", "PEXPIRETIME"] as const).map((name) => [name, 2_000] as const),
]);
/** Longer than any random command waits for elements. */
const WAIT_MS = 100;
/** A deadline this soon was meant to be in the past. */
const PAST_MS = 1_000;

export interface Difference {
  readonly words: Words;
  readonly redis: Parsed;
  readonly ours: Parsed;
}

interface Kind {
  /** Calls the commands from scripts, among other things that scripts do. */
  readonly inScripts?: boolean;
  /** Most commands are for these. */
  readonly family?: Family | undefined;
  /** Up to this many commands are sent at once. */
  readonly together?: number;
}

/**
 * Sends `count` random commands, for strings or for collections of one type. Returns those with
 * different answers.
 */
export async function compareReplies(
  redis: RedisServer,
  seed: number,
  count: number,
  { inScripts = false, family, together = 1 }: Kind = {},
): Promise<readonly Difference[]> {
  const random = new SeededRandom(seed);
  const hasLongKeys = seed % 4 === 3;
  const keys = hasLongKeys ? LONG_KEYS : KEYS;
  const hasLargeValues = seed % 8 === 5 && family === undefined;
  await redis.ask(["RESET"]);
  await redis.ask(["FLUSHALL"]);
  const isOld = await redis.isOld();
  const talker = new Talker();
  const protocol = String(2 + random.below(2));
  await redis.ask(["HELLO", protocol]);
  await talker.command("HELLO", protocol);
  const differences: Difference[] = [];
  const queued: Words[] = [];
  let isOpen = false;
  const draw = (now: number): readonly Words[] => {
    const drawing = new Drawing(random, Math.floor(now / 1_000), keys, hasLargeValues);
    const drawn = drawCommand(drawing, family);
    // Both refuse to compare values of this length, each in its own words.
    if (hasLargeValues && drawn[0] === "LCS") return [];
    if (inScripts && NOT_IN_SCRIPTS.has(drawn[0] ?? "")) return [];
    if (inScripts && BLOCKING_READ.test(drawn.join(" "))) return [];
    if (isOld && (hasNewerOption(drawn) || (inScripts && BLOCKING_POP.test(drawn.join(" ")))))
      return [];
    if (!isOld && (isLowestIndex(drawn) || maySetLowId(drawn))) return [];
    const words = inScripts ? drawScript(drawing, drawn) : drawn;
    const [name = ""] = words;
    if (isOpen && NOT_IN_MULTI.has(name)) return [];
    if (name === "MULTI") isOpen = true;
    else if (name === "EXEC" || name === "DISCARD") isOpen = false;
    return [...consumerFor(drawn, isOld), words];
  };
  for (let left = count; left > 0; ) {
    const now = await passTime(talker);
    const size = together === 1 ? 1 : Math.min(left, 1 + random.below(together));
    left -= size;
    const batch = Array.from({ length: size }, () => draw(now)).flat();
    const theirs: Parsed[] = [];
    for (const words of batch) {
      // Redis counts expired keys until they are accessed.
      if (words[0] === "DBSIZE") await redis.ask(["EXISTS", ...keys]);
      theirs.push(await redis.ask(words));
    }
    const ours = await answersOf(talker, batch);
    for (const [at, words] of batch.entries()) {
      const [name] = words;
      const reply = theirs[at] ?? "";
      const asked = name === "EXEC" ? [words, ...queued] : [words];
      differences.push(...differencesIn(asked, ...withSameCounts(reply, ours[at] ?? "", isOld)));
      if (reply === "+QUEUED") queued.push(words);
      else if (name === "EXEC" || name === "DISCARD") queued.length = 0;
    }
  }
  return differences;
}

async function answersOf(talker: Talker, batch: readonly Words[]): Promise<readonly Parsed[]> {
  const before = talker.sent.length;
  await talker.say(batch.map(encode).join(""));
  const replies: Parsed[] = [];
  let at = before;
  let waits = 0;
  while (replies.length < batch.length && waits <= batch.length) {
    const next = firstReply(talker.sent, at);
    if (next === undefined) {
      // A pipeline also waits until a key that it wrote with a time in the past has expired.
      await passTime(talker);
      talker.clock.advance(WAIT_MS);
      await talker.say("");
      waits += 1;
    } else {
      replies.push(next.reply);
      at = next.end;
    }
  }
  return replies;
}

/**
 * Creates the consumer beforehand if only one side would create it without an entry: this store for
 * XREADGROUP beside Redis 7.0, and a later Redis for a claim (docs/redis.md).
 */
function consumerFor(words: Words, isOld: boolean): readonly Words[] {
  const [name = "", first = "", group = "", consumer = "", ...rest] = words;
  if (isOld ? name !== "XREADGROUP" : !/^X(?:AUTO)?CLAIM$/u.test(name)) return [];
  const key = isOld ? (rest[rest.indexOf("STREAMS") + 1] ?? "a") : first;
  return key === "" ? [] : [["XGROUP", "CREATECONSUMER", key, group, consumer]];
}

/**
 * Leaves out the counts of groups that may differ after removals (docs/redis.md). Redis 7.0
 * counts both in another way. A later one checks the lag wherever `entries-read` is equal.
 */
function withSameCounts(theirs: Parsed, ours: Parsed, isOld: boolean): readonly [Parsed, Parsed] {
  const [one, other] = [theirs, ours].map((reply) =>
    String(reply).match(/(?<=\$entries-read,)[^,]+/gu),
  );
  if (one === null) return [theirs, ours];
  const isComparable = !isOld && isDeepStrictEqual(one, other);
  const fields: readonly unknown[] = isComparable ? [] : ["$entries-read", "$lag"];
  const without = (reply: Parsed): Parsed =>
    typeof reply === "string"
      ? reply
      : reply.map((each, at) => (fields.includes(reply[at - 1]) ? "" : without(each)));
  return [without(theirs), without(ours)];
}

/** Redis 7.0 has no WITHSCORE. */
export function hasNewerOption(words: Words): boolean {
  return /^Z(?:REV)?RANK$/u.test(words[0] ?? "") && words.length > 3;
}

/** Since 7.2, XSETID refuses an id below a deleted one (docs/redis.md). Those end at 20. */
export function maySetLowId([name, _key, id = ""]: Words): boolean {
  return name === "XSETID" && Number.parseInt(id, 10) < 20;
}

/** Redis 8 takes the lowest 64-bit number for a place in the list (docs/redis.md). */
function isLowestIndex([name, _key, index]: Words): boolean {
  return (name === "LSET" || name === "LINDEX") && index === "-9223372036854775808";
}

/** Removes expired keys by adding an entry, as the log does. */
async function passTime({ gateway }: Talker): Promise<number> {
  const now = Date.now();
  const due = gateway.reader.expiring.next ?? Number.POSITIVE_INFINITY;
  const clusterTime = due < now + PAST_MS ? Math.max(due, now) : now;
  Object.assign(gateway.clocks, { clusterTime, wallTimeMs: clusterTime });
  if (due <= clusterTime) await new Talker(gateway).command("DEL", "nothing");
  return now;
}

/** EXEC returns a list with one reply for each queued command. */
function differencesIn(asked: readonly Words[], redis: Parsed, ours: Parsed): Difference[] {
  const [words = [], ...queued] = asked;
  const areLists = typeof redis !== "string" && typeof ours !== "string";
  if (queued.length > 0 && areLists && redis.length === ours.length) {
    return queued.flatMap((each, at) =>
      differencesIn([each], redis[at + 1] ?? "", ours[at + 1] ?? ""),
    );
  }
  const isSame = words[0] === "EVAL" ? isSameResult : isSameReply;
  return isSame(words, redis, ours) ? [] : [{ words, redis, ours }];
}

/** What a script returns of a command is compared like the reply to that command. */
function isSameResult([, script = "", , ...command]: Words, theirs: Parsed, ours: Parsed): boolean {
  if (isDeepStrictEqual(theirs, ours)) return true;
  if (script.includes("{double=")) return isDeepStrictEqual(withScores(theirs), withScores(ours));
  if (command.length === 0) return false;
  // Such scripts return something else first, unless the command fails.
  const hasTwo = script.startsWith("local r");
  const [one, other] = [theirs, ours].map((reply) => {
    if (typeof reply === "string") return { reply: reply.replace(/ script: \w{40}, .*$/u, "") };
    return hasTwo ? { first: reply[1], reply: reply[2] ?? "_" } : { reply };
  });
  if (one === undefined || other === undefined) return false;
  const isOwnError = String(other.reply).startsWith("-") && other.reply !== one.reply;
  const isFirstSame = isOwnError || isDeepStrictEqual(one.first, other.first);
  return isFirstSame && isSameReply(command, one.reply, other.reply);
}

export function isSameReply([name = ""]: Words, theirs: Parsed, ours: Parsed): boolean {
  const isRefusedHere = typeof ours === "string" && ours.startsWith("-ERR ");
  if (isRefusedHere && NOTHING_THERE.get(name)?.includes(String(theirs)) === true) return true;
  const isMissing = theirs === WRONG_TYPE || ABOUT_THE_KEY.test(String(theirs));
  if (isRefusedHere && isOfCollections(name) && (isMissing || isNothing(theirs))) return true;
  // Without the key, Redis skips the radius, and finds the error of a later argument.
  const isOfRadius = name.startsWith("GEORADIUSBYMEMBER") && /^-ERR .*radius/u.test(String(ours));
  if (isOfRadius && theirs === "-ERR COUNT must be > 0") return true;
  const apart = APART.get(name);
  if (apart !== undefined && typeof theirs === "string" && typeof ours === "string") {
    const difference = Number(theirs.slice(1)) - Number(ours.slice(1));
    if (theirs[0] === ours[0] && Math.abs(difference) <= apart) return true;
  }
  if (name.startsWith("X")) {
    const [one = [], other = []] = [theirs, ours].map(neverActiveIn);
    if (one.length > 0 && other.length > 0 && !isDeepStrictEqual(one, other)) return false;
    return isDeepStrictEqual(comparable(theirs), comparable(ours));
  }
  const both = isOfCollections(name) ? [theirs, ours].map(withScores) : [theirs, ours];
  const [one, other] = IN_ANY_ORDER.has(name) ? both.map(sorted) : both;
  return isDeepStrictEqual(one, other);
}

const OF_COLLECTIONS: ReadonlySet<string> = new Set(
  [...Object.values(COLLECTION_DRAWS), DERIVED]
    .flatMap(Object.keys)
    .filter((name) => name !== "del"),
);

function isOfCollections(name: string): boolean {
  return OF_COLLECTIONS.has(name.toLowerCase());
}

/** Includes lists of such replies, and a scan that has ended. */
function isNothing(reply: Parsed): boolean {
  return typeof reply === "string" ? NOTHING.includes(reply) : reply.slice(1).every(isNothing);
}

/** These depend on the moment, or on how Redis stores entries. */
const OWN_NUMBERS: ReadonlySet<unknown> = new Set([
  "$idle",
  "$radix-tree-keys",
  "$radix-tree-nodes",
]);

/** Fields of XINFO that one side may lack. */
const NEWER_FIELD = /^\$(?:inactive$|idmp-|[ip]ids-)/u;

/** For each consumer with the field `inactive`, whether that says "never". */
function neverActiveIn(reply: Parsed): readonly boolean[] {
  return Array.from(String(reply).matchAll(/\$inactive,:(-?)/gu), ([, sign]) => sign === "-");
}

/** Leaves out numbers of streams that need not be equal. */
function comparable(whole: Parsed): Parsed {
  if (typeof whole === "string") return whole;
  const isNewer = (one: Parsed | undefined): boolean =>
    typeof one === "string" && NEWER_FIELD.test(one);
  const reply = whole.filter((one, at) => !isNewer(one) && !isNewer(whole[at - 1]));
  // An item of XPENDING: id, consumer, idle time and number of deliveries.
  const isPending = reply.length === 5 && /^\$\d+-\d+$/u.test(String(reply[1]));
  const items = reply.map((one, at) => {
    const isOwn = OWN_NUMBERS.has(reply[at - 1]) || (isPending && at === 3);
    return isOwn ? ":0" : comparable(one);
  });
  if (items[0] !== "%") return items;
  // A map that was a table of Lua has an order that depends on all of its fields.
  const pairs = items.flatMap((one, at) => (at % 2 === 1 ? [[one, items[at + 1] ?? ""]] : []));
  return ["%", ...pairs.sort(([one], [other]) => (String(one) < String(other) ? -1 : 1))];
}

function withScores(reply: Parsed): Parsed {
  if (typeof reply !== "string") return reply.map(withScores);
  return SCORE.test(reply) ? `${reply.slice(0, 1)}${Number(reply.slice(1))}` : reply;
}

function sorted(reply: Parsed): Parsed {
  return typeof reply === "string"
    ? reply
    : reply.map(sorted).sort((one, other) => (String(one) < String(other) ? -1 : 1));
}
