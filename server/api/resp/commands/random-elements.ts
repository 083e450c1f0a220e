/** HRANDFIELD, SRANDMEMBER and ZRANDMEMBER: elements that are chosen at random. */

import type { ByteString, CollectionKind } from "../../../kv/index.ts";
import { type Action, beyondLimit, NOT_AN_INTEGER, SYNTAX_ERROR } from "../action.ts";
import { eachElement, sizeOf } from "../execution/steps.ts";
import { placeIn } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import { ask, type Element } from "./elements.ts";

const SEEDS = 2 ** 32;

export function randomSeed(): number {
  return Math.floor(Math.random() * SEEDS);
}

/** `option` adds more about each element to the reply, if `answerMore` is given. */
export function drawElements(
  of: CollectionKind,
  option = "",
  answerMore?: (element: Element, reply: Reply) => void,
) {
  return ([key = "", amount, ...words]: readonly ByteString[]): Action => {
    if (amount === undefined) return drawOne(of, key);
    const count = placeIn(amount);
    if (count === undefined) return NOT_AN_INTEGER;
    const isWhole = answerMore !== undefined && words[0]?.toUpperCase() === option;
    if (words.length > (isWhole ? 1 : 0)) return SYNTAX_ERROR;
    // No reply could hold so many, and drawing them would take long.
    if (count <= -SEEDS) return beyondLimit("ERR value is out of range");
    const pick = {
      by: "random",
      seed: randomSeed(),
      count: Math.min(Math.abs(count), SEEDS - 1),
      isDistinct: count >= 0,
    } as const;
    return ask({ of, key, pick, shows: isWhole ? "all" : "names" }, (found, reply) => {
      if (isWhole) reply.pairs(sizeOf(found));
      else reply.list(sizeOf(found));
      return eachElement(found, (element) => {
        if (isWhole) reply.pair();
        reply.bulk(element.name);
        if (isWhole) answerMore(element, reply);
      });
    });
  };
}

function drawOne(of: CollectionKind, key: ByteString): Action {
  const pick = { by: "random", seed: randomSeed(), count: 1, isDistinct: true } as const;
  return ask({ of, key, pick, shows: "names" }, ({ items: [item] }, reply) =>
    reply.bulkOrNone(item?.name),
  );
}
