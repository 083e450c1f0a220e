/**
 * Checks whether a node that has not answered yet is still working. `fetch` does not report the
 * progress of a body, so time alone cannot distinguish a slow connection from a node that hangs. As
 * long as the node reports that it is healthy, the client waits for its answer.
 */
import type { ClientClock } from "../clock.ts";
import { type Fetch, sendOnce, type TryResult } from "./http-try.ts";

/** A node answers a health check without delay. */
const LOOK_MS = 1_000;

export class NodeWatch {
  readonly #fetch: Fetch;
  readonly #clock: ClientClock;
  readonly #closing: AbortSignal;
  /** Concurrent checks of the same node share one request. */
  readonly #looks = new Map<string, Promise<TryResult>>();

  /** `closing` cancels a check that no caller needs any more. */
  constructor(fetch: Fetch, clock: ClientClock, closing: AbortSignal) {
    this.#fetch = fetch;
    this.#clock = clock;
    this.#closing = closing;
  }

  /** Succeeds if the node is healthy. `url` is the address of its health check. */
  look(url: string): Promise<TryResult> {
    const underWay = this.#looks.get(url);
    if (underWay !== undefined) return underWay;
    const request = { url, method: "GET", headers: {}, body: null, expects: "json" } as const;
    const limits = { timeoutMs: LOOK_MS, answerMs: LOOK_MS, signal: this.#closing };
    const look = sendOnce(this.#fetch, this.#clock, request, limits).finally(() =>
      this.#looks.delete(url),
    );
    this.#looks.set(url, look);
    return look;
  }

  /**
   * After half of `silenceMs` the health of the node is checked, and it has the other half to
   * answer. If it is healthy, this repeats; otherwise `giveUp` is called. Returns a function that
   * stops the checks.
   */
  watch(url: string, silenceMs: number, giveUp: () => void): () => void {
    const wait = (run: () => void) => this.#clock.after(silenceMs / 2, run);
    const ask = () => {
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
