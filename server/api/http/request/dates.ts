/** Dates in requests: RFC 3339 with a time zone, or milliseconds since 1970. */
import * as z from "zod";

/** The end of the year 9999, beyond which RFC 3339 has no dates. */
export const DATE_MS_MAX = 253_402_300_799_999;

export const A_DATE = "a date with a time zone, like 2030-01-31T09:00:00Z";

const LOST_PLUS = /:\d\d(?:\.\d+)? \d\d:?\d\d$/u;

export const dateText = z.iso.datetime({
  offset: true,
  error: ({ input }) =>
    LOST_PLUS.test(String(input))
      ? "has a space for the + of its time zone; in a URL, write + as %2B"
      : `must be ${A_DATE}`,
});

/** For a valid `dateText`. Dates before 1970 are all in the past. */
export function dateMs(text: string): number {
  return Math.max(0, Date.parse(text));
}
