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
/** KEYS keeps the slices of its reply until they have this size. */
const KEPT_BYTES = 16 * 1024;

type Range = { readonly start: ByteString; readonly end: ByteString | undefined };

interface Slice {
  /** Undefined if the pattern takes too long. */
  readonly keys: readonly ByteString[] | undefined;
  readonly next: ByteString | undefined;
}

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

/** Yields the keys from `start` on that match, one slice at a time. */
function* matching(
  reader: Listing,
  pattern: ByteString,
  start: ByteString | undefined,
): Generator<Slice, undefined> {
  const end = prefixEnd(literalPrefix(pattern));
  for (let next = start; next !== undefined; ) {
    const slice = keysIn(reader, { start: next, end }, keysFor(pattern, SLICE_KEYS));
    next = slice.next;
    yield { keys: matchingKeys(pattern, slice.keys), next };
  }
}

function bulksOf(keys: readonly ByteString[]): ByteString {
  return keys.map((key) => `$${key.length}\r\n${key}\r\n`).join("");
}

/**
 * Counts the keys that match, because clients need the number before the first key. Returns the
 * pieces of the reply, which visit the same state again for the keys that were too many to keep.
 */
function* counting(reader: Listing, pattern: ByteString): Steps<IterableIterator<ByteString>> {
  let count = 0;
  let kept = "";
  let rest: ByteString | undefined = literalPrefix(pattern);
  for (const { keys, next } of matching(reader, pattern, rest)) {
    if (keys === undefined) return [`-${TOO_SLOW_PATTERN}\r\n`].values();
    count += keys.length;
    if (kept.length < KEPT_BYTES) {
      kept += bulksOf(keys);
      rest = next;
    }
    if (next !== undefined) yield 0;
  }

  return piecesOf(reader, pattern, `*${count}\r\n${kept}`, rest);
}

function* piecesOf(
  reader: Listing,
  pattern: ByteString,
  beginning: ByteString,
  rest: ByteString | undefined,
): Generator<ByteString> {
  yield beginning;
  // The keys were counted in the same state, so the pattern does not take too long.
  for (const { keys = [] } of matching(reader, pattern, rest)) yield bulksOf(keys);
}

/** For a command that may show any key that matches the pattern. */
function keysLike(pattern: ByteString, database: number): Pick<Long, "keysLike" | "shows"> {
  return {
    keysLike: keyIn(database, pattern),
    shows: () => [prefixScope(keyIn(database, literalPrefix(pattern)))],
  };
}

function listKeys(pattern: ByteString, database: number): Action {
  return {
    kind: "long",
    ...keysLike(pattern, database),
    start: ({ reader, work }, done) => {
      const pinned = reader.pin();
      const steps = counting(namesIn(database, pinned), pattern);
      work(() => {
        const step = steps.next();
        if (step.done === true) done(releasing(pinned, step.value));
        return step.done === true;
      });
    },
  };
}

/** In a transaction, the keys are part of one reply, which is sent when it is complete. */
function collectKeys(pattern: ByteString, database: number): Action {
  const look = ({ withCollections }: Looked, reply: Reply): Steps =>
    collecting(namesIn(database, withCollections), pattern, reply);
  return { kind: "look", ...keysLike(pattern, database), look };
}

function* collecting(reader: Listing, pattern: ByteString, reply: Reply): Steps {
  for (const piece of yield* counting(reader, pattern)) {
    reply.whole(piece);
    yield 0;
  }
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
  const look = ({ withCollections }: Looked, reply: Reply): void => {
    const key = withCollections.randomKey(database, Math.random());
    reply.bulkOrNone(key && nameOf(key));
  };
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
