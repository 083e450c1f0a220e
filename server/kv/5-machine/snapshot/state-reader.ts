/**
 * Restores a state from a snapshot's chunks. Chunks may be cut anywhere; incomplete parts wait for
 * the next one. Nothing is visible before `finish`, which refuses an incomplete stream.
 *
 * Records are sorted by key, so the trees are built leaf by leaf, which is faster than a million
 * inserts and fills the nodes better. The keys of the history, and the deadlines, are sorted first.
 */

import { featuresAt } from "../../../platform/features.ts";
import { type ByteRange, compareRanges, copyOf } from "../../1-store/bytes/byte-range.ts";
import { asBuffer, FieldReader, getUint32 } from "../../1-store/bytes/bytes.ts";
import { SnapshotFormatError } from "../../1-store/errors.ts";
import { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { HASH_VERSION, stateHash } from "../../1-store/hashes/state-hash.ts";
import type { DatabaseStore } from "../../1-store/records/database-store.ts";
import { OrderedMap } from "../../1-store/records/ordered-map.ts";
import { PinnableMap } from "../../1-store/records/pinnable-map.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { LoadedStore, OpenStore } from "../../1-store/records/record-store.ts";
import { setAllFilling } from "../../3-execution/collections/all-stores.ts";
import { type Collections, openKeys } from "../../3-execution/collections/collections.ts";
import { Book } from "../../3-execution/coordination/book.ts";
import { LeaseTable } from "../../3-execution/coordination/lease-table.ts";
import type { Deadlines } from "../../3-execution/expiry/deadlines.ts";
import { type KeyedState, noKeyedAnswers } from "../../3-execution/sessions/keyed-answers.ts";
import { readSessionItem1 } from "../../3-execution/sessions/level-1/session-item.ts";
import { Session } from "../../3-execution/sessions/session.ts";
import { SessionIndex } from "../../3-execution/sessions/session-index.ts";
import { readSessionItem } from "../../3-execution/sessions/session-item.ts";
import type { SessionMap } from "../../3-execution/sessions/sessions.ts";
import { SystemSpace } from "../../3-execution/system/system-space.ts";
import { replayChange } from "./history-item.ts";
import {
  HISTORY_VERSION,
  isOfRevisions,
  partsOfSection,
  readKeyItem,
  readSummary,
  SECTION_ELEMENTS,
  SECTION_HEAD_HISTORY,
  SECTION_HEADER_BYTES,
  SECTION_HEADS,
  SECTION_HISTORY,
  SECTION_KEYED_ANSWERS,
  SECTION_KEYS,
  SECTION_LEASES,
  SECTION_LOCKS,
  SECTION_SESSIONS,
  SECTION_SYSTEM,
  SECTION_VERSION,
  SESSIONS_VERSION,
  STATE_FORMAT_VERSION,
  STATE_HEADER_BYTES,
  STATE_MAGIC,
  type StateSummary,
  sectionCountAt,
} from "./snapshot-format.ts";

const ITEM_LENGTH_BYTES = 4;
/** An empty item ends the section. */
const UNCOUNTED = Number.POSITIVE_INFINITY;

/** A state, together with the hash sum over its items. */
export interface RestoredKvState {
  readonly summary: StateSummary;
  readonly records: LoadedStore;
  readonly collections: Collections;
  readonly deadlines: Deadlines;
  readonly leases: LeaseTable;
  readonly book: Book;
  readonly sessions: SessionMap;
  readonly sessionIndex: SessionIndex;
  readonly keyedAnswers: KeyedState;
  readonly system: SystemSpace;
  readonly sum: HashSum;
}

export class StateReader {
  readonly #reader = new FieldReader();
  readonly #sum = new HashSum();
  readonly #deadlines: Deadlines;
  readonly #records: DatabaseStore;
  readonly #heads: DatabaseStore;
  readonly #collections: Collections;
  readonly #leases = new LeaseTable(this.#sum);
  readonly #book = new Book(this.#sum);
  readonly #keyedAnswers = noKeyedAnswers(this.#sum);
  readonly #system = new SystemSpace(this.#sum);
  /** The newest revisions of keyed answers and of elements, which are really log indexes. */
  #newestAnswer = 0;
  #newestElement = 0;
  /** The key of the previous record in this section. */
  #lastKey: ByteRange | undefined;
  /** The store for the records of this section, once it has one. */
  #store: Pick<LoadedStore, "load"> | undefined;
  readonly #sessions = new SortedItems();
  readonly #sessionIndex = new SessionIndex();
  /** The sum in hash version 1, starting with the sessions section of a 0.1.0 snapshot. */
  #sum1: HashSum | undefined;
  /**
   * Bytes that were received but not used yet: the beginning of a part that takes `#neededBytes`.
   */
  #pending: Buffer[] = [];
  #pendingBytes = 0;
  #neededBytes = 0;
  #summary: StateSummary | undefined;
  /** The current section; 0 before the first. */
  #section = 0;
  #parts = partsOfSection(0);
  #sectionCount = SECTION_LOCKS;
  #version = 0;
  #itemsLeft = 0;
  /** Whether the keys section has the compacted revision, and a history of changes follows. */
  #hasHistory = false;
  /** Whether the current section has values that their store keeps in pieces. */
  #hasPieces = false;

  /** Throws if this build cannot use the state. Called before anything is read. */
  readonly #check: (summary: StateSummary) => void;

  /** `mayBlock`: nobody waits for the event loop, so `finish` may take long. */
  constructor(open: OpenStore, check: (summary: StateSummary) => void, mayBlock = false) {
    const keys = openKeys(open, this.#sum);
    this.#records = keys.records;
    this.#heads = keys.heads;
    this.#collections = keys.collections;
    this.#deadlines = keys.deadlines;
    this.#check = check;
    setAllFilling(keys, true);
    if (!mayBlock) return;
    keys.deadlines.collect();
    keys.collections.deadlines.collect();
  }

  push(bytes: Uint8Array): void {
    this.#records.batch(() => this.#pushInOne(asBuffer(bytes)));
  }

  #pushInOne(chunk: Buffer): void {
    let rest = chunk;
    // Only the part that began in an earlier chunk is joined, so that the others need no copy.
    while (this.#pendingBytes > 0 && rest.length > 0) {
      const missing = this.#neededBytes - this.#pendingBytes;
      this.#keep(rest.subarray(0, missing));
      rest = rest.subarray(missing);
      if (this.#pendingBytes === this.#neededBytes) this.#readParts(Buffer.concat(this.#pending));
    }
    if (rest.length > 0) this.#readParts(rest);
  }

  #readParts(buffer: Buffer): void {
    let at = 0;
    let end = this.#partEnd(buffer, at);
    while (!this.#isDone() && end <= buffer.length) {
      this.#part(buffer, at, end);
      at = end;
      end = this.#partEnd(buffer, at);
    }
    if (this.#isDone() && at < buffer.length) {
      throw new SnapshotFormatError("bytes follow the end of the state");
    }
    this.#lastKey &&= copyOf(this.#lastKey);
    this.#pending = [];
    this.#pendingBytes = 0;
    this.#neededBytes = this.#isDone() ? 0 : end - at;
    this.#keep(buffer.subarray(at));
  }

  finish(): RestoredKvState {
    const summary = this.#summary;
    if (summary === undefined || !this.#isDone()) {
      throw new SnapshotFormatError("the state ends before its last section is complete");
    }
    this.#checkHash(summary);
    const records = this.#records;
    if (this.#hasHistory) records.advance(summary.revision);
    else records.begin(summary.revision);
    const collections = this.#collections;
    setAllFilling({ records, collections }, false);
    this.#deadlines.build();
    collections.deadlines.build();
    if (this.#sectionCount >= SECTION_ELEMENTS) {
      collections.heads.advance(summary.revision);
      // An engine may have had the elements already.
      collections.elements.begin(Math.max(this.#newestElement, collections.elements.revision));
    }
    this.#leases.begin();
    this.#book.begin(summary.revision);
    const keyedAnswers = this.#keyedAnswers;
    keyedAnswers.store.begin(this.#newestAnswer);
    const system = this.#system;
    system.begin(summary.revision);
    const sessions: SessionMap = new PinnableMap(...this.#sessions.build());
    const deadlines = this.#deadlines;
    const sessionIndex = this.#sessionIndex;
    const sum = this.#sum;
    const answers = { sessions, sessionIndex, keyedAnswers };
    const leases = this.#leases;
    const book = this.#book;
    return { summary, records, collections, leases, book, system, deadlines, ...answers, sum };
  }

  /** Copies the bytes, because the caller may reuse its buffer. */
  #keep(bytes: Buffer): void {
    if (bytes.length === 0) return;
    this.#pending.push(Buffer.from(bytes));
    this.#pendingBytes += bytes.length;
  }

  /** Refuses a state whose hash differs from the hash that was saved with it. */
  #checkHash(summary: StateSummary): void {
    const { version, value } = summary.hash;
    const sum = version === HASH_VERSION ? this.#sum : this.#sum1;
    if (sum === undefined || version > HASH_VERSION) return;
    const found = stateHash(sum, summary).value;
    if (found === value) return;
    throw new SnapshotFormatError(`the state's hash is ${found}, it was saved as ${value}`);
  }

  #isDone(): boolean {
    return this.#section === this.#sectionCount && this.#itemsLeft === 0;
  }

  /**
   * Returns the end of the part that begins at `at`, which is beyond the buffer if the part is
   * incomplete.
   */
  #partEnd(buffer: Buffer, at: number): number {
    if (this.#summary === undefined) return at + STATE_HEADER_BYTES;
    if (this.#itemsLeft === 0) return at + SECTION_HEADER_BYTES;
    if (at + ITEM_LENGTH_BYTES > buffer.length) return at + ITEM_LENGTH_BYTES;
    return at + ITEM_LENGTH_BYTES + getUint32(buffer, at);
  }

  #part(buffer: Buffer, at: number, end: number): void {
    if (this.#summary === undefined) {
      this.#reader.reset(buffer, at, end);
      this.#summary = this.#header();
    } else if (this.#itemsLeft === 0) {
      this.#reader.reset(buffer, at, end);
      this.#sectionHeader();
    } else if (this.#itemsLeft === UNCOUNTED && end === at + ITEM_LENGTH_BYTES) {
      this.#itemsLeft = 0;
      this.#reader.reset(buffer, end, end);
    } else {
      this.#reader.reset(buffer, at + ITEM_LENGTH_BYTES, end);
      this.#item();
      this.#itemsLeft -= 1;
    }
    this.#reader.end();
  }

  #header(): StateSummary {
    const reader = this.#reader;
    if (reader.u32() !== STATE_MAGIC) throw new SnapshotFormatError("not a state of this store");
    const version = reader.u8();
    if (version !== STATE_FORMAT_VERSION) {
      throw new SnapshotFormatError(`unknown state format version ${version}`);
    }
    const summary = readSummary(reader);
    this.#check(summary);
    this.#sectionCount = reader.u8();
    const most = Math.max(SECTION_SYSTEM, sectionCountAt(summary.featureLevel));
    if (this.#sectionCount < SECTION_LOCKS || this.#sectionCount > most) {
      throw new SnapshotFormatError(`a state with ${this.#sectionCount} sections`);
    }
    return summary;
  }

  /** Types are numbered from 1 without gaps and each occurs once, so the next one is known. */
  #sectionHeader(): void {
    const type = this.#reader.u8();
    const version = this.#reader.u8();
    const count = this.#reader.uint();
    if (type !== this.#section + 1) throw new SnapshotFormatError(`unexpected section ${type}`);
    if (version < 1 || version > newestVersionOf(type)) {
      throw new SnapshotFormatError(`unknown version ${version} of section ${type}`);
    }
    const isUncounted = version === HISTORY_VERSION && isOfRevisions(type);
    if (type === SECTION_HISTORY) this.#beginHistory(isUncounted, count);
    if (type === SECTION_HEAD_HISTORY) {
      this.#collections.heads.begin(this.#summary?.compactedRevision ?? 0);
    }
    // Records have the same hash in both versions.
    if (type === SECTION_SESSIONS && version === 1) this.#sum1 = this.#sum.fork();
    this.#section = type;
    this.#parts = partsOfSection(type);
    const isOfValues = this.#parts.like === SECTION_KEYS || this.#parts.like === SECTION_HISTORY;
    this.#hasPieces = isOfValues && featuresAt(this.#summary?.featureLevel ?? 0).hasLargeValues;
    this.#lastKey = undefined;
    this.#store = undefined;
    this.#version = version;
    this.#itemsLeft = isUncounted ? UNCOUNTED : count;
  }

  #beginHistory(isThere: boolean, count: number): void {
    this.#hasHistory = isThere;
    if (isThere) this.#records.begin(this.#summary?.compactedRevision ?? 0);
    else if (count > 0) throw new SnapshotFormatError("version 1 of the history has no items");
  }

  #item(): void {
    const { database, like } = this.#parts;
    if (like === SECTION_HISTORY) {
      replayChange(this.#reader, this.#records.storeOf(database), this.#hasPieces);
    } else if (like === SECTION_HEAD_HISTORY) {
      replayChange(this.#reader, this.#heads.storeOf(database), false);
    } else if (this.#section !== SECTION_SESSIONS) {
      this.#record();
    } else {
      const state =
        this.#sum1 === undefined
          ? readSessionItem(this.#reader, this.#version)
          : readSessionItem1(this.#reader, this.#sum1);
      const session = new Session(state, this.#sum);
      this.#sessions.add(session.id, session);
      this.#sessionIndex.restore(session);
      session.addTo(this.#sum);
    }
  }

  #record(): void {
    const { key, numbers, value } = readKeyItem(this.#reader, this.#hasPieces);
    if (this.#lastKey !== undefined && compareRanges(this.#lastKey, key) >= 0) throw notInOrder();
    this.#lastKey = key;
    this.#store ??= this.#storeOfSection();
    this.#store.load(key, value, numbers);
    if (this.#section === SECTION_KEYED_ANSWERS) {
      this.#newestAnswer = Math.max(this.#newestAnswer, numbers.revision);
    } else if (this.#section === SECTION_ELEMENTS) {
      this.#newestElement = Math.max(this.#newestElement, numbers.revision);
    }
  }

  #storeOfSection(): Pick<LoadedStore, "load"> {
    const { database, like } = this.#parts;
    switch (like) {
      case SECTION_KEYS:
        return this.#records.storeOf(database);
      case SECTION_KEYED_ANSWERS:
        return this.#keyedAnswers.store;
      case SECTION_SYSTEM:
        return this.#system;
      case SECTION_LEASES:
        return this.#leases;
      case SECTION_HEADS:
        return this.#heads.storeOf(database);
      case SECTION_ELEMENTS:
        return this.#collections.elements;
      default:
        return this.#book;
    }
  }
}

function newestVersionOf(section: number): number {
  if (section === SECTION_SESSIONS) return SESSIONS_VERSION;
  return isOfRevisions(section) ? HISTORY_VERSION : SECTION_VERSION;
}

/** Sessions, which must arrive strictly sorted by id. */
class SortedItems {
  readonly #keys: ByteString[] = [];
  readonly #items: Session[] = [];
  /** Filled item by item, so that no step takes long. */
  readonly #byKey = new Map<ByteString, Session>();
  #lastKey: ByteString | undefined;

  add(key: ByteString, item: Session): void {
    if (this.#lastKey !== undefined && key <= this.#lastKey) {
      throw notInOrder();
    }
    this.#lastKey = key;
    this.#keys.push(key);
    this.#items.push(item);
    this.#byKey.set(key, item);
  }

  build(): [OrderedMap<Session>, Map<ByteString, Session>] {
    return [OrderedMap.fromSorted(this.#keys, this.#items), this.#byKey];
  }
}

function notInOrder(): SnapshotFormatError {
  return new SnapshotFormatError("items are not in the order of their keys");
}
