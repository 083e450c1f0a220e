/** Random operations on lists. There are few keys and values, so that the operations interact. */
import type { SeededRandom } from "../../../../../raft/index.ts";
import { pick } from "../../../../../raft/testing/dice.ts";
import type { Operation } from "../../../2-commands/command/operation.ts";

const LISTS = ["a", "b", "l", "m"];
const VALUES = ["x", "y", ""];
const RANKS = [0, 1, 2, 5, -1, -2, -5];

export function drawOnList(random: SeededRandom): Operation<string> {
  const key = pick(random, LISTS);
  const value = pick(random, VALUES);
  const end = pick(random, ["first", "last"] as const);
  const seed = random.below(2 ** 32);
  const count = random.below(9);
  const drawn = { by: "random", seed, count, isDistinct: random.below(2) === 0 } as const;
  const of = pick(random, ["hash", "set", "sorted-set", "list"] as const);
  const many = Array.from({ length: 120 }, (_, at) => String(at));
  const operations: readonly Operation<string>[] = [
    { kind: "push", key, end, values: [value], onlyExisting: false },
    { kind: "push", key, end, values: many, onlyExisting: false },
    { kind: "move-item", key, to: pick(random, LISTS), from: "first", end },
    { kind: "move-item", key, to: key, from: "last", end },
    { kind: "set-item", key, rank: pick(random, RANKS), value },
    { kind: "insert-item", key, pivot: pick(random, VALUES), value, isBefore: end === "first" },
    { kind: "remove-items", key, value, count: pick(random, [0, 1, -2]) },
    { kind: "trim", key, first: pick(random, RANKS), last: pick(random, RANKS) },
    { kind: "take", key, of, pick: drawn, shows: "all" },
    { kind: "elements", key, of, pick: drawn, shows: "all" },
    { kind: "delete", key, condition: { kind: "none" }, wantPrevious: false },
  ];
  return pick(random, operations);
}
