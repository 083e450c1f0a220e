/**
 * Encodes messages in the format of a protocol. A large value is a chunk of its own, which the
 * messages of all queries share. So messages are a list of chunks, with text at both ends.
 */
import {
  type KvRecord,
  LARGE_VALUE_BYTES,
  valueToJsonFields,
  valueToJsonPieces,
} from "../../kv/index.ts";

export interface Format {
  /** A unique name of the format. */
  readonly name: string;
  /** Precedes the JSON. `revision` is undefined if the message completes no revision. */
  before(revision: number | undefined): string;
  readonly after: string;
  /** Rewrites stored JSON that the format cannot carry. */
  rewrite(json: string): string;
}

/** A long revision is sent in parts of this length. A longer value is a part by itself. */
export const PART_LENGTH_MAX = 1024 * 1024;

/** A value that is encoded while it is sent, because escapes can make it six times as long. */
interface UnencodedValue {
  /** The memory that the value takes. */
  readonly length: number;
  pieces(): Iterable<Buffer>;
}

export type Chunk = Buffer | UnencodedValue;

/** JSON text, in which large values are chunks. */
export type Json = readonly (string | Chunk)[];

export function* buffersOf(chunks: readonly Chunk[]): IterableIterator<Buffer> {
  for (const chunk of chunks) yield* Buffer.isBuffer(chunk) ? [chunk] : chunk.pieces();
}

export function lengthOf(json: Json): number {
  return json.reduce((sum, { length }) => sum + length, 0);
}

/** Returns the fields `value` and `valueType`. */
export function valueFields(format: Format, record: KvRecord): string | Chunk {
  const { type } = record;
  const shown = type === "json" ? { type, value: format.rewrite(record.value.toString()) } : record;
  if (record.value.length <= LARGE_VALUE_BYTES) return valueToJsonFields(shown, "valueType");
  const pieces = (): Iterable<Buffer> => valueToJsonPieces("", shown, "", "valueType");
  const { length } = shown.value;
  return length > PART_LENGTH_MAX ? { length, pieces } : Buffer.concat([...pieces()]);
}

/** `fields` are the fields of the message before its changes. */
export function encodeMessage(
  format: Format,
  revision: number | undefined,
  fields: string,
  changes: readonly Json[],
): Chunk[] {
  const chunks: Chunk[] = [];
  let text = `${format.before(revision)}{${fields},"changes":[`;
  for (const [at, change] of changes.entries()) {
    if (at > 0) text += ",";
    for (const piece of change) {
      if (typeof piece === "string") {
        text += piece;
        continue;
      }
      chunks.push(Buffer.from(text), piece);
      text = "";
    }
  }
  chunks.push(Buffer.from(`${text}]}${format.after}`));
  return chunks;
}

/** Joins neighbours that are small, so that a socket gets fewer writes. */
export function joinSmall(chunks: readonly Chunk[]): readonly Chunk[] {
  if (chunks.length <= 1) return chunks;
  const joined: Chunk[] = [];
  const small: Buffer[] = [];
  for (const chunk of chunks) {
    if (Buffer.isBuffer(chunk) && chunk.length <= LARGE_VALUE_BYTES) {
      small.push(chunk);
      continue;
    }
    if (small.length > 0) joined.push(Buffer.concat(small.splice(0)));
    joined.push(chunk);
  }
  if (small.length > 0) joined.push(Buffer.concat(small));
  return joined;
}
