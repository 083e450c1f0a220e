/** XADD, XRANGE and the other commands on the entries of a stream. */

import {
  type ByteString,
  isExact,
  packFields,
  type StepResult,
  type StreamChange,
  type Trim,
  unpackFields,
} from "../../../kv/index.ts";
import {
  type Action,
  type Elements,
  fail,
  NOT_AN_INTEGER,
  SYNTAX_ERROR,
  type Write,
} from "../action.ts";
import type { Commands } from "../commands/command.ts";
import {
  ALL,
  answerCount,
  answerLength,
  ask,
  type Element,
  type Picked,
} from "../commands/elements.ts";
import { eachElement, type Items, type Rest, sizeOf } from "../execution/steps.ts";
import { inParts, trimmingAfter } from "../parts/in-parts.ts";
import { safeInteger } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import {
  bulkId,
  type IdRange,
  INVALID_ID,
  idFrom,
  idRangeFrom,
  newIdFrom,
  ZERO_ID,
} from "./ids.ts";
import { isTrimming, parseTrim } from "./trimming.ts";

const of = "stream";
/** The highest number of entries that one command reads. */
export const ENTRIES_MAX = 0xffff_ffff;

type Refusals = NonNullable<Write["refusals"]>;

/** Changes a stream, and gets what the change concerned. */
export function changeStream(
  key: ByteString,
  change: StreamChange<ByteString>,
  answer: (done: Elements, reply: Reply) => void,
  refusals: Refusals = {},
): Write {
  return {
    kind: "write",
    step: { kind: "operation", operation: { kind: "change-stream", key, change } },
    refusals,
    answer: (result, reply) => {
      if (result.kind === "elements") answer(result, reply);
    },
  };
}

export function errorOf(text: string): (reply: Reply) => void {
  return (reply) => reply.error(text);
}

// ---- Replies -----------------------------------------------------------------------------------

export function answerEntry({ name, value }: Element, reply: Reply): void {
  reply.list(2);
  bulkId(name, reply);
  // A consumer may have an entry that was deleted.
  if (value === "") reply.noList();
  else reply.bulks(unpackFields(value));
}

export function answerEntries(entries: Items, reply: Reply): Rest {
  reply.list(sizeOf(entries));
  return eachElement(entries, (entry) => answerEntry(entry, reply));
}

// ---- Commands ----------------------------------------------------------------------------------

const WRONG_COUNT = fail("ERR wrong number of arguments for 'xadd' command");
const NOT_HIGHER =
  "ERR The ID specified in XADD is equal or smaller than the target stream top item";
const TOO_LARGE =
  "ERR the entry is too large, or too many others have to go at once; nothing was done";
const EXHAUSTED = "ERR The stream has exhausted the last possible ID, unable to add more items";

const ADD_REFUSALS: Refusals = {
  "out-of-range": errorOf(NOT_HIGHER),
  overflow: errorOf(EXHAUSTED),
  "too-large": errorOf(TOO_LARGE),
  "too-many-keys": errorOf(TOO_LARGE),
};

function add(words: readonly ByteString[]): Action {
  const key = words[0] ?? "";
  let at = 1;
  let trim: Trim | undefined;
  let onlyExisting = false;
  for (;;) {
    const word = words[at]?.toLowerCase() ?? "";
    if (word === "nomkstream") {
      onlyExisting = true;
      at += 1;
    } else if (isTrimming(word) && at + 1 < words.length) {
      const parsed = parseTrim(words, at, true);
      if (!("trim" in parsed)) return parsed;
      ({ trim, at } = parsed);
    } else break;
  }
  const id = newIdFrom(words[at] ?? "");
  if (id === undefined) return INVALID_ID;
  const fields = words.slice(at + 1);
  if (fields.length === 0 || fields.length % 2 === 1) return WRONG_COUNT;
  if (id.kind === "exact" && id.id === ZERO_ID) {
    return fail("ERR The ID specified in XADD must be greater than 0-0");
  }
  const change = { does: "add", id, value: packFields(fields), onlyExisting, trim } as const;
  const write = changeStream(
    key,
    change,
    ({ items: [item] }, reply) => {
      if (item === undefined) reply.none();
      else bulkId(item.name, reply);
    },
    ADD_REFUSALS,
  );
  // What an approximate trim leaves is removed by the next entries.
  return trim === undefined || !isExact(trim)
    ? write
    : trimmingAfter(write, changeStream(key, { does: "trim", trim }, answerCount));
}

function entriesIn({ first, last }: IdRange, limit: number, reverse = false): Picked {
  const ends = { min: first, max: last, isMinOpen: false, isMaxOpen: false };
  return { by: "lex", ...ends, reverse, offset: 0, limit };
}

