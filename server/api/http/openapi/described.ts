/**
 * The schemas of the contract as zod's, with words for the API document beside them. They are
 * strict, so that a test finds a field that nobody described; the document leaves them open,
 * because a newer server may send more.
 */
import * as z from "zod";
import type { Schema } from "../../../../clients/contract.ts";

/** Words for a field, or what takes the place of its schema. */
type Notes<Value> = { readonly [Name in keyof Value]?: string | z.ZodType };

/** Whatever holds one of them refers to it. */
const DESCRIBED = new Map<Schema<unknown>, z.ZodType>();

/** Fields share these, since each schema takes a kilobyte in every node. */
const PLAIN = {
  text: z.string(),
  flag: z.boolean(),
  yes: z.literal(true),
  whole: z.int().min(0),
  amount: z.number().min(0),
  signed: z.number(),
  record: z.record(z.string(), z.unknown()),
  anything: z.unknown(),
};

export function described<Value>(
  schema: Schema<Value>,
  says: string | undefined,
  notes: Notes<Value> = {},
): z.ZodObject {
  const plain = objectOf(schema, new Map(Object.entries<string | z.ZodType | undefined>(notes)));
  const made = says === undefined ? plain : plain.describe(says);
  DESCRIBED.set(schema, made);
  return made;
}

function objectOf(
  { shape }: Schema<unknown>,
  notes: ReadonlyMap<string, string | z.ZodType | undefined>,
): z.ZodObject {
  if (shape.kind !== "object") throw new TypeError("only objects have fields to be described");
  const fields = shape.fields.map(([name, field]) => {
    const note = notes.get(name);
    if (note === undefined) return [name, zodOf(field)];
    return [name, typeof note === "string" ? zodOf(field).describe(note) : note];
  });
  return z.strictObject(Object.fromEntries(fields));
}

function zodOf(schema: Schema<unknown>): z.ZodType {
  return DESCRIBED.get(schema) ?? inlineOf(schema);
}

function inlineOf(schema: Schema<unknown>): z.ZodType {
  const { shape } = schema;
  switch (shape.kind) {
    case "word":
      return shape.words.length === 1 ? z.literal(shape.words) : z.enum(shape.words);
    case "optional":
      return zodOf(shape.of).optional();
    case "nullable":
      return zodOf(shape.of).nullable();
    case "list":
      return z.array(zodOf(shape.of));
    case "either":
      return z.union([zodOf(shape.one), zodOf(shape.other)]);
    case "object":
      return objectOf(schema, new Map());
    default:
      return PLAIN[shape.kind];
  }
}
