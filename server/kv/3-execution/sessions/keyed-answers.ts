/**
 * Answers to writes with an Idempotency-Key: a repeated request gets the first answer, and nothing
 * is executed twice. Sessions do the same for clients that number their writes.
 *
 * - An answer is remembered for as long as the command said, in cluster time; other writes never
 *   displace it. If a source has no room for another one, its write is not executed.
 * - A key that was settled (`settle`) is never executed while it is remembered: "not applied" is
 *   final.
 * - A key belongs to its owner, the name of the token (key-owner.ts). An answer without an owner
 *   counts for everybody, and a command without one finds every answer. So no retry is executed
 *   again after an upgrade, or after tokens were turned on or off.
 * - Everything here depends only on the log. Answers are records of a separate store, so they take
 *   no room on the heap, and a snapshot contains them like other records.
 */
import { assert } from "../../../../raft/index.ts";
import type { Features } from "../../../platform/features.ts";
import { type ByteRange, rangeOf, wholeOf } from "../../1-store/bytes/byte-range.ts";
import { FieldReader, FieldWriter } from "../../1-store/bytes/bytes.ts";
import type { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { MemoryStore } from "../../1-store/memory/memory-store.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { HeldView, KeyRange, StoredRecord } from "../../1-store/records/record-store.ts";
import type { RequestKey } from "../../2-commands/command/request-key.ts";
import type { WideCommand } from "../../2-commands/command/wide-command.ts";
import type { KeyedAnswer, KvResult, RequestFate } from "../../2-commands/results/result.ts";
import { isFate, isWriteResult } from "../../2-commands/results/result-codec.ts";
import { shownDatabaseOf, shownKeysOf } from "../../2-commands/results/shown-keys.ts";
import { type Fingerprints, isRetryOf } from "./fingerprints.ts";
import { KeyedIndex } from "./keyed-index.ts";
import type { FirstKeys } from "./readable-answer.ts";
import { type WriteResult, withoutRecords } from "./remembered-result.ts";
import { ANSWER_BYTES_MAX, decodeAnswer, encodeAnswer } from "./whole-answer.ts";

/** Must be the same on all members. */
const KEYED_BYTES_MAX = 64 * 1024 * 1024;

/** Deadlines are whole seconds, so that an idle cluster removes expired answers once per second. */
const DEADLINE_STEP_MS = 1_000;
/**
 * Each new answer removes two expired answers, so expired answers never pile up. A time entry
 * removes many.
 */
const REMOVED_PER_ANSWER = 2;
const REMOVED_PER_TIME_ENTRY = 500;
const TRIMMED_PER_WRITE = 4;

/**
 * Added to the command's fingerprint, which is below 2^52, if the request's fingerprint follows.
 */
const REQUEST_FOLLOWS = 2 ** 52;
const reader = new FieldReader();
const writer = new FieldWriter(4_096);

const CONFLICT: KvResult = { kind: "request-conflict" };
const FULL: KvResult = { kind: "requests-full" };

/** A key, and the name of the token that uses it. */
export interface OwnedName {
  readonly name: ByteString;
  readonly owner: ByteString | undefined;
}

type OwnedKey = RequestKey & OwnedName;

/** The position of a command in the log. */
interface Place {
  readonly index: number;
  readonly time: number;
}

interface Repeater {
  readonly features: Features;
  /** Returns the part of an answer that the author of a retry may see. */
  repeat(answer: WriteResult, retry: WideCommand, first: FirstKeys): WriteResult;
}

/** The answers and the data derived from them. */
export interface KeyedState {
  readonly store: MemoryStore;
  readonly index: KeyedIndex;
}

/** Returns a state without answers. `sum` hashes the answers together with other items. */
export function noKeyedAnswers(sum: HashSum): KeyedState {
  const index = new KeyedIndex();
  return { store: new MemoryStore(sum, { ends: index }), index };
}

export class KeyedAnswers {
  readonly #store: MemoryStore;
  readonly #index: KeyedIndex;
  readonly #bytesMax: number;

  constructor({ store, index }: KeyedState, bytesMax = KEYED_BYTES_MAX) {
    this.#store = store;
    this.#index = index;
    this.#bytesMax = bytesMax;
  }

  get size(): number {
    return this.#store.size;
  }

  get nextDeadline(): number | undefined {
    return this.#index.deadlines.next;
  }

  hold(): HeldView {
    return this.#store.hold(this.#store.revision);
  }

  /** Handles a time entry. The leader proposes another one if more answers have expired. */
  removeDue({ index, time }: Place): void {
    this.#removeDue(index, time, REMOVED_PER_TIME_ENTRY);
  }

  /** Executes a command unless its key is remembered. */
  once(
    command: WideCommand,
    key: OwnedKey,
    place: Place,
    executor: Repeater,
    execute: () => KvResult,
  ): KvResult {
    const known = this.#find(key, place.time, command);
    if (known !== undefined) {
      if (isSettled(known)) return fate(known, place.time);
      if (!isRetryOf(readFingerprints(known), command)) return CONFLICT;
      const { answer, ...first } = decodeValue(known);
      const shown = isWriteResult(answer) ? executor.repeat(answer, command, first) : answer;
      return {
        kind: "keyed",
        answer: shown,
        keys: first.keys,
        leftMs: known.expiresAt - place.time,
      };
    }
    if (!this.#hasRoomFor(key.source)) return FULL;
    const answer = execute();
    assert(!isFate(answer), "a command is executed under one key");
    const keys = shownKeysOf(command, answer);
    const database = executor.features.hasAnswerDatabases ? shownDatabaseOf(command) : 0;
    const value = encodeValue(command, { answer, keys, database });
    const { expiresAt } = this.#keep(key, place, value);
    return { kind: "keyed", answer, keys, leftMs: expiresAt - place.time };
  }

  /** Makes the outcome of the write with this key final: it was applied, or never will be. */
  settle(key: OwnedKey, place: Place): KvResult {
    const known = this.#find(key, place.time);
    if (known !== undefined) return fate(known, place.time);
    if (!this.#hasRoomFor(key.source)) return FULL;
    return fate(this.#keep(key, place, NOTHING), place.time);
  }

  /** Returns the outcome without settling it; undefined if the key is unknown. */
  fateOf(key: OwnedName, now: number): RequestFate | undefined {
    const known = this.#find(key, now);
    return known === undefined ? undefined : fate(known, now);
  }

  /** Returns the database of the keys in a remembered answer. */
  databaseOf(key: OwnedName, now: number): number {
    const known = this.#find(key, now);
    return known === undefined || isSettled(known) ? 0 : decodeValue(known).database;
  }

  #find({ name, owner }: OwnedName, now: number, retry?: Fingerprints): StoredRecord | undefined {
    const unowned = this.#unexpired(storeKey(name, undefined), now);
    if (unowned !== undefined) return unowned;
    if (owner !== undefined) return this.#unexpired(storeKey(name, owner), now);
    // Several owners may have used the key. A retry finds its own answer. A settled key comes
    // last, since that would claim that nothing was written.
    let found: StoredRecord | undefined;
    this.#store.scan(ownersOf(name), (known) => {
      if (known.expiresAt <= now) return true;
      const isOwn =
        retry !== undefined && !isSettled(known) && isRetryOf(readFingerprints(known), retry);
      if (isOwn || found === undefined || isSettled(found)) found = known;
      return !isOwn;
    });
    return found;
  }

  /** An expired answer counts as removed. */
  #unexpired(key: ByteRange, now: number): StoredRecord | undefined {
    const known = this.#store.find(key);
    return known !== undefined && known.expiresAt > now ? known : undefined;
  }

  /**
   * Each source may use half of what the others leave, so that no source can fill the table. An
   * answer may exceed the share by its own length, which is unknown before the write is executed.
   */
  #hasRoomFor(source: number): boolean {
    const held = this.#index.heldBy(source);
    return 2 * held < this.#bytesMax - (this.#store.recordBytes - held);
  }

  #keep(key: OwnedKey, { index, time }: Place, value: Buffer): StoredRecord {
    const { name, owner, source, keepMs } = key;
    this.#removeDue(index, time, REMOVED_PER_ANSWER);
    const expiresAt = Math.ceil((time + keepMs) / DEADLINE_STEP_MS) * DEADLINE_STEP_MS;
    const numbers = { revision: index, expiresAt, lease: 0, time: 0, principal: source } as const;
    return this.#store.put(storeKey(name, owner), wholeOf(value), { type: "binary", ...numbers });
  }

  #removeDue(index: number, now: number, countMax: number): void {
    for (let left = countMax; left > 0; left -= 1) {
      const key = this.#index.deadlines.firstDue(now);
      if (key === undefined) break;
      this.#store.remove(key, index);
    }
    this.#store.forgetPast(countMax + TRIMMED_PER_WRITE);
  }
}

