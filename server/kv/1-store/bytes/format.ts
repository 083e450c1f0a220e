/**
 * Byte formats that are described once, and both write and read their values:
 *
 *     const TRIM: Format<Trim> = union("by", {
 *       length: [1, { length: UINT, limit: U32 }],
 *       id: [2, { id: ID, limit: U32 }],
 *     });
 *
 * The compiler checks a description against the type that it is declared with: every case and every
 * field needs a format. The codes, the order of the fields and the positions in a `choice` are the
 * format in logs and snapshots, so they never change.
 */
import { assert } from "../../../../raft/index.ts";
import type { Int64 } from "../../../../storage/index.ts";
import { progressed } from "../../../platform/progress.ts";
import type { SharedValue } from "../pieces/shared-value.ts";
import type { ByteString } from "../records/record.ts";
import type { ByteRange, Bytes } from "./byte-range.ts";
import type { FieldReader, FieldWriter } from "./bytes.ts";

/**
 * The methods common to all writers: of log entries, of messages between nodes, and of the numbers
 * that sessions store.
 */
export interface Writer {
  u8(value: number): void;
  uint(value: number): void;
  int(value: Int64): void;
  latin1(value: ByteString): void;
}

/** A reader throws its own kind of error for a value that no writer produces. */
export interface Reader {
  uint(): number;
  int(): Int64;
  latin1(): ByteString;
  /** Reads an index into `values`. */
  choice<Value>(values: readonly (Value | undefined)[]): Value;
}

export interface Codec<Read, Written, R, W> {
  readonly write: (writer: W, value: Written) => void;
  readonly read: (reader: R) => Read;
}

/** Keys and values are read as ranges of a buffer, but may be written from any bytes. */
export type Writable<Value> = Value extends ByteRange
  ? Bytes
  : Value extends SharedValue
    ? Value
    : Value extends object
      ? { readonly [Name in keyof Value]: Writable<Value[Name]> }
      : Value;

export type Format<Value, R = FieldReader, W = FieldWriter> = Codec<Value, Writable<Value>, R, W>;

/** A format that works with every reader and writer. */
export type PortableFormat<Value> = Format<Value, Reader, Writer>;

/** The fields follow each other in the order in which they are named. */
export type Fields<Value, R = FieldReader, W = FieldWriter> = {
  readonly [Name in keyof Required<Value>]: Format<Value[Name], R, W>;
};

/** The members of a union that have this tag. */
export type CaseOf<Value, Tag extends keyof Value, Name> = Value extends unknown
  ? Name extends Value[Tag]
    ? Value
    : never
  : never;

/** Each case has its code, and either its fields or a format that is written by hand. */
type Cases<Value, Tag extends keyof Value, R, W> = {
  readonly [Name in Value[Tag] & string]: readonly [
    code: number,
    Fields<Omit<CaseOf<Value, Tag, Name>, Tag>, R, W> | Format<CaseOf<Value, Tag, Name>, R, W>,
  ];
};

export const UINT: PortableFormat<number> = {
  write: (writer, number) => writer.uint(number),
  read: (reader) => reader.uint(),
};

export const U32: Format<
  number,
  Reader & { u32(): number },
  Writer & { u32(value: number): void }
> = {
  write: (writer, number) => writer.u32(number),
  read: (reader) => reader.u32(),
};

export const INT: PortableFormat<Int64> = {
  write: (writer, number) => writer.int(number),
  read: (reader) => reader.int(),
};

/** The length in four bytes, then the bytes. */
export const STRING: PortableFormat<ByteString> = {
  write: (writer, text) => writer.latin1(text),
  read: (reader) => reader.latin1(),
};

const BOOLEANS = [false, true];

/** One byte. An absent flag is written as false. */
export const FLAG: Codec<boolean, boolean | undefined, Reader, Writer> = {
  write: (writer, isSet) => writer.u8(isSet === true ? 1 : 0),
  read: (reader) => reader.choice(BOOLEANS),
};

/** One byte: the position of the value in this list. */
export function choice<const Values extends readonly unknown[]>(
  ...values: Values
): Codec<Values[number], Values[number], Reader, Writer> {
  return {
    write: (writer, value) => writer.u8(values.indexOf(value)),
    read: (reader) => reader.choice(values),
  };
}

/** A flag that says whether there is a value, then the value. */
export function optional<Read, Written, R extends Reader, W extends Writer>(
  format: Codec<Read, Written, R, W>,
): Codec<Read | undefined, Written | undefined, R, W> {
  return {
    write(writer, value) {
      FLAG.write(writer, value !== undefined);
      if (value !== undefined) format.write(writer, value);
    },
    read: (reader) => (FLAG.read(reader) ? format.read(reader) : undefined),
  };
}

/** The number of items, then the items. */
export function list<Read, Written, R, W>(
  count: Format<number, R, W>,
  item: Codec<Read, Written, R, W>,
): Codec<readonly Read[], readonly Written[], R, W> {
  return {
    write(writer, items) {
      count.write(writer, items.length);
      for (const one of items) {
        progressed();
        item.write(writer, one);
      }
    },
    read(reader) {
      // Memory is only allocated for items that exist, not for the claimed count.
      const items: Read[] = [];
      for (let left = count.read(reader); left > 0; left -= 1) {
        progressed();
        items.push(item.read(reader));
      }
      return items;
    },
  };
}

/** Refers to a format that is declared later, because it contains this one. */
export function recursive<Read, Written, R, W>(
  format: () => Codec<Read, Written, R, W>,
): Codec<Read, Written, R, W> {
  return {
    write: (writer, value) => format().write(writer, value),
    read: (reader) => format().read(reader),
  };
}

