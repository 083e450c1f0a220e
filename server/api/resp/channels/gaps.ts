/**
 * Under `outages=redis`, disconnects the subscribers that may have missed messages or keyspace
 * events. Libraries repair a gap only when they reconnect (docs/design/redis.md).
 */
import type { Clock, Timer } from "../../../../raft/index.ts";
import type { NodeGateway } from "../../gateway.ts";
import type { ClientInfo } from "../connection/session.ts";
import { hasRedisOutages } from "../execution/legacy-errors.ts";
import type { GapListener } from "./other-nodes.ts";
import type { Subscribed } from "./subscriptions.ts";

/** A node that has no leader this long after it has lost another node is probably cut off. */
const CUT_OFF_MS = 3_000;

interface GapParts {
  readonly gateway: Pick<NodeGateway, "leader" | "reader">;
  readonly clock: Pick<Clock, "after">;
  /** Whether the client can find another node. */
  readonly canMove: (client: ClientInfo) => boolean;
  /** Ends the chosen connections after their commands in progress. */
  readonly disconnect: (isChosen: (client: ClientInfo) => boolean) => void;
}

export class Gaps implements GapListener {
  readonly #parts: GapParts;
  #cutOffCheck: Timer | undefined;

  constructor(parts: GapParts) {
    this.#parts = parts;
  }

  missed(what: Subscribed = "messages"): void {
    const { gateway, disconnect } = this.#parts;
    if (hasRedisOutages(gateway.reader)) disconnect((client) => expects(client, what));
  }

  /** No other node can report a gap while a partition lasts. */
  lostNode(): void {
    const { gateway, clock, canMove, disconnect } = this.#parts;
    if (!hasRedisOutages(gateway.reader)) return;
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
