/** The sizes of elements, as counted for limits on the state. */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { CollectionKind } from "../../1-store/records/record.ts";
import { bytesOfRecord, recordBytes } from "../../1-store/records/version.ts";
import type { ElementOf } from "../../2-commands/command/collection-operation.ts";
import { valueOfElement } from "../formats/element.ts";
import { keyByName, keyByScore } from "../formats/element-key.ts";
import type { Head } from "../formats/head.ts";
import { FIRST_PLACE } from "../formats/place.ts";
import type { Collections } from "./collections.ts";

const NO_ID = { revision: 0, ordinal: 0 };

/** The size of a new item of a list, assuming a place of one digit, as nearly all are. */
export function bytesOfItem(valueBytes: number): number {
  const key = keyByName(NO_ID, FIRST_PLACE);
  return recordBytes(key.to - key.from, valueBytes);
}

/** Returns by how much an element would increase a collection, which may not exist yet. */
export function grownByElement(
  { elements }: Pick<Collections, "elements">,
  kind: CollectionKind,
  head: Head | undefined,
  element: ElementOf<ByteRange>,
): { readonly bytes: number; readonly records: number } {
  const { name } = element;
  const key = keyByName(head?.id ?? NO_ID, name);
  const value = valueOfElement(kind, element);
  const after = recordBytes(key.to - key.from, value.to - value.from);
  const current = head === undefined ? undefined : elements.find(key);
  if (current !== undefined) return { bytes: after - bytesOfRecord(current), records: 0 };
  if (kind !== "sorted-set") return { bytes: after, records: 1 };
  const byScore = keyByScore(NO_ID, 0, name);
  return { bytes: after + recordBytes(byScore.to - byScore.from, 0), records: 2 };
}
