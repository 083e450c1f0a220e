/**
 * Encodes messages in the format of a protocol. A large value is a buffer of its own, which the
 * messages of all queries share. So messages are a list of buffers, with text at both ends.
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

/** JSON text, in which large values are already encoded. */
export type Json = readonly (string | Buffer)[];

export function lengthOf(json: Json): number {
  return json.reduce((sum, { length }) => sum + length, 0);
}

/** Returns the fields `value` and `valueType`. */
export function valueFields(format: Format, { type, value }: KvRecord): string | Buffer {
  const shown = { type, value: type === "json" ? format.rewrite(value) : value };
  if (value.length <= LARGE_VALUE_BYTES) return valueToJsonFields(shown, "valueType");
  return Buffer.concat([...valueToJsonPieces("", shown, "", "valueType")]);
}

/** `fields` are the fields of the message before its changes. */
export function encodeMessage(
  format: Format,
  revision: number | undefined,
  fields: string,
  changes: readonly Json[],
): Buffer[] {
  const buffers: Buffer[] = [];
  let text = `${format.before(revision)}{${fields},"changes":[`;
  for (const [at, change] of changes.entries()) {
    if (at > 0) text += ",";
    for (const piece of change) {
      if (typeof piece === "string") {
        text += piece;
        continue;
      }
      buffers.push(Buffer.from(text), piece);
      text = "";
    }
  }
  buffers.push(Buffer.from(`${text}]}${format.after}`));
  return buffers;
}

/** Joins neighbours that are small, so that a socket gets fewer writes. */
export function joinSmall(buffers: readonly Buffer[]): readonly Buffer[] {
  if (buffers.length <= 1) return buffers;
  const joined: Buffer[] = [];
  let from = 0;
  for (const [at, buffer] of buffers.entries()) {
    if (buffer.length <= LARGE_VALUE_BYTES) continue;
    if (from < at) joined.push(Buffer.concat(buffers.slice(from, at)));
    joined.push(buffer);
    from = at + 1;
  }
  if (from < buffers.length) joined.push(Buffer.concat(buffers.slice(from)));
  return joined;
}
