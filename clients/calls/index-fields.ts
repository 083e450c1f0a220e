/**
 * Checks indexes and queries against a schema, as the types do for TypeScript. A query with "7" for
 * a number would find nothing, and a unique index on a misspelt field would enforce nothing.
 *
 * Only a schema that has a JSON Schema (https://standardschema.dev/json-schema) shows its fields.
 */
import { shown } from "../encoding/any-value.ts";
import { InvalidArgumentError } from "../errors.ts";

interface JsonSchema {
  readonly type?: string | readonly string[];
  readonly anyOf?: readonly JsonSchema[];
  readonly oneOf?: readonly JsonSchema[];
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, JsonSchema>>;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly additionalProperties?: unknown;
}

interface ZodConversion {
  readonly zodSchema: { readonly type?: string };
  readonly jsonSchema: { type?: string };
}

/** Without these options of zod, one `Date` would hide all fields. A date is stored as a string. */
const libraryOptions = {
  unrepresentable: "any",
  override: ({ zodSchema, jsonSchema }: ZodConversion): void => {
    if (zodSchema.type === "date") jsonSchema.type = "string";
  },
};
const OPTIONS = { target: "draft-2020-12", libraryOptions };
/** A program may make its collection for each request. */
const converted = new WeakMap<object, JsonSchema>();

export class IndexFields {
  readonly #schema: JsonSchema;

  constructor(schema: object | undefined) {
    this.#schema = schema === undefined ? {} : (converted.get(schema) ?? jsonSchemaOf(schema));
    if (schema !== undefined) converted.set(Object(schema), this.#schema);
  }

  requireAll(index: string, fields: readonly string[]): void {
    const missing = fields.find((field) => this.#schemasOf(field).length === 0);
    if (missing !== undefined)
      throw new InvalidArgumentError(`the schema has no field ${missing} for the index ${index}`);
  }

  /** Null stands for an absent field, and the query refuses other types itself. */
  requireType(field: string | undefined, value: unknown): void {
    const given = typeof value;
    if (field === undefined || !["string", "number", "boolean"].includes(given)) return;
    const types = this.#schemasOf(field).flatMap(({ type = given }) => type);
    if (!types.some((type) => (type === "integer" ? "number" : type) === given))
      throw new InvalidArgumentError(
        `the schema allows no ${given} such as ${shown(value)} in the field ${field}`,
      );
  }

  #schemasOf(field: string): readonly JsonSchema[] {
    return this.#variantsOf(this.#schema).flatMap(({ properties, additionalProperties }) => {
      const schema = properties?.[field] ?? (additionalProperties === false ? undefined : {});
      return schema === undefined ? [] : this.#variantsOf(schema);
    });
  }

  /** Resolves unions and references, which may be cyclic. */
  #variantsOf(schema: JsonSchema): readonly JsonSchema[] {
    const all = new Set([schema]);
    const variants: JsonSchema[] = [];
    for (const one of all) {
      const named = one.$ref && this.#schema.$defs?.[one.$ref.replace("#/$defs/", "")];
      const parts = named ? [named] : (one.anyOf ?? one.oneOf);
      if (parts === undefined) variants.push(one);
      else for (const part of parts) all.add(part);
    }
    return variants;
  }
}

function jsonSchemaOf(schema: object): JsonSchema {
  try {
    return Object(schema)["~standard"]?.jsonSchema?.output(OPTIONS) ?? {};
  } catch {
    // The standard lets a library throw for a schema that JSON cannot describe.
    return {};
  }
}
