/** Converts the options of a schedule to the function that gives its dates. */
import { hasNoReturn } from "../../encoding/any-value.ts";
import { inMs } from "../../encoding/request-options.ts";
import { InvalidArgumentError } from "../../errors.ts";
import type { ScheduleOptions } from "../../options.ts";

/** Returns the first date after `afterMs`; undefined if there is none. */
export type NextDate = (afterMs: number) => number | undefined;

/** No time zone sets its clocks back by more than this, and each does so at a quarter hour. */
const REPEATED_MS_MAX = 7_200_000;
const QUARTER_HOUR_MS = 900_000;

export function datesOf({ everyMs, every, next }: ScheduleOptions): NextDate {
  const intervalMs = inMs(everyMs, every);
  if (intervalMs && next === undefined)
    return (afterMs) => afterMs - (afterMs % intervalMs) + intervalMs;
  if (intervalMs !== undefined || next === undefined)
    throw new InvalidArgumentError("a schedule needs either every, above 0, or next");
  if (next.length === 0 && isIterator(next))
    throw new InvalidArgumentError("next must compute each date from its argument, not count on");
  let known: { readonly afterMs: number; readonly dateMs: number | undefined } | undefined;
  return (afterMs) => {
    // A function that counts from the present would otherwise postpone its date for ever.
    if (known?.afterMs !== afterMs) known = { afterMs, dateMs: dateAfter(next, afterMs) };
    return known.dateMs;
  };
}

/** So many later dates in a row are no chance, also for a function with random delays. */
const ITERATED_DATES = 12;

/** An iterator starts anew with each process, and so skips the dates that an outage has missed. */
function isIterator(next: NonNullable<ScheduleOptions["next"]>): boolean {
  let lastMs = Number.NEGATIVE_INFINITY;
  for (let calls = 0; calls < ITERATED_DATES; calls += 1) {
    const date = next(new Date(0)) ?? undefined;
    if (date === undefined) return calls > 0;
    // `dateAfter` refuses a promise, and its rejection must not end the process.
    Promise.resolve(date).catch(() => undefined);
    // A function that counts from the present moves on by less.
    if (!(Number(date) >= lastMs + 1_000)) return false;
    lastMs = Number(date);
  }
  return true;
}

/**
 * In the hour that autumn repeats, croner 10 returns dates of the first pass. So after a date of
 * the recent past, `next` is asked again at the last moment of each following quarter hour.
 */
function dateAfter(
  next: NonNullable<ScheduleOptions["next"]>,
  afterMs: number,
): number | undefined {
  for (let askedMs = afterMs; ; askedMs += QUARTER_HOUR_MS - ((askedMs + 1) % QUARTER_HOUR_MS)) {
    const date = next(new Date(askedMs)) ?? undefined;
    if (date === undefined && hasNoReturn(next))
      throw new InvalidArgumentError("next returns nothing; return a date, or null for the end");
    if (date === undefined) return undefined;
    // A promise is refused below, and its rejection must not end the process.
    Promise.resolve(date).catch(() => undefined);
    const dateMs = Number(date);
    if (Number.isSafeInteger(dateMs) && dateMs > askedMs) return dateMs;
    const mayBeRepeated = Math.max(askedMs - dateMs, askedMs - afterMs) < REPEATED_MS_MAX;
    // A date of the first pass is earlier than the argument, so an equal one is a wrong rule.
    if (!mayBeRepeated || dateMs === askedMs)
      throw new InvalidArgumentError(`next must return a date after ${new Date(askedMs)}: ${date}`);
  }
}
