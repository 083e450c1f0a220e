/**
 * A schema whose fields all have defaults also accepts a FormData, a Map or a Response, and reads
 * none of its data, since that is not in its fields.
 */
import { shown } from "../encoding/any-value.ts";
import { InvalidArgumentError } from "../errors.ts";
import { agrees, type ItemUpdate, isRecord } from "./collection-fields.ts";

export function isContainer(value: unknown): value is object {
  return typeof value === "object" && value !== null && !isRecord(value) && !Array.isArray(value);
}

/** `parsed` is the result of the schema for `input`. */
export async function refuseUnread(
  input: object,
  parsed: { readonly value: unknown },
  parse: ItemUpdate["parse"],
): Promise<void> {
  const again = await parse(input);
  // A schema that was written for such an input may throw at an object.
  const isLike = (fields: object): Promise<boolean> =>
    parse(fields).then(
      (other) => agrees(other, parsed, again),
      () => false,
    );
  if (!(await isLike({}))) return;
  // A schema may have read entries that equal its defaults.
  const hasEntries = "get" in input && Symbol.iterator in input;
  if (hasEntries && (await isLike(Object.fromEntries(Object(input))))) return;
  throw new InvalidArgumentError(
    `the schema reads nothing of a ${shown(input)}; give its data, as from Object.fromEntries`,
  );
}
