/**
 * Converts values: the type of a body, and the JSON of a record.
 *
 * - A `json` value is valid JSON of limited depth (json-check.ts), stored and returned exactly as
 *   it was sent, including duplicate names and large integers.
 * - JSON answers are built by hand: parsing and printing a stored value would cost more than all
 *   other steps of a GET.
 */
import { isUtf8 } from "node:buffer";
import { unreachable } from "../../../../raft/index.ts";
import type { ByteString, KvRecord, ValueType } from "../records/record.ts";
import { isTextual, keyToJsonFields, quote, textOf } from "./key.ts";

/** Returns the type of a body for its content type; "json" must still be checked. */
export function classifyValue(contentType: string | undefined, body: Uint8Array): ValueType {
  const mediaType = mediaTypeOf(contentType);
  if (mediaType === "application/json" || mediaType.endsWith("+json")) return "json";
  return isTextType(mediaType) && isUtf8(body) ? "text" : "binary";
}

const ASCII = /^[\0-\x7f]*$/u;
/** Shorter values are mostly ASCII, which a regular expression finds fastest. */
const LONG_BYTES = 1024;

/** For protocols whose values have no type: valid UTF-8 is stored as text. */
export function typeOfBytes(value: ByteString | Buffer): "text" | "binary" {
  if (typeof value !== "string") return isUtf8(value) ? "text" : "binary";
  return (value.length < LONG_BYTES && ASCII.test(value)) || isTextual(value) ? "text" : "binary";
}

/** Text types besides `text/…`. `curl --data` always sends the form type. */
const TEXT_TYPES: ReadonlySet<string> = new Set(
  [
    "x-www-form-urlencoded",
    "xml",
    "yaml",
    "x-yaml",
    "toml",
    "sql",
    "graphql",
    "x-sh",
    "javascript",
    "x-javascript",
    "typescript",
    "x-ndjson",
    "jsonl",
    "json5",
    "x-pem-file",
  ].map((name) => `application/${name}`),
);

function isTextType(mediaType: string): boolean {
  return (
    mediaType === "" ||
    mediaType.startsWith("text/") ||
    TEXT_TYPES.has(mediaType) ||
    // RFC 6839 and RFC 9512 define the meaning of suffixes.
    mediaType.endsWith("+xml") ||
    mediaType.endsWith("+yaml")
  );
}

/** Converts the expiry of a record, which is in cluster time, for display. */
export interface Clocks {
  readonly clusterTime: number;
  readonly wallTimeMs: number;
  /** Returns the name of a token's owner as a JSON string, if tokens are used. */
  readonly nameOf?: ((author: number) => string) | undefined;
}

/**
 * Returns a whole record, with the fields in the order of the public contract. The remaining time
 * only applies to current records: without `clocks` it is omitted.
 */
export function recordToJson(key: ByteString, record: KvRecord, clocks?: Clocks): string {
  const numbers = numbersToJsonFields(record, clocks);
  return `{${keyToJsonFields(key)},${valueToJsonFields(record)},${numbers}}`;
}

/** The JSON fields of a record that follow its key, its value and its type. */
export function numbersToJsonFields(record: KvRecord, clocks: Clocks | undefined): string {
  const { revision, createRevision, version, lease, expiresAt, time } = record;
  let json = `"revision":${revision},"createRevision":${createRevision},"version":${version}`;
  // Clients of this API read only safe integers; larger ids come from etcd clients.
  if (lease !== 0)
    json += typeof lease === "number" ? `,"lease":${lease}` : `,"leaseId":"${lease}"`;
  if (expiresAt !== 0 && clocks !== undefined) {
    const leftMs = Math.max(0, expiresAt - clocks.clusterTime);
    json += `,"ttlMs":${leftMs},"expiresAt":${clocks.wallTimeMs + leftMs}`;
  }
  if (time !== 0) json += `,"time":${wallTimeToJson(time)}`;
  const isNamed = record.principal !== 0 && clocks?.nameOf !== undefined;
  return isNamed ? json + principalToJson(record.principal, clocks) : json;
}

/** Returns an additional field with a comma in front, or nothing without tokens. */
export function principalToJson(author: number, { nameOf }: Clocks): string {
  return author === 0 || nameOf === undefined ? "" : `,"principal":${nameOf(author)}`;
}

const MILLION = 1_000_000;

/** Prints the time as two short numbers, which takes half as long as one beyond 32 bits. */
function wallTimeToJson(time: number): string {
  const high = Math.floor(time / MILLION);
  if (high === 0) return String(time);
  return `${high}${String(time - high * MILLION + MILLION).slice(1)}`;
}

