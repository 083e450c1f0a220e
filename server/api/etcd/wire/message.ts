/**
 * Messages of etcd's interface, described as data: with one description a message is read and
 * written as protobuf (protobuf.ts) and as JSON (json.ts).
 *
 * - A field has the name that etcd's JSON uses.
 * - Keys and values are byte strings, as everywhere in the store.
 * - A missing field has its initial value: 0, "", false, an empty list, or undefined for a part.
 */
import type { ByteString, Int64, SharedValue } from "../../../kv/index.ts";

/**
 * `int` is any integer whose exact value above 2^53 does not matter, such as a limit. It is read as
 * the nearest one that is exact, since the store takes no others. `id` is one that must stay exact.
 * `small` has 32 bits, and is a number in JSON, too.
 */
export type Kind = "bytes" | "text" | "int" | "small" | "id" | "bool" | "enum" | "part";

export interface Field<Value> {
  readonly number: number;
  readonly kind: Kind;
  readonly initial: Value;
  readonly isList: boolean;
  /** Whether protobuf's reader returns long bytes as a view of the message. */
  readonly isView: boolean;
  /** The names of an enum's values, from 0 on. */
  readonly names: readonly string[];
  /** The type of a part. A function, because a transaction can contain transactions. */
  readonly part: (() => MessageType<unknown>) | undefined;
}

export interface NamedField extends Field<unknown> {
  readonly name: string;
}

export class MessageType<Message> {
  /** In the order of their numbers. */
  readonly fields: readonly NamedField[];
  readonly #byNumber = new Map<number, NamedField>();
  readonly #byName = new Map<string, NamedField>();
  readonly #initial: Readonly<Record<string, unknown>>;
  /** Only a type: what a message of this type consists of. */
  declare readonly message: Message;

  constructor(fields: Readonly<Record<string, Field<unknown>>>) {
    this.fields = Object.entries(fields)
      .map(([name, field]) => ({ name, ...field }))
      .toSorted((a, b) => a.number - b.number);
    for (const field of this.fields) {
      this.#byNumber.set(field.number, field);
      this.#byName.set(field.name, field);
      this.#byName.set(inCamelCase(field.name), field);
    }
    this.#initial = Object.fromEntries(this.fields.map(({ name, initial }) => [name, initial]));
  }

  byNumber(number: number): NamedField | undefined {
    return this.#byNumber.get(number);
  }

  /** JSON may also use the names in camel case. */
  byName(name: string): NamedField | undefined {
    return this.#byName.get(name);
  }

  /** Returns a message in which every field is missing. */
  create(): Record<string, unknown> {
    return { ...this.#initial };
  }
}

/** A message to be written: every field may be missing. */
export type Given<Value> = Value extends
  | Buffer
  | SharedValue
  | string
  | number
  | bigint
  | boolean
  | undefined
  ? Value
  : Value extends readonly (infer Element)[]
    ? readonly Given<Element>[]
    : {
        readonly [Name in keyof Value]?:
          | Given<Value[Name]>
          | (Name extends "value" ? SharedValue : never)
          | undefined;
      };

type MessageOf<Fields> = {
  readonly [Name in keyof Fields]: Fields[Name] extends Field<infer Value> ? Value : never;
};

export function message<Fields extends Readonly<Record<string, Field<unknown>>>>(
  fields: Fields,
): MessageType<MessageOf<Fields>> {
  return new MessageType(fields);
}

function scalar<Value>(number: number, kind: Kind, initial: Value): Field<Value> {
  return { number, kind, initial, isList: false, isView: false, names: [], part: undefined };
}

export function bytes(number: number): Field<ByteString> {
  return scalar(number, "bytes", "");
}

/** For bytes that are copied at once, since a view keeps the whole message in memory. */
export function bytesOrView(number: number): Field<ByteString | Buffer> {
  return { ...bytes(number), isView: true };
}

export function text(number: number): Field<string> {
  return scalar(number, "text", "");
}

export function int(number: number): Field<number> {
  return scalar(number, "int", 0);
}

export function small(number: number): Field<number> {
  return scalar(number, "small", 0);
}

export function id(number: number): Field<Int64> {
  return scalar<Int64>(number, "id", 0);
}

export function bool(number: number): Field<boolean> {
  return scalar(number, "bool", false);
}

export function choice(number: number, names: readonly string[]): Field<number> {
  return { ...scalar(number, "enum", 0), names };
}

export function part<Part>(number: number, type: () => MessageType<Part>): Field<Part | undefined> {
  return { ...scalar<Part | undefined>(number, "part", undefined), part: type };
}

export function list<Element>(
  field: Field<Element>,
): Field<readonly Exclude<Element, undefined>[]> {
  return { ...field, initial: [], isList: true };
}

function inCamelCase(name: string): string {
  return name.replace(/_([a-z])/gu, (_all, letter: string) => letter.toUpperCase());
}

export function safeOf(value: bigint): number {
  const { MIN_SAFE_INTEGER: least, MAX_SAFE_INTEGER: most } = Number;
  return Math.min(Math.max(Number(value), least), most);
}
