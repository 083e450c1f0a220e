/**
 * Attempts that share one request to `POST /v1/batch`. Each gets the result that it would get
 * alone, and ends at its own signal and time limit. The request ends with the last of them.
 */
import type { ClientClock } from "../clock.ts";
import { BATCH_PATH } from "../contract.ts";
import { onAbort } from "./aborts.ts";
import { type Line, readLines, resultOfWhole } from "./batch-answer.ts";
import { callJson } from "./batch-call.ts";
import type { CallSlots } from "./call-slots.ts";
import {
  type HttpRequest,
  type ReadBody,
  type Send,
  sendOnce,
  type TryLimits,
  type TryResult,
} from "./http-try.ts";
import { Operation } from "./operation.ts";

/** Several smaller batches keep client and node busy at the same time. */
const CALLS_MAX = 128;
/** A larger body would leave the node's fast path. */
const BODY_LENGTH_MAX = 30_000;

export interface BatchParts {
  readonly clock: ClientClock;
  readonly send: Send;
  /** Adds the client's database to a path, as `send` does. */
  readonly located: (path: string) => string;
  /** With `json: "text"`: what `send` does to the JSON of an answer. */
  readonly keepJsonText: Promise<(json: string) => string> | undefined;
}

export interface Attempt {
  readonly endpoint: string;
  /** The URL without the endpoint. */
  readonly path: string;
  readonly http: HttpRequest;
  readonly limits: TryLimits;
  readonly operation: Operation;
  /** Set if the client's token is a function. */
  readonly authorization?: string | undefined;
}

interface Member {
  readonly attempt: Attempt;
  readonly resolve: (result: TryResult) => void;
  readonly reject: (error: unknown) => void;
  /** The first call gets its JSON only when a second one joins. */
  json: string | undefined;
  ignoreAbort: (() => void) | undefined;
  isSettled: boolean;
}

export class Batch {
  /** The result of the attempt with which the batch began. */
  readonly first: Promise<TryResult>;
  readonly #parts: BatchParts;
  readonly #like: Attempt;
  readonly #members: Member[] = [];
  #length = 0;
  #unsettled = 0;
  #isOnItsWay = false;
  #sentMs: number | undefined = undefined;
  /** Aborts the request once no call needs it. Not created for a single call with a free slot. */
  #unwanted: AbortController | undefined = undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #cancelTimer: (() => void) | undefined = undefined;

  constructor(parts: BatchParts, first: Attempt) {
    this.#parts = parts;
    this.#like = first;
    this.first = this.#add(first, undefined);
  }

  get size(): number {
    return this.#members.length;
  }

