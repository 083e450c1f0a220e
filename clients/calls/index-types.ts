/** The indexes of a collection, and the names and values that its queries take. Types only. */
import type { IndexValue } from "../contract.ts";
import type { CallOptions, CollectionOptions } from "../options.ts";

type Present<Value> = Exclude<Value, undefined>;

/** A Date or a bigint is stored as something else than its type says, so it is no such field. */
type Field<Item, Allowed> = unknown extends Item
  ? string
  : { [Name in keyof Item]-?: [Item[Name]] extends [Allowed] ? Name : never }[keyof Item] & string;

type Fields<Name> = readonly [Name, ...Name[]];

/** A field with a default is not among these: reads would show the default, and the index null. */
type MayBeNull<Item> =
  | Exclude<Field<Item, IndexValue | undefined>, Field<Item, NonNullable<IndexValue>>>
  | (unknown extends Item ? string : never);

type WithOne<Any, One> =
  | readonly [One, ...Any[]]
  | readonly [Any, One, ...Any[]]
  | readonly [Any, Any, One, ...Any[]]
  | readonly [...Any[], One];

/** An index on top-level fields that hold a string, a number, a boolean or null. */
export type Index<Item> = {
  /** No two items may have the same values, unless one of those is null. */
  readonly unique?: boolean | undefined;
} & (
  | { readonly on: Fields<Field<Item, IndexValue>>; readonly optional?: false | undefined }
  | {
      readonly on: WithOne<Field<Item, IndexValue | undefined>, MayBeNull<Item>>;
      /** A missing field counts as null. Without this option, such a write is refused. */
      readonly optional: true;
    }
);

export type IndexesOf<Item> = { readonly [name: string]: Index<Item> };

export type NoIndexes = Record<never, never>;

/** The compiler allows additional fields in an object whose type it infers. */
type WithoutOthers<Indexes> = {
  readonly [Name in keyof Indexes]: {
    readonly [Other in Exclude<keyof Indexes[Name], keyof Index<unknown>>]: never;
  };
};

export interface IndexedOptions<Indexes> extends CollectionOptions {
  /** The cluster keeps these for every writer, once `createIndexes` has declared them. */
  readonly indexes?: (Indexes & WithoutOthers<Indexes>) | undefined;
}

export type UniqueName<Indexes> = {
  [Name in keyof Indexes]: Indexes[Name] extends { readonly unique: true } ? Name : never;
}[keyof Indexes];

type ValueOf<Item, Name> = Name extends keyof Item
  ? Present<Item[Name]> | (undefined extends Item[Name] ? null : never)
  : IndexValue;

type ValuesIn<Item, On, Without> = {
  -readonly [At in keyof On]: Exclude<ValueOf<Item, On[At]>, Without>;
};

/** The values of all fields of an index. */
export type Values<Item, Definition, Without = never> = Definition extends {
  readonly on: infer On extends readonly unknown[];
}
  ? Extract<ValuesIn<Item, On, Without>, readonly unknown[]>
  : never;

/** The values of the first fields. */
export type Leading<All> = All extends readonly [...infer First, unknown]
  ? Readonly<All> | Leading<First>
  : readonly [];

/** A bound need not be a value that the field can have, such as a member of its enum. */
type Widened<Value> = Value extends string
  ? string
  : Value extends number
    ? number
    : Extract<Value, boolean>;

/** The type of a bound for the field after those of `Equal`. */
export type Next<All, Equal extends readonly unknown[]> = `${Equal["length"]}` extends keyof All
  ? Widened<All[`${Equal["length"]}`]>
  : never;

/** Bounds select only values of their own type, and so never null. */
export interface Bounds<Value = NonNullable<IndexValue>> extends CallOptions {
  /** The lowest value of the next field, inclusive. */
  readonly start?: Value;
  /** Exclusive. */
  readonly end?: Value;
}

export interface PageOptions extends CallOptions {
  /** At most 1,000, which is the default. A page of large items ends earlier, with a cursor. */
  readonly limit?: number | undefined;
  /** That of the previous page. */
  readonly cursor?: string | undefined;
  readonly reverse?: boolean | undefined;
}

export interface ItemPage<One> {
  readonly items: readonly One[];
  /** Undefined on the last page. */
  readonly cursor: string | undefined;
}

/** The definition of an index on any prefix. */
export interface IndexWanted {
  readonly prefix: string;
  readonly on: readonly string[];
  readonly unique?: boolean | undefined;
  readonly optional?: boolean | undefined;
}
