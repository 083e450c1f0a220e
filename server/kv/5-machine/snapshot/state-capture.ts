/**
 * Writes a pinned state as the chunks of a snapshot, one chunk per step, so that the event loop
 * runs in between. The store keeps the versions that are read here
 * (1-store/records/record-store.ts). The pin has copies of the sessions that changed since
 * (1-store/records/pinnable-map.ts).
 */

import { assert } from "../../../../raft/index.ts";
import { StateGivenUpError } from "../../../../storage/index.ts";
import { featuresAt } from "../../../platform/features.ts";
import {
  type ByteRange,
  copyOf,
  rangeIn,
  rangeOf,
  textOf,
} from "../../1-store/bytes/byte-range.ts";
import { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { addRecord, stateHash } from "../../1-store/hashes/state-hash.ts";
import { DATABASES } from "../../1-store/records/database.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type {
  HeldView,
  StoredRecord,
  VisitHeldChange,
} from "../../1-store/records/record-store.ts";
import type { HeldRecords } from "../../3-execution/collections/all-stores.ts";
import { Session, type SessionState } from "../../3-execution/sessions/session.ts";
import { writeSessionItem } from "../../3-execution/sessions/session-item.ts";
import type { PinnedSessions } from "../../3-execution/sessions/sessions.ts";
import type { HeldState } from "../../4-read-only/reader/reader.ts";
import { hashChange, writeChange } from "./history-item.ts";
import { ItemWriter, PAUSE } from "./item-writer.ts";
import {
  CHUNK_BYTES,
  encodeSummary,
  HISTORY_VERSION,
  isOfRevisions,
  partsOfSection,
  SECTION_ELEMENTS,
  SECTION_HEADS,
  SECTION_HISTORY,
  SECTION_KEYED_ANSWERS,
  SECTION_KEYS,
  SECTION_LEASES,
  SECTION_LOCKS,
  SECTION_SESSIONS,
  SECTION_SYSTEM,
  SECTION_VERSION,
  STATE_FORMAT_VERSION,
  STATE_MAGIC,
  type StateSummary,
  sectionCountAt,
  sectionIn,
  sessionsVersionAt,
  writeKeyItem,
  writeSummary,
} from "./snapshot-format.ts";

export interface CapturedRecords extends HeldRecords {
  readonly recordCount: number | "not counted";
}

/** Everything in a snapshot. */
export interface CapturedState extends CapturedRecords {
  readonly summary: StateSummary;
  readonly sessions: PinnedSessions;
  readonly leases: HeldView;
  readonly leaseCount: number;
  readonly book: HeldView;
  readonly lockCount: number;
  readonly keyedAnswers: HeldView;
  readonly keyedAnswerCount: number;
  readonly system: HeldView;
  readonly systemCount: number;
}

interface Section<Item> {
  readonly type: number;
  readonly version: number;
  readonly size: number;
  /** Visits in the order of the keys, until a visitor returns false. */
  readonly scan: (
    from: ByteString,
    visit: (item: Item) => boolean,
    passOver: (key: ByteRange) => boolean,
  ) => void;
  readonly keyOf: (item: Item) => ByteString;
  readonly write: (writer: ItemWriter, item: Item) => void;
  /** Hashes the current item, which is also what is written. */
  readonly hash: (item: Item) => void;
}

export class KvStateCapture implements HeldState {
  readonly summary: Uint8Array;
  readonly #unpin: () => void;
  #pinned: CapturedState | undefined;
  #givenUpFor: string | undefined;

  /** `unpin` is called once, when `pinned` is not needed any more. */
  constructor(pinned: CapturedState, unpin: () => void) {
    this.#pinned = pinned;
    this.#unpin = unpin;
    this.summary = encodeSummary(pinned.summary);
  }

  /** The oldest revision that the store must keep for this capture. */
  get heldRevision(): number {
    return this.#state().records.revision;
  }

  /** Abandons the state. Its writer must begin again. */
  giveUp(reason: string): void {
    this.#givenUpFor = reason;
    this.release();
  }

  *chunks(): IterableIterator<Uint8Array> {
    this.#requireHeld();
    for (const chunk of this.#pieces()) {
      yield chunk;
      this.#requireHeld();
    }
  }

  #requireHeld(): void {
    if (this.#givenUpFor !== undefined) throw new StateGivenUpError(this.#givenUpFor);
  }

