/**
 * Decides whether a connection that has answered all of its commands is closed, so that its client
 * looks for another node. Many libraries ask their Sentinels again only after that.
 */
import type { ByteString } from "../../../kv/index.ts";
import type { Session } from "./session.ts";

/** Under `outages=redis`, the same refusals begin with LOADING. */
const CLUSTER_DOWN = /(?:^|\r\n)-(?:CLUSTERDOWN |LOADING .*; nothing was done)/u;

export class Dismissal {
  /** The node stops. */
  isDraining = false;
  readonly #shouldMove: (() => boolean) | undefined;
  #wasRefused = false;

  /** `shouldMove` says whether the node is cut off or stuck, and the client can find another. */
  constructor(shouldMove: (() => boolean) | undefined) {
    this.#shouldMove = shouldMove;
  }

  replied(text: ByteString): void {
    if (this.#shouldMove?.() !== true) this.#wasRefused = false;
    else this.#wasRefused ||= CLUSTER_DOWN.test(text);
  }

  isDue({ transaction, subscriptions, tracking }: Session): boolean {
    // A library that repeats the rest of a transaction elsewhere would send it without its MULTI.
    if (this.isDraining) return !transaction.isOpen;
    // On its next connection, the library's EXEC would succeed although a watched key has changed.
    if (!this.#wasRefused || transaction.isOpen || transaction.isWatching) return false;
    // Messages still arrive without a leader, and tracking has its own rules for a cut-off node.
    return subscriptions.size === 0 && tracking === undefined;
  }
}