  /** Returns undefined if the attempt does not fit. */
  join(attempt: Attempt): Promise<TryResult> | undefined {
    const [first] = this.#members;
    if (first === undefined || this.size === CALLS_MAX || !areAlike(attempt, this.#like))
      return undefined;
    if (this.#unwanted?.signal.aborted === true) return undefined;
    if (first.json === undefined) {
      first.json = this.#jsonOf(first.attempt);
      this.#length = first.json.length;
    }
    const json = this.#jsonOf(attempt);
    if (this.#length + json.length > BODY_LENGTH_MAX) return undefined;
    this.#length += json.length + 1;
    return this.#add(attempt, json);
  }

  #jsonOf({ path, http }: Attempt): string {
    return callJson(this.#parts.located(path), http);
  }

  #add(attempt: Attempt, json: string | undefined): Promise<TryResult> {
    return new Promise((resolve, reject) => {
      const member = { attempt, resolve, reject, json, ignoreAbort: undefined, isSettled: false };
      this.#members.push(member);
      this.#unsettled += 1;
      if (this.#unwanted !== undefined) this.#watch(member);
    });
  }

  /** Calls `close` when no further attempt may join. Never rejects. Only the first call counts. */
  async sendIn(slots: CallSlots, close: () => void): Promise<void> {
    if (this.#isOnItsWay) return;
    this.#isOnItsWay = true;
    const signal = slots.isFull || this.size > 1 ? this.#watchAll() : undefined;
    try {
      await slots.run(new Operation(this.#parts.clock, Infinity, signal), () => {
        close();
        return this.#send();
      });
    } catch (error) {
      close();
      for (const member of this.#members) if (this.#settles(member)) member.reject(error);
    }
  }

  async #send(): Promise<void> {
    this.#endDue();
    const members = this.#members.filter(({ isSettled }) => !isSettled);
    const [first] = members;
    if (first === undefined) return;
    if (members.length > 1) return this.#sendTogether(members);
    this.#settles(first);
    return first.resolve(await sendAlone(this.#parts, first.attempt));
  }

  async #sendTogether(members: readonly Member[]): Promise<void> {
    const { clock, send, keepJsonText } = this.#parts;
    this.#sentMs = clock.now();
    const answered = ({ call, resultAs }: Line): void => {
      const member = members[call];
      if (member === undefined || member.isSettled) return;
      const result = resultAs(member.attempt.http.expects);
      this.#settles(member);
      member.resolve(result);
    };
    let bytes = 0;
    const expects: ReadBody = async (response, progressed) => {
      const arrived = (more: number): void => {
        bytes += more;
        progressed();
        for (const { attempt } of members) attempt.operation.allowFor(bytes);
      };
      return readLines(response, { answered, arrived, keepJsonText: await keepJsonText });
    };
    const request: HttpRequest = {
      url: this.#like.endpoint + BATCH_PATH,
      method: "POST",
      headers: { "content-type": "application/json" },
      body: `{"calls":[${members.map(({ json }) => json).join()}]}`,
      expects,
      isRepeatable: !isPatient(this.#like.limits),
    };
    const whole = await sendOnce(send, clock, signed(request, this.#like), this.#limitsOf(members));
    if (this.#unsettled === 0) return;
    const result = resultOfWhole(whole);
    for (const member of members) if (this.#settles(member)) member.resolve(result);
  }

  /** The call with the shortest limit on silence decides when the node counts as hanging. */
  #limitsOf(members: readonly Member[]): TryLimits {
    const { limits } = members.reduce(
      (least, { attempt }) =>
        (attempt.limits.silenceMs ?? Infinity) < (least.limits.silenceMs ?? Infinity)
          ? attempt
          : least,
      this.#like,
    );
    const { answerMs, watch } = limits;
    return { timeoutMs: Infinity, answerMs, watch, signal: this.#unwanted?.signal };
  }

  #watchAll(): AbortSignal {
    this.#unwanted = new AbortController();
    for (const member of this.#members) this.#watch(member);
    return this.#unwanted.signal;
  }

  #watch(member: Member): void {
    const { signal, deadlineMs } = member.attempt.operation;
    if (signal !== undefined) member.ignoreAbort = onAbort(signal, () => this.#end(member));
    this.#wakeAt(deadlineMs);
  }

  /** All calls share one timer. */
  #wakeAt(deadlineMs: number): void {
    if (deadlineMs >= this.#timerAtMs) return;
    const { clock } = this.#parts;
    this.#cancelTimer?.();
    this.#timerAtMs = deadlineMs;
    this.#cancelTimer = clock.after(deadlineMs - clock.now(), () => {
      this.#timerAtMs = Number.POSITIVE_INFINITY;
      this.#endDue();
      for (const { attempt, isSettled } of this.#members)
        if (!isSettled) this.#wakeAt(attempt.operation.deadlineMs);
    });
  }

  #endDue(): void {
    const nowMs = this.#parts.clock.now();
    for (const member of this.#members) {
      const { signal, deadlineMs } = member.attempt.operation;
      if (signal?.aborted === true || deadlineMs <= nowMs) this.#end(member);
    }
  }

  /** The call was aborted, or its time is over. */
  #end(member: Member): void {
    if (!this.#settles(member)) return;
    const { operation } = member.attempt;
    const isAborted = operation.signal?.aborted === true;
    if (this.#sentMs === undefined) {
      member.reject(isAborted ? operation.abortedError() : operation.timeoutError());
    } else {
      const message = `no answer in ${Math.ceil(this.#parts.clock.now() - this.#sentMs)} ms`;
      const how = isAborted ? "aborted" : "timed-out";
      member.resolve({ kind: "lost", how, message, cause: undefined });
    }
    if (this.#unsettled === 0) this.#unwanted?.abort();
  }

  /** Returns false if the attempt has its result already. */
  #settles(member: Member): boolean {
    if (member.isSettled) return false;
    member.isSettled = true;
    member.ignoreAbort?.();
    this.#unsettled -= 1;
    if (this.#unsettled === 0) this.#cancelTimer?.();
    return true;
  }
}

export function sendAlone({ clock, send }: BatchParts, attempt: Attempt): Promise<TryResult> {
  const { http, limits, operation } = attempt;
  const timeoutMs = operation.remainingMs();
  return sendOnce(send, clock, signed(http, attempt), { ...limits, timeoutMs });
}

function signed(request: HttpRequest, { authorization }: Attempt): HttpRequest {
  if (authorization === undefined) return request;
  return { ...request, headers: { ...request.headers, authorization } };
}

/** An attempt that cannot be retried has no limit on silence, so it joins no batch that has one. */
function areAlike(one: Attempt, other: Attempt): boolean {
  return (
    one.endpoint === other.endpoint &&
    one.authorization === other.authorization &&
    isPatient(one.limits) === isPatient(other.limits)
  );
}

function isPatient({ answerMs }: TryLimits): boolean {
  return answerMs === Number.POSITIVE_INFINITY;
}