  *#pieces(): IterableIterator<Uint8Array> {
    const { summary, records, recordCount, sessions } = this.#state();
    const hasHistory = recordCount === "not counted";
    const last = summary.revision;
    const sum = this.#sumElsewhere();
    const writer = new ItemWriter(2 * CHUNK_BYTES);
    writer.hasEdits = featuresAt(summary.featureLevel).hasLargeValues;
    const lastDatabase = yield* this.#lastDatabase();
    writeHeader(writer, summary, lastDatabase);
    yield* this.#section(writer, recordSection(SECTION_KEYS, records, recordCount, sum));
    if (hasHistory) yield* historySection(writer, sum, SECTION_HISTORY, records, last);
    else writeSectionHeader(writer, SECTION_HISTORY, SECTION_VERSION, 0);
    const version = sessionsVersionAt(summary.featureLevel);
    yield* this.#section<SessionState>(writer, {
      type: SECTION_SESSIONS,
      version,
      size: sessions.size,
      scan: (from, visit) => sessions.scan(from, undefined, (_id, session) => visit(session)),
      keyOf: (session) => session.id,
      write: (to, session) => writeSessionItem(to, session, version),
      hash: (session) => new Session(session, sum).addTo(sum),
    });
    yield* this.#fromLeases(writer, sum, lastDatabase);
    // A corrupt state must not be passed on: the process ends, and restarts from its disk.
    assert(
      stateHash(sum, summary).value === summary.hash.value,
      "the state in memory is what applying the log made it",
    );
    // Checking the file takes a while, in which the store would keep versions that nobody reads.
    this.release();
    yield* writer.chunks(CHUNK_BYTES);
    if (writer.length > 0) yield writer.moveOut();
  }

  /** Writes the values or the heads of a database, and then the section with their history. */
  *#withHistory(
    writer: ItemWriter,
    sum: HashSum,
    database: number,
    like: typeof SECTION_KEYS | typeof SECTION_HEADS,
  ): IterableIterator<Uint8Array> {
    const { records, heads, summary } = this.#state();
    const view = like === SECTION_KEYS ? records : heads;
    const type = sectionIn(database, like);
    yield* this.#section(writer, recordSection(type, view, "not counted", sum));
    yield* historySection(writer, sum, type + 1, view, summary.revision);
  }

  /** Returns the last database with a record or a change. Later databases get no sections. */
  *#lastDatabase(): Generator<Uint8Array, number> {
    const { records, heads, summary } = this.#state();
    if (!featuresAt(summary.featureLevel).hasDatabases) return 0;
    for (const database of DATABASES.slice(1).reverse()) {
      for (const view of [records, heads]) {
        if (yield* hasItems(view, database, summary.revision)) return database;
      }
    }
    return 0;
  }

  /** Writes those sections after the sessions that exist at the feature level. */
  *#fromLeases(
    writer: ItemWriter,
    sum: HashSum,
    lastDatabase: number,
  ): IterableIterator<Uint8Array> {
    const state = this.#state();
    const sectionCount = sectionCountAt(state.summary.featureLevel);
    const counted = (type: number, view: HeldView, count: number) =>
      this.#section(writer, recordSection(type, view, count, sum));
    yield* counted(SECTION_LEASES, state.leases, state.leaseCount);
    yield* counted(SECTION_LOCKS, state.book, state.lockCount);
    if (sectionCount < SECTION_KEYED_ANSWERS) return;
    yield* counted(SECTION_KEYED_ANSWERS, state.keyedAnswers, state.keyedAnswerCount);
    yield* counted(SECTION_SYSTEM, state.system, state.systemCount);
    if (sectionCount < SECTION_ELEMENTS) return;
    yield* this.#withHistory(writer, sum, 0, SECTION_HEADS);
    yield* counted(SECTION_ELEMENTS, state.elements, state.elementCount);
    for (const database of DATABASES.slice(1, lastDatabase + 1)) {
      yield* this.#withHistory(writer, sum, database, SECTION_KEYS);
      yield* this.#withHistory(writer, sum, database, SECTION_HEADS);
    }
  }

  release(): void {
    if (this.#pinned === undefined) return;
    this.#pinned = undefined;
    this.#unpin();
  }

  *#section<Item>(writer: ItemWriter, section: Section<Item>): IterableIterator<Uint8Array> {
    writeSectionHeader(writer, section.type, section.version, section.size);
    let next: ByteString | undefined = "";
    while (next !== undefined) {
      next = writeItems(writer, section, next);
      yield* chunksOfStep(writer, next !== undefined);
    }
    if (section.version === HISTORY_VERSION && isOfRevisions(section.type)) writer.u32(0);
  }

  #sumElsewhere(): HashSum {
    const { elsewhere = { a: 0, b: 0 } } = this.#state();
    const sum = new HashSum();
    sum.addHashed(elsewhere.a, elsewhere.b);
    return sum;
  }

  #state(): CapturedState {
    assert(this.#pinned !== undefined, "a released capture is not read");
    return this.#pinned;
  }
}

/**
 * How many items are written in one step, and how many keys without a record at that revision are
 * skipped. On the disk engine, an old version of a record takes up to 0.1 ms, and a record
 * whose page is not in memory takes longer.
 */
const STEP_ITEMS_MAX = 100;
const UNCOUNTED = { version: HISTORY_VERSION, size: 0 } as const;

