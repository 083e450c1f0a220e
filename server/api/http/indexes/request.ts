/** The parts of requests that name, define and query an index. */
import * as z from "zod";
import { INDEX_LIMITS } from "../../../../clients/contract/index-contract.ts";
import { LIMITS } from "../../../../clients/contract.ts";
import { type ByteString, isIndexValue } from "../../../kv/index.ts";
import { bytesOf, textOf } from "../../../kv/utf8.ts";
import { whole } from "../request/field-schemas.ts";
import { forwardQuery, keyInPath, QUERY } from "../request/parameters.ts";
import { badRequest } from "../response/refusal.ts";

const { nameBytesMax, fieldsMax, fieldNameBytesMax, pageItemsMax } = INDEX_LIMITS;

const IS_NAME = z.refine<ByteString>(
  (name) => name.length <= nameBytesMax && bytesOf(textOf(name)) === name,
  {
    params: {
      refusal: badRequest(`The name of an index is UTF-8 of at most ${nameBytesMax} bytes.`),
    },
  },
);

export const indexName = keyInPath
  .pipe(z.string().check(IS_NAME))
  .meta({ maxLength: nameBytesMax })
  .describe("The name of the index, UTF-8 with `%` escapes. Each database has its own names.");

export const indexQuery = forwardQuery.extend({ db: QUERY.db });

function textUpTo(bytesMax: number) {
  const error = `is a string of 1 to ${bytesMax} bytes`;
  const fits = (given: string): boolean =>
    isIndexValue(given) && Buffer.byteLength(given) <= bytesMax;
  return z.string({ error }).min(1, { error }).refine(fits, { error });
}

function flagThat(says: string) {
  return z.boolean({ error: "is true or false" }).default(false).describe(says);
}

const fieldName = textUpTo(fieldNameBytesMax)
  .refine((name) => !name.includes("."), {
    error: "is the name of a top-level field, without a dot; copy a nested field to the top",
  })
  .refine((name) => !name.includes(","), { error: "is the name of one field, without a comma" });
/** A unique index on such a prefix would enforce nothing. */
const prefix = textUpTo(LIMITS.nameBytesMax).refine((text) => !text.endsWith("*"), {
  error: "is the beginning of keys, and not a pattern; leave out the star",
});
const ON = `is a list of 1 to ${fieldsMax} different field names`;

export const indexWanted = z
  .strictObject({
    prefix: prefix.describe("The index covers all values with this prefix."),
    on: z
      .array(fieldName, { error: ON })
      .min(1, { error: ON })
      .max(fieldsMax, { error: ON })
      .refine((fields) => new Set(fields).size === fields.length, { error: ON })
      .describe("Top-level fields, in the order in which they sort."),
    unique: flagThat("No two items may have the same values, unless one of those is null."),
    optional: flagThat("A missing field counts as null, instead of refusing the write."),
  })
  .describe("The definition of an index.");

const BOUND = "is a string of valid Unicode, a number or a boolean";
const bound = z.union([z.string().refine(isIndexValue, BOUND), z.number(), z.boolean()], BOUND);
const VALUE = "is a string of valid Unicode, a number, a boolean or null";

export const queryWanted = z
  .strictObject({
    equal: z
      .array(z.union([...bound.options, z.null()], VALUE), "is a list of values")
      .default([])
      .describe("The values of the first fields."),
    start: bound.optional().describe("The lowest value of the next field, inclusive."),
    end: bound.optional().describe("Exclusive. A bound selects only values of its own type."),
    reverse: flagThat("From the last item to the first."),
    limit: whole(1, pageItemsMax)
      .optional()
      .describe(`The maximum number of items (default ${pageItemsMax}).`),
    cursor: z.string("is a string").optional().describe("That of the same query's last page."),
    definition: indexWanted
      .optional()
      .describe("Refuses the query if the name has got another definition than this one."),
    count: flagThat("Return the number of items."),
  })
  .describe("A query of an index.");

export type QueryWanted = z.output<typeof queryWanted>;
