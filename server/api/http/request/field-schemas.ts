/** Fields of small JSON bodies. Each has one error message, which says what is allowed. */
import * as z from "zod";

export function whole(min: number, max: number, error = `is a whole number from ${min} to ${max}`) {
  return z.int({ error }).min(min, { error }).max(max, { error });
}

export function text(charactersMax: number) {
  const error = `is a string of 1 to ${charactersMax} characters`;
  return z.string({ error }).min(1, { error }).max(charactersMax, { error });
}
