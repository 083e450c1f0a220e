/**
 * A small schema library for JSON answers. The fields of an object are data, from which the checks,
 * the types and the API document are made. A general library would be several times as large as the
 * client, which web pages have to load.
 *
 * Unknown fields are kept, because a newer server may send more.
 */
export type Shape =
  | {
      readonly kind:
        | "text"
        | "flag"
        | "yes"
        | "whole"
        | "amount"
        | "signed"
        | "record"
        | "anything";
    }
  /** If the list is open, other words are accepted, too, because a newer node may send them. */
  | { readonly kind: "word"; readonly words: readonly string[]; readonly isOpen: boolean }
  | { readonly kind: "optional" | "nullable" | "list"; readonly of: Schema<unknown> }
  | { readonly kind: "either"; readonly one: Schema<unknown>; readonly other: Schema<unknown> }
  | { readonly kind: "object"; readonly fields: readonly (readonly [string, Schema<unknown>])[] };

export class Schema<Value> {
  readonly shape: Shape;

  constructor(shape: Shape) {
    this.shape = shape;
  }

  accepts(value: unknown): value is Value {
    return faultIn(this.shape, value) === undefined;
  }

  /** Returns the value with its type. Throws a TypeError that names the first error. */
  parse(value: unknown): Value {
    if (this.accepts(value)) return value;
    throw new TypeError(`wrong or missing: value${faultIn(this.shape, value)}`);
  }
}

type Fields = Readonly<Record<string, Schema<unknown>>>;
type ValueOf<Field> = Field extends Schema<infer Value> ? Value : never;
type MayBeLeftOut<Value> = unknown extends Value ? false : undefined extends Value ? true : false;
type OptionalName<Of> = {
  [Name in keyof Of]: MayBeLeftOut<ValueOf<Of[Name]>> extends true ? Name : never;
}[keyof Of];
type Needed<Of, Name extends keyof Of> = { readonly [Each in Name]: ValueOf<Of[Each]> };
type MayLack<Of, Name extends keyof Of> = { readonly [Each in Name]?: ValueOf<Of[Each]> };

/**
 * The type of an object with these fields. `interface Name extends Infer<typeof fields>` gives it a
 * name. Editors show that name, and the comment of each field.
 */
export type Infer<Of extends Fields> = Needed<Of, Exclude<keyof Of, OptionalName<Of>>> &
  MayLack<Of, OptionalName<Of>>;

/** The same without readonly, for programs that sort the lists in an answer. */
export type Writable<Value> = {
  -readonly [Name in keyof Value]: Value[Name] extends readonly (infer Item)[]
    ? Item[]
    : Value[Name];
};

export const text = new Schema<string>({ kind: "text" });
export const flag = new Schema<boolean>({ kind: "flag" });
export const yes = new Schema<true>({ kind: "yes" });
export const whole = new Schema<number>({ kind: "whole" });
/** 0 or more, with decimals. */
export const amount = new Schema<number>({ kind: "amount" });
export const signed = new Schema<number>({ kind: "signed" });
/** An object with any fields. */
export const record = new Schema<Readonly<Record<string, unknown>>>({ kind: "record" });
export const anything = new Schema<unknown>({ kind: "anything" });

export function oneOf<const Word extends string>(...words: readonly Word[]): Schema<Word> {
  return new Schema({ kind: "word", words, isOpen: false });
}

/** The type contains only the known words, so that programs can handle all of them. */
export function wordLike<const Word extends string>(...words: readonly Word[]): Schema<Word> {
  return new Schema({ kind: "word", words, isOpen: true });
}

export function optional<Value>(schema: Schema<Value>): Schema<Value | undefined> {
  return new Schema({ kind: "optional", of: schema });
}

export function nullable<Value>(schema: Schema<Value>): Schema<Value | null> {
  return new Schema({ kind: "nullable", of: schema });
}

export function either<One, Other>(one: Schema<One>, other: Schema<Other>): Schema<One | Other> {
  return new Schema({ kind: "either", one, other });
}

export function listOf<Item>(schema: Schema<Item>): Schema<readonly Item[]> {
  return new Schema({ kind: "list", of: schema });
}

export function object<const Of extends Fields>(fields: Of): Schema<Infer<Of>> {
  return new Schema({ kind: "object", fields: Object.entries(fields) });
}

export function writable<Value>(schema: Schema<Value>): Schema<Writable<Value>> {
  return new Schema(schema.shape);
}

/** Returns the path of the first error, such as `.items[3].revision`, or undefined. */
function faultIn(shape: Shape, value: unknown): string | undefined {
  switch (shape.kind) {
    case "optional":
      return value === undefined ? undefined : faultIn(shape.of.shape, value);
    case "nullable":
      return value === null ? undefined : faultIn(shape.of.shape, value);
    case "either":
      return shape.one.accepts(value) ? undefined : faultIn(shape.other.shape, value);
    case "list":
      return Array.isArray(value) ? faultInItems(shape.of.shape, value) : "";
    case "object":
      return isObject(value) ? faultInFields(shape.fields, value) : "";
    default:
      return isSimple(shape, value) ? undefined : "";
  }
}

function faultInItems(shape: Shape, items: readonly unknown[]): string | undefined {
  for (const [index, item] of items.entries()) {
    const fault = faultIn(shape, item);
    if (fault !== undefined) return `[${index}]${fault}`;
  }
  return undefined;
}

function faultInFields(
  fields: readonly (readonly [string, Schema<unknown>])[],
  value: Readonly<Record<string, unknown>>,
): string | undefined {
  for (const [name, { shape }] of fields) {
    const fault = faultIn(shape, value[name]);
    if (fault !== undefined) return `.${name}${fault}`;
  }
  return undefined;
}

type Simple = Exclude<
  Shape,
  { readonly of: unknown } | { readonly one: unknown } | { kind: "object" }
>;

function isSimple(shape: Simple, value: unknown): boolean {
  switch (shape.kind) {
    case "text":
      return typeof value === "string";
    case "flag":
      return typeof value === "boolean";
    case "yes":
      return value === true;
    case "whole":
      return Number.isSafeInteger(value);
    case "amount":
      return typeof value === "number" && Number.isFinite(value) && value >= 0;
    case "signed":
      return Number.isFinite(value);
    case "record":
      return isObject(value);
    case "word":
      return typeof value === "string" && (shape.isOpen || shape.words.includes(value));
    case "anything":
      return value !== undefined;
  }
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}
