/** Requests that all kinds of clients use. */

import type { SeededRandom } from "../../../../raft/index.ts";
import type { Operation, ValuePart } from "../../../../server/kv/index.ts";
import { keyIn, type PlainCondition } from "../../../../server/kv/index.ts";
import { pick } from "../environment/chance.ts";
import type { Shape } from "../shape.ts";

export const NO_CONDITION: PlainCondition = { kind: "none" };

/** A condition on a revision has one that is or recently was the latest. */
export function drawCondition(random: SeededRandom, seenRevision: number): PlainCondition {
  const revision = Math.max(1, seenRevision - random.below(3));
  return pick<PlainCondition>(random, [
    NO_CONDITION,
    NO_CONDITION,
    NO_CONDITION,
    { kind: "exists" },
    { kind: "absent" },
    { kind: "revision", revision },
  ]);
}

/** Returns the `count`th value of a client. All values are different. */
export function drawValue(
  random: SeededRandom,
  client: number,
  count: number,
  bytesMax: number,
): string {
  return `${client}/${count} `.padEnd(random.below(bytesMax + 1), ".");
}

/** The end of the first piece, and the length from which a value is large. */
const EDGES = [8_160, 65_536, 65_536] as const;

/** Returns a small operation that may make the key's value large, or works on a part of it. */
export function drawEdit(random: SeededRandom, key: string): Operation<string> {
  const offset = pick(random, EDGES) - 2 + random.below(4);
  const value = pick(random, ["ab", "\xe2\x82\xac", "\xff", "\0\0\0"]);
  return pick<Operation<string>>(random, [
    { kind: "set-range", key, offset, value, onlyLength: true },
    { kind: "set-range", key, offset, value, onlyLength: true },
    { kind: "set-bit", key, offset: 8 * offset + random.below(8), bit: pick(random, [0, 1]) },
    { kind: "append", key, value, onlyLength: true },
    {
      kind: "get",
      key,
      part: pick<ValuePart>(random, ["length", { first: offset, last: offset + 3 }]),
    },
  ]);
}

/** Most keys stay in database 0, where more kinds of requests meet. */
export function drawKeyIn(random: SeededRandom, hasDatabases: boolean, name: string): string {
  return keyIn(hasDatabases ? pick(random, [0, 0, 0, 0, 1, 15]) : 0, name);
}

/** Returns the key with a prefix and a number. */
export type KeyOf = (prefix: string, number: number) => string;

const LONG_KEY_BYTES = [15_010, 0, 16_384, 1_025];

export function keysOf({ hasLongKeys = false }: Pick<Shape, "hasLongKeys">): KeyOf {
  return (prefix, number) => {
    const length = hasLongKeys ? (LONG_KEY_BYTES[number % LONG_KEY_BYTES.length] ?? 0) : 0;
    return prefix + String(number).padStart(length - prefix.length, ".");
  };
}
