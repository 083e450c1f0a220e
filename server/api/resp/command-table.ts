/** All commands by name in lower case, and the checks that apply to each. */

import { type ByteString, COLLECTIONS_LEVEL, FEATURE_LEVEL_MAX, LEVEL_6 } from "../../kv/index.ts";
import { type Action, beyondLimit, fail } from "./action.ts";
import { BITFIELD_COMMANDS } from "./commands/bitfields.ts";
import { BIT_COMMANDS } from "./commands/bits.ts";
import { COLLECTION_COMMANDS } from "./commands/collections.ts";
import { type Command, type Commands, lastKeyOf, refusalOfKey } from "./commands/command.ts";
import { CONNECTION_COMMANDS } from "./commands/connection.ts";
import { COUNTER_COMMANDS } from "./commands/counters.ts";
import { DATABASE_COMMANDS } from "./commands/databases.ts";
import { helpOf } from "./commands/help.ts";
import { KEY_COMMANDS } from "./commands/keys.ts";
import { LCS_COMMANDS } from "./commands/lcs.ts";
import { NEWER_COMMANDS } from "./commands/newer.ts";
import { scanCommands } from "./commands/scan.ts";
import { scriptCommands } from "./commands/scripts.ts";
import { SENTINEL_COMMANDS } from "./commands/sentinel.ts";
import { serverCommands } from "./commands/server.ts";
import { SLOWLOG_COMMANDS } from "./commands/slowlog.ts";
import { STRING_COMMANDS } from "./commands/strings.ts";
import { SUBSCRIPTION_COMMANDS } from "./commands/subscriptions.ts";
import { transactionCommands } from "./commands/transactions.ts";
import { STARTING } from "./execution/refusals.ts";
import { LEVEL_5_REQUESTS } from "./limits.ts";
import { ScriptTexts } from "./scripts/script-texts.ts";

const SHOWN_WORDS_BYTES_MAX = 128;
const NO_SAVE = "(every write is on disk already; for a copy, run 'raft-kv backup')";
const UPGRADING =
  "TRYAGAIN this command needs the newest release on all nodes, and then 'raft-kv upgrade " +
  "finish'; nothing was done";

/** The arities of the subcommands that do not count their arguments themselves. */
const SUBCOMMAND_ARITIES: Readonly<Record<string, number>> = {
  ...{ "client|id": 2, "client|getname": 2, "client|setname": 3, "client|setinfo": 4 },
  ...{ "client|info": 2, "client|no-evict": 3, "client|no-touch": 3, "client|caching": 3 },
  ...{ "client|tracking": -3, "client|trackinginfo": 2, "acl|whoami": 2, "command|count": 2 },
  ...{ "config|get": -3, "config|resetstat": 2, "module|list": 2, "script|debug": 3 },
  ...{ "object|encoding": 3, "object|freq": 3, "object|idletime": 3, "object|refcount": 3 },
};

interface Known {
  /** In lower case. */
  readonly name: string;
  readonly command: Command;
  readonly isOfCollections: boolean;
  readonly help: Command | undefined;
}

export class CommandTable {
  readonly #commands: Commands;
  /** By the names in lower and in upper case, which nearly all clients use. */
  readonly #known = new Map<string, Known>();
  readonly #featureLevel: () => number;
  readonly #levelMax: number;
  /** The scripts that clients have sent. */
  readonly scripts = new ScriptTexts();

