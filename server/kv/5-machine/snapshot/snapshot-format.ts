/**
 * The state machine's part of a snapshot, as one stream of bytes:
 *
 *     magic 4   format version 1   summary 41   number of sections 1
 *     then each section, in ascending type:
 *         type 1   version 1   number of items 8
 *         then each item, sorted by key: length 4, bytes
 *
 * The storage handles checksums and files. A build that does not know a type or version stops,
 * because it would otherwise lose a part of the state.
 *
 * - The same state gives the same bytes on every replica, cut at the same positions.
 */

import { swapProvisional } from "../../../../storage/index.ts";
import { featuresAt } from "../../../platform/features.ts";
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import { asBuffer, FieldReader, FieldWriter } from "../../1-store/bytes/bytes.ts";
import { SnapshotFormatError } from "../../1-store/errors.ts";
import { hexadecimal } from "../../1-store/hashes/hash-sum.ts";
import type { StateHash, StateNumbers } from "../../1-store/hashes/state-hash.ts";
import { changedLeaves } from "../../1-store/pieces/piece-tree.ts";
import { droppedValue, inPieces, PiecedValue } from "../../1-store/pieces/pieced-value.ts";
import { DATABASE_COUNT } from "../../1-store/records/database.ts";
import { LARGE_VALUE_BYTES } from "../../1-store/records/large-value.ts";
import { readNumbers, writeNumbers } from "../../1-store/records/record-codec.ts";
import type { RecordNumbers, StoredRecord } from "../../1-store/records/record-store.ts";
import type { ItemWriter } from "./item-writer.ts";

/** "RKVS" in file order. */
export const STATE_MAGIC = 0x53564b52;
export const STATE_FORMAT_VERSION = 1;
/** Version 1, revision 8, compacted revision 8, feature level 4, time 8, hash version 4, hash 8. */
const SUMMARY_BYTES = 41;
export const STATE_HEADER_BYTES = 5 + SUMMARY_BYTES + 1;
export const SECTION_HEADER_BYTES = 10;

/** The size of the chunks for the storage: about six hundred small records. */
export const CHUNK_BYTES = 64 * 1024;

export const SECTION_KEYS = 1;
export const SECTION_HISTORY = 2;
export const SECTION_SESSIONS = 3;
export const SECTION_LEASES = 4;
export const SECTION_LOCKS = 5;
/** Keyed answers. This section exists from feature level 3 on. */
export const SECTION_KEYED_ANSWERS = 6;
/** The system space, also from level 3 on. */
export const SECTION_SYSTEM = 7;
/** The heads of collections, the history of the heads, and the elements. From level 5 on. */
export const SECTION_HEADS = 8;
export const SECTION_HEAD_HISTORY = 9;
export const SECTION_ELEMENTS = 10;

/**
 * From level 6 on, each database from 1 to the last one in use has four sections. They are like
 * those of database 0: keys, their history, heads, and their history.
 */
const SECTION_DATABASES = 11;
const OF_A_DATABASE = [SECTION_KEYS, SECTION_HISTORY, SECTION_HEADS, SECTION_HEAD_HISTORY];

/** Returns the section of a database that corresponds to the section `like` of database 0. */
export function sectionIn(database: number, like: number): number {
  if (database === 0) return like;
  return SECTION_DATABASES + (database - 1) * OF_A_DATABASE.length + OF_A_DATABASE.indexOf(like);
}

/** The reverse of `sectionIn`. */
export function partsOfSection(section: number): {
  readonly database: number;
  readonly like: number;
} {
  const place = section - SECTION_DATABASES;
  const like = OF_A_DATABASE[place % OF_A_DATABASE.length];
  if (place < 0 || like === undefined) return { database: 0, like: section };
  return { database: 1 + Math.floor(place / OF_A_DATABASE.length), like };
}

export function sectionCountAt(featureLevel: number, lastDatabase = DATABASE_COUNT - 1): number {
  const { hasDatabases, hasCollections, hasCoordination } = featuresAt(featureLevel);
  if (hasDatabases) return SECTION_ELEMENTS + lastDatabase * OF_A_DATABASE.length;
  if (hasCollections) return SECTION_ELEMENTS;
  return hasCoordination ? SECTION_SYSTEM : SECTION_LOCKS;
}

