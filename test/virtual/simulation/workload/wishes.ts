/** Requests that all kinds of clients use. */

import type { SeededRandom } from "../../../../raft/index.ts";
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
