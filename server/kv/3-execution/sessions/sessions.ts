/**
 * Replicated client sessions, which make retries safe (thesis 6.3): the owner of each session, its
 * remembered answers, and the limits of both.
 *
 * The thesis remembers one answer per client. Here a client has many concurrent writes, which reach
 * the log in any order, so a session remembers a window: the answers to all executed sequence
 * numbers from the lowest unanswered one on.
 *
 * - Commands of unknown sessions are never executed. Ids are generated here, so an expired one
 *   cannot be confused with a new one.
 * - Only cluster time, which is part of the log, ends a session that has written.
 * - Everything here depends only on the log, including the time of each removal: removals affect
 *   the hash and the snapshots of all replicas.
 */

import type { ClusterTime, LogIndex } from "../../../../raft/index.ts";
import { featuresAt } from "../../../platform/features.ts";
import type { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { PinnableMap, type PinnedItems } from "../../1-store/records/pinnable-map.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { type Crowd, Crowding, closingOf, shareOf } from "./crowding.ts";
import type { LastUseOrder } from "./last-use-order.ts";
import { NONE_WHOLE, type RememberedAnswer, Session, type SessionState } from "./session.ts";
import { SessionIndex } from "./session-index.ts";

/** The same on all members, because they affect `apply`. */
export interface SessionLimits {
  readonly ttlMs: number;
  /** The default, which the cluster can change. */
  readonly sessionsMax: number;
  /** If there are too many sessions, a leader closes those that were unused for this long. */
  readonly idleMsMax: number;
  /** How far a sequence number may be ahead of the lowest unanswered one. */
  readonly windowMax: number;
  /** The number of answers that each session can always keep; an answer takes 56 bytes. */
  readonly ownAnswersMax: number;
  /** A session can keep more answers as long as all sessions together do not exceed this number. */
  readonly answersMax: number;
  /**
   * The total size of completely remembered answers. Each session may use half of what the others
   * leave. Without room, only the numbers are kept.
   */
  readonly wholeBytesMax: number;
}

export const SESSION_LIMITS: SessionLimits = {
  ttlMs: 60 * 60 * 1000,
  sessionsMax: 100_000,
  idleMsMax: 30_000,
  windowMax: 1024,
  ownAnswersMax: 8,
  answersMax: 256 * 1024,
  wholeBytesMax: 32 * 1024 * 1024,
};

/** A session that never wrote and was idle for this long can be evicted for a new session. */
const UNUSED_MS_MAX = 10_000;
/**
 * About how many expired sessions an entry removes. A time entry has nothing else to do, and the
 * leader proposes time entries as long as expired sessions remain.
 */
const REMOVED_PER_ENTRY = 8;
const REMOVED_PER_TIME_ENTRY = 128;

export type PinnedSessions = PinnedItems<SessionState, Session>;
export type SessionMap = PinnableMap<SessionState, Session>;

export class Sessions {
  readonly limits: SessionLimits;
  /** The hash sum, which covers `#sessions` together with other items. */
  readonly #sum: HashSum;
  readonly #sessions: SessionMap;
  readonly #index: SessionIndex;
  readonly #crowding = new Crowding();
  #isBounded = false;

  /** `sum` and `index` must already cover `sessions`. */
  constructor(
    limits: SessionLimits,
    sum: HashSum,
    sessions: SessionMap = new PinnableMap(),
    index = new SessionIndex(),
  ) {
    this.limits = limits;
    this.#sum = sum;
    this.#sessions = sessions;
    this.#index = index;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /**
   * Returns commands with which a leader closes sessions, so that there is room for the next one.
   */
  surplus(now: ClusterTime, sessionsMax = this.limits.sessionsMax): readonly Uint8Array[] {
    return this.#crowding.due(this.#crowd(sessionsMax), now).map(closingOf);
  }

  /** The largest used fraction of any source's share, or of the whole table. */
  crowdedness(sessionsMax = this.limits.sessionsMax): number {
    const crowd = this.#crowd(sessionsMax);
    let most = this.size / sessionsMax;
    for (const [source, held] of this.#index.sources) {
      most = Math.max(most, held / shareOf(source, crowd));
    }
    return most;
  }

  #crowd(sessionsMax: number): Crowd {
    const { idleMsMax } = this.limits;
    return { index: this.#index, size: this.size, sessionsMax, idleMsMax };
  }

  /** Called when the cluster has reached this feature level. */
  atLevel(level: number): void {
    this.#isBounded = featuresAt(level).hasBoundedSessions;
  }

  /** Pins all current sessions in O(1). Must be released with `unpin`. */
  pin(now: ClusterTime): PinnedSessions {
    return this.#sessions.pin(now);
  }

  unpin(pinned: PinnedSessions): void {
    this.#sessions.unpin(pinned);
  }

  /**
   * Returns when the next session expires if it is not used again. The time is in the past while
   * expired sessions remain.
   */
  nextDeadline(): ClusterTime | undefined {
    const first = this.#index.leastRecent;
    return first === undefined ? undefined : first.lastUse + this.limits.ttlMs;
  }

  /**
   * Called at the start of every entry. Sessions with the same time of last use are removed
   * together, because their order is not part of the state.
   */
  removeExpired(now: ClusterTime, isTimeEntry: boolean): void {
    let left = isTimeEntry ? REMOVED_PER_TIME_ENTRY : REMOVED_PER_ENTRY;
    if (!this.#isBounded) left = Number.POSITIVE_INFINITY;
    const index = this.#index;
    for (let first = index.leastRecent; first !== undefined; first = index.leastRecent) {
      if (left <= 0 || !this.#isExpired(first, now)) return;
      const { lastUse } = first;
      left -= this.#removeUsedAt(index.written, lastUse);
      left -= this.#removeUsedAt(index.unwritten, lastUse);
    }
  }

  /**
   * The id contains the time of its creation and the log index, so ids of different entries differ.
   * 64 random bits of the proposer distinguish the sessions of one entry, and prevent guessing.
   */
  open(
    now: ClusterTime,
    index: LogIndex,
    random: string,
    principal: ByteString,
    source: number,
  ): string {
    const id = `${now.toString(36)}-${index.toString(36)}-${random}`;
    const use = { birth: now, lastUse: now, lowestUnanswered: 1, answers: [], whole: NONE_WHOLE };
    const session = new Session({ id, principal, source, ...use }, this.#sum);
    this.#sessions.insert(id, session);
    this.#index.add(session);
    session.addTo(this.#sum);
    return id;
  }

  /**
   * Whether this source may open another session. Each source may use half of what the others
   * leave, so that no source can fill the table. Without room, the oldest sessions that never wrote
   * are removed; their clients lose nothing. They are only removed if one free place is enough, so
   * a refusal changes nothing.
   */
  makeRoomFor(source: number, now: ClusterTime, sessionsMax = this.limits.sessionsMax): boolean {
    this.#crowding.opened(source);
    if (this.#hasRoomFor(source, sessionsMax)) return true;
    const free = sessionsMax - this.#sessions.size;
    if (free < 0 || (source !== 0 && this.#index.heldBy(source) > free)) return false;
    const { unwritten } = this.#index;
    const unused = unwritten.first;
    if (!this.#isBounded || unused === undefined || unused.lastUse + UNUSED_MS_MAX > now) {
      return false;
    }
    this.#removeUsedAt(unwritten, unused.lastUse);
    return this.#hasRoomFor(source, sessionsMax);
  }

  /**
   * A session of another principal gets the same answer as an unknown session, so that probing
   * reveals nothing. So does an expired session that was not removed yet.
   */
  find(id: string, principal: ByteString, now: ClusterTime): Session | undefined {
    const session = this.#sessions.find(id);
    const isUsable = session?.principal === principal && !this.#isExpired(session, now);
    return isUsable ? session : undefined;
  }

  remove(session: Session): void {
    this.#sessions.delete(session.id, session);
    this.#index.remove(session);
    session.hash(this.#sum);
    this.#sum.subtract();
    this.#subtractAnswers(session, session.answerCount);
  }

  /** Whether the answer to a new sequence number can be remembered. That of `lowest` always can. */
  canRemember(session: Session, sequence: number, lowest: number): boolean {
    const { ownAnswersMax, answersMax } = this.limits;
    if (!this.#isBounded || this.#index.answers < answersMax || sequence === lowest) return true;
    return session.answerCount - session.answersBelow(lowest) < ownAnswersMax;
  }

  /**
   * Records that a command was answered: renews the session, removes the answers below `lowest`,
   * and remembers `answer` if the command was executed.
   */
  use(
    session: Session,
    now: ClusterTime,
    lowest: number,
    answer: RememberedAnswer | undefined,
  ): void {
    const sum = this.#sum;
    this.#sessions.keep(session.id, session);
    session.hash(sum);
    sum.subtract();
    const forgotten = session.answersBelow(lowest);
    this.#subtractAnswers(session, forgotten);
    this.#index.using(session);
    session.use(now, lowest, forgotten);
    session.hash(sum);
    sum.add();
    if (answer !== undefined) {
      session.hashAnswer(sum, session.remember(this.#withinShare(session, answer)));
      sum.add();
    }
    this.#index.used(session);
  }

  /** Drops a complete answer beyond the session's share. The index now counts only the others. */
  #withinShare(session: Session, answer: RememberedAnswer): RememberedAnswer {
    if (answer.whole === undefined) return answer;
    const left = this.limits.wholeBytesMax - this.#index.wholeBytes;
    const bytes = session.wholeBytes + answer.whole.length;
    return 2 * bytes <= left ? answer : { ...answer, whole: undefined };
  }

  #hasRoomFor(source: number, sessionsMax: number): boolean {
    const { size } = this.#sessions;
    if (size >= sessionsMax) return false;
    const held = this.#index.heldBy(source);
    return !this.#isBounded || source === 0 || 2 * held < sessionsMax - (size - held);
  }

  #isExpired({ lastUse }: Session, now: ClusterTime): boolean {
    return lastUse + this.limits.ttlMs <= now;
  }

  #removeUsedAt(order: LastUseOrder<Session>, lastUse: ClusterTime): number {
    let removed = 0;
    while (order.first?.lastUse === lastUse) {
      this.remove(order.first);
      removed += 1;
    }
    return removed;
  }

  #subtractAnswers(session: Session, count: number): void {
    for (let position = 0; position < count; position += 1) {
      session.hashAnswer(this.#sum, position);
      this.#sum.subtract();
    }
  }
}
