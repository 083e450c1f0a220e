/**
 * What results say about the fields of a hash. A field has no score, so the stored format keeps
 * these facts in the score's place.
 */
import type { Element } from "./result.ts";

/** Takes a field of a read. Returns a cluster time, or undefined if the field does not expire. */
export function shownDeadlineOf({ score }: Element): number | undefined {
  return score === 0 ? undefined : score;
}

/** The items in the result of `expire-fields`. */
export const UNCHANGED_FIELD: Element = { name: "", value: "", score: 0 };
export const CHANGED_FIELD: Element = { name: "", value: "", score: 1 };

/** Takes an item in the result of `expire-fields`. */
export function isFieldChanged({ score }: Element): boolean {
  return score === CHANGED_FIELD.score;
}
