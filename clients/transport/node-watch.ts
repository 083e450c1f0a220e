/**
 * Checks whether a node that has not answered yet is still working. `fetch` does not report the
 * progress of a body, so time alone cannot distinguish a slow connection from a node that hangs. As
 * long as the node reports that it is healthy, the client waits for its answer.
 */
import type { ClientClock } from "../clock.ts";
import { type Fetch, sendOnce, type TryResult } from "./http-try.ts";

/** A node answers a health check without delay, but a distant one needs some round trips. */
const LOOK_MS = 3_000;
/** A check on a new connection, with TLS, takes this many times as long as one on an open one. */
const SLOWDOWN_MAX = 3;

export class NodeWatch {
  readonly #fetch: Fetch;
  readonly #clock: ClientClock;
  readonly #closing: AbortSignal;
  /** Concurrent checks of the same node share one request. */
  readonly #looks = new Map<string, Promise<TryResult>>();

  /** When each node last passed a check. */
  readonly #wellAtMs = new Map<string, number>();

  /** How long the last two successful checks took. */
  #lastLookMs = 0;
  #earlierLookMs = 0;

  /** `closing` cancels a check that no caller needs any more. */
  constructor(fetch: Fetch, clock: ClientClock, closing: AbortSignal) {
    this.#fetch = fetch;
    this.#clock = clock;
    this.#closing = closing;
  }

  /** A shorter silence means nothing at this distance. A single slow check does not count. */
  get silenceMsMin(): number {
    return 2 * Math.min(SLOWDOWN_MAX * Math.min(this.#lastLookMs, this.#earlierLookMs), LOOK_MS);
  }

  /** Succeeds if the node is healthy. `url` is the address of its health check. */
  look(url: string): Promise<TryResult> {
    const underWay = this.#looks.get(url);
    if (underWay !== undefined) return underWay;
    const request = { url, method: "GET", headers: {}, body: null, expects: "json" } as const;
    const limits = { timeoutMs: LOOK_MS, answerMs: LOOK_MS, signal: this.#closing };
    const startMs = this.#clock.now();
    const look = sendOnce(this.#fetch, this.#clock, request, limits).then((result) => {
      this.#looks.delete(url);
      if (result.kind === "answer") {
        this.#wellAtMs.set(url, this.#clock.now());
        this.#earlierLookMs = this.#lastLookMs;
        this.#lastLookMs = this.#clock.now() - startMs;
      }
      return result;
    });
    this.#looks.set(url, look);
    return look;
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
