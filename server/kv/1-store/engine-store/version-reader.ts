/**
 * Finds versions in an engine: a key's current record, its version at a given revision, or the
 * current records of a range.
 */

import { assert } from "../../../../raft/index.ts";
import type { ByteRange } from "../bytes/byte-range.ts";
import { asBuffer } from "../bytes/bytes.ts";
import type { Engine } from "../engines/engine.ts";
import type { KeyRange } from "../records/record-store.ts";
import { isUnseen } from "../records/version.ts";
import {
  BEHIND_LAST_RECORD,
  behindVersions,
  recordKey,
  valueKey,
  versionKey,
} from "./entry-keys.ts";
import type { StoredPieces } from "./stored-pieces.ts";
import { type ReadValue, StoredVersion } from "./stored-version.ts";

/** Returns false to end a scan. */
export type VisitVersion = (version: StoredVersion) => boolean;

export class VersionReader {
  readonly #engine: Engine;
  readonly #pieces: StoredPieces;
  readonly #readValue: ReadValue = (key, revision) => {
    const value = this.#engine.get(valueKey(key, revision));
    assert(value !== undefined, "a long value is there as long as its version");
    return asBuffer(value);
  };

  constructor(engine: Engine, pieces: StoredPieces) {
    this.#pieces = pieces;
    this.#engine = engine;
  }

  /** Returns the current record of the key. */
  record(key: ByteRange): StoredVersion | undefined {
    return this.#versionIn(key, this.#engine.get(recordKey(key)));
  }

  /** Returns the key's newest version that is not after `revision`, which may be a deletion. */
  at(key: ByteRange, revision?: number): StoredVersion | undefined {
    const record = this.record(key);
    const isSought = record !== undefined && record.revision <= (revision ?? record.revision);
    return isSought ? record : this.#earlier(key, revision);
  }

  exactly(key: ByteRange, revision: number): StoredVersion | undefined {
    const record = this.record(key);
    if (record?.revision === revision) return record;
    return this.#versionIn(key, this.#engine.get(versionKey(key, revision)));
  }

  before({ key, previousRevision }: StoredVersion): StoredVersion | undefined {
    if (previousRevision === 0) return undefined;
    return this.#versionIn(key, this.#engine.get(versionKey(key, previousRevision)));
  }

  /** Whether the key has a visible change after `revision` (see `isUnseen`). */
  isChangedAfter(revision: number, newest: StoredVersion): boolean {
    let version: StoredVersion | undefined = newest;
    while (version !== undefined && version.revision > revision) {
      const previous = this.before(version);
      if (!isUnseen(version, previous)) return true;
      version = previous;
    }
    return false;
  }

  /** Visits the current records. */
  scan({ start, end, reverse = false }: KeyRange, visit: VisitVersion): void {
    const behind = end === undefined ? BEHIND_LAST_RECORD : recordKey(end);
    const range = { start: recordKey(start), end: behind, reverse };
    this.#engine.scan(range, (entryKey, value) =>
      visit(new StoredVersion(asBuffer(entryKey), asBuffer(value), this.#readValue, this.#pieces)),
    );
  }

  #earlier(key: ByteRange, revision: number | undefined): StoredVersion | undefined {
    let found: StoredVersion | undefined;
    const range = { start: versionKey(key, revision), end: behindVersions(key), reverse: false };
    this.#engine.scan(range, (_entryKey, value) => {
      found = this.#versionIn(key, value);
      return false;
    });
    return found;
  }

  #versionIn(key: ByteRange, value: Uint8Array | undefined): StoredVersion | undefined {
    return value && new StoredVersion(key, asBuffer(value), this.#readValue, this.#pieces);
  }
}