/** Whether a section has the keys or heads of a database, or their history. */
export function isOfRevisions(section: number): boolean {
  return OF_A_DATABASE.includes(partsOfSection(section).like);
}

export const SECTION_VERSION = 1;
/**
 * From feature level 3 on, a section of keys has the compacted revision, and its history section
 * has the later changes, in order. The number of items is not known in advance, so it is written as
 * 0, and an empty item ends the section.
 */
export const HISTORY_VERSION = 2;
/**
 * Version 1 is that of 0.1.0. Version 3 has complete answers, which exist from feature level 3 on.
 * Version 4 has the fingerprints of requests, from level 8 on. Below these levels, older builds
 * must be able to read the section.
 */
export const SESSIONS_VERSION = 4;

export function sessionsVersionAt(featureLevel: number): number {
  const { hasRequestFingerprints, hasCompleteAnswers } = featuresAt(featureLevel);
  if (hasRequestFingerprints) return SESSIONS_VERSION;
  return hasCompleteAnswers ? 3 : 2;
}

export interface StateSummary extends StateNumbers {
  readonly hash: StateHash;
}

const SUMMARY_VERSION = 1;

/** Small enough for a snapshot's header, where it can be read without the state. */
export function encodeSummary(summary: StateSummary): Uint8Array {
  const writer = new FieldWriter(SUMMARY_BYTES);
  writeSummary(writer, summary);
  return writer.moveOut();
}

export function writeSummary(writer: FieldWriter, summary: StateSummary): void {
  writer.u8(SUMMARY_VERSION);
  writer.uint(summary.revision);
  writer.uint(summary.compactedRevision);
  writer.u32(swapProvisional(summary.featureLevel));
  writer.uint(summary.clusterTime);
  writer.u32(summary.hash.version);
  writer.u32(Number.parseInt(summary.hash.value.slice(0, 8), 16));
  writer.u32(Number.parseInt(summary.hash.value.slice(8), 16));
}

export function decodeSummary(bytes: Uint8Array): StateSummary {
  const reader = new FieldReader();
  reader.reset(asBuffer(bytes), 0, bytes.length);
  const summary = readSummary(reader);
  reader.end();
  return summary;
}

export function readSummary(reader: FieldReader): StateSummary {
  const version = reader.u8();
  if (version !== SUMMARY_VERSION) {
    throw new SnapshotFormatError(`unknown summary version ${version}`);
  }
  return {
    revision: reader.uint(),
    compactedRevision: reader.uint(),
    featureLevel: swapProvisional(reader.u32()),
    clusterTime: reader.uint(),
    hash: {
      version: reader.u32(),
      value: hexadecimal(reader.u32()) + hexadecimal(reader.u32()),
    },
  };
}

/** Set in the length of a value that was dropped. No bytes follow. From level 8 on. */
const IS_DROPPED = 2 ** 31;

/** An item of the keys section: key length 2, key, record. */
export function writeKeyItem(writer: ItemWriter, record: StoredRecord): void {
  const { valueBytes } = record;
  const length = valueBytes.to - valueBytes.from;
  writeKeyAndNumbers(writer, record);
  if (!(valueBytes instanceof PiecedValue)) {
    writer.u32(length);
    writer.range(valueBytes);
  } else if (record.isDropped === true) {
    writer.u32(IS_DROPPED + length);
  } else {
    writer.u32(length);
    writer.leaves = changedLeaves(valueBytes.root, undefined);
  }
}

export function writeKeyAndNumbers(writer: FieldWriter, record: StoredRecord): void {
  const { key } = record;
  writer.u16(key.to - key.from);
  writer.range(key);
  writeNumbers(writer, record);
}

interface KeyItem {
  readonly key: ByteRange;
  readonly numbers: RecordNumbers;
  readonly value: ByteRange;
}

/** The key and a plain value are views of the reader's buffer. `hasPieces`: see `RecordStore`. */
export function readKeyItem(reader: FieldReader, hasPieces: boolean): KeyItem {
  const key = reader.range(reader.u16());
  const numbers = readNumbers(reader);
  const length = reader.u32();
  if (!hasPieces || length <= LARGE_VALUE_BYTES)
    return { key, numbers, value: reader.range(length) };
  const isDropped = length >= IS_DROPPED;
  const value = isDropped ? droppedValue(length - IS_DROPPED) : inPieces(reader.range(length));
  return { key, numbers, value };
}