/** Yields an empty chunk if there is nothing to write yet, so that the event loop still runs. */
function* chunksOfStep(writer: ItemWriter, hasMore: boolean): IterableIterator<Uint8Array> {
  if (writer.length < CHUNK_BYTES && hasMore) yield PAUSE;
  yield* writer.chunks(CHUNK_BYTES);
}

function isStepFull(writer: ItemWriter): boolean {
  return writer.length >= CHUNK_BYTES || writer.leaves !== undefined;
}

/** The records of a view, in the database that the type of the section names. */
function recordSection(
  type: number,
  view: HeldView,
  count: number | "not counted",
  sum: HashSum,
): Section<StoredRecord> {
  const { database } = partsOfSection(type);
  return {
    type,
    ...(count === "not counted" ? UNCOUNTED : { version: SECTION_VERSION, size: count }),
    scan: (from, visit, passOver) =>
      view.scan({ start: rangeIn(database, rangeOf(from)), end: undefined }, visit, passOver),
    keyOf: ({ key }) => textOf(key),
    write: writeKeyItem,
    hash: (record) => addRecord(sum, record),
  };
}

/**
 * Writes until a chunk is full or the step was long enough. Returns the key to continue with, if
 * there are more.
 */
function writeItems<Item>(
  writer: ItemWriter,
  { scan, keyOf, write, hash }: Section<Item>,
  from: ByteString,
): ByteString | undefined {
  let next: ByteString | undefined;
  let written = 0;
  let passed = 0;
  const visit = (item: Item): boolean => {
    written += 1;
    if (isStepFull(writer) || written > STEP_ITEMS_MAX) {
      next = keyOf(item);
      return false;
    }
    writer.item(() => write(writer, item));
    hash(item);
    return true;
  };
  scan(from, visit, (key) => {
    passed += 1;
    if (passed > STEP_ITEMS_MAX) next = textOf(key);
    return passed <= STEP_ITEMS_MAX;
  });
  return next;
}

/** Whether the sections of a database would have a record of the view, or a change up to `last`. */
function* hasItems(view: HeldView, database: number, last: number): Generator<Uint8Array, boolean> {
  let isFound = false;
  const found = (): false => {
    isFound = true;
    return false;
  };
  if (view.revision < last) view.changesBetween(view.revision, last, found, { database });
  let next: ByteString | undefined = "";
  while (!isFound && next !== undefined) {
    const start = rangeIn(database, rangeOf(next));
    let passed = 0;
    next = undefined;
    view.scan({ start, end: undefined }, found, (key) => {
      if (++passed > STEP_ITEMS_MAX) next = textOf(key);
      return passed <= STEP_ITEMS_MAX;
    });
    if (next !== undefined) yield PAUSE;
  }
  return isFound;
}

function writeHeader(writer: ItemWriter, summary: StateSummary, lastDatabase: number): void {
  writer.u32(STATE_MAGIC);
  writer.u8(STATE_FORMAT_VERSION);
  writeSummary(writer, summary);
  writer.u8(sectionCountAt(summary.featureLevel, lastDatabase));
}

function writeSectionHeader(
  writer: ItemWriter,
  type: number,
  version: number,
  count: number,
): void {
  writer.u8(type);
  writer.u8(version);
  writer.uint(count);
}

/** Writes the changes after `records`, up to `last`. */
function* historySection(
  writer: ItemWriter,
  sum: HashSum,
  type: number,
  records: HeldView,
  last: number,
): IterableIterator<Uint8Array> {
  writeSectionHeader(writer, type, HISTORY_VERSION, 0);
  const { database } = partsOfSection(type);
  let next: Place | undefined = { after: records.revision, behind: undefined };
  while (next !== undefined && next.after < last) {
    next = writeChanges(writer, sum, records, { ...next, last, database });
    yield* chunksOfStep(writer, next !== undefined);
  }
  writer.u32(0);
}

/** A place in the history, which may be within the revision that follows `after`. */
interface Place {
  readonly after: number;
  readonly behind: ByteRange | undefined;
}

/** Writes the changes of one step. Returns where to continue; undefined at the end. */
function writeChanges(
  writer: ItemWriter,
  sum: HashSum,
  records: HeldView,
  { after, behind, last, database }: Place & Readonly<Record<"last" | "database", number>>,
): Place | undefined {
  let next: Place | undefined;
  let written = 0;
  const visit: VisitHeldChange = (change, isFinal) => {
    writer.item(() => writeChange(writer, change));
    hashChange(sum, change, records.revision, isFinal);
    written += 1;
    if (isStepFull(writer) || written >= STEP_ITEMS_MAX)
      next = { after: change.revision - 1, behind: copyOf(change.key) };
    return next === undefined;
  };
  records.changesBetween(after, last, visit, { database, behind });
  return next;
}
