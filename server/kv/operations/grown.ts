/** By how much a key grows, as counted for limits on the state; negative if space is freed. */
import type { KeyStores } from "../collections/collections.ts";
import { bytesOfCollection } from "../collections/head.ts";
import { type ByteRange, lengthOf } from "../store/byte-range.ts";
import { recordBytes } from "../store/version.ts";

/** The effect of an operation on the size of a key. */
export interface Grown {
  readonly key: ByteRange;
  readonly bytes: number;
  /** 1 if the key is created, -1 if it is deleted. */
  readonly keys: number;
  /** The bytes are for consumers and pending entries of a stream, which have a higher limit. */
  readonly isWork?: boolean;
}

export function grownByPut(space: KeyStores, key: ByteRange, valueLength: number): Grown {
  const { bytes, keys } = grownByRemoval(space, key);
  return { key, bytes: recordBytes(lengthOf(key), valueLength) + bytes, keys: 1 + keys };
}

export function grownByRemoval({ records, collections }: KeyStores, key: ByteRange): Grown {
  const current = records.find(key);
  if (current !== undefined) {
    return { key, bytes: -recordBytes(lengthOf(key), lengthOf(current.valueBytes)), keys: -1 };
  }
  const head = collections.find(key);
  return head === undefined
    ? { key, bytes: 0, keys: 0 }
    : { key, bytes: -bytesOfCollection(head), keys: -1 };
}
