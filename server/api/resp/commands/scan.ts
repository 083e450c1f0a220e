/** Commands that visit keys: KEYS, SCAN, RANDOMKEY. */

import {
  type ByteString,
  type KvReader,
  keyIn,
  nameOf,
  prefixEnd,
  type Steps,
} from "../../../kv/index.ts";
import { TextSet } from "../../../platform/text-map.ts";
import { keyScope, prefixScope, type Scope, type Shown } from "../../due/shown.ts";
import {
  type Action,
  fail,
  type Long,
  type LongDone,
  type LongSurroundings,
  type Looked,
  NOT_AN_INTEGER,
  SYNTAX_ERROR,
} from "../action.ts";
import { databaseOfSession } from "../connection/session.ts";
import { literalPrefix, matchingKeys, TOO_SLOW_PATTERN } from "../keys/glob.ts";
import { drawKey } from "../keys/random-key.ts";
import { isCursorOf, parseCursor, ScanCursors } from "../keys/scan-cursors.ts";
import { safeInteger } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import type { Commands } from "./command.ts";
import { typeOf } from "./keys.ts";

/** The number of keys in one step, which takes a few hundred microseconds. */
const SLICE_KEYS = 500;
/** A longer pattern takes longer for each key, so a step has fewer keys. */
const SHORT_PATTERN_BYTES = 64;
const COUNT_DEFAULT = 10;
const COUNT_MAX = 1_000;
/** The size of the keys that one step compares with a pattern. */
const PAGE_BYTES_MAX = 1024 * 1024;

type Range = { readonly start: ByteString; readonly end: ByteString | undefined };
/** `keys` is undefined if the pattern takes too long. */
type Slice = { readonly keys: readonly ByteString[] | undefined; readonly isLast: boolean };
type Listing = Pick<KvReader, "list">;

/** Shows the keys of one database by their names, so that no cursor leads into another one. */
function namesIn(database: number, reader: Listing): Listing {
  if (database === 0) return reader;
  return {
    list: ({ start, end, ...query }) => {
      const range = {
        start: keyIn(database, start),
        end: end === undefined ? end : keyIn(database, end),
      };
      const { items, groups, next } = reader.list({ ...query, ...range });
      const named = items.map(({ key, record }) => ({ key: nameOf(key), record }));
      return { items: named, groups, next: next && nameOf(next) };
    },
  };
}

function keysIn(reader: Listing, { start, end }: Range, limit: number) {
  const page = reader.list({
    start,
    end,
    limit,
    bytesMax: PAGE_BYTES_MAX,
    keysOnly: true,
  });
  return { keys: page.items.map(({ key }) => key), items: page.items, next: page.next };
}

/** Returns how many keys can be compared with this pattern instead of `keys` with a short one. */
function keysFor({ length }: ByteString, keys: number): number {
  return Math.ceil(keys * Math.min(1, SHORT_PATTERN_BYTES / length));
}

/** Yields the keys that match, one slice at a time. */
function* matching(reader: Listing, pattern: ByteString): Generator<Slice, undefined> {
  let next: ByteString | undefined = literalPrefix(pattern);
  const end = prefixEnd(next);
  while (next !== undefined) {
    const slice = keysIn(reader, { start: next, end }, keysFor(pattern, SLICE_KEYS));
    next = slice.next;
    yield { keys: matchingKeys(pattern, slice.keys), isLast: next === undefined };
  }
}

/** The keys were counted in the same state, so the pattern does not take too long. */
function* piecesOf(reader: Listing, pattern: ByteString, count: number): Generator<ByteString> {
  yield `*${count}\r\n`;
  for (const { keys = [] } of matching(reader, pattern)) {
    yield keys.map((key) => `$${key.length}\r\n${key}\r\n`).join("");
  }
}

/** For a command that may show any key that matches the pattern. */
function keysLike(pattern: ByteString, database: number): Pick<Long, "keysLike" | "shows"> {
  return {
    keysLike: keyIn(database, pattern),
    shows: () => [prefixScope(keyIn(database, literalPrefix(pattern)))],
  };
}

/** Visits the same state twice, because clients need the number before the first key. */
function listKeys(pattern: ByteString, database: number): Action {
  return {
    kind: "long",
    ...keysLike(pattern, database),
    start: ({ reader, work }, done) => {
      const pinned = reader.pin();
      const names = namesIn(database, pinned);
      const slices = matching(names, pattern);
      let count = 0;
      work(() => {
        const { keys, isLast } = slices.next().value ?? { keys: [], isLast: true };
        if (keys === undefined) {
          done(releasing(pinned, [`-${TOO_SLOW_PATTERN}\r\n`].values()));
          return true;
        }
        count += keys.length;
        if (isLast) done(releasing(pinned, piecesOf(names, pattern, count)));
        return isLast;
      });
    },
  };
}

/** In a transaction, the keys are part of one reply, which is sent when it is complete. */
function collectKeys(pattern: ByteString, database: number): Action {
  function* look({ withCollections }: Looked, reply: Reply): Steps {
    const names = namesIn(database, withCollections);
    let count = 0;
    for (const { keys } of matching(names, pattern)) {
      if (keys === undefined) return reply.error(TOO_SLOW_PATTERN);
      count += keys.length;
      yield 0;
    }
    for (const piece of piecesOf(names, pattern, count)) {
      reply.whole(piece);
      yield 0;
    }
  }
  return { kind: "look", ...keysLike(pattern, database), look };
}

/**
 * Releases the pin at the end in any case. A generator alone could not do that: if the client
 * disconnects before the first piece, none of its code runs.
 */
