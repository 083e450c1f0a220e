/**
 * Checks whether a node that has not answered yet is still working. `fetch` does not report the
 * progress of a body, so time alone cannot distinguish a slow connection from a node that hangs. As
 * long as the node reports that it is healthy, the client waits for its answer.
 */
import type { ClientClock } from "../clock.ts";
import type { Heartbeats } from "./heartbeats.ts";
import { type Send, sendOnce, type TryResult } from "./http-try.ts";
import { SharedWork } from "./shared-work.ts";

/** A node answers a health check without delay, but a distant one needs some round trips. */
const LOOK_MS = 3_000;
/** A check on a new connection, with TLS, takes this many times as long as one on an open one. */
const SLOWDOWN_MAX = 3;

export interface WatchParts {
  readonly send: Send;
  readonly clock: ClientClock;
  readonly heartbeats: Heartbeats;
  /** Fires when the client has closed, and cancels a check that no caller needs any more. */
  readonly closed: AbortSignal;
}

export class NodeWatch {
  readonly #parts: WatchParts;
  readonly #clock: ClientClock;
  /** Concurrent checks of the same node share one request. */
  readonly #looks = new Map<string, SharedWork<TryResult>>();

  /** When each node last passed a check. */
  readonly #wellAtMs = new Map<string, number>();

  /** How long the last two successful checks took. */
  #lastLookMs = 0;
  #earlierLookMs = 0;

  constructor(parts: WatchParts) {
    this.#parts = parts;
    this.#clock = parts.clock;
  }

  /** A shorter silence means nothing at this distance. A single slow check does not count. */
  get silenceMsMin(): number {
    return 2 * Math.min(SLOWDOWN_MAX * Math.min(this.#lastLookMs, this.#earlierLookMs), LOOK_MS);
  }

  /** Succeeds if the node is healthy. `url` is the address of its health check. */
  look(url: string): Promise<TryResult> {
    const shared = this.#looks.get(url) ?? new SharedWork<TryResult>(this.#parts.heartbeats);
    this.#looks.set(url, shared);
    return shared.join(() => this.#ask(url));
  }

  async #ask(url: string): Promise<TryResult> {
    const request = { url, method: "GET", headers: {}, body: null, expects: "json" } as const;
    const limits = { timeoutMs: LOOK_MS, answerMs: LOOK_MS, signal: this.#parts.closed };
    const startMs = this.#clock.now();
    const result = await sendOnce(this.#parts.send, this.#clock, request, limits);
    if (result.kind === "answer") {
      this.#wellAtMs.set(url, this.#clock.now());
      this.#earlierLookMs = this.#lastLookMs;
      this.#lastLookMs = this.#clock.now() - startMs;
    }
    return result;
  }

  /**
   * After half of `silenceMs` the health of the node is checked, and it has the other half to
   * answer. If it is healthy, this repeats; otherwise `giveUp` is called. Returns a function that
   * stops the checks. With `trustsOthers`, a check that another caller made meanwhile is enough.
   */
  watch(url: string, silenceMs: number, giveUp: () => void, trustsOthers = false): () => void {
    const wait = (run: () => void) => this.#clock.after(silenceMs / 2, run);
    const ask = () => {
      const wellAtMs = this.#wellAtMs.get(url) ?? -Infinity;
      if (trustsOthers && this.#clock.now() - wellAtMs < silenceMs / 2) {
        cancel = wait(ask);
        return;
      }
      let isWell = false;
      void this.look(url).then(({ kind }) => {
        isWell = kind === "answer";
      });
      cancel = wait(() => {
        if (isWell) cancel = wait(ask);
        else giveUp();
      });
    };
    let cancel = wait(ask);
    return () => cancel();
  }
}
