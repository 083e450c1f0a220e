/**
 * Data about all sessions together: the least recently used session, the number of sessions per
 * source, and the number of remembered answers. This data is derived from the sessions, so it is
 * not in snapshots, and is rebuilt while a snapshot is read.
 */
import { LastUseOrder } from "./last-use-order.ts";
import type { Session } from "./session.ts";

export class SessionIndex {
  /** Every session is in one of these two. */
  readonly written = new LastUseOrder<Session>();
  readonly unwritten = new LastUseOrder<Session>();
  readonly #heldBySource = new Map<number, number>();
  #answers = 0;
  #wholeBytes = 0;

  /** The number of answers that all sessions remember. */
  get answers(): number {
    return this.#answers;
  }

  /** The size of the answers that are remembered completely. */
  get wholeBytes(): number {
    return this.#wholeBytes;
  }

  /** The least recently used session; any of them in a tie. */
  get leastRecent(): Session | undefined {
    const written = this.written.first;
    const unwritten = this.unwritten.first;
    if (written === undefined || unwritten === undefined) return written ?? unwritten;
    return unwritten.lastUse < written.lastUse ? unwritten : written;
  }

  /** Each source with its number of sessions. */
  get sources(): Iterable<readonly [source: number, held: number]> {
    return this.#heldBySource;
  }

  heldBy(source: number): number {
    return this.#heldBySource.get(source) ?? 0;
  }

  /** Adds a session of a snapshot. Must precede the first `add`. */
  restore(session: Session): void {
    this.#orderOf(session).restore(session);
    this.#answers += session.answerCount;
    this.#wholeBytes += session.wholeBytes;
    this.#hold(session.source, 1);
  }

  add(session: Session): void {
    this.#hold(session.source, 1);
    this.used(session);
  }

  remove(session: Session): void {
    this.#hold(session.source, -1);
    this.using(session);
  }

  /** Must be called before a session is used, because its position and its answers change. */
  using(session: Session): void {
    this.#orderOf(session).delete(session);
    this.#answers -= session.answerCount;
    this.#wholeBytes -= session.wholeBytes;
  }

  used(session: Session): void {
    this.#orderOf(session).append(session);
    this.#answers += session.answerCount;
    this.#wholeBytes += session.wholeBytes;
  }

  #orderOf(session: Session): LastUseOrder<Session> {
    return session.hasWritten ? this.written : this.unwritten;
  }

  #hold(source: number, change: 1 | -1): void {
    const held = this.heldBy(source) + change;
    if (held === 0) this.#heldBySource.delete(source);
    else this.#heldBySource.set(source, held);
  }
}
