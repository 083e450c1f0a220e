/** HRANDFIELD, SRANDMEMBER and ZRANDMEMBER: elements that are chosen at random. */
import type { ByteString, CollectionKind } from "../../../kv/index.ts";
import { type Action, beyondLimit, NOT_AN_INTEGER, SYNTAX_ERROR } from "../action.ts";
import { placeIn } from "../numbers.ts";
import type { Reply } from "../reply.ts";
import { ask, type Element, presentIn } from "./elements.ts";

/** With repetitions, the reply can be longer than the collection. */
const REPEATED_MAX = 1_000;
const TOO_MANY = beyondLimit(`ERR value is out of range, must be at least -${REPEATED_MAX}`);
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
    if (count < -REPEATED_MAX) return TOO_MANY;
    const pick = {
      by: "random",
      seed: randomSeed(),
      count: Math.min(Math.abs(count), SEEDS - 1),
      isDistinct: count >= 0,
    } as const;
    return ask({ of, key, pick, shows: isWhole ? "all" : "names" }, (found, reply) => {
      const present = presentIn(found);
      if (isWhole) answerBoth(present, answerMore, reply);
      else reply.bulks(present.map(({ name }) => name));
    });
  };
}

function drawOne(of: CollectionKind, key: ByteString): Action {
  const pick = { by: "random", seed: randomSeed(), count: 1, isDistinct: true } as const;
  return ask({ of, key, pick, shows: "names" }, ({ items: [item] }, reply) =>
    reply.bulkOrNone(item?.name),
  );
}

/** Pairs are lists of their own in RESP3. */
function answerBoth(
  elements: readonly Element[],
  answerMore: (element: Element, reply: Reply) => void,
  reply: Reply,
): void {
  reply.pairs(elements.length);
  for (const element of elements) {
    reply.pair();
    reply.bulk(element.name);
    answerMore(element, reply);
  }
}
