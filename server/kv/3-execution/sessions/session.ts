/**
 * The session of one client: its owner, and the answers that the client may still request. It
 * changes in place (see pinnable-map.ts), because every write in a session changes it.
 *
 * The data is an array of numbers, so a plain write leaves no new objects on the heap. Only the
 * answer of a transaction, which numbers cannot represent, is kept as bytes, too.
 *
 * - Answers are sorted by sequence number, and none is below `lowestUnanswered`.
 */
import { assert, type ClusterTime } from "../../../../raft/index.ts";
import type { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { ITEM_KINDS } from "../../1-store/hashes/state-hash.ts";
import type { Pinnable } from "../../1-store/records/pinnable-map.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { Fingerprints } from "./fingerprints.ts";

/** The part of a result that a session remembers. */
export interface Remembered {
  /**
   * At most RESULT_NUMBERS, and never a value, because each of 100,000 sessions may keep a thousand
   * answers, in memory and in every snapshot.
   */
  readonly result: readonly number[];
  /** The complete answer (whole-answer.ts), if the numbers omit something and there is room. */
  readonly whole: ByteString | undefined;
  /** The token that got `whole`. It is no part of the state, so a snapshot does not have it. */
  readonly author?: number | undefined;
}

/** What a session remembers of an executed command. */
export interface RememberedAnswer extends Remembered, Fingerprints {
  readonly sequence: number;
}

export const RESULT_NUMBERS = 5;
/**
 * An answer consists of its sequence number, the fingerprint of its command, its result, and the
 * fingerprint of its request. Below feature level 8, the last is 0, and snapshots omit it.
 */
export const ANSWER_NUMBERS = 3 + RESULT_NUMBERS;
export const REQUEST_FINGERPRINT_AT = ANSWER_NUMBERS - 1;

/** A complete session, as in a snapshot. */
export interface SessionState {
  readonly id: string;
  /** The principal that opened the session. No other principal may use it. */
  readonly principal: ByteString;
  /** A number for the address from which the session was opened; 0 if unknown. */
  readonly source: number;
  readonly birth: ClusterTime;
  readonly lastUse: ClusterTime;
  readonly lowestUnanswered: number;
  /** ANSWER_NUMBERS for each answer. */
  readonly answers: readonly number[];
  /**
   * The completely remembered answers by sequence number, in the order in which they were added.
   */
  readonly whole: ReadonlyMap<number, ByteString>;
}

export const NONE_WHOLE: ReadonlyMap<number, ByteString> = new Map();

/** Positions in the array. The answers follow; there is always room for one. */
const LANE_A = 0;
const LANE_B = 1;
const LAST_USE = 2;
const LOWEST = 3;
const COUNT = 4;
const ANSWERS = 5;
const NO_ANSWER: readonly number[] = new Array<number>(ANSWER_NUMBERS).fill(0);

export class Session implements SessionState, Pinnable<SessionState> {
  readonly id: string;
  readonly principal: ByteString;
  readonly source: number;
  readonly birth: ClusterTime;
  /** The neighbours in the order of last use. */
  before: Session | undefined = undefined;
  after: Session | undefined = undefined;
  isRestored = false;
  readonly #numbers: number[];
  /** Created on demand, because most sessions never remember a complete answer. */
  #whole: Map<number, ByteString> | undefined;
  #wholeBytes = 0;
  #authors: Map<number, number> | undefined;

  /** `sum` hashes the constant fields, with which all items of the session begin. */
  constructor(state: SessionState, sum: HashSum) {
    const { id, principal, source, birth, lastUse, lowestUnanswered, answers } = state;
    this.id = id;
    this.principal = principal;
    this.source = source;
    this.birth = birth;
    sum.begin(ITEM_KINDS.session);
    sum.latin1(id);
    sum.latin1(principal);
    sum.uint(source);
    sum.uint(birth);
    const { a, b } = sum.lanes;
    const count = answers.length / ANSWER_NUMBERS;
    this.#numbers = [a, b, lastUse, lowestUnanswered, count, ...(count > 0 ? answers : NO_ANSWER)];
    for (const [sequence, bytes] of state.whole) this.#keepWhole(sequence, bytes);
  }

  get createdAt(): ClusterTime {
    return this.birth;
  }

  get lastUse(): ClusterTime {
    return this.#at(LAST_USE);
  }

  get lowestUnanswered(): number {
    return this.#at(LOWEST);
  }

  get answerCount(): number {
    return this.#at(COUNT);
  }

  get answers(): readonly number[] {
    return this.#numbers.slice(ANSWERS, placeOf(this.answerCount));
  }

  get whole(): ReadonlyMap<number, ByteString> {
    return this.#whole ?? NONE_WHOLE;
  }

  /** The size of the completely remembered answers. */
  get wholeBytes(): number {
    return this.#wholeBytes;
  }

  /** Whether a write was executed in this session. */
  get hasWritten(): boolean {
    return this.answerCount > 0 || this.lowestUnanswered > 1;
  }

  copy(): SessionState {
    const { id, principal, source, birth, lastUse, lowestUnanswered, answers } = this;
    const whole = this.#whole === undefined ? NONE_WHOLE : new Map(this.#whole);
    return { id, principal, source, birth, lastUse, lowestUnanswered, answers, whole };
  }

  /** Searches from the end, because nearly every command has the highest number so far. */
  answerTo(sequence: number): RememberedAnswer | undefined {
    for (let position = this.answerCount - 1; position >= 0; position -= 1) {
      const place = placeOf(position);
      const found = this.#at(place);
      if (found < sequence) return undefined;
      if (found > sequence) continue;
      const result = this.#numbers.slice(place + 2, place + REQUEST_FINGERPRINT_AT);
      const whole = this.#whole?.get(sequence);
      const requestFingerprint = this.#at(place + REQUEST_FINGERPRINT_AT);
      const fingerprint = this.#at(place + 1);
      const author = this.#authors?.get(sequence);
      return {
        sequence,
        fingerprint,
        requestFingerprint,
        result,
        whole,
        ...(author && { author }),
      };
    }
    return undefined;
  }

  /** Returns the number of remembered answers with a sequence number below `lowest`. */
  answersBelow(lowest: number): number {
    const count = this.answerCount;
    let below = 0;
    while (below < count && this.#at(placeOf(below)) < lowest) below += 1;
    return below;
  }

  /** Removes the first `forgotten` answers. The remaining ones must not be below `lowest`. */
  use(now: ClusterTime, lowest: number, forgotten: number): void {
    const numbers = this.#numbers;
    const left = this.answerCount - forgotten;
    this.#forgetWhole(forgotten);
    numbers[LAST_USE] = now;
    numbers[LOWEST] = lowest;
    numbers[COUNT] = left;
    if (left > 0 && forgotten > 0) numbers.splice(ANSWERS, forgotten * ANSWER_NUMBERS);
    else if (forgotten > 1) numbers.length = placeOf(1);
  }

  /** Returns the position of the answer. */
  remember({
    sequence,
    fingerprint,
    requestFingerprint = 0,
    result,
    whole,
    author = 0,
  }: RememberedAnswer): number {
    assert(result.length <= RESULT_NUMBERS, "what is kept of a result is a few numbers");
    const numbers = this.#numbers;
    const count = this.answerCount;
    let position = count;
    while (position > 0 && this.#at(placeOf(position - 1)) > sequence) position -= 1;
    const place = placeOf(position);
    if (count > 0) numbers.splice(place, 0, ...NO_ANSWER);
    numbers[place] = sequence;
    numbers[place + 1] = fingerprint;
    for (let at = 0; at < RESULT_NUMBERS; at += 1) numbers[place + 2 + at] = result[at] ?? 0;
    numbers[place + REQUEST_FINGERPRINT_AT] = requestFingerprint;
    numbers[COUNT] = count + 1;
    if (whole !== undefined) this.#keepWhole(sequence, whole);
    if (whole !== undefined && author !== 0) {
      this.#authors ??= new Map();
      this.#authors.set(sequence, author);
    }
    return position;
  }

  /** Hashes the session without its answers, which are separate items, since few change at once. */
  hash(sum: HashSum): void {
    sum.resume(this.#at(LANE_A), this.#at(LANE_B), ITEM_KINDS.session);
    sum.uint(this.lastUse);
    sum.uint(this.lowestUnanswered);
  }

  hashAnswer(sum: HashSum, position: number): void {
    sum.resume(this.#at(LANE_A), this.#at(LANE_B), ITEM_KINDS.answer);
    const end = placeOf(position) + REQUEST_FINGERPRINT_AT;
    for (let place = placeOf(position); place < end; place += 1) sum.uint(this.#at(place));
    // An answer without the fingerprint of a request has the same hash as in earlier releases.
    const requestFingerprint = this.#at(end);
    if (requestFingerprint !== 0) sum.uint(requestFingerprint);
    const whole = this.#whole?.get(this.#at(placeOf(position)));
    if (whole !== undefined) sum.latin1(whole);
  }

  /** Adds the session and each of its answers to the hash sum. */
  addTo(sum: HashSum): void {
    this.hash(sum);
    sum.add();
    for (let position = 0; position < this.answerCount; position += 1) {
      this.hashAnswer(sum, position);
      sum.add();
    }
  }

  #keepWhole(sequence: number, bytes: ByteString): void {
    this.#whole ??= new Map();
    this.#whole.set(sequence, bytes);
    this.#wholeBytes += bytes.length;
  }

  /** Removes the complete copies of the first answers. */
  #forgetWhole(count: number): void {
    const whole = this.#whole;
    if (whole === undefined) return;
    for (let position = 0; position < count; position += 1) {
      const sequence = this.#at(placeOf(position));
      this.#wholeBytes -= whole.get(sequence)?.length ?? 0;
      whole.delete(sequence);
      this.#authors?.delete(sequence);
    }
    if (whole.size > 0) return;
    this.#whole = undefined;
    this.#authors = undefined;
  }

  #at(place: number): number {
    return this.#numbers[place] ?? 0;
  }
}

function placeOf(position: number): number {
  return ANSWERS + position * ANSWER_NUMBERS;
}
