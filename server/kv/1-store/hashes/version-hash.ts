/**
 * The hash of a version (hash-sum.ts), stored with that version. So the record can be subtracted
 * from the state's sum without hashing it again, and changes by faulty memory or disks are detected
 * when the version is moved.
 */
import { assert } from "../../../../raft/index.ts";
import type { ByteRange } from "../bytes/byte-range.ts";
import { deletionCode } from "../records/record-codec.ts";
import type { RecordNumbers } from "../records/record-store.ts";
import type { Version } from "../records/version.ts";
import { HashSum } from "./hash-sum.ts";
import { hashParts, hashRecord } from "./state-hash.ts";

export interface HashedVersion extends Version {
  readonly laneA: number;
  readonly laneB: number;
  setLanes(a: number, b: number): void;
}

/** Deletions are not part of the state's hash. This kind distinguishes them only in memory. */
const KIND_DELETION = 0;

/** Scratch space for hashing one item; its sum is not used. */
const hash = new HashSum();

export function setHash(version: HashedVersion): void {
  hashVersion(version);
  version.setLanes(hash.itemA, hash.itemB);
}

/** The same from the parts that were just written, which costs less than reading them back. */
export function setRecordHash(
  version: HashedVersion,
  key: ByteRange,
  value: ByteRange,
  numbers: RecordNumbers,
): void {
  hashParts(hash, key, value, numbers);
  version.setLanes(hash.itemA, hash.itemB);
}

export function assertIntact(version: HashedVersion): void {
  hashVersion(version);
  const isIntact = version.laneA === hash.itemA && version.laneB === hash.itemB;
  assert(isIntact, "a version is what was written");
}

function hashVersion(version: HashedVersion): void {
  if (version.isDeletion) {
    hash.begin(KIND_DELETION);
    hash.bytes(version.key);
    hash.uint(version.revision);
    hash.u8(deletionCode(version.cause));
    hash.uint(version.time);
    hash.uint(version.principal);
  } else {
    hashRecord(hash, version);
  }
}
