/** Writes the entries of versions to an engine: a record with its value, or a deletion. */
import { type ByteRange, lengthOf } from "../bytes/byte-range.ts";
import type { Engine } from "../engines/engine.ts";
import { putImmutable } from "../engines/put-immutable.ts";
import { setHash } from "../hashes/version-hash.ts";
import { inPieces, rootOf } from "../pieces/pieced-value.ts";
import type { RecordNumbers } from "../records/record-store.ts";
import type { DeletedKeys } from "./deleted-keys.ts";
import { recordKey, valueKey, versionKey } from "./entry-keys.ts";
import type { StoredPieces } from "./stored-pieces.ts";
import {
  newVersion,
  type StoredVersion,
  type VersionPlaces,
  withoutValue,
} from "./stored-version.ts";

/** The longest value that an engine must take. Earlier releases stored no longer one. */
const ENTRY_BYTES_MAX = 4 * 1024 * 1024 + 100;

export interface NewVersion {
  readonly key: ByteRange;
  readonly value: ByteRange;
  /** The type of the value, or the cause of the deletion. */
  readonly code: number;
  readonly numbers: Omit<RecordNumbers, "type">;
}

export class VersionWriter {
  /** Values above this size are separate entries. */
  readonly nearBytesMax: number;
  readonly #engine: Engine;
  readonly #deleted: DeletedKeys;
  readonly #pieces: StoredPieces;

  constructor(engine: Engine, deleted: DeletedKeys, pieces: StoredPieces, nearBytesMax: number) {
    this.#engine = engine;
    this.#deleted = deleted;
    this.#pieces = pieces;
    this.nearBytesMax = nearBytesMax;
  }

  /** `before` is the root of the value that the version replaces, if that value has pieces. */
  write(
    { key, value, code, numbers }: NewVersion,
    places: VersionPlaces,
    before: StoredVersion["root"],
  ): StoredVersion {
    const pieces = this.#pieces;
    const root = rootOf(lengthOf(value) > ENTRY_BYTES_MAX ? inPieces(value) : value);
    const stored = root === undefined ? value : pieces.write(root, before, numbers.revision);
    if (before !== undefined) pieces.replace(before, root, numbers.revision);
    const version = newVersion(key, stored, code, numbers, places, root && pieces);
    setHash(version);
    if (version.isDeletion) {
      this.#engine.delete(recordKey(key));
      this.#engine.put(versionKey(key, numbers.revision), version.bytes);
      this.#deleted.add(key, places.place);
    } else if (root !== undefined || lengthOf(value) <= this.nearBytesMax) {
      this.#engine.put(recordKey(key), version.bytes);
    } else {
      const { bytes, from, to } = version.valueBytes;
      this.#engine.put(recordKey(key), withoutValue(version));
      putImmutable(this.#engine, valueKey(key, numbers.revision), bytes.subarray(from, to));
    }
    return version;
  }

  /** Safe only if the key has no earlier version that could be mistaken for the current one. */
  forgetDeletion({
    key,
    revision,
    place,
  }: Pick<StoredVersion, "key" | "place" | "revision">): void {
    this.#engine.delete(versionKey(key, revision));
    this.#deleted.remove(key, place);
  }
}
