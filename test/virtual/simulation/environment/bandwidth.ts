/**
 * The bandwidth of the simulated network. All messages towards a node share one link with one
 * queue, so a heartbeat or its answer waits behind entries and forwarded writes. So do the messages
 * from a node, if that direction has a limit. The queues lose nothing. Pieces of snapshots wait in
 * them, but have their own transfer time.
 */
import type { PeerMessage } from "../../../../server/replica/peer/index.ts";
import { payloadBytesOf } from "./work.ts";

/** The headers of a frame and of its packet. */
const MESSAGE_BYTES = 100;
const BYTES_PER_MS_OF_MBIT = 125;

export type Direction = "inbound" | "outbound";

interface Link {
  mbitPerSecond: number | undefined;
  emptyAtMs: number;
}

export class Bandwidth {
  /** Applies to each inbound link that has no limit of its own. Undefined for no limit. */
  mbitPerSecond: number | undefined;
  readonly #links: Readonly<Record<Direction, Link[]>> = { inbound: [], outbound: [] };

  /** Gives one node its own bandwidth in these directions, or takes that limit away. */
  limit(id: number, directions: readonly Direction[], mbitPerSecond: number | undefined): void {
    for (const direction of directions) this.#link(id, direction).mbitPerSecond = mbitPerSecond;
  }

  /** When everything that was sent has passed both links between these nodes. */
  emptyAtMs(from: number, to: number): number {
    return Math.max(this.#link(from, "outbound").emptyAtMs, this.#link(to, "inbound").emptyAtMs);
  }

  enqueue(from: number, to: number, message: PeerMessage, nowMs: number): void {
    const pass = (link: Link, mbitPerSecond: number | undefined): void => {
      if (mbitPerSecond === undefined) return;
      const bytes = MESSAGE_BYTES + payloadBytesOf(message);
      const tookMs = bytes / (mbitPerSecond * BYTES_PER_MS_OF_MBIT);
      link.emptyAtMs = Math.max(nowMs, link.emptyAtMs) + tookMs;
    };
    const outbound = this.#link(from, "outbound");
    const inbound = this.#link(to, "inbound");
    pass(outbound, outbound.mbitPerSecond);
    pass(inbound, inbound.mbitPerSecond ?? this.mbitPerSecond);
  }

  #link(id: number, direction: Direction): Link {
    this.#links[direction][id] ??= { mbitPerSecond: undefined, emptyAtMs: 0 };
    return this.#links[direction][id];
  }
}
