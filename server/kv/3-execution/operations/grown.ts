/** By how much a key grows, as counted for limits on the state; negative if space is freed. */

import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import type { KeyStores } from "../collections/collections.ts";
import { bytesOfCollection, type Head, headIn } from "../collections/head.ts";
import { recordsPerElement } from "../collections/picked.ts";

/** The effect of an operation on the size of a key. */
export interface Grown {
  readonly key: ByteRange;
  readonly bytes: number;
  /** 1 if the key is created, -1 if it is deleted. */
  readonly keys: number;
  /** The change in the number of records for elements. */
  readonly elements?: number | undefined;
  /** The bytes are for consumers and pending entries of a stream, which have a higher limit. */
  readonly isWork?: boolean;
}

export function grownByPut(space: KeyStores, key: ByteRange, valueLength: number): Grown {
  const { bytes, keys, elements } = grownByRemoval(space, key);
  return { key, bytes: recordBytes(lengthOf(key), valueLength) + bytes, keys: 1 + keys, elements };
}

export function grownByRemoval({ records, collections }: KeyStores, key: ByteRange): Grown {
  const current = records.find(key);
  if (current !== undefined) {
    return { key, bytes: -recordBytes(lengthOf(key), lengthOf(current.valueBytes)), keys: -1 };
  }
  const head = collections.find(key);
  if (head === undefined) return { key, bytes: 0, keys: 0 };
  const elements = -recordsOf(headIn(head.valueBytes));
  return { key, bytes: -bytesOfCollection(head), keys: -1, elements };
}

/** Returns the number of records that a collection has beside its head. */
export function recordsOf(head: Head | undefined): number {
  if (head === undefined) return 0;
  return head.stream?.records ?? head.length * recordsPerElement(head.kind);
}
