/** LPOS: the places of an item in a list. */

import type { ByteString, Steps } from "../../../kv/index.ts";
import {
  type Action,
  type Derivation,
  fail,
  NOT_AN_INTEGER,
  type ReadMore,
  SYNTAX_ERROR,
} from "../action.ts";
import { eachOf, pagesIn } from "../execution/steps.ts";
import { placeIn } from "../wire/numbers.ts";
import { ALL } from "./elements.ts";

interface Options {
  /** From which match on; negative from the end of the list. */
  rank: number;
  /** 0 for all of them; undefined for one, whose place is the reply. */
  count: number | undefined;
  /** How many items are compared; 0 for all. */
  most: number;
}

const PLACE_BYTES = 8;
const FIRST_ITEMS = 64;
const RANK_ZERO = fail(
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use " +
    "negative to start from the end of the list",
);

function parse(words: readonly ByteString[]): Options | Action {
  const options: Options = { rank: 1, count: undefined, most: 0 };
  for (let at = 0; at < words.length; at += 2) {
    const name = words[at]?.toUpperCase() ?? "";
    if (!["RANK", "COUNT", "MAXLEN"].includes(name) || at + 1 >= words.length) return SYNTAX_ERROR;
    const value = placeIn(words[at + 1]);
    if (name === "RANK") {
      if (value === undefined) return NOT_AN_INTEGER;
      if (value === 0) return RANK_ZERO;
      options.rank = value;
    } else if (value === undefined || value < 0) return fail(`ERR ${name} can't be negative`);
    else if (name === "COUNT") options.count = value;
    else options.most = value;
  }
  return options;
}

/** A draft reads all picked items at once, so the list is searched in growing parts. */
function* placesOf(
  key: ByteString,
  item: ByteString,
  length: number,
  { rank, count, most }: Options,
  read: ReadMore,
): Steps<readonly number[]> {
  const reverse = rank < 0;
  const wanted = count === 0 ? Number.POSITIVE_INFINITY : (count ?? 1);
  const end = most === 0 ? length : Math.min(length, most);
  const places: number[] = [];
  let matches = 0;
  for (let at = 0; at < end; ) {
    const last = Math.min(end, 4 * at + FIRST_ITEMS) - 1;
    const pick = { by: "rank", first: at, last, reverse } as const;
    const found = yield* read({ kind: "elements", of: "list", key, pick, shows: "all" });
    if (found?.kind !== "elements" || found.count === 0) break;
    for (const page of pagesIn(found)) {
      const before = places.length;
      for (const one of page) {
        if (one?.value === item) {
          matches += 1;
          if (matches >= Math.abs(rank)) places.push(reverse ? length - 1 - at : at);
          if (places.length === wanted) return places;
        }
        at += 1;
      }
      yield PLACE_BYTES * (places.length - before);
    }
  }
  return places;
}

export function findPlaces([key = "", item = "", ...words]: readonly ByteString[]): Action {
  const options = parse(words);
  if (!("most" in options)) return options;
  return {
    kind: "derived",
    needs: [],
    reads: [{ kind: "elements", of: "list", key, pick: ALL, shows: "count" }],
    then: ([list], _revision, read) => {
      const length = list?.kind === "elements" ? list.length : 0;
      return answering(placesOf(key, item, length, options, read), options);
    },
  };
}

function* answering(search: Steps<readonly number[]>, { count }: Options): Steps<Derivation> {
  const places = yield* search;
  return (reply) => {
    if (count !== undefined) reply.list(places.length);
    else if (places.length === 0) reply.none();
    return eachOf(places, (place) => {
      reply.integer(place);
      return PLACE_BYTES;
    });
  };
}
