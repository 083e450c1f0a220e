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
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly additionalProperties?: unknown;
}

/** The second is an option of zod, without which one `Date` would hide all fields. */
const OPTIONS = { target: "draft-2020-12", libraryOptions: { unrepresentable: "any" } };
/** A program may make its collection for each request. */
const converted = new WeakMap<object, JsonSchema>();

export class IndexFields {
  readonly #schema: JsonSchema;

  constructor(schema: object | undefined) {
    this.#schema = schema === undefined ? {} : (converted.get(schema) ?? jsonSchemaOf(schema));
    if (schema !== undefined) converted.set(Object(schema), this.#schema);
  }

  requireAll(index: string, fields: readonly string[]): void {
    const { properties = {}, additionalProperties } = this.#schema;
    const missing = fields.find((field) => !Object.hasOwn(properties, field));
    if (missing !== undefined && additionalProperties === false)
      throw new InvalidArgumentError(`the schema has no field ${missing} for the index ${index}`);
  }

  /** Null stands for an absent field, and the query refuses other types itself. */
  requireType(field: string | undefined, value: unknown): void {
    if (field === undefined || !["string", "number", "boolean"].includes(typeof value)) return;
    if (!allows(this.#schema.properties?.[field] ?? {}, typeof value))
      throw new InvalidArgumentError(
        `${shown(value)} is a ${typeof value}, but the field ${field} is none in the schema`,
      );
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

function allows({ type, anyOf }: JsonSchema, wanted: string): boolean {
  if (type === undefined) return anyOf?.some((one) => allows(one, wanted)) ?? true;
  return [type].flat().some((one) => (one === "integer" ? "number" : one) === wanted);
}
