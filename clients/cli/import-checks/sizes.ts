/** The sizes of values and elements, as a node counts them. */
import type { CollectionPiece } from "../../import/piece.ts";
import type { Value } from "../../options.ts";
import { lengthBytes } from "../../rdb/limits.ts";

export function valueBytes(value: Value): number {
  return Buffer.byteLength(value);
}

export function elementBytes(element: CollectionPiece["elements"][number]): number {
  if ("fields" in element) {
    const lengths = element.fields.flat().map(valueBytes);
    return lengths.reduce((sum, length) => sum + lengthBytes(length) + length, 0);
  }
  const ofName = "name" in element ? valueBytes(element.name) : 0;
  return ofName + ("value" in element ? valueBytes(element.value) : 0);
}