/** A multiple of three, so that base64 has its padding only at the end. */
const PIECE_BYTES = 24 * 1024;

/**
 * Returns the bytes of `recordToJson` in pieces, for a value that is too large for one step. JSON
 * only escapes single ASCII bytes, so a value may be cut anywhere, even within a character.
 */
export function* recordToJsonPieces(
  key: ByteString,
  record: KvRecord,
  clocks?: Clocks,
): IterableIterator<Buffer> {
  const after = `,${numbersToJsonFields(record, clocks)}}`;
  yield* valueToJsonPieces(`{${keyToJsonFields(key)},`, record, after);
}

/** The name of the field with a value's type: `valueType` where `type` has another meaning. */
type TypeField = "type" | "valueType";

/** Returns the bytes of `valueToJsonFields` in pieces, between `before` and `after`. */
export function* valueToJsonPieces(
  before: string,
  record: Pick<KvRecord, "type" | "value">,
  after: string,
  typeField: TypeField = "type",
): IterableIterator<Buffer> {
  const { type, value } = record;
  const shownAs = type === "binary" || isUtf8Value(value) ? type : "binary";
  const quotes = shownAs === "json" ? "" : '"';
  yield Buffer.from(`${before}"value":${quotes}`);
  if (typeof value === "string") yield* encodedPieces(value, shownAs);
  else for (const slice of value.slices(PIECE_BYTES)) yield sliceToJson(slice, shownAs);
  yield Buffer.from(`${quotes},"${typeField}":"${shownAs}"${after}`);
}

function isUtf8Value(value: KvRecord["value"]): boolean {
  if (typeof value === "string") return isTextual(value);
  return value.isText ?? isTextual(value.toString());
}

const LINE_END = /[\r\n]/;

/** JSON is stored as sent, and may have line ends between its tokens. */
export function hasLineEnds(record: KvRecord): boolean {
  return record.type === "json" && LINE_END.test(record.value.toString());
}

/**
 * Returns a record on one line although its JSON value has line ends: they become spaces, and the
 * field `text` has the original value.
 */
export function* recordToLinePieces(
  key: ByteString,
  record: KvRecord,
  clocks?: Clocks,
): IterableIterator<Buffer> {
  const value = record.value.toString();
  yield Buffer.from(`{${keyToJsonFields(key)},"text":"`);
  yield* encodedPieces(value, "text");
  yield Buffer.from('","value":');
  for (let at = 0; at < value.length; at += PIECE_BYTES) {
    yield Buffer.from(value.slice(at, at + PIECE_BYTES).replace(LINE_ENDS, " "), "latin1");
  }
  yield Buffer.from(`,"type":"json",${numbersToJsonFields(record, clocks)}}`);
}

const LINE_ENDS = /[\r\n]/g;

/** Returns JSON as it is, text with its escapes, and other bytes as base64, without quotes. */
export function* encodedPieces(value: ByteString, type: ValueType): IterableIterator<Buffer> {
  for (let at = 0; at < value.length; at += PIECE_BYTES) {
    yield pieceToJson(value.slice(at, at + PIECE_BYTES), type);
  }
}

/** Never returns the store's memory, since a program that embeds the routes could change it. */
function sliceToJson(slice: Buffer, type: ValueType): Buffer {
  if (type === "text") return pieceToJson(slice.toString("latin1"), type);
  return type === "json" ? Buffer.from(slice) : Buffer.from(slice.toString("base64"), "latin1");
}

function pieceToJson(piece: ByteString, type: ValueType): Buffer {
  switch (type) {
    case "json":
      return Buffer.from(piece, "latin1");
    case "text":
      return Buffer.from(quote(piece).slice(1, -1), "latin1");
    case "binary":
      return Buffer.from(Buffer.from(piece, "latin1").toString("base64"), "latin1");
    default:
      return unreachable(type);
  }
}

/** `"value":…,"type":"…"`: JSON as it was sent, text as a string, anything else as base64. */
export function valueToJsonFields(
  { type, value }: Pick<KvRecord, "type" | "value">,
  typeField: TypeField = "type",
): string {
  const text = type === "binary" ? undefined : textOf(value.toString());
  if (text === undefined) {
    return `"value":"${Buffer.from(value.toString(), "latin1").toString("base64")}","${typeField}":"binary"`;
  }
  return `"value":${type === "json" ? text : quote(text)},"${typeField}":"${type}"`;
}

/** Returns the media type in lower case, without parameters such as charset. */
function mediaTypeOf(contentType: string | undefined): string {
  if (contentType === undefined) return "";
  const end = contentType.indexOf(";");
  return (end === -1 ? contentType : contentType.slice(0, end)).trim().toLowerCase();
}
