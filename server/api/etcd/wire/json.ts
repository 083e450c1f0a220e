/**
 * Reads and writes messages as etcd's JSON: bytes as base64, 64-bit integers as texts, enums by
 * name, and without the fields that have their initial value.
 */

import { int64Of } from "../../../kv/index.ts";
import { progressed, stepsFor } from "../../../platform/progress.ts";
import { ETCD_LIMITS } from "../limits.ts";
import { type Given, type MessageType, type NamedField, safeOf } from "./message.ts";
import { WireError } from "./wire-error.ts";

const DEPTH_MAX = 40;
const ELEMENTS_MAX = ETCD_LIMITS.listLengthMax;
const INTEGER = /^-?\d{1,20}$/u;
const INT64_MAX = 2n ** 63n;
const BASE64 = /^[\w+/-]*={0,2}$/u;

export function decodeJson<Message>(type: MessageType<Message>, text: string): Message {
  return readMessage(type, parse(text), 0);
}

/** An empty body is an empty message. */
function parse(text: string): unknown {
  if (text.trim() === "") return {};
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new WireError(error instanceof Error ? error.message : "the body is not JSON");
  }
}

function readMessage<Message>(type: MessageType<Message>, json: unknown, depth: number): Message {
  if (typeof json !== "object" || json === null || Array.isArray(json)) {
    throw new WireError("a JSON object is expected");
  }
  if (depth > DEPTH_MAX) throw new WireError("the JSON has too many levels");
  const message = type.create();
  for (const [name, value] of Object.entries(json)) {
    const field = type.byName(name);
    // Clients of newer versions of etcd send fields that older ones ignore.
    if (field === undefined || value === null) continue;
    message[field.name] = field.isList
      ? readList(field, value, depth)
      : readValue(field, value, depth);
  }
  // Every field was read as its description says.
  return message as Message;
}

function readList(field: NamedField, value: unknown, depth: number): readonly unknown[] {
  if (!Array.isArray(value)) throw new WireError(`${field.name} must be a list`);
  if (value.length > ELEMENTS_MAX) {
    throw new WireError(`${field.name} has more than ${ELEMENTS_MAX} elements`);
  }
  return value.map((element: unknown) => readValue(field, element, depth));
}

function readValue(field: NamedField, value: unknown, depth: number): unknown {
  const { kind, name, names, part } = field;
  switch (kind) {
    case "bytes":
      if (typeof value !== "string" || !isBase64(value)) {
        throw new WireError(`${name} must be base64`);
      }
      return Buffer.from(value, "base64").toString("latin1");
    case "text":
      if (typeof value !== "string") throw new WireError(`${name} must be a string`);
      return value;
    case "bool":
      if (typeof value !== "boolean") throw new WireError(`${name} must be true or false`);
      return value;
    case "enum": {
      const at = typeof value === "string" ? names.indexOf(value) : value;
      if (typeof at === "number" && Number.isInteger(at) && at >= 0) return at;
      throw new WireError(`${name} must be one of ${names.join(", ")}`);
    }
    case "int":
    case "small":
      return safeOf(readInteger(name, value));
    case "id":
      return int64Of(BigInt.asIntN(64, readInteger(name, value)));
    case "part":
      if (part === undefined) throw new Error("a part has a type");
      return readMessage(part(), value, depth + 1);
  }
}

/** Node.js would leave out what is wrong, and so write to another key. */
function isBase64(text: string): boolean {
  if (!BASE64.test(text)) return false;
  return text.endsWith("=") ? text.length % 4 === 0 : text.length % 4 !== 1;
}

function readInteger(name: string, value: unknown): bigint {
  if (typeof value === "number" && Number.isInteger(value)) {
    if (Number.isSafeInteger(value)) return BigInt(value);
    // JSON.parse has changed its last digits, which may be those of another lease.
    throw new WireError(`${name} is above 2^53, and must be in quotes`);
  }
  if (typeof value === "string" && INTEGER.test(value)) {
    const integer = BigInt(value);
    if (integer >= -INT64_MAX && integer < INT64_MAX) return integer;
    throw new WireError(`${name} must have 64 bits`);
  }
  throw new WireError(`${name} must be an integer`);
}

/** A multiple of three, so that base64 has its padding only at the end. */
const PIECE_BYTES = 192 * 1024;

/**
 * An object that is written in parts. A list stays open until another field follows. Long JSON is
 * kept in pieces outside the heap, where each level of a message would copy it.
 */
export class LongJson<Message> {
  readonly #type: MessageType<Message>;
  readonly #pieces: Buffer[] = [];
  #text = "{";
  #hasFields = false;
  #openList = "";

  constructor(type: MessageType<Message>) {
    this.#type = type;
  }

  add(part: Given<Message>): void {
    for (const [field, value] of presentFields(this.#type, part)) {
      if (field.name === this.#openList) this.#text += ",";
      else this.#beginField(field);
      this.#member(field, value);
    }
  }

  end(): readonly Buffer[] {
    this.#closeList();
    return [...this.#pieces, Buffer.from(`${this.#text}}`)];
  }

  #beginField({ name, isList }: NamedField): void {
    this.#closeList();
    this.#text += `${this.#hasFields ? "," : ""}"${name}":${isList ? "[" : ""}`;
    this.#hasFields = true;
    this.#openList = isList ? name : "";
  }

  #closeList(): void {
    if (this.#openList !== "") this.#text += "]";
    this.#openList = "";
  }

  #message(type: MessageType<unknown>, message: unknown): void {
    progressed();
    this.#text += "{";
    for (const [at, [field, value]] of presentFields(type, message).entries()) {
      this.#text += `${at > 0 ? "," : ""}"${field.name}":${field.isList ? "[" : ""}`;
      this.#member(field, value);
      if (field.isList) this.#text += "]";
    }
    this.#text += "}";
  }

  /** Writes a value, or the elements of a list without its brackets. */
  #member(field: NamedField, value: unknown): void {
    const elements: readonly unknown[] = Array.isArray(value) ? value : [value];
    for (const [at, element] of elements.entries()) {
      if (at > 0) this.#text += ",";
      if (field.part !== undefined) this.#message(field.part(), element);
      else if (element instanceof Buffer) this.#bytes(element.toString("latin1"));
      else if (field.kind === "bytes") this.#bytes(String(element));
      else this.#text += writeValue(field, element);
    }
  }

  #bytes(bytes: string): void {
    this.#text += '"';
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      this.#text += Buffer.from(bytes.slice(at, at + PIECE_BYTES), "latin1").toString("base64");
      if (this.#text.length < PIECE_BYTES) continue;
      progressed(stepsFor(this.#text.length));
      this.#pieces.push(Buffer.from(this.#text));
      this.#text = "";
    }
    this.#text += '"';
  }
}

function presentFields(
  type: MessageType<unknown>,
  message: unknown,
): readonly (readonly [NamedField, unknown])[] {
  // The caller's type has exactly the fields of the description.
  const values = message as Readonly<Record<string, unknown>>;
  return type.fields.flatMap((field) => {
    const value = values[field.name];
    const isMissing = value === undefined || value === field.initial;
    const isEmpty = Array.isArray(value) && value.length === 0;
    return isMissing || isEmpty ? [] : [[field, value] as const];
  });
}

function writeValue({ kind, names }: NamedField, value: unknown): string {
  if (kind === "int" || kind === "id") return `"${value}"`;
  return JSON.stringify(kind === "enum" ? (names[Number(value)] ?? value) : value);
}
