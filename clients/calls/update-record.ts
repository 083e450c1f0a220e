/** The other updates pass the value, so a function of `kv.update` may take its record for that. */
import type { Entry } from "../entry.ts";
import { InvalidArgumentError } from "../errors.ts";

/** Lets a log show the value, and not its getter. */
const INSPECT = Symbol.for("nodejs.util.inspect.custom");

/** Refuses the result of a function that converts the record, and never reads its value. */
export function needingValue<Result>(
  change: (entry: Entry) => Result | Promise<Result>,
): (entry: Entry) => Promise<Result> {
  return async (entry) => {
    let isConverted = false;
    let isRead = false;
    let value: unknown = entry.value;
    Object.defineProperties(entry, {
      value: {
        get() {
          isRead = true;
          return value;
        },
        set(next) {
          value = next;
        },
      },
      // Each conversion to a text or a number reads this tag.
      [Symbol.toStringTag]: {
        get() {
          isConverted = true;
          return undefined;
        },
      },
      [INSPECT]: { value: () => ({ ...entry }) },
    });
    const result = await change(entry);
    if (isRead || !isConverted || result === undefined) return result;
    throw new InvalidArgumentError("the function of kv.update gets the record; use its value");
  };
}