const NOTHING = Buffer.alloc(0);

interface Remembered extends FirstKeys {
  readonly answer: KeyedAnswer;
}

/**
 * Encodes the fingerprints, the answer with its length, each key with its length, and one byte for
 * a database other than 0. If the keys alone are too long, the results are omitted, too.
 */
function encodeValue(
  { fingerprint, requestFingerprint = 0 }: Fingerprints,
  { answer, keys, database }: Remembered,
): Buffer {
  const isShort = keys.reduce((bytes, key) => bytes + key.length, 0) <= ANSWER_BYTES_MAX;
  const encoded = encodeAnswer(isShort || !isWriteResult(answer) ? answer : withoutRecords(answer));
  writer.uint(requestFingerprint === 0 ? fingerprint : fingerprint + REQUEST_FOLLOWS);
  if (requestFingerprint !== 0) writer.uint(requestFingerprint);
  writer.u32(encoded.length);
  writer.range(wholeOf(encoded));
  for (const key of isShort ? keys : []) writer.latin1(key);
  if (database !== 0) writer.u8(database);
  return writer.moveOut();
}

/** A settled key has no answer. */
function isSettled({ valueBytes }: StoredRecord): boolean {
  return valueBytes.from === valueBytes.to;
}

/** Leaves the reader at the answer. */
function readFingerprints({ valueBytes: { bytes, from, to } }: StoredRecord): Fingerprints {
  reader.reset(bytes, from, to);
  const first = reader.uint();
  if (first < REQUEST_FOLLOWS) return { fingerprint: first };
  return { fingerprint: first - REQUEST_FOLLOWS, requestFingerprint: reader.uint() };
}

function fate(known: StoredRecord, now: number): RequestFate {
  const leftMs = known.expiresAt - now;
  if (isSettled(known)) return { kind: "request-settled", leftMs };
  const { answer, keys } = decodeValue(known);
  return { kind: "keyed", answer, keys, leftMs };
}

function decodeValue(known: StoredRecord): Remembered {
  readFingerprints(known);
  const answer = decodeAnswer(reader.range(reader.u32()));
  const keys: ByteString[] = [];
  while (reader.remaining > 1) keys.push(reader.latin1());
  return { answer, keys, database: reader.remaining === 0 ? 0 : reader.u8() };
}

/** Stored keys begin with four unused bytes. No name contains a zero byte. */
function storeKey(name: ByteString, owner: ByteString | undefined): ByteRange {
  return rangeOf(owner === undefined ? `\0\0\0\0${name}` : `\0\0\0\0${name}\0${owner}`);
}

function ownersOf(name: ByteString): KeyRange {
  return { start: storeKey(name, ""), end: storeKey(`${name}\x01`, undefined) };
}
