/**
 * The client's current session. It is opened with the first write, shared by all writes, and
 * replaced if the servers have forgotten it.
 *
 * Invariant: only one session is being opened at a time. This does not belong to a single write, so
 * aborting a write does not affect the others.
 */
import { TimeoutError } from "../errors.ts";
import type { Operation } from "./operation.ts";
import { Session } from "./session.ts";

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

interface Opening {
  readonly operation: Operation;
  readonly session: Promise<Session>;
}

export class CurrentSession {
  readonly #calls: SessionCalls;
  #session: Session | undefined = undefined;
  #opening: Opening | undefined = undefined;

  constructor(calls: SessionCalls) {
    this.#calls = calls;
  }

  /** The session to close at the end, if there is one. */
  get current(): Session | undefined {
    return this.#session?.isExpired === false ? this.#session : undefined;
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
    this.#opening ??= this.#open();
    const opening = this.#opening;
    try {
      return await operation.wait(opening.session, opening.operation);
    } catch (error) {
      if (error instanceof TimeoutError && operation.remainingMs() > 0) return undefined;
      throw error;
    }
  }

  #open(): Opening {
    const operation = this.#calls.begin();
    const session = this.#calls
      .open(operation)
      .then((id) => {
        this.#session = new Session(id);
        return this.#session;
      })
      .finally(() => {
        this.#opening = undefined;
      });
    return { operation, session };
  }
}
