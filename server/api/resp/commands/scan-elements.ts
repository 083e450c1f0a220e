/**
 * HSCAN, SSCAN and ZSCAN: a collection in several replies, in the order of its names. As in SCAN, a
 * cursor stands for a name that this node remembers, or finds again among all names.
 */
import type { ByteString, CollectionKind } from "../../../kv/index.ts";
import { type Action, type Elements, fail, NOT_AN_INTEGER, SYNTAX_ERROR } from "../action.ts";
import { allMatching, TOO_SLOW_PATTERN } from "../glob.ts";
import { integer, placeIn } from "../numbers.ts";
import type { Reply } from "../reply.ts";
import { cursorOf, ScanCursors } from "../scan-cursors.ts";
import { type Element, presentIn } from "./elements.ts";

/** As in Redis, small collections are returned as a whole. */
const COUNT_MIN = 128;
const COUNT_MAX = 1_000;

interface Options {
  readonly pattern: ByteString;
  readonly count: number;
}

function parse(words: readonly ByteString[]): Options | Action {
  let [pattern, count] = ["*", COUNT_MIN];
  for (let at = 0; at < words.length; at += 2) {
    const [name, value] = [words[at]?.toUpperCase(), words[at + 1]];
    if (value === undefined) return SYNTAX_ERROR;
    if (name === "MATCH") pattern = value;
    else if (name === "COUNT") {
      const wanted = placeIn(value);
      if (wanted === undefined) return NOT_AN_INTEGER;
      if (wanted < 1) return SYNTAX_ERROR;
      count = Math.min(Math.max(wanted, COUNT_MIN), COUNT_MAX);
    } else return SYNTAX_ERROR;
  }
  return { pattern, count };
}

/** `textsOf` is what the reply contains of each element. */
export function scanElements(
  of: CollectionKind,
  textsOf: (element: Element) => readonly ByteString[],
) {
  const cursors = new ScanCursors();

  function answer({ length }: Elements, page: Page, { pattern }: Options, reply: Reply): void {
    const found = allMatching(pattern, page.elements, ({ name }) => name);
    if (found === undefined) {
      reply.error(TOO_SLOW_PATTERN);
      return;
    }
    const last = page.elements.at(-1);
    const isOver = page.isLast || last === undefined || page.elements.length === length;
    reply.list(2);
    reply.bulk(isOver ? "0" : String(cursors.cursorFor(last.name)));
    reply.bulks(found.flatMap(textsOf));
  }

  return ([key = "", text, ...words]: readonly ByteString[]): Action => {
    const cursor = integer(text);
    if (cursor === undefined || cursor < 0n) return fail("ERR invalid cursor");
    const options = parse(words);
    if (!("pattern" in options)) return options;
    const isFirst = cursor === 0n;
    const name = isFirst ? undefined : cursors.find(Number(cursor));
    const isKnown = isFirst || name !== undefined;
    const limit = isKnown ? options.count : 2 ** 32 - 1;
    const pick = { by: "after", name, limit } as const;
    return {
      kind: "ask",
      operations: [{ kind: "elements", of, key, pick, shows: "all" }],
      answer: ([found], reply) => {
        if (found?.kind !== "elements") return;
        const all = presentIn(found);
        const page = isKnown
          ? { elements: all, isLast: !found.isMore && all.length < limit }
          : pageAfter(Number(cursor), all, options.count);
        answer(found, page, options, reply);
      },
    };
  };
}

interface Page {
  readonly elements: readonly Element[];
  readonly isLast: boolean;
}

/**
 * The cursor is old or from another node. If its element was deleted, the scan begins again: it may
 * return elements twice, and must not leave any out.
 */
function pageAfter(cursor: number, all: readonly Element[], count: number): Page {
  const start = all.findIndex(({ name }) => cursorOf(name) === cursor) + 1;
  const elements = all.slice(start, start + count);
  return { elements, isLast: start + count >= all.length };
}
