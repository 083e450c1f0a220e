/**
 * Reads and writes messages as etcd's JSON: bytes as base64, 64-bit integers as texts, enums by
 * name, and without the fields that have their initial value.
 */

import { int64Of } from "../../../kv/index.ts";
import { progressed } from "../../../platform/progress.ts";
import { type Given, type MessageType, type NamedField, safeOf } from "./message.ts";
import { WireError } from "./wire-error.ts";

const DEPTH_MAX = 40;
const ELEMENTS_MAX = 10_000;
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

export function encodeJson<Message>(type: MessageType<Message>, message: Given<Message>): string {
  return writeMessage(type, message);
}

/** An object that is written in parts. A list stays open until another field follows. */
export class LongJson<Message> {
  readonly #type: MessageType<Message>;
  #text = "{";
  #hasFields = false;
  #openList = "";

  constructor(type: MessageType<Message>) {
    this.#type = type;
  }

  add(part: Given<Message>): string {
    for (const [field, value] of presentFields(this.#type, part)) {
      const isMore = field.name === this.#openList;
      if (!isMore) this.#beginField(field);
      this.#text += isMore ? `,${writeMember(field, value)}` : writeMember(field, value);
    }
    return this.#take();
  }

  end(): string {
    this.#closeList();
    this.#text += "}";
    return this.#take();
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

  #take(): string {
    const text = this.#text;
    this.#text = "";
    return text;
  }
}

function writeMessage(type: MessageType<unknown>, message: unknown): string {
  progressed();
  const members = presentFields(type, message).map(([field, value]) => {
    const text = writeMember(field, value);
    return field.isList ? `"${field.name}":[${text}]` : `"${field.name}":${text}`;
  });
  return `{${members.join(",")}}`;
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

/** Returns a value, or the elements of a list without its brackets. */
function writeMember(field: NamedField, value: unknown): string {
  if (!Array.isArray(value)) return writeValue(field, value);
  return value.map((element: unknown) => writeValue(field, element)).join(",");
}

function writeValue({ kind, names, part }: NamedField, value: unknown): string {
  switch (kind) {
    case "bytes":
      return `"${Buffer.from(String(value), "latin1").toString("base64")}"`;
    case "text":
      return JSON.stringify(value);
    case "bool":
    case "small":
      return String(value);
    case "enum":
      return JSON.stringify(names[Number(value)] ?? value);
    case "int":
    case "id":
      return `"${value}"`;
    case "part":
      if (part === undefined) throw new Error("a part has a type");
      return writeMessage(part(), value);
  }
}
