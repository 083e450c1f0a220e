/**
 * A scope names what a command or a read could see, so that whatever is due there is removed first
 * (docs/design/kv.md). From feature level 13 on.
 */

import { type ByteRange, type Bytes, rangeOf, wholeOf } from "../../1-store/bytes/byte-range.ts";
import { asBuffer } from "../../1-store/bytes/bytes.ts";
import { FLAG, type Format, list, optional, U32, union } from "../../1-store/bytes/format.ts";
import { BOUND, KEY, VALUE } from "./field-formats.ts";
import type { Range } from "./operation.ts";

export type DueScope<Text = ByteRange> =
  /** Whether the key exists. A hash whose fields are all due is a due key. */
  | { readonly kind: "key"; readonly key: Text }
  /** The key, and these of its fields. */
  | { readonly kind: "fields"; readonly key: Text; readonly names: readonly Text[] }
  /** The key, and all of its fields. */
  | { readonly kind: "whole"; readonly key: Text }
  /** Each key of every type, as by `whole` if `withFields`, or else as by `key`. */
  | ({ readonly kind: "range"; readonly withFields: boolean } & Range<Text>);

const DUE_SCOPE: Format<DueScope> = union("kind", {
  key: [0, { key: KEY }],
  fields: [1, { key: KEY, names: list(U32, VALUE) }],
  whole: [2, { key: KEY }],
  range: [3, { withFields: FLAG, start: BOUND, end: optional(BOUND) }],
});

export const DUE_SCOPES: Format<readonly DueScope[]> = list(U32, DUE_SCOPE);

export function scopeInRanges(scope: DueScope<Bytes>): DueScope {
  if (scope.kind === "range") {
    const end = scope.end === undefined ? undefined : asRange(scope.end);
    return { ...scope, start: asRange(scope.start), end };
  }
  const key = asRange(scope.key);
  if (scope.kind !== "fields") return { kind: scope.kind, key };
  return { kind: "fields", key, names: scope.names.map(asRange) };
}

function asRange(text: Bytes): ByteRange {
  if (typeof text === "string") return rangeOf(text);
  return text instanceof Uint8Array ? wholeOf(asBuffer(text)) : text;
}