function range(reverse: boolean) {
  return ([key = "", one = "", other = "", ...options]: readonly ByteString[]): Action => {
    const ids = reverse ? idRangeFrom(other, one) : idRangeFrom(one, other);
    if (!("first" in ids)) return ids;
    const limit = countFrom(options);
    if (typeof limit !== "number") return limit;
    if (limit === 0) return readNothing(key);
    const pick = entriesIn(ids, limit, reverse);
    return ask({ of, key, pick }, answerEntries);
  };
}

/** With a count of 0, Redis tells a missing stream from one that exists, even without entries. */
function readNothing(key: ByteString): Action {
  return {
    kind: "ask",
    operations: [{ kind: "read-stream", key, part: { part: "state" } }],
    answer: ([found], reply) => {
      const isThere = found?.kind === "elements" && (found.count > 0 || found.isMore);
      if (isThere) reply.noList();
      else reply.list(0);
    },
  };
}

function countFrom(options: readonly ByteString[]): number | Action {
  let limit = ENTRIES_MAX;
  for (let at = 0; at < options.length; at += 2) {
    if (options[at]?.toUpperCase() !== "COUNT" || at + 1 >= options.length) {
      return SYNTAX_ERROR;
    }
    const count = safeInteger(options[at + 1]);
    if (count === undefined) return NOT_AN_INTEGER;
    limit = Math.max(0, Math.min(count, ENTRIES_MAX));
  }
  return limit;
}

function remove([key = "", ...words]: readonly ByteString[]): Action {
  const ids = idsFrom(words);
  return ids === undefined ? INVALID_ID : changeStream(key, { does: "delete", ids }, answerCount);
}

export function idsFrom(words: readonly ByteString[]): readonly ByteString[] | undefined {
  const ids: ByteString[] = [];
  for (const word of words) {
    const id = idFrom(word);
    if (id === undefined) return undefined;
    ids.push(id);
  }
  return ids;
}

function trimStream([key = "", ...words]: readonly ByteString[]): Action {
  const parsed = parseTrim(words, 0, false);
  if (!("trim" in parsed)) return parsed;
  const { trim } = parsed;
  if (trim === undefined) return SYNTAX_ERROR;
  return inParts(changeStream(key, { does: "trim", trim }, answerCount));
}

const LOWER_LAST = "ERR The ID specified in XSETID is smaller than the target stream top item";
const TOO_FEW =
  "ERR The entries_added specified in XSETID is smaller than the target stream length";

function setLast([key = "", word, ...options]: readonly ByteString[]): Action {
  const id = idFrom(word);
  if (id === undefined) return INVALID_ID;
  let added: number | undefined;
  let deleted: ByteString | undefined;
  for (let at = 0; at < options.length; at += 2) {
    const name = options[at]?.toUpperCase();
    const value = options[at + 1];
    if (value === undefined) return SYNTAX_ERROR;
    if (name === "ENTRIESADDED") {
      added = safeInteger(value);
      if (added === undefined) return NOT_AN_INTEGER;
      if (added < 0) return fail("ERR entries_added must be positive");
    } else if (name === "MAXDELETEDID") {
      deleted = idFrom(value);
      if (deleted === undefined) return INVALID_ID;
      if (id < deleted) {
        return fail(
          "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id",
        );
      }
    } else return SYNTAX_ERROR;
  }
  const write = changeStream(key, { does: "set-last", id, added, deleted }, () => {}, {
    "out-of-range": errorOf(LOWER_LAST),
    overflow: errorOf(TOO_FEW),
  });
  return { ...write, answer: (_result: StepResult, reply: Reply) => reply.ok() };
}

const stream = { group: "stream", keys: [1, 1, 1] } as const;

export const ENTRY_COMMANDS: Commands = {
  xadd: {
    ...stream,
    arity: -5,
    flags: ["write", "denyoom", "fast"],
    summary: "Adds an entry to a stream.",
    compile: add,
  },
  xlen: {
    ...stream,
    arity: 2,
    flags: ["readonly", "fast"],
    summary: "Counts the entries of a stream.",
    compile: ([key = ""]) => ask({ of, key, pick: ALL, shows: "count" }, answerLength),
  },
  xrange: {
    ...stream,
    arity: -4,
    flags: ["readonly"],
    summary: "Returns entries between two ids.",
    compile: range(false),
  },
  xrevrange: {
    ...stream,
    arity: -4,
    flags: ["readonly"],
    summary: "Returns entries between two ids, the newest first.",
    compile: range(true),
  },
  xdel: {
    ...stream,
    arity: -3,
    flags: ["write", "fast"],
    summary: "Deletes entries of a stream.",
    compile: remove,
  },
  xtrim: {
    ...stream,
    arity: -4,
    flags: ["write"],
    summary: "Removes the oldest entries of a stream.",
    compile: trimStream,
  },
  xsetid: {
    ...stream,
    arity: -3,
    flags: ["write", "denyoom", "fast"],
    summary: "Changes the last id of a stream.",
    compile: setLast,
  },
};