export function struct<Value, R = FieldReader, W = FieldWriter>(
  fields: NoInfer<Fields<Value, R, W>>,
): Format<Value, R, W> {
  return formatOf(fields, {});
}

/** One byte for the code of a case, then that case. An unknown code is malformed. */
export function union<Value, const Tag extends keyof Value, R extends Reader, W extends Writer>(
  tag: Tag,
  cases: NoInfer<Cases<Value, Tag, R, W>>,
): Format<Value, R, W> {
  const { byCode, write } = casesOf<Value, R, W>(tag, cases);
  return { write, read: (reader) => reader.choice(byCode).read(reader) };
}

/**
 * A union to which later releases may add cases, so an unknown code throws the error that `errorOf`
 * returns.
 */
export function openUnion<Value, const Tag extends keyof Value>(
  tag: Tag,
  errorOf: (code: number) => Error,
  cases: NoInfer<Cases<Value, Tag, FieldReader, FieldWriter>>,
): Format<Value> {
  const { byCode, write } = casesOf<Value, FieldReader, FieldWriter>(tag, cases);
  const read = (reader: FieldReader): Value => {
    const code = reader.u8();
    const format = byCode[code];
    if (format === undefined) throw errorOf(code);
    return format.read(reader);
  };
  return { write, read };
}

// ---- For descriptions whose types the caller has checked ---------------------------------------

/** Finds a case by its name in order to write it, and by its code in order to read it. */
export class CaseTable<Case extends { readonly name: string; readonly code: number }> {
  readonly byCode: readonly (Case | undefined)[];
  readonly #byName: ReadonlyMap<unknown, Case>;

  constructor(cases: readonly Case[]) {
    const byCode: (Case | undefined)[] = [];
    for (const one of cases) {
      assert(byCode[one.code] === undefined, "each case has a code of its own");
      byCode[one.code] = one;
    }
    this.byCode = byCode;
    this.#byName = new Map(cases.map((one) => [one.name, one]));
  }

  named(name: unknown): Case {
    const found = this.#byName.get(name);
    assert(found !== undefined, "each case has a format");
    return found;
  }
}

type Named = Record<PropertyKey, unknown>;

function casesOf<Value, R, W extends Writer>(
  tag: PropertyKey,
  cases: Readonly<Record<string, readonly [number, object]>>,
) {
  const table = new CaseTable(
    Object.entries(cases).map(([name, [code, description]]) => {
      const { write, read } = formatOfCase<Value, R, W>(tag, name, description);
      return { name, code, write, read };
    }),
  );
  const all = table.byCode.filter((one) => one !== undefined);
  const branches = all.map(
    ({ name, code }, at) =>
      `case ${quoted(name)}: writer.u8(${code}); return f${at}.write(writer, value);`,
  );
  const lookUp = (writer: W, value: Writable<Value>): void => {
    const found = table.named((value as Named)[tag]);
    writer.u8(found.code);
    found.write(writer, value);
  };
  const code = `(writer, value) => {
    switch (value[${quoted(tag)}]) { ${branches.join(" ")} }
    f${all.length}(writer, value);
  }`;
  return {
    byCode: table.byCode,
    write: generated<typeof lookUp>(code, [...all, lookUp]) ?? lookUp,
  };
}

/** Returns the format of one case, without its code. */
export function formatOfCase<Value, R, W>(
  tag: PropertyKey,
  name: string,
  description: object,
): Format<Value, R, W> {
  // A field may be called `read`, too, but a field's format is not a function.
  const isByHand = "read" in description && typeof description.read === "function";
  return isByHand ? (description as Format<Value, R, W>) : formatOf(description, { [tag]: name });
}

export function formatOf<Value, R, W>(fields: object, tags: Named): Format<Value, R, W> {
  const names = Object.keys(fields).map(quoted);
  const constants = Object.entries(tags).map((pair) => pair.map(quoted).join(": "));
  const writes = names.map((name, at) => `f${at}.write(writer, value[${name}]);`);
  const reads = names.map((name, at) => `${name}: f${at}.read(reader)`);
  const code = `{
    write(writer, value) { ${writes.join(" ")} },
    read: (reader) => ({ ${[...constants, ...reads].join(", ")} }),
  }`;
  const format = generated<Format<Value, R, W>>(code, Object.values(fields));
  if (format !== undefined) return format;
  const { write, readInto } = fieldsOf<R, W>(fields);
  return { write, read: (reader) => readInto(reader, { ...tags }) as Value };
}

function quoted(text: unknown): string {
  return JSON.stringify(text);
}

/**
 * Evaluates the code that one would write by hand, with the parts as `f0`, `f1` and so on. Looking
 * fields up by name takes three times as long. Only the names in descriptions become code, never
 * data.
 */
function generated<Result>(code: string, parts: readonly unknown[]): Result | undefined {
  try {
    return new Function(...parts.map((_, at) => `f${at}`), `return ${code};`)(...parts);
  } catch (error) {
    // A program that embeds a node may run with --disallow-code-generation-from-strings.
    if (error instanceof EvalError) return undefined;
    throw error;
  }
}

/** Writes fields, and reads them into an object that may have other fields already. */
export function fieldsOf<R, W>(description: object) {
  const formats: [string, Format<unknown, R, W>][] = Object.entries(description);
  const fields = formats.map(([name, { write, read }]) => ({ name, write, read }));
  return {
    write(writer: W, value: unknown): void {
      for (const { name, write } of fields) write(writer, (value as Named)[name]);
    },
    readInto(reader: R, value: object): object {
      for (const { name, read } of fields) (value as Named)[name] = read(reader);
      return value;
    },
  };
}
