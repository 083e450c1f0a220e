/**
 * The client's current session. It is opened with the first write, shared by all writes, and
 * replaced if the servers have forgotten it.
 *
 * Invariant: only one session is being opened at a time. This does not belong to a single write, so
 * aborting a write does not affect the others.
 */
import { TimeoutError } from "../errors.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { Operation } from "./operation.ts";
import { Session } from "./session.ts";
import { SharedWork } from "./shared-work.ts";

export interface Ticket {
  readonly session: Session;
  readonly sequence: number;
}

export interface SessionCalls {
  /** Returns an operation in which to open a session. */
  begin(): Operation;
  /** Resolves with the id of a new session. */
  open(operation: Operation): Promise<string>;
}

export class CurrentSession {
  readonly #calls: SessionCalls;
  #session: Session | undefined = undefined;
  readonly #opening: SharedWork<Session>;
  /** The latest attempt to open a session, whose last failure explains the timeout of a write. */
  #attempt: Operation | undefined = undefined;

  constructor(calls: SessionCalls, heartbeats: Heartbeats) {
    this.#calls = calls;
    this.#opening = new SharedWork(heartbeats);
  }

  /** The session to close at the end, if there is one. */
  get current(): Session | undefined {
    return this.#session?.isExpired === false ? this.#session : undefined;
  }

  /** The nodes refuse the writes of earlier sessions, so only those of the current one count. */
  afterWrites(run: () => void): void {
    const session = this.current;
    if (session === undefined) run();
    else session.afterWrites(run);
  }

  /** Returns undefined if the write must wait for its place, with `enter`. */
  enterNow(): Ticket | undefined {
    const session = this.current;
    const sequence = session?.take();
    return session === undefined || sequence === undefined ? undefined : { session, sequence };
  }

  /** Returns a place in the current session. Rejects if there is none before the operation ends. */
  async enter(operation: Operation): Promise<Ticket> {
    for (;;) {
      operation.check();
      const session = this.current ?? (await this.#opened(operation));
      const sequence = await session?.begin(operation);
      if (session !== undefined && sequence !== undefined) return { session, sequence };
    }
  }

  /** Returns undefined if that attempt timed out; the operation may have time for another one. */
  async #opened(operation: Operation): Promise<Session | undefined> {
    const session = this.#opening.join(() => this.#open());
    try {
      return await operation.wait(session, this.#attempt);
    } catch (error) {
      if (error instanceof TimeoutError && operation.remainingMs() > 0) return undefined;
      throw error;
    }
  }

  async #open(): Promise<Session> {
    this.#attempt = this.#calls.begin();
    this.#session = new Session(await this.#calls.open(this.#attempt));
    return this.#session;
  }
}
