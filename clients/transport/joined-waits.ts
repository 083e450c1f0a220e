/**
 * Waits for many queues and locks in few requests. Such a request changes nothing, and is answered
 * for as long as something can be had, so it may be replaced at any moment.
 *
 * Invariant: whatever a call waits for is in a request, or a timer will send it.
 */
import type { ClientClock } from "../clock.ts";
import {
  WAITS_BODY_BYTES_MAX,
  WAITS_PER_REQUEST_MAX,
  type Wanted,
  waitsEndedSchema,
} from "../contract/queue-contract.ts";
import { decode } from "../encoding/decode.ts";
import { onAbort } from "./aborts.ts";
import type { Heartbeats } from "./heartbeats.ts";
import { Operation } from "./operation.ts";

export interface WaitParts {
  readonly clock: ClientClock;
  readonly heartbeats: Heartbeats;
  /** Sends `POST /v1/waits` with this JSON array, and returns the JSON of its answer. */
  readonly send: (waits: string, waitMs: number, signal: AbortSignal) => Promise<unknown>;
}

interface Waiter {
  readonly wake: () => void;
  readonly fail: (error: unknown) => void;
}

/** A single request does not wait longer, because its connection may be dead. */
const WAIT_MS = 20_000;
/** Each change of a request costs its connection, so new waits are collected for this long. */
const COLLECT_MS = 10;
/** A request that is replaced again and again must at last get the time for its round trip. */
const LIFE_MS_MAX = 600;
/** A character has up to three bytes, and the rest of the body needs room, too. */
const CHARACTERS_MAX = WAITS_BODY_BYTES_MAX / 4;

export class JoinedWaits {
  readonly #parts: WaitParts;
  readonly #groups: Group[] = [];

  constructor(parts: WaitParts) {
    this.#parts = parts;
  }

  async wait(wanted: readonly Wanted[], waitMs: number, signal?: AbortSignal): Promise<boolean> {
    const { clock } = this.#parts;
    const operation = new Operation(clock, Number.POSITIVE_INFINITY, signal);
    operation.check();
    const cleanUps: (() => void)[] = [];
    return new Promise<boolean>((resolve, reject) => {
      // The waiter leaves at once, so that the same answer does not wake it for another queue.
      const end = (settle: () => void): void => {
        for (const cleanUp of cleanUps.splice(0)) cleanUp();
        settle();
      };
      const waiter: Waiter = {
        wake: () => end(() => resolve(true)),
        fail: (error) => end(() => reject(error)),
      };
      cleanUps.push(
        clock.after(waitMs, () => end(() => resolve(false))),
        onAbort(signal, () => waiter.fail(operation.abortedError())),
      );
      for (const json of new Set(wanted.map((one) => JSON.stringify(one))))
        cleanUps.push(this.#groupFor(json).add(json, waiter));
    });
  }

  #groupFor(json: string): Group {
    const groups = this.#groups;
    const known =
      groups.find((group) => group.has(json)) ??
      groups.find((group) => group.hasSent(json) && group.hasRoomFor(json)) ??
      groups.find((group) => group.hasRoomFor(json));
    if (known !== undefined) return known;
    const group = new Group(this.#parts);
    groups.push(group);
    return group;
  }
}

interface Request {
  readonly waits: ReadonlySet<string>;
  readonly ending: AbortController;
  readonly sentMs: number;
}

/** The waits that share one request. One that ends stays in the request, which does no harm. */
class Group {
  readonly #parts: WaitParts;
  /** By the JSON of what they want, in order of arrival. */
  readonly #waiters = new Map<string, Set<Waiter>>();
  #characters = 0;
  #request: Request | undefined;
  /** How long a request is left alone. It doubles while requests are replaced unanswered. */
  #lifeMs = 0;
  /** Defined from the moment at which a request is planned until it is sent. */
  #cancelPlan: (() => void) | undefined;

  constructor(parts: WaitParts) {
    this.#parts = parts;
  }

  has(json: string): boolean {
    return this.#waiters.has(json);
  }

  hasSent(json: string): boolean {
    return this.#request?.waits.has(json) === true;
  }

  hasRoomFor(json: string): boolean {
    const isShort = this.#characters + json.length <= CHARACTERS_MAX;
    return isShort && this.#waiters.size < WAITS_PER_REQUEST_MAX;
  }

  /** Returns a function that removes the waiter. */
  add(json: string, waiter: Waiter): () => void {
    const waiters = this.#waiters.get(json) ?? new Set();
    if (waiters.size === 0) this.#characters += json.length;
    this.#waiters.set(json, waiters.add(waiter));
    if (!this.hasSent(json)) this.#plan(this.#delayMs);
    return () => {
      waiters.delete(waiter);
      if (waiters.size > 0) return;
      this.#waiters.delete(json);
      this.#characters -= json.length;
      if (this.#waiters.size > 0) return;
      this.#cancelPlan?.();
      this.#endRequest();
    };
  }

  get #delayMs(): number {
    const { clock } = this.#parts;
    if (clock.isManual) return 0;
    const sentMs = this.#request?.sentMs ?? Number.NEGATIVE_INFINITY;
    return Math.max(COLLECT_MS, sentMs + this.#lifeMs - clock.now());
  }

  #plan(delayMs: number): void {
    if (this.#cancelPlan !== undefined || this.#waiters.size === 0) return;
    const { clock, heartbeats } = this.#parts;
    // A serverless runtime drops the timer and the request together with the call that began them.
    const cancel = (): void => {
      cancelTimer();
      this.#cancelPlan = undefined;
      heartbeats.leave(owner, beats);
    };
    const cancelTimer = clock.after(delayMs, () => {
      cancel();
      this.#send();
    });
    const owner = {
      free: () => {
        if (this.#cancelPlan !== cancel) return;
        this.#cancelPlan = undefined;
        this.#plan(0);
      },
    };
    const beats = heartbeats.enter(owner);
    this.#cancelPlan = cancel;
  }

  #send(): void {
    const sentMs = this.#parts.clock.now();
    if (this.#request !== undefined) {
      const ageMs = sentMs - this.#request.sentMs;
      this.#lifeMs = ageMs > 2 * LIFE_MS_MAX ? 0 : Math.min(2 * ageMs, LIFE_MS_MAX);
    }
    this.#endRequest();
    const request = { waits: new Set(this.#waiters.keys()), ending: new AbortController(), sentMs };
    this.#request = request;
    const renew = (): void => {
      if (this.#request !== request) return;
      this.#request = undefined;
      this.#lifeMs = Math.min(this.#lifeMs, this.#parts.clock.now() - sentMs);
      this.#cancelPlan?.();
      this.#plan(0);
    };
    void this.#parts.heartbeats.own(() => this.#ask(request), renew);
  }

  async #ask(request: Request): Promise<void> {
    const waits = [...request.waits];
    try {
      const answer = await this.#parts.send(`[${waits.join()}]`, WAIT_MS, request.ending.signal);
      const { ready } = decode(waitsEndedSchema, answer);
      // One job must not wake all workers of its queue.
      for (const [at, json] of waits.entries())
        for (const { wake } of this.#waitersOf(json).slice(0, ready[at] ?? 0)) wake();
    } catch (error) {
      if (request.ending.signal.aborted) return;
      for (const json of waits) for (const { fail } of this.#waitersOf(json)) fail(error);
    }
  }

  #waitersOf(json: string): readonly Waiter[] {
    return [...(this.#waiters.get(json) ?? [])];
  }

  #endRequest(): void {
    this.#request?.ending.abort();
    this.#request = undefined;
  }
}
