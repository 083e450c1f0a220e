/** Decodes the text of a file in any common encoding, with any line ends. */
import { isBytes, shown } from "../encoding/any-value.ts";
import { asText, joined } from "../encoding/bytes.ts";
import { InvalidArgumentError } from "../errors.ts";
import { badPlace, invalid, type Place, RECORD_CHARACTERS_MAX } from "./record.ts";

export type Bytes = AsyncIterable<Uint8Array>;

const LINE_END = 0x0a;
const RETURN = 0x0d;

const encoder = new TextEncoder();

const MARKS: readonly (readonly [mark: readonly number[], encoding: string])[] = [
  [[0xef, 0xbb, 0xbf], "utf-8"],
  [[0xff, 0xfe], "utf-16le"],
  [[0xfe, 0xff], "utf-16be"],
];

/** Reads ahead until `start` has so many bytes, or all. `all` has the whole input, in UTF-8. */
export async function withBeginning(
  source: AsyncIterable<Uint8Array | string>,
  byteCount: number,
): Promise<{ readonly start: Uint8Array; readonly all: Bytes }> {
  const bytes = inUtf8(source);
  let start: Uint8Array = new Uint8Array();
  while (start.length < byteCount) {
    const { value } = await bytes.next();
    if (value === undefined) break;
    start = both(start, value);
  }
  const all = (async function* () {
    yield start;
    yield* bytes;
  })();
  return { start, all };
}

/** Converts the text to UTF-8, without a byte order mark and empty pieces. */
async function* inUtf8(
  source: AsyncIterable<Uint8Array | string>,
): AsyncGenerator<Uint8Array, void, undefined> {
  let head: Uint8Array | undefined = new Uint8Array();
  let decode: Decode | undefined;
  for await (const chunk of source) {
    const bytes: Uint8Array = typeof chunk === "string" ? encoder.encode(chunk) : chunk;
    if (!isBytes(bytes))
      throw new InvalidArgumentError(`a file consists of strings or bytes, not of ${shown(bytes)}`);
    if (bytes.length === 0) continue;
    if (head === undefined) {
      yield decode === undefined ? bytes : encoder.encode(decode(bytes));
      continue;
    }
    head = both(head, bytes);
    if (head.length < 4) continue;
    const opened = openText(head);
    head = undefined;
    ({ decode } = opened);
    if (opened.rest.length > 0) yield opened.rest;
  }
  decode?.();
  if (head !== undefined) head = openText(head).rest;
  if (head !== undefined && head.length > 0) yield head;
}

/** Decodes the next piece. Without one, it checks that the text has ended between characters. */
type Decode = (bytes?: Uint8Array) => string;

function strictDecoder(encoding: string, refusal: string): Decode {
  const decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true });
  return (bytes) => {
    try {
      return decoder.decode(bytes, { stream: bytes !== undefined });
    } catch {
      return invalid(refusal);
    }
  };
}

/**
 * Returns the text after the byte order mark in UTF-8, and the decoder for the rest if it is not
 * UTF-8.
 */
function openText(head: Uint8Array): { readonly rest: Uint8Array; readonly decode?: Decode } {
  const [mark = [], marked] =
    MARKS.find(([bytes]) => bytes.every((byte, at) => head[at] === byte)) ?? [];
  const encoding = marked ?? encodingOf(head);
  const rest = head.subarray(mark.length);
  if (encoding === "utf-8") return { rest };
  const decode = strictDecoder(encoding, "the file begins as UTF-16, but is damaged or incomplete");
  return { rest: encoder.encode(decode(rest)), decode };
}

/** Without a mark, by the zeros: every form begins with characters of ASCII. */
function encodingOf([first, second, third, fourth]: Uint8Array): string {
  if (first && second === 0 && third && fourth === 0) return "utf-16le";
  return first === 0 && second && third === 0 && fourth ? "utf-16be" : "utf-8";
}

export function both(one: Uint8Array, other: Uint8Array): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(one.length + other.length);
  bytes.set(one);
  bytes.set(other, one.length);
  return bytes;
}

/** Returns the lines that end in each chunk, without their ends. */
export async function* linesOf(source: Bytes): AsyncGenerator<Uint8Array[], void, undefined> {
  // The pieces of a long line are joined once.
  let pieces: Uint8Array[] = [];
  let length = 0;
  let number = 1;
  let lineEnd: number | undefined;
  for await (const bytes of source) {
    // If the file has no line feeds, carriage returns end its lines.
    lineEnd ??= bytes.includes(RETURN) && !bytes.includes(LINE_END) ? RETURN : LINE_END;
    const lines: Uint8Array[] = [];
    let start = 0;
    for (let end = bytes.indexOf(lineEnd); end !== -1; end = bytes.indexOf(lineEnd, start)) {
      const last = bytes.subarray(start, end);
      lines.push(length === 0 ? last : joined([...pieces, last]));
      pieces = [];
      length = 0;
      start = end + 1;
      number += 1;
    }
    yield lines;
    // The source may reuse its memory.
    if (start < bytes.length) pieces.push(new Uint8Array(bytes.subarray(start)));
    length += bytes.length - start;
    if (length > RECORD_CHARACTERS_MAX) invalid(`line ${number}: it is longer than any record`);
  }
  if (length > 0) yield [joined(pieces)];
}

export function inText(bytes: Uint8Array, place: Place): string {
  const text = asText(bytes);
  if (text === undefined) throw badPlace(place, "it is not UTF-8");
  return text;
}

/** Decodes the bytes in pieces that end between characters. */
export async function* textOf(bytes: Bytes): AsyncGenerator<string, void, undefined> {
  const advice = "save it as UTF-8 (in a spreadsheet: CSV UTF-8)";
  const decode = strictDecoder("utf-8", `this is not UTF-8; ${advice}`);
  for await (const chunk of bytes) yield decode(chunk);
  yield decode();
}
