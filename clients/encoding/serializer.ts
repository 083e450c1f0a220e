/**
 * Stores values that JSON cannot hold, with a library that the caller brings. Its output is stored
 * with the type "text". So it comes back exactly, and a value of the type "json" is known to be
 * from a writer without the serializer, and is not given to it.
 */
import { InvalidArgumentError, UnexpectedResponseError } from "../errors.ts";
import type { Serializer } from "../options.ts";
import { shown } from "./any-value.ts";
import { differenceOf } from "./difference.ts";
import { wellFormed } from "./key.ts";
import { firstRounded, largeIntegersIn } from "./rounded-numbers.ts";

export const USE_SERIALIZER = "use the option serializer, with superjson or devalue";

/**
 * Returns the text to store. Refuses a value whose text the serializer could not parse, or would
 * parse to other data. `mayChange` is for a caller whose schema may undo such a change.
 */
export function serialize(
  serializer: Serializer,
  value: unknown,
  { mayChange = false } = {},
): string {
  try {
    const text = serializer.stringify(value);
    if (typeof text !== "string") throw new TypeError(`stringify returned ${shown(text)}`);
    const read = serializer.parse(text);
    const path = mayChange ? undefined : differenceOf(value, read);
    if (path !== undefined) throw new TypeError(`${path.join(".") || "it"} would change`);
    return wellFormed(text);
  } catch (cause) {
    throw new InvalidArgumentError(`the serializer cannot store the value: ${cause}`, cause);
  }
}

/** Parses a stored value of the type "text". `source` names its key or job in the error. */
export function deserialize(serializer: Serializer, text: string, source: string): unknown {
  try {
    const value = serializer.parse(text);
    // superjson returns undefined for any JSON that it has not written.
    if (value === undefined && text !== serializer.stringify(undefined))
      throw new TypeError("parse returned undefined");
    const large = largeIntegersIn(text);
    const rounded = large.length > 0 && firstRounded(large, serializer.stringify(value));
    if (rounded) throw new RangeError(`parse rounds ${rounded}`);
    return value;
  } catch (cause) {
    const message = `${source}: the serializer cannot parse it: ${cause}`;
    throw new UnexpectedResponseError(message, { outcome: "not_applied", cause });
  }
}
