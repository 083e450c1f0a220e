/**
 * Keeps a client's adds to one group in call order. Each group has a FIFO queue of adds, its line,
 * and one request in flight. The add at the head sends that request, and batches the next adds.
 *
 * Invariant: no request is sent while an earlier one of its group can still be applied after it. A
 * request with an unknown outcome may still be in flight, and the nodes refuse that late copy only
 * once the session has no older unanswered write. So the line waits for those writes.
 *
 * Each add awaits a promise of its own, because a serverless runtime may drop any other call.
 */
import {
  AbortedError,
  KvClientError,
  OutcomeUnknownError,
  RefusedError,
  TimeoutError,
} from "../errors.ts";
import type { GuardedOptions, KvClientOptions } from "../options.ts";
import type { Heartbeats } from "../transport/heartbeats.ts";
import type { Operation } from "../transport/operation.ts";
import type { OnTry } from "../transport/tracing.ts";

/** A larger body would leave the server's fast path. So a batch has under 1,000 jobs, too. */
export const BATCH_LENGTH_MAX = 30_000;

const DROPPED = "the call that sent this job was dropped";
const NOT_SENT =
  "the job was not sent: an earlier add to its group has an unknown outcome, and without a session that job could still follow this one";

/** Jobs as the operations of a transaction. */
export interface Jobs {
  readonly steps: readonly string[];
  /** The trace listeners of the calls that add these jobs. */
  readonly listeners: readonly OnTry[];
}

/** One call. Its result is the result of each of its steps, or none after a late retry. */
export interface Add {
  readonly options: GuardedOptions;
  /** Undefined if the call cannot share a request. */
  readonly jobs: Jobs | undefined;
  sendAlone(options: GuardedOptions): Promise<readonly unknown[]>;
  /** Returns undefined if nothing was applied, and each call must be sent alone. */
  sendShared(jobs: Jobs, hasWaited: boolean): Promise<readonly unknown[] | undefined>;
}

export interface AddOrderParts {
  readonly heartbeats: Heartbeats;
  readonly token: KvClientOptions["token"];
  readonly hasSession: boolean;
  begin(options: GuardedOptions): Operation;
  /** Calls `run` when all writes that were sent so far have ended. */
  afterWrites(run: () => void): void;
}

interface Place {
  readonly add: Add;
  /** Only calls with the same token share a request. Undefined until the token is known. */
  token: string | undefined;
  /** Whether the request in flight contains the jobs of this add. */
  isSent: boolean;
  /** Returns or throws this add's result, if another add's request has carried its jobs. */
  result: (() => readonly unknown[]) | undefined;
  wake: () => void;
}

interface Line {
  /** In the order of the calls. */
  readonly places: Set<Place>;
  sender: Place | undefined;
  /** Whether the latest request can still be applied. */
  isInDoubt: boolean;
  answers: number;
}

export function lengthOf(steps: readonly string[]): number {
  return steps.reduce((sum, step) => sum + step.length, 0);
}

export class AddOrder {
  readonly #parts: AddOrderParts;
  readonly #lines = new Map<string, Line>();

  constructor(parts: AddOrderParts) {
    this.#parts = parts;
  }

  run(queue: string, group: string, add: Add): Promise<readonly unknown[]> {
    const key = JSON.stringify([queue, group]);
    const place: Place = { add, token: "", isSent: false, result: undefined, wake: () => {} };
    if (add.jobs !== undefined) this.#askToken(place);
    const known = this.#lines.get(key);
    const line = known ?? { places: new Set(), sender: place, isInDoubt: false, answers: 0 };
    this.#lines.set(key, line);
    line.places.add(place);
    const work = async (): Promise<readonly unknown[]> => {
      // The first add waits only for the other calls of its tick.
      const options = await (known === undefined ? add.options : this.#wait(line, place));
      return place.result?.() ?? send(line, place, options, known !== undefined);
    };
    return this.#parts.heartbeats.own(work, () => this.#leave(key, line, place));
  }

  /** The function may depend on its caller. If it fails, the add is sent alone, and fails there. */
  #askToken(place: Place): void {
    const { token } = this.#parts;
    if (typeof token !== "function") return;
    place.token = undefined;
    const ask = async (): Promise<void> => {
      const bearer = token();
      place.token = typeof bearer === "string" ? bearer : await bearer;
    };
    ask().catch(() => undefined);
  }

