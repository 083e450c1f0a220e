/**
 * Disconnects the subscribers that may have missed messages or keyspace events. Libraries repair a
 * gap only when they reconnect (docs/design/redis.md).
 */
import type { Clock, Timer } from "../../../../raft/index.ts";
import { isOver } from "../../../replica/outcome.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import type { NodeGateway } from "../../gateway.ts";
import type { ClientInfo } from "../connection/session.ts";
import type { GapListener } from "./other-nodes.ts";
import type { Subscribed } from "./subscriptions.ts";

/** A node that has no leader this long after it has lost another node is probably cut off. */
const CUT_OFF_MS = 3_000;
const READ_AGAIN_MS = 250;

interface GapParts {
  readonly gateway: Pick<NodeGateway, "leader" | "read">;
  readonly clock: Pick<Clock, "after">;
  /** Reports a gap to all other nodes. */
  readonly tellOthers: () => void;
  /** Whether the client can find another node. */
  readonly canMove: (client: ClientInfo) => boolean;
  /** Ends the chosen connections after their commands in progress. */
  readonly disconnect: (isChosen: (client: ClientInfo) => boolean) => void;
}

export class Gaps implements GapListener {
  readonly #parts: GapParts;
  #cutOffCheck: Timer | undefined;
  #uncertainWrites = 0;

  constructor(parts: GapParts) {
    this.#parts = parts;
  }

  missed(what: Subscribed = "messages"): void {
    this.#parts.disconnect((client) => expects(client, what));
  }

  get isSettled(): boolean {
    return this.#uncertainWrites === 0;
  }

  uncertain(): void {
    this.#uncertainWrites += 1;
    if (this.#uncertainWrites === 1) this.#reportAfterRead();
  }

  /** A subscriber that reconnects before the write commits would not find its effects. */
  #reportAfterRead(): void {
    const { gateway, clock, tellOthers } = this.#parts;
    const writesBefore = this.#uncertainWrites;
    gateway.read(READ_OF_NO_KEYS, (outcome) => {
      if (outcome.kind === "granted" || isOver(outcome)) {
        this.missed();
        tellOthers();
        this.#uncertainWrites -= writesBefore;
      }
      if (!this.isSettled) clock.after(READ_AGAIN_MS, () => this.#reportAfterRead());
    });
  }

  /** No other node can report a gap while a partition lasts. */
  lostNode(): void {
    const { gateway, clock, canMove, disconnect } = this.#parts;
    this.#cutOffCheck?.cancel();
    this.#cutOffCheck = clock.after(CUT_OFF_MS, () => {
      if (gateway.leader() !== undefined) return;
      disconnect(
        (client) => canMove(client) && (expects(client, "messages") || expects(client, "events")),
      );
    });
  }
}

/** The channels of the Sentinel port depend on no other node. */
function expects({ isAtSentinel, session }: ClientInfo, what: Subscribed): boolean {
  return isAtSentinel !== true && session?.subscriptions.expects(what) === true;
}
