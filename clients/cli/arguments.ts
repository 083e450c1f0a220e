/** Parses and checks the arguments of a client command. */

import { parseArgs } from "node:util";
import { sizeBytes } from "../contract/size.ts";
import type { AnyCondition, GuardedOptions, ReadOptions } from "../options.ts";
import {
  argumentsOf,
  COMMANDS,
  COMMON_OPTIONS,
  type CommandName,
  namesOf,
  optionOf,
  usageOf,
} from "./commands.ts";
import { optionMeant, wordMeant } from "./habits.ts";
import { OPTIONS } from "./option-spellings.ts";

export type Values = ReturnType<typeof parse>["values"];

export class UsageError extends Error {
  override readonly name = "UsageError";
}

export function parse(name: CommandName, args: string[]) {
  const own = args.slice(0, args.indexOf("--") >>> 0);
  const short = own.find(isLongBehindOneDash);
  if (short !== undefined) throw noOption(name, short);
  const parsed = parseWords(name, args, own);
  const single = parsed.tokens.flatMap((token) =>
    token.kind === "option" && token.value !== undefined && isSingle(token.name) ? token.name : [],
  );
  const repeated = single.find((option, at) => single.indexOf(option) < at);
  if (repeated !== undefined) throw new UsageError(`--${repeated} is given twice`);
  if (name === "lock") requireWholeProgram(parsed);
  return parsed;
}

/** The parser would keep a program's options, and take its first word for a missing name. */
function requireWholeProgram({ tokens, positionals }: ReturnType<typeof parseWords>): void {
  const kinds = tokens.map(({ kind }) => kind);
  const nameAt = kinds.indexOf("positional");
  const programAt = kinds.indexOf("positional", nameAt + 1);
  if (programAt === -1) return;
  const lacksName = kinds[nameAt - 1] === "option-terminator" && !positionals[0]?.startsWith("-");
  if (!lacksName && kinds.slice(programAt).every((kind) => kind === "positional")) return;
  const problem = lacksName ? "the name is missing" : "the program's options need -- before it";
  throw new UsageError(`${problem}; use ${usageOf("lock")}`);
}

/** The parser keeps only the last value. A common option may thus override that of an alias. */
function isSingle(option: keyof typeof OPTIONS): boolean {
  return !("multiple" in OPTIONS[option] || option in COMMON_OPTIONS);
}

function parseWords(name: CommandName, args: string[], own: readonly string[]) {
  try {
    return parseArgs({ args, options: OPTIONS, allowPositionals: true, tokens: true });
  } catch (error) {
    const unknown = own.find(isUnknown);
    if (unknown !== undefined) throw noOption(name, unknown);
    // The message names the option, and the rest of the error is not needed.
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

/**
 * Whether the word is `-ttl` or `-ttl=5s`. The parser would take it for `-t -t -l`, and `-output`
 * for an `-o` with the value `utput`.
 */
function isLongBehindOneDash(word: string): boolean {
  const [, name = ""] = /^-([^-=][^=]+)/u.exec(word) ?? [];
  return name !== "help" && Object.hasOwn(OPTIONS, name);
}

/** Other programs have long options behind one dash, too. */
function isUnknown(word: string): boolean {
  const [, dashes = "", name = ""] = /^(--?)([^=]+)/u.exec(word) ?? [];
  if (dashes === "" || Object.hasOwn(OPTIONS, name)) return false;
  return dashes === "--" || name.length > 1 || optionOf(word) === undefined;
}

function noOption(name: CommandName, typed: string): UsageError {
  const meant = optionMeant(name, typed);
  const advice = meant === undefined ? `see raft-kv ${name} --help` : `use ${meant}`;
  return new UsageError(`${name} has no option ${typed}: ${advice}`);
}

export function checkUsage(
  name: CommandName,
  positionals: readonly string[],
  values: Values,
): void {
  const known = new Set<string>(namesOf({ ...COMMON_OPTIONS, ...COMMANDS[name].options }));
  for (const option of Object.keys(values)) {
    if (!known.has(option)) throw noOption(name, `--${option}`);
  }
  const { length } = positionals;
  const { min, max } = argumentsOf(name);
  if (length >= min && length <= max) return;
  const what = length < min ? "an argument is missing" : "too many arguments";
  const meant = wordMeant(name, positionals, max) ?? usageOf(name);
  const more = name === "put" && length < min ? "; `put KEY -` reads standard input" : "";
  throw new UsageError(`${what}; usage: raft-kv ${meant}${more}`);
}

export function readOptions(values: Values): ReadOptions {
  return {
    consistency: values.stale ? "stale" : undefined,
    minRevision: wholeNumber("min-revision", values["min-revision"]),
    revision: wholeNumber("revision", values.revision),
  };
}

export function conditionOf(values: Values): AnyCondition {
  const ifRevision = wholeNumber("if-revision", values["if-revision"]);
  const ifAbsent = values["if-absent"] === true;
  const ifExists = values["if-exists"] === true;
  if (Number(ifRevision !== undefined) + Number(ifAbsent) + Number(ifExists) > 1) {
    throw new UsageError("give only one condition");
  }
  if (ifRevision !== undefined) return { ifRevision };
  if (ifAbsent) return { ifAbsent };
  return ifExists ? { ifExists } : {};
}

/** Set for the program that `raft-kv lock` runs. */
export const LOCK_VARIABLE = "RAFT_KV_LOCK";

type HeldLock = Required<GuardedOptions>["lock"];

/** Returns the lock in the format of an If-Lock header. */
export function lockText({ name, token }: NonNullable<HeldLock>): string {
  return `${encodeURIComponent(name)};${token}`;
}

/** Returns the lock that a write must name, if any. */
export function lockOf(
  values: Values,
  env: Readonly<Record<string, string | undefined>>,
): HeldLock {
  const text = values.lock ?? (env[LOCK_VARIABLE] || undefined);
  if (text === undefined) return undefined;
  const [, name = "", token = ""] = /^([^;]+);(\d{1,15})$/.exec(text) ?? [];
  if (name === "") throw new UsageError(`a lock must be NAME;TOKEN, not ${text || "empty"}`);
  return { name: decodeURIComponent(name), token: Number(token) };
}

export function byteCount(name: string, text: string | undefined, min = 0): number | undefined {
  if (text === undefined) return undefined;
  const bytes = sizeBytes(text);
  if (bytes !== undefined && bytes >= min) return bytes;
  throw new UsageError(`${name}: a size must be like 65536, 64KiB or 2MiB, not ${text || "empty"}`);
}

export function wholeNumber(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^\d{1,15}$/.test(text))
    throw new UsageError(`${name} must be a whole number, not ${text || "empty"}`);
  return Number(text);
}