  /**
   * Waits for the add's turn or result, and returns the options for its request. As in the wait for
   * a slot, the time limit does not advance while other calls are answered.
   */
  async #wait(line: Line, place: Place): Promise<GuardedOptions> {
    const { options } = place.add;
    const operation = this.#parts.begin(options);
    const woken = new Promise<void>((resolve) => {
      place.wake = resolve;
    });
    let { answers } = line;
    for (; ; answers = line.answers) {
      try {
        if (options.signal?.aborted) throw operation.abortedError();
        await operation.wait(woken);
        break;
      } catch (error) {
        // Once the add is sent, the timeout of the shared request applies instead of its own.
        const goesOn = place.isSent || line.answers !== answers;
        if (place.result !== undefined) break;
        if (!(error instanceof TimeoutError && goesOn)) {
          line.places.delete(place);
          throw error;
        }
        operation.restart();
      }
    }
    const hasOwnLimit = (options.timeoutMs ?? options.timeout) !== undefined;
    if (!hasOwnLimit || line.answers !== answers) return options;
    return { ...options, timeout: undefined, timeoutMs: Math.max(0, operation.remainingMs()) };
  }

  #leave(key: string, line: Line, place: Place): void {
    line.places.delete(place);
    if (line.sender !== place) return;
    const passOn = (): void => {
      [line.sender] = line.places;
      line.isInDoubt = false;
      if (line.sender === undefined) this.#lines.delete(key);
      else line.sender.wake();
    };
    if (!line.isInDoubt) {
      passOn();
      return;
    }
    for (const other of line.places) {
      if (other.isSent) fail(line, other, new OutcomeUnknownError(DROPPED, {}));
      else if (!this.#parts.hasSession)
        fail(line, other, new AbortedError(NOT_SENT, { outcome: "not_applied" }));
    }
    this.#parts.afterWrites(passOn);
  }
}

async function send(
  line: Line,
  sender: Place,
  options: GuardedOptions,
  hasWaited: boolean,
): Promise<readonly unknown[]> {
  const sharers = sharersOf(line, sender);
  let others = sharers.slice(1);
  for (const other of others) other.isSent = true;
  line.isInDoubt = true;
  try {
    const steps = sharers.flatMap(({ add }) => add.jobs?.steps ?? []);
    const listeners = sharers.flatMap(({ add }) => add.jobs?.listeners ?? []);
    let results =
      sharers.length > 0 ? await sender.add.sendShared({ steps, listeners }, hasWaited) : undefined;
    if (results === undefined) {
      for (const other of others) other.isSent = false;
      others = [];
      results = await sender.add.sendAlone(options);
    } else {
      const rest = [...results];
      const take = ({ add }: Place) => rest.splice(0, add.jobs?.steps.length);
      results = take(sender);
      for (const other of others) {
        const own = take(other);
        end(line, other, () => own);
      }
    }
    line.isInDoubt = false;
    line.answers += 1;
    return results;
  } catch (error) {
    line.isInDoubt = !(error instanceof KvClientError && error.outcome === "not_applied");
    if (error instanceof RefusedError) line.answers += 1;
    for (const other of others) fail(line, other, error);
    throw error;
  }
}

/** Returns the adds at the head of the line that can share one request. */
function sharersOf(line: Line, sender: Place): readonly Place[] {
  const sharers: Place[] = [];
  let length = 0;
  for (const place of line.places) {
    const { jobs } = place.add;
    if (jobs === undefined || place.token === undefined || place.token !== sender.token) break;
    length += lengthOf(jobs.steps);
    if (length > BATCH_LENGTH_MAX) break;
    sharers.push(place);
  }
  return sharers[0] === sender ? sharers : [];
}

function end(line: Line, place: Place, result: () => readonly unknown[]): void {
  line.places.delete(place);
  place.result = result;
  place.wake();
}

function fail(line: Line, place: Place, error: unknown): void {
  end(line, place, () => {
    throw error;
  });
}
