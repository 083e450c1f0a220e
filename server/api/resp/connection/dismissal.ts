/**
 * Decides whether a connection that has answered all of its commands is closed, so that its client
 * looks for another node. Many libraries ask their Sentinels again only after that. A connection is
 * also closed if its pipeline must not go on (pipeline.ts).
 */
import type { Clock } from "../../../../raft/index.ts";
import type { ByteString } from "../../../kv/index.ts";
import type { Pipeline } from "./pipeline.ts";
import type { Session } from "./session.ts";

const CLUSTER_DOWN = /(?:^|\r\n)-(?:CLUSTERDOWN |LOADING .*; nothing was done)/u;
/** The time in which the rest of a pipeline can still arrive, and be refused. */
const LINGER_MS = 1_000;

interface DismissalParts {
  /** Whether the node is cut off or stuck, and the client can find another. */
  readonly shouldMove: (() => boolean) | undefined;
  readonly pipeline: Pick<Pipeline, "isHalfDone" | "needsClosing">;
  readonly clock: Pick<Clock, "after">;
  /** Makes the connection ask `isDue` again. */
  readonly lookAgain: () => void;
}

export function mustStay({ transaction, subscriptions, tracking }: Session): boolean {
  // On its next connection, the library's EXEC would succeed although a watched key has changed.
  // Messages still arrive without a leader, and tracking has its own rules for a cut-off node.
  return transaction.isWatching || subscriptions.size > 0 || tracking !== undefined;
}

export class Dismissal {
  /** The node stops. */
  isDraining = false;
  readonly #parts: DismissalParts;
  #wasRefused = false;
  #lingering: "not-begun" | "begun" | "over" = "not-begun";

  constructor(parts: DismissalParts) {
    this.#parts = parts;
  }

  replied(text: ByteString): void {
    if (this.#parts.shouldMove?.() === true) this.#wasRefused ||= CLUSTER_DOWN.test(text);
    else {
      this.#wasRefused = false;
      this.#lingering = "not-begun";
    }
  }

  isDue(session: Session): boolean {
    // A library that repeats the rest of a transaction elsewhere would send it without its MULTI.
    if (session.transaction.isOpen) return false;
    if (this.isDraining) return true;
    const { pipeline } = this.#parts;
    if (!(this.#wasRefused || pipeline.needsClosing) || mustStay(session)) return false;
    return !pipeline.isHalfDone || this.#hasLingered();
  }

  #hasLingered(): boolean {
    if (this.#lingering !== "not-begun") return this.#lingering === "over";
    this.#lingering = "begun";
    this.#parts.clock.after(LINGER_MS, () => {
      if (this.#lingering !== "begun") return;
      this.#lingering = "over";
      this.#parts.lookAgain();
    });
    return false;
  }
}
