/**
 * Random commands, transactions and scripts for the comparison at tiny limits. Their arguments are
 * valid, and their replies depend on neither a clock nor the size of a page.
 */

import type { SeededRandom } from "../../../raft/index.ts";
import { Channels } from "../../../server/api/resp/channels/channels.ts";
import { Outbox } from "../../../server/api/resp/channels/outbox.ts";
import { CommandTable } from "../../../server/api/resp/command-table.ts";
import { ChosenDatabase } from "../../../server/api/resp/connection/chosen-database.ts";
import { RESP_LIMITS } from "../../../server/api/resp/limits.ts";
import { scriptSession } from "../../../server/api/resp/scripts/script-session.ts";
import { DEFAULT_BUDGET, FEATURE_LEVEL_MAX, FIXED_LIMITS } from "../../../server/kv/index.ts";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { hasNewerOption, maySetLowId } from "../../real/support/redis/compare.ts";
import type { CollectionFamily } from "../../real/support/redis/random-collections.ts";
import {
  Drawing,
  drawCommand,
  KEYS,
  type Words,
} from "../../real/support/redis/random-commands.ts";

/** What is done completely or not at all. */
export interface Unit {
  readonly kind: "command" | "transaction" | "script";
  readonly commands: readonly Words[];
}

/** The keys that the random commands name without drawing them. */
const FIXED_KEYS = ["f", "floats", "equal scores"];
export const ALL_KEYS: Words = [...KEYS, ...KEYS.map((key) => `${key}'`), ...FIXED_KEYS];

const NEVER = /^(?:MULTI|EXEC|DISCARD|(?:UN)?WATCH|P?TTL|P?EXPIRE(?:AT|TIME)|.?SCAN|OBJECT)$/u;
const TIMED_OPTIONS: ReadonlySet<string> = new Set(["EXAT", "PXAT"]);
const OF_ALL_KEYS = /^(?:FLUSH|KEYS|DBSIZE)/u;
/** Neither transactions nor the scripts of Redis 7.0 take all of these. */
const ONLY_ALONE = /^(?:B[LRZ]|FLUSH|KEYS|DBSIZE|LCS|XREAD$)/u;
/** They deliver nothing if the commands before them have filled the reply. */
const DELIVERING = /^X(?:READ|CLAIM|AUTOCLAIM)/u;

/** Runs the commands in ARGV, each behind the number of its words, and returns their replies. */
const SCRIPT = `local replies, at = {}, 1
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, last))
  at = last + 1
end
return replies`;

const TABLE = new CommandTable(() => FEATURE_LEVEL_MAX);
const SESSION = scriptSession(
  { clusterTime: 0, wallTimeMs: 0 },
  { budget: DEFAULT_BUDGET, limits: RESP_LIMITS },
  new Outbox(new Channels(new ManualClock())),
  new ChosenDatabase({}, () => true),
  FIXED_LIMITS,
);

/** The commands that a client sends for a unit. The last reply is that of the unit. */
export function commandsOf({ kind, commands }: Unit): readonly Words[] {
  if (kind === "command") return commands;
  if (kind === "transaction") return [["MULTI"], ...commands, ["EXEC"]];
  return [["EVAL", SCRIPT, "0", ...commands.flatMap((words) => [String(words.length), ...words])]];
}

/** One of two clients, which share no key. */
export class RandomClient extends Drawing {
  readonly #family: CollectionFamily | undefined;
  readonly #isSecond: boolean;
  /** The commands of a unit meet the limits together if they concern one key. */
  #lastKey = super.key;

  constructor(random: SeededRandom, family: CollectionFamily | undefined, isSecond: boolean) {
    super(random, 0);
    this.#family = family;
    this.#isSecond = isSecond;
  }

  override get key(): string {
    if (this.one([true, false, false])) this.#lastKey = super.key;
    return this.#isSecond ? `${this.#lastKey}'` : this.#lastKey;
  }

  /** `isAlone`: the other client sends nothing meanwhile. */
  unit(isAlone: boolean): Unit {
    const kind = this.one(["command", "command", "command", "transaction", "script"] as const);
    const count = kind === "command" ? 1 : this.one([1, 2, 2, 3, 5]);
    const commands: Words[] = [];
    while (commands.length < count) {
      const words = this.#command();
      const [name = ""] = words;
      if (kind !== "command" && ONLY_ALONE.test(name)) continue;
      if (commands.length > 0 && DELIVERING.test(name)) continue;
      if (OF_ALL_KEYS.test(name) && !isAlone) continue;
      if (this.#isComparable(words)) commands.push(words);
    }
    return { kind, commands };
  }

  #command(): Words {
    const isFilling = this.one([true, ...Array<boolean>(7).fill(false)]);
    const words = (isFilling ? this.#filling() : undefined) ?? drawCommand(this, this.#family);
    return withOneEntry(words).map((word) => (word === "0.01" ? "0.001" : word));
  }

  /** Lets collections grow beyond the limits, against the commands that remove from them. */
  #filling(): Words | undefined {
    const name = (): string => this.one([..."abcdefghijklmnopqrstuvwxyz"]);
    const item = (): string => this.one(["x", "x", "x", "y", "z"]);
    const byFamily: Readonly<Record<CollectionFamily, () => Words>> = {
      hashes: () => ["HSET", this.key, name(), this.value, name(), this.value],
      lists: () => ["RPUSH", this.key, item(), item(), item(), item()],
      sets: () => ["SADD", this.key, name(), name(), name()],
      "sorted-sets": () => ["ZADD", this.key, this.one([..."123"]), name(), "0", name()],
      streams: () => ["XADD", this.key, "120-*", "f", this.value],
    };
    return this.#family && byFamily[this.#family]();
  }

  #isComparable(words: Words): boolean {
    const [name = "", , , ...options] = words;
    if (NEVER.test(name) || words.some((word) => TIMED_OPTIONS.has(word))) return false;
    // A consumer that gets no entry exists here, as since Redis 7.2 (docs/redis.md).
    if (words.includes("CONSUMERS") || words.includes("CREATECONSUMER")) return false;
    if (hasNewerOption(words) || maySetLowId(words)) return false;
    // GT and LT compare two deadlines.
    if (name.endsWith("EXPIRE") && options.length > 0) return false;
    const hasFixedKey = name.endsWith("INCRBYFLOAT") || words.includes("equal scores");
    if (hasFixedKey && this.#isSecond) return false;
    const command = TABLE.find(words);
    return !("kind" in command) && command.compile(words.slice(1), SESSION).kind !== "now";
  }
}

/** Consumers get as many entries as the limits allow, which is one at least (docs/limits.md). */
function withOneEntry(words: Words): Words {
  const [name = ""] = words;
  const streams = words.indexOf("STREAMS");
  if (name === "XAUTOCLAIM") return [...words, "COUNT", "1"];
  if (name === "XCLAIM") return words.filter((word, at) => at < 6 || !/^\d/u.test(word));
  if (!name.startsWith("XREAD") || streams === -1) return words;
  const stream = [words[streams + 1] ?? "", words.at(-1) ?? ""];
  return [...words.slice(0, streams), "COUNT", "1", "STREAMS", ...stream];
}
