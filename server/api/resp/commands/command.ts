/** The description of a command, which `COMMAND` returns to clients. */
import { LIMITS } from "../../../../clients/contract.ts";
import { type ByteString, keyIn, nameOf } from "../../../kv/index.ts";
import { type Action, beyondLimit } from "../action.ts";
import type { Session } from "../connection/session.ts";
import { safeInteger } from "../wire/numbers.ts";

export type Flag =
  | "write"
  | "readonly"
  | "denyoom"
  | "fast"
  | "loading"
  | "stale"
  | "noscript"
  | "movablekeys";

export interface Command {
  /** Includes the name; negative for "at least". */
  readonly arity: number;
  readonly flags: readonly Flag[];
  /** The positions of the first and the last key, and the step between keys; zeros without keys. */
  readonly keys: readonly [first: number, last: number, step: number];
  /** The position of the number of keys, if the command has it. */
  readonly keyCountAt?: number;
  /** The position of a key before this number, which the command writes. */
  readonly storesAt?: number;
  /** Returns the keys that have no fixed position, for COMMAND GETKEYS. */
  readonly movableKeys?: (words: readonly ByteString[]) => readonly ByteString[];
  readonly group:
    | "string"
    | "bitmap"
    | "hash"
    | "list"
    | "set"
    | "sorted-set"
    | "stream"
    | "hyperloglog"
    | "geo"
    | "generic"
    | "connection"
    | "server"
    | "transactions"
    | "pubsub"
    | "scripting";
  readonly summary: string;
  /**
   * `words` are the arguments after the name. Their number matches `arity`. Those that `keys`
   * and `storesAt` name carry their database, so a reply shows only their `nameOf`. Any other
   * word that is a key needs `keyIn`.
   */
  readonly compile: (words: readonly ByteString[], session: Session) => Action;
}

/** Returns the position of the last key among all words of a command. */
export function lastKeyOf(words: readonly ByteString[], { keys, keyCountAt }: Command): number {
  const [first, last, step] = keys;
  const end = last < 0 ? words.length + last : last;
  if (keyCountAt === undefined) return end;
  return Math.min(end, first + ((safeInteger(words[keyCountAt]) ?? 0) - 1) * step);
}

/** Returns the word behind the last STORE or STOREDIST, if there is one from this position on. */
export function storedKeyFrom(first: number): NonNullable<Command["movableKeys"]> {
  return (words) => {
    const isStored = (at: number): boolean => /^store(?:dist)?$/iu.test(words[at - 1] ?? "");
    return words.filter((_word, at) => at > first && isStored(at)).slice(-1);
  };
}

export function isKeyAt(at: number, last: number, { keys: [first, , step] }: Command): boolean {
  return first > 0 && at >= first && at <= last && (at - first) % step === 0;
}

/** Returns all words that are keys. */
export function keysAmong(words: readonly ByteString[], command: Command): readonly ByteString[] {
  const last = lastKeyOf(words, command);
  const fixed = words.filter((_word, at) => at === command.storesAt || isKeyAt(at, last, command));
  return [...fixed, ...(command.movableKeys?.(words.slice(1)) ?? [])];
}

/** Returns the words with their keys in a database. Scripts get the names, as their commands do. */
export function withKeysIn(
  database: number,
  words: readonly ByteString[],
  command: Command,
): readonly ByteString[] {
  if (database === 0 || command.group === "scripting") return words;
  const last = lastKeyOf(words, command);
  return words.map((word, at) =>
    at === command.storesAt || isKeyAt(at, last, command) ? keyIn(database, word) : word,
  );
}

export function refusalOfKey(key: ByteString): Action | undefined {
  const { length } = nameOf(key);
  if (length === 0) return beyondLimit("ERR a key has at least 1 byte");
  if (length <= LIMITS.keyBytesMax) return undefined;
  return beyondLimit(`ERR a key has at most ${LIMITS.keyBytesMax} bytes`);
}

export type Commands = Readonly<Record<string, Command>>;
