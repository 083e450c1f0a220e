/**
 * Encodes and decodes messages as Protocol Buffers and as JSON. Both forms lead to the same values:
 * bytes are strings with one character for each byte, and 64-bit integers are decimal strings.
 */
import type { Field, Shape } from "./messages.ts";

export type Value = string | boolean | Message | readonly Value[];

export interface Message {
  readonly [field: string]: Value;
}

const VARINT = 0;
const FIXED64 = 1;
const BYTES = 2;
const FIXED32 = 5;

export function isMessage(value: Value | undefined): value is Message {
  return typeof value === "object" && !Array.isArray(value);
}

export function listOf(value: Value | undefined): readonly Value[] {
  if (value === undefined) return [];
  return Array.isArray(value) ? value : [value as Value];
}

function varint(value: bigint): number[] {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, value);
  for (; rest > 127n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return [...bytes, Number(rest)];
}

function tagged(number: number, type: number): Buffer {
  return Buffer.from(varint(BigInt(number * 8 + type)));
}

/** Leaves out defaults, as every encoder does for this version of the format. */
export function toBytes(shape: Shape, message: Message): Buffer {
  const fields = shape();
  const parts = Object.entries(message).flatMap(([name, value]) => {
    const field = fields[name];
    if (field === undefined) throw new Error(`there is no field ${name}`);
    return listOf(value).flatMap((each) => fieldBytes(field, each));
  });
  return Buffer.concat(parts);
}

function fieldBytes({ number, kind, isRepeated }: Field, value: Value): Buffer[] {
  if (typeof kind === "object" && "message" in kind) {
    if (!isMessage(value)) throw new Error(`field ${number} is a message`);
    return withLength(number, toBytes(kind.message, value));
  }
  if (kind === "bytes" || kind === "text") {
    if (value === "" && !isRepeated) return [];
    return withLength(number, Buffer.from(String(value), kind === "bytes" ? "latin1" : "utf8"));
  }
  const asNumber = typeof kind === "object" ? enumNumber(kind.names, String(value)) : value;
  const integer = BigInt(typeof asNumber === "boolean" ? Number(asNumber) : String(asNumber));
  if (integer === 0n && !isRepeated) return [];
  return [tagged(number, VARINT), Buffer.from(varint(integer))];
}

function withLength(number: number, bytes: Buffer): Buffer[] {
  return [tagged(number, BYTES), Buffer.from(varint(BigInt(bytes.length))), bytes];
}

/** Numbers without a name stay numbers, so that a test can send them. */
function enumNumber(names: readonly string[], name: string): number {
  const at = names.indexOf(name);
  return at === -1 ? Number(name) : at;
}

/** Throws for a field that is not in the shape, because nobody would compare it. */
export function fromBytes(shape: Shape, bytes: Buffer): Message {
  const fields = new Map(
    Object.entries(shape()).map(([name, field]) => [field.number, { name, field }]),
  );
  const message: Record<string, Value> = {};
  const reader = new Reader(bytes);
  while (!reader.isAtEnd) {
    const tag = Number(reader.varint());
    const known = fields.get(Math.floor(tag / 8));
    if (known === undefined) throw new Error(`unknown field ${Math.floor(tag / 8)}`);
    const { name, field } = known;
    const value = decoded(field, reader.value(tag % 8));
    const earlier = message[name];
    if (!field.isRepeated) {
      if (!isDefault(field, value)) message[name] = value;
    } else if (Array.isArray(earlier)) earlier.push(value);
    else message[name] = [value];
  }
  return message;
}

function decoded({ kind }: Field, raw: bigint | Buffer): Value {
  if (typeof raw === "bigint") {
    if (kind === "bool") return raw !== 0n;
    if (typeof kind === "object" && "names" in kind) return kind.names[Number(raw)] ?? String(raw);
    return String(BigInt.asIntN(64, raw));
  }
  if (typeof kind === "object" && "message" in kind) return fromBytes(kind.message, raw);
  return raw.toString(kind === "bytes" ? "latin1" : "utf8");
}

function isDefault({ kind }: Field, value: Value): boolean {
  if (typeof kind === "object" && "names" in kind) return value === kind.names[0];
  return value === "" || value === false || (value === "0" && kind !== "bytes" && kind !== "text");
}

class Reader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  varint(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#take(1).readUInt8();
      value |= BigInt(byte & 127) << shift;
      if (byte < 128) return value;
    }
    throw new Error("a number has more than ten bytes");
  }

  value(type: number): bigint | Buffer {
    if (type === VARINT) return this.varint();
    if (type === BYTES) return this.#take(Number(this.varint()));
    if (type === FIXED64) return this.#take(8).readBigUInt64LE();
    if (type === FIXED32) return BigInt(this.#take(4).readUInt32LE());
    throw new Error(`unknown wire type ${type}`);
  }

  #take(length: number): Buffer {
    const end = this.#at + length;
    if (end > this.#bytes.length) throw new Error("the message is incomplete");
    const taken = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return taken;
  }
}

type Json = string | number | boolean | null | { readonly [name: string]: Json } | readonly Json[];

/** The form for etcd's JSON gateway. */
export function toJson(shape: Shape, message: Message): Json {
  const fields = shape();
  return Object.fromEntries(
    Object.entries(message).map(([name, value]) => {
      const field = fields[name];
      if (field === undefined) throw new Error(`there is no field ${name}`);
      const each = (item: Value): Json => scalarToJson(field, item);
      return [name, field.isRepeated ? listOf(value).map(each) : each(value)];
    }),
  );
}

function scalarToJson({ kind }: Field, value: Value): Json {
  if (typeof kind === "object" && "message" in kind) {
    if (!isMessage(value)) throw new Error("the field is a message");
    return toJson(kind.message, value);
  }
  if (typeof value === "boolean") return value;
  return kind === "bytes" ? Buffer.from(String(value), "latin1").toString("base64") : String(value);
}

/** Keeps defaults, so that a form which leaves them out differs from one that does not. */
export function fromJson(shape: Shape, json: unknown): Message {
  if (typeof json !== "object" || json === null) throw new Error(`no message: ${String(json)}`);
  const fields = shape();
  return Object.fromEntries(
    Object.entries(json).map(([name, value]: [string, unknown]) => {
      const field = fields[name];
      if (field === undefined) throw new Error(`unknown field ${name}`);
      const each = (item: unknown): Value => scalarFromJson(field, item);
      return [name, Array.isArray(value) ? value.map(each) : each(value)];
    }),
  );
}

function scalarFromJson({ kind }: Field, json: unknown): Value {
  if (typeof kind === "object" && "message" in kind) return fromJson(kind.message, json);
  if (kind === "bytes") return Buffer.from(String(json), "base64").toString("latin1");
  if (typeof json === "boolean") return json;
  // An integer that is not quoted would lose its digits in many clients.
  return typeof json === "string" ? json : `not quoted: ${JSON.stringify(json)}`;
}