  /** `levelMax` is the highest level that the cluster can reach with this release. */
  constructor(featureLevel: () => number, levelMax: number = FEATURE_LEVEL_MAX) {
    this.#featureLevel = featureLevel;
    this.#levelMax = levelMax;
    this.#commands = {
      ...STRING_COMMANDS,
      ...COUNTER_COMMANDS,
      ...BIT_COMMANDS,
      ...BITFIELD_COMMANDS,
      ...LCS_COMMANDS,
      ...NEWER_COMMANDS,
      ...KEY_COMMANDS,
      ...DATABASE_COMMANDS,
      ...scanCommands(),
      ...CONNECTION_COMMANDS,
      ...transactionCommands(),
      ...SUBSCRIPTION_COMMANDS,
      ...SENTINEL_COMMANDS,
      ...SLOWLOG_COMMANDS,
      ...COLLECTION_COMMANDS,
      ...scriptCommands(this.scripts),
      ...serverCommands(() => this.#present),
    };
    for (const [name, command] of Object.entries(this.#commands)) {
      const help = helpOf(name, command);
      const known = { name, command, isOfCollections: isOfCollections(name), help };
      for (const spelled of [name, name.toUpperCase()]) this.#known.set(spelled, known);
    }
  }

  get featureLevel(): number {
    return this.#featureLevel();
  }

  /** A release that cannot reach their level does not have the commands for collections. */
  #hasCollections(): boolean {
    return Math.max(this.#levelMax, this.featureLevel) >= COLLECTIONS_LEVEL;
  }

  get #present(): Commands {
    if (this.#hasCollections()) return this.#commands;
    const present = Object.entries(this.#commands).filter(([name]) => !isOfCollections(name));
    return Object.fromEntries(present);
  }

  #find(name: string): Known | undefined {
    const known = this.#known.get(name) ?? this.#known.get(name.toLowerCase());
    return known?.isOfCollections === true && !this.#hasCollections() ? undefined : known;
  }

  /** Undefined if there is no such command. */
  named(name: string): Command | undefined {
    return this.#find(name)?.command;
  }

  /** Returns why a command cannot be executed yet, although this version has it. */
  earlyText(name: string): string | undefined {
    const level = this.featureLevel;
    if (level >= COLLECTIONS_LEVEL || this.#find(name)?.isOfCollections !== true) return undefined;
    return level === 0 ? STARTING : UPGRADING;
  }

  /** Whether the command may have to wait until the cluster has its first feature level. */
  needsLevel([name = "", word]: readonly ByteString[]): boolean {
    if (this.featureLevel > 0) return false;
    if (name.toLowerCase() === "select") return word !== "0";
    const command = this.named(name);
    if (command?.group === "scripting" || command?.flags.includes("write") === true) return true;
    return this.earlyText(name) !== undefined;
  }

  /** Returns the command, or why it does not exist or cannot have these arguments. */
  find(words: readonly ByteString[]): Command | Action {
    const known = this.#find(words[0] ?? "");
    if (known === undefined) return unknownCommand(words);
    const { name, command, help } = known;
    if (help !== undefined && words[1]?.toUpperCase() === "HELP") return help;
    const early = this.earlyText(name);
    if (early !== undefined) return fail(early);
    if (!hasCount(words, command)) return wrongCount(name);
    if (help !== undefined) {
      const subcommand = `${name}|${words[1]?.toLowerCase()}`;
      const arity = SUBCOMMAND_ARITIES[subcommand];
      if (arity !== undefined && !hasCount(words, { arity })) return wrongCount(subcommand);
    }
    return badKeyOf(words, command, this.featureLevel) ?? command;
  }
}

function wrongCount(name: string): Action {
  return fail(`ERR wrong number of arguments for '${name}' command`);
}

function isOfCollections(name: string): boolean {
  return Object.hasOwn(COLLECTION_COMMANDS, name);
}

/** Whether a command can have this number of words. */
export function hasCount(
  { length }: readonly ByteString[],
  { arity }: Pick<Command, "arity">,
): boolean {
  return arity >= 0 ? length === arity : length >= -arity;
}

export function badKeyOf(
  words: readonly ByteString[],
  command: Command,
  featureLevel: number,
): Action | undefined {
  const isLimited = featureLevel < LEVEL_6 && !command.flags.includes("readonly");
  const { argumentsMax, keysMax } = LEVEL_5_REQUESTS;
  if (isLimited && words.length > argumentsMax) {
    return beyondLimit(`ERR a command can have at most ${argumentsMax} arguments`);
  }
  const [first, , step] = command.keys;
  const stored = command.storesAt === undefined ? undefined : (words[command.storesAt] ?? "");
  if (stored !== undefined) {
    const refusal = refusalOfKey(stored);
    if (refusal !== undefined) return refusal;
  }
  if (first === 0) return undefined;
  const end = lastKeyOf(words, command);
  if (isLimited && (end - first) / step >= keysMax) {
    return beyondLimit(`ERR a command can have at most ${keysMax} keys`);
  }
  // A script need not use its KEYS as keys. Those that it uses are checked then.
  if (command.group === "scripting") return undefined;
  for (let at = first; at <= end; at += step) {
    const refusal = refusalOfKey(words[at] ?? "");
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

/** Uses the text of Redis, for which libraries search. */
function unknownCommand([name = "", ...rest]: readonly ByteString[]): Action {
  let shown = "";
  for (const word of rest) {
    if (shown.length >= SHOWN_WORDS_BYTES_MAX) break;
    shown += `'${word.slice(0, SHOWN_WORDS_BYTES_MAX - shown.length)}' `;
  }
  const what = name.slice(0, SHOWN_WORDS_BYTES_MAX);
  const isOfOther = isOfCollections(name.toLowerCase());
  const instead = /^(?:bg)?save$/iu.test(name) ? NO_SAVE : "";
  const why = isOfOther ? "(collections need a newer release: docs/upgrading.md)" : instead;
  return fail(`ERR unknown command '${what}', with args beginning with: ${shown}${why}`);
}
