/**
 * The text of a call: scripts, or transactions that contain some, on their way from the node that a
 * client uses to the leader.
 */

import { type ByteString, databaseOf, type Keys, keyIn, nameOf } from "../../../kv/index.ts";
import { TextMap } from "../../../platform/text-map.ts";
import type { Protocol } from "../wire/reply.ts";

/** What runs as a whole: one script, or the commands of a transaction. */
export interface Unit {
  readonly database: number;
  /** The words of each command. Scripts are named by their hash. */
  readonly commands: readonly (readonly ByteString[])[];
  /** The watched keys of a transaction, with their revisions. Undefined for a single script. */
  readonly watched: ReadonlyMap<ByteString, number> | undefined;
}

export function hasScripts({ commands }: Unit): boolean {
  return commands.some(([name = ""]) => name.startsWith("evalsha"));
}

export interface CallText {
  /** The version of the protocol that the client speaks. */
  readonly protocol: Protocol;
  /** The node does not have the texts of the other scripts, either. */
  readonly isLastTry: boolean;
  /** Scripts that the leader may not know. */
  readonly scripts: readonly ByteString[];
  readonly units: readonly Unit[];
  /** The node has an audit log. */
  readonly wantsKeys: boolean;
  /** For NOLOOP: each answer begins with the keys that it changed. */
  readonly wantsChanges?: boolean;
  /** The node sends the messages. */
  readonly wantsMessages?: boolean;
  /** The scripts may have hung a leader, so their time is short. */
  readonly isSuspect?: boolean;
  /** The node's limit on a value, if it is below that of the log. It follows as a further word. */
  readonly valueBytesMax?: number | undefined;
}

/** Begins an answer that has a line with the written keys before its reply. No reply begins so. */
const KEYS = "K";
/** The same for a line with the changed keys, which comes first. */
const CHANGES = "C";
/** Among the wishes of a call, it stands between the two others. */
const MESSAGES = "M";
/** Begins the second word of a call whose scripts may have hung a leader. */
const SUSPECT = "S";
const ZERO = "0".charCodeAt(0);

/** JSON escapes line ends, and the marks of databases. */
export function keysLine(keys: readonly Keys<ByteString>[]): ByteString {
  return `${KEYS}${JSON.stringify(keys)}\n`;
}

export function changesLine(keys: readonly ByteString[]): ByteString {
  return `${CHANGES}${JSON.stringify(keys)}\n`;
}

export function changesInAnswer(answer: ByteString): {
  readonly changed: readonly ByteString[];
  readonly rest: ByteString;
} {
  if (!answer.startsWith(CHANGES)) return { changed: [], rest: answer };
  const end = answer.indexOf("\n");
  return { changed: JSON.parse(answer.slice(CHANGES.length, end)), rest: answer.slice(end + 1) };
}

export function partsOfAnswer(answer: ByteString): {
  readonly keys: readonly Keys<ByteString>[];
  readonly text: ByteString;
} {
  if (!answer.startsWith(KEYS)) return { keys: [], text: answer };
  const end = answer.indexOf("\n");
  return { keys: JSON.parse(answer.slice(KEYS.length, end)), text: answer.slice(end + 1) };
}

/** Instead of the answers: the leader needs the texts of the scripts. */
export const NEEDS_SCRIPTS = "";

export function encodeCallText(call: CallText): ByteString {
  const { protocol, isLastTry, scripts, units, wantsKeys, valueBytesMax } = call;
  const attempt = (call.isSuspect === true ? SUSPECT : "") + (isLastTry ? "1" : "0");
  const words: ByteString[] = [String(protocol), attempt, String(scripts.length)];
  for (const script of scripts) words.push(script);
  words.push(String(units.length));
  for (const { database, commands, watched } of units) {
    words.push(withDatabase(watched?.size ?? "-", database));
    for (const [key, revision] of watched ?? []) {
      words.push(nameOf(key), withDatabase(revision, databaseOf(key)));
    }
    words.push(String(commands.length));
    for (const command of commands) {
      words.push(String(command.length));
      for (const word of command) words.push(word);
    }
  }
  const wishes =
    (wantsKeys ? KEYS : "") +
    (call.wantsMessages === true ? MESSAGES : "") +
    (call.wantsChanges === true ? CHANGES : "");
  if (valueBytesMax !== undefined) words.push(wishes, String(valueBytesMax));
  else if (wishes !== "") words.push(wishes);
  return `${words.map(({ length }) => length).join()},;${words.join("")}`;
}

export function wordCountOf(text: ByteString): number {
  const end = text.indexOf(";");
  let count = 0;
  for (let at = 0; at < end; at += 1) if (text[at] === ",") count += 1;
  return count;
}

/** Decodes no argument, since the call may be too large for this node. */
export function isSuspectCall(text: ByteString): boolean {
  return text.startsWith(SUSPECT, text.indexOf(";") + 2);
}

/** Database 0 is left out, as by releases without others. */
function withDatabase(word: number | string, database: number): ByteString {
  return database === 0 ? String(word) : `${word}@${database}`;
}

/** Leaves `isSuspect` to `isSuspectCall`. */
export function decodeCallText(text: ByteString): CallText {
  const bodyAt = text.indexOf(";") + 1;
  let at = bodyAt;
  let digitAt = 0;
  const word = (): ByteString => {
    let length = 0;
    for (; digitAt < bodyAt - 1 && text[digitAt] !== ","; digitAt += 1) {
      length = 10 * length + text.charCodeAt(digitAt) - ZERO;
    }
    digitAt += 1;
    at += length;
    return text.slice(at - length, at);
  };
  const list = <Item>(length: number, read: () => Item): Item[] => {
    const items: Item[] = [];
    for (let left = length; left > 0 && digitAt < bodyAt - 1; left -= 1) items.push(read());
    return items;
  };
  const protocol = word() === "3" ? 3 : 2;
  const isLastTry = word().endsWith("1");
  const scripts = list(Number(word()), word);
  const units = list(Number(word()), (): Unit => {
    const first = word();
    const [watches, database = 0] = first.includes("@") ? first.split("@") : [first];
    const watched = list(watches === "-" ? 0 : Number(watches), () => {
      const name = word();
      const [revision, within = 0] = word().split("@");
      return [keyIn(Number(within), name), Number(revision)] as const;
    });
    const commands = list(Number(word()), () => list(Number(word()), word));
    return {
      database: Number(database),
      commands,
      watched: watches === "-" ? undefined : new TextMap(watched),
    };
  });
  const wishes = word();
  const plain = {
    protocol,
    isLastTry,
    scripts,
    units,
    wantsKeys: wishes.startsWith(KEYS),
    wantsMessages: wishes.includes(MESSAGES),
  } as const;
  const call = wishes.endsWith(CHANGES) ? { ...plain, wantsChanges: true } : plain;
  return digitAt < bodyAt - 1 ? { ...call, valueBytesMax: Number(word()) } : call;
}