function releasing(
  pinned: { release(): void },
  pieces: Iterator<ByteString>,
): Iterator<ByteString> {
  let isHeld = true;
  const release = (): void => {
    if (isHeld) pinned.release();
    isHeld = false;
  };
  return {
    next: () => {
      const piece = pieces.next();
      if (piece.done === true) release();
      return piece;
    },
    return: () => {
      release();
      return { done: true, value: undefined };
    },
  };
}

interface ScanOptions {
  readonly pattern: ByteString;
  readonly count: number;
  /** Only keys of this type. */
  readonly type: string | undefined;
  /** WITHTYPE, an option of Upstash: each key is followed by its type. */
  readonly showsTypes: boolean;
}

function parseScan(options: readonly ByteString[]): ScanOptions | Action {
  let pattern = "*";
  let count = COUNT_DEFAULT;
  let type: string | undefined;
  let showsTypes = false;
  for (let at = 0; at < options.length; at += 1) {
    const name = options[at]?.toUpperCase();
    if (name === "WITHTYPE") {
      showsTypes = true;
      continue;
    }
    at += 1;
    const value = options[at];
    if (value === undefined) return SYNTAX_ERROR;
    if (name === "MATCH") pattern = value;
    else if (name === "TYPE") type = value.toLowerCase();
    else if (name === "COUNT") {
      const wanted = safeInteger(value);
      if (wanted === undefined) return NOT_AN_INTEGER;
      if (wanted < 1) return SYNTAX_ERROR;
      count = Math.min(wanted, COUNT_MAX);
    } else return SYNTAX_ERROR;
  }
  return { pattern, count: Math.min(count, keysFor(pattern, COUNT_MAX)), type, showsTypes };
}

/** A page waits only for those of its own keys that may match. */
function scopesOfPage(
  reader: Listing,
  start: ByteString,
  { pattern, count }: ScanOptions,
  database: number,
): readonly Scope[] {
  const prefix = literalPrefix(pattern);
  const { keys } = keysIn(reader, { start, end: undefined }, count);
  return keys.filter((key) => key.startsWith(prefix)).map((key) => keyScope(keyIn(database, key)));
}

type Answer = Pick<Reply, "list" | "bulk" | "bulks" | "error">;

class Scans {
  readonly #cursors = new ScanCursors();

  scan([text, ...rest]: readonly ByteString[], database: number): Action {
    const cursor = parseCursor(text);
    if (cursor === undefined) return fail("ERR invalid cursor");
    const options = parseScan(rest);
    if (!("pattern" in options)) return options;
    const start = cursor === 0 ? "" : this.#cursors.find(cursor);
    if (start === undefined) return this.#search(cursor, options, database);
    const look = ({ withCollections }: Looked, reply: Reply): void =>
      this.#answer(namesIn(database, withCollections), start, options, reply);
    const shows: Shown = ({ withCollections }) =>
      scopesOfPage(namesIn(database, withCollections), start, options, database);
    return { kind: "look", keysLike: keyIn(database, options.pattern), shows, look };
  }

  #answer(reader: Listing, start: ByteString, options: ScanOptions, reply: Answer): void {
    const { pattern, count, type, showsTypes } = options;
    const { items, next } = keysIn(reader, { start, end: undefined }, count);
    const wanted = items.filter(({ record }) => type === undefined || typeOf(record) === type);
    const names = wanted.map(({ key }) => key);
    const keys = matchingKeys(pattern, names);
    if (keys === undefined) {
      reply.error(TOO_SLOW_PATTERN);
      return;
    }
    reply.list(2);
    reply.bulk(next === undefined ? "0" : String(this.#cursors.cursorFor(next)));
    if (!showsTypes) {
      reply.bulks(keys);
      return;
    }
    const matched = new TextSet(keys);
    const shown = wanted.filter(({ key }) => matched.has(key));
    reply.bulks(shown.flatMap(({ key, record }) => [key, typeOf(record)]));
  }

  /** The cursor is old or from another node, so its key must be found. */
  #search(cursor: number, options: ScanOptions, database: number): Action {
    const start = ({ reader, work, newReply }: LongSurroundings, done: LongDone): void => {
      const pinned = reader.pin();
      const names = namesIn(database, pinned);
      let next: ByteString | undefined = "";
      work(() => {
        const slice = keysIn(names, { start: next ?? "", end: undefined }, SLICE_KEYS);
        const found = slice.keys.find((key) => isCursorOf(key, cursor));
        next = slice.next;
        if (found === undefined && next !== undefined) return false;
        const reply = newReply();
        // If the cursor's key was deleted, the scan restarts: it may repeat keys, but not skip any.
        this.#answer(names, found ?? "", options, reply);
        pinned.release();
        done([reply.take()].values());
        return true;
      });
    };
    return { kind: "long", ...keysLike(options.pattern, database), start };
  }
}

function randomKey(database: number): Action {
  const look = ({ withCollections }: Looked, reply: Reply): void =>
    reply.bulkOrNone(drawKey(namesIn(database, withCollections), Math.random));
  return { kind: "look", ...keysLike("*", database), look };
}

export function scanCommands(): Commands {
  const scans = new Scans();
  const generic = { group: "generic", keys: [0, 0, 0], flags: ["readonly"] } as const;
  return {
    keys: {
      ...generic,
      arity: 2,
      summary: "Returns all keys that match a pattern.",
      compile: ([pattern = ""], session) =>
        (session.transaction.isOpen ? collectKeys : listKeys)(pattern, databaseOfSession(session)),
    },
    scan: {
      ...generic,
      arity: -2,
      summary: "Returns all keys in several calls. The cursor is valid on every node.",
      compile: (words, session) => scans.scan(words, databaseOfSession(session)),
    },
    randomkey: {
      ...generic,
      arity: 1,
      summary: "Some key.",
      compile: (_words, session) => randomKey(databaseOfSession(session)),
    },
  };
}
