/**
 * Programs that people start by hand, such as long runs and load tests. Each program defines its
 * options once. The values, their types, `--help` and the errors for misspelled options follow from
 * that.
 */
import { randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { nearest } from "../clients/encoding/nearest.ts";

/** The error for invalid arguments. The program exits with code 2. */
export class UsageError extends Error {
  override readonly name = "UsageError";
  readonly code = "usage";
}

/** The error for what the machine lacks. The program prints one line, and exits with code 2. */
export class MissingError extends Error {
  override readonly name = "MissingError";
  readonly code = "missing";

  constructor(reason: string) {
    super(`cannot measure this: ${reason}`);
  }
}

/**
 * Throws one MissingError for all reasons. Each says what to install or pass, and undefined stands
 * for something that is there, or not needed.
 */
export function refuseIfMissing(reasons: readonly (string | undefined)[]): void {
  const missing = new Set(reasons.flatMap((reason) => reason ?? []));
  if (missing.size > 0) throw new MissingError([...missing].join("; "));
}

export interface Option<Value> {
  /** The name of the value in `--help`; undefined for a switch, which has no value. */
  readonly placeholder: string | undefined;
  /** What the option does, with the default in parentheses. */
  readonly about: string;
  /**
   * `last` is the last value given, or undefined if there is none. `all` is for options that may be
   * repeated. Throws a UsageError that says which values the option accepts.
   */
  readonly read: (last: string | undefined, all: readonly string[]) => Value;
}

type Options = Readonly<Record<string, Option<unknown>>>;

export type ValuesOf<Given extends Options> = {
  readonly [Name in keyof Given]: Given[Name] extends Option<infer Value> ? Value : never;
};

export function onOff(about: string): Option<boolean> {
  return { placeholder: undefined, about, read: (given) => given !== undefined };
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 1;
}

const TAKES_COUNT = "takes a whole number from 1";

/** Reads one number of a `list`. */
export function countOf(given: string): number {
  const value = Number(given);
  if (!isCount(value)) throw new UsageError(TAKES_COUNT);
  return value;
}

function numeric<Fallback extends number | undefined>(
  about: string,
  fallback: Fallback,
  isGood: (value: number) => boolean,
  takes: string,
): Option<number | Fallback> {
  return {
    placeholder: "N",
    about: fallback === undefined ? about : `${about} (${fallback})`,
    read: (given) => {
      if (given === undefined) return fallback;
      const value = Number(given);
      if (given.trim() === "" || !isGood(value)) throw new UsageError(takes);
      return value;
    },
  };
}

/** An option for a whole number from 1. */
export function count(about: string): Option<number | undefined>;
export function count(about: string, fallback: number): Option<number>;
export function count(about: string, fallback?: number): Option<number | undefined> {
  return numeric(about, fallback, isCount, TAKES_COUNT);
}

/** An option for any number above 0. */
export function amount(about: string): Option<number | undefined>;
export function amount(about: string, fallback: number): Option<number>;
export function amount(about: string, fallback?: number): Option<number | undefined> {
  return numeric(about, fallback, (value) => value > 0, "takes a number above 0");
}

const SEED_LIMIT = 1_000_000;

/** An option for a seed. The default is random, so the program must print it. */
export function seed(): Option<number> {
  const about = "does again what the run with this seed did (drawn, and printed)";
  const isSeed = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
  const { placeholder, read } = numeric(about, undefined, isSeed, "takes a whole number from 0");
  return { placeholder, about, read: (last) => read(last, []) ?? randomInt(1, SEED_LIMIT) };
}

export function text(placeholder: string, about: string): Option<string | undefined> {
  return one(placeholder, about, (given) => given);
}

/** An option for a file or directory that exists. The value is absolute. */
export function path(placeholder: string, about: string): Option<string | undefined> {
  return one(placeholder, about, (given) => {
    if (!existsSync(given)) throw new UsageError(`names ${given}, which does not exist`);
    return resolve(given);
  });
}

export function one<Value>(
  placeholder: string,
  about: string,
  read: (given: string) => Value,
): Option<Value | undefined> {
  return { placeholder, about, read: (last) => (last === undefined ? undefined : read(last)) };
}

/** An option for several values, which are separated by commas or given by repeating the option. */
export function list<Value>(
  about: string,
  read: (each: string) => Value,
): Option<readonly Value[] | undefined> {
  return {
    placeholder: "LIST",
    about,
    read: (last, all) => {
      if (last === undefined) return undefined;
      return all.flatMap((each) => each.split(",")).map((each) => read(each.trim()));
    },
  };
}

/** Accepts a known name, for `one` and `list`. */
export function oneOf<Name extends string>(known: readonly Name[]): (given: string) => Name {
  return (given) => {
    const name = known.find((each) => each === given);
    if (name !== undefined) return name;
    const meant = nearest(given, known);
    const advice = meant === undefined ? `takes ${known.join(", ")}` : `did you mean ${meant}?`;
    throw new UsageError(`cannot be ${given}; ${advice}`);
  };
}

export interface Program<Given extends Options> {
  /**
   * More than fits in the program's line of a list, such as when it exits with another code than 0.
   */
  readonly details?: string;
  readonly options: Given;
  /** The positional arguments, as `--help` shows them. Undefined if the program accepts none. */
  readonly words?: string;
  /** Resolves with the exit code. */
  readonly run: (values: ValuesOf<Given>, words: readonly string[]) => Promise<number>;
}

/** The command that starts a program, and a line about what it does. */
export interface Title {
  readonly command: string;
  readonly about: string;
}

/** A program without the types of its options, so that a list can contain different programs. */
export interface Startable {
  /** Resolves with the exit code. */
  start(title: Title, args: readonly string[]): Promise<number>;
}

export function program<const Given extends Options>(own: Program<Given>): Startable {
  return {
    start: async (title, args) => {
      if (args.includes("--help") || args.includes("-h")) {
        console.log(helpOf(title, own));
        return 0;
      }
      try {
        const { values, words } = readArguments(own, args);
        return await own.run(values, words);
      } catch (error) {
        if (error instanceof MissingError) console.error(error.message);
        else if (error instanceof UsageError) {
          console.error(`${error.message}\n${title.command} --help lists the options`);
        } else throw error;
        return 2;
      }
    },
  };
}

function flagOf(name: string): string {
  return `--${name.replaceAll(/[A-Z]/gu, (letter) => `-${letter.toLowerCase()}`)}`;
}

function helpOf({ command, about }: Title, { details, options, words }: HelpOf): string {
  const usage = [command, ...(words === undefined ? [] : [words]), "[options]"].join(" ");
  const rows = Object.entries(options).map(([name, option]): readonly [string, string] => {
    const { placeholder } = option;
    return [`${flagOf(name)}${placeholder === undefined ? "" : ` ${placeholder}`}`, option.about];
  });
  const text = [about, ...(details === undefined ? [] : [details])].join("\n\n");
  return [usage, wrapped(text), columns(rows)].join("\n\n");
}

function wrapped(paragraphs: string): string {
  const lines = paragraphs.split("\n").map((line) => line.replaceAll(/(.{1,96})(?: |$)/gu, "$1\n"));
  return lines.map((line) => line.trimEnd()).join("\n");
}

/** Formats two columns for a help text. */
export function columns(rows: readonly (readonly [string, string])[]): string {
  const width = Math.max(0, ...rows.map(([left]) => left.length)) + 2;
  return rows.map(([left, right]) => `  ${left.padEnd(width)}${right}`).join("\n");
}

type HelpOf = Pick<Program<Options>, "details" | "options" | "words">;

interface Typed<Given extends Options> {
  readonly values: ValuesOf<Given>;
  readonly words: readonly string[];
}

export function readArguments<Given extends Options>(
  { options, words: hasWords }: Pick<Program<Given>, "options" | "words">,
  args: readonly string[],
): Typed<Given> {
  const flags = new Map(Object.entries(options).map(([name, option]) => [flagOf(name), option]));
  const types = [...flags].map(([flag, { placeholder }]) => {
    const type = placeholder === undefined ? ("boolean" as const) : ("string" as const);
    return [flag.slice(2), { type }] as const;
  });
  const { tokens } = parseArgs({
    args: [...args],
    options: Object.fromEntries(types),
    strict: false,
    tokens: true,
  });
  const given = new Map<string, string[]>();
  const words: string[] = [];
  for (const token of tokens) {
    if (token.kind === "positional") words.push(token.value);
    if (token.kind !== "option") continue;
    const { rawName, value } = token;
    const option = flags.get(rawName);
    if (option === undefined) throw new UsageError(unknown("option", rawName, [...flags.keys()]));
    const isSwitch = option.placeholder === undefined;
    if (isSwitch && value !== undefined) throw new UsageError(`${rawName} takes no value`);
    if (!isSwitch && value === undefined) throw new UsageError(`${rawName} needs a value`);
    given.set(rawName, [...(given.get(rawName) ?? []), value ?? ""]);
  }
  const [word] = words;
  if (word !== undefined && hasWords === undefined)
    throw new UsageError(`unexpected argument ${word}`);
  const values = Object.entries(options).map(([name, { read }]) => {
    const flag = flagOf(name);
    const all = given.get(flag) ?? [];
    return [name, named(flag, () => read(all.at(-1), all))];
  });
  return { values: Object.fromEntries(values), words };
}

/** Adds the name of the option to the error about its value. */
function named<Value>(flag: string, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    throw new UsageError(`${flag} ${error.message}`);
  }
}

/** Returns a message that the name is unknown, with the most similar known one. */
export function unknown(what: string, given: string, known: readonly string[]): string {
  const meant = nearest(given, known);
  return `unknown ${what} ${given}${meant === undefined ? "" : `; did you mean ${meant}?`}`;
}
