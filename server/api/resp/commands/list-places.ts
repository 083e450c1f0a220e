/** LPOS: the places of an item in a list. */

import type { ByteString, Steps } from "../../../kv/index.ts";
import { type Action, fail, NOT_AN_INTEGER, SYNTAX_ERROR } from "../action.ts";
import { eachOf, pagesIn } from "../execution/steps.ts";
import { placeIn } from "../wire/numbers.ts";
import { ask } from "./elements.ts";

interface Options {
  /** From which match on; negative from the end of the list. */
  rank: number;
  /** 0 for all of them; undefined for one, whose place is the reply. */
  count: number | undefined;
  /** How many items are compared; 0 for all. */
  most: number;
}

const PLACE_BYTES = 8;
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

export function findPlaces([key = "", item = "", ...words]: readonly ByteString[]): Action {
  const options = parse(words);
  if (!("most" in options)) return options;
  const { rank, count, most } = options;
  const reverse = rank < 0;
  const pick = { by: "rank", first: 0, last: most === 0 ? -1 : most - 1, reverse } as const;
  const wanted = count === 0 ? Number.POSITIVE_INFINITY : (count ?? 1);
  return ask({ of: "list", key, pick }, function* answer(found, reply): Steps {
    const places: number[] = [];
    let at = 0;
    let matches = 0;
    for (const page of pagesIn(found)) {
      const before = places.length;
      for (const one of page) {
        if (one?.value === item && places.length < wanted) {
          matches += 1;
          if (matches >= Math.abs(rank)) places.push(reverse ? found.length - 1 - at : at);
        }
        at += 1;
      }
      if (places.length === wanted) break;
      yield PLACE_BYTES * (places.length - before);
    }
    if (count !== undefined) reply.list(places.length);
    else if (places.length === 0) reply.none();
    yield* eachOf(places, (place) => {
      reply.integer(place);
      return PLACE_BYTES;
    });
  });
}
