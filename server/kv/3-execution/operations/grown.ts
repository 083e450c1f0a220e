/** By how much a key grows, as counted for limits on the state; negative if space is freed. */

import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import type { KeyStores } from "../collections/collections.ts";
import { bytesOfCollection, headIn, recordsOf } from "../formats/head.ts";
import type { Grown } from "../system/usage.ts";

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
