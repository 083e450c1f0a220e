/**
 * The bandwidth of the simulated network. All messages towards a node share one link with one
 * queue, so a heartbeat or its answer waits behind entries and forwarded writes. The queue loses
 * nothing. Pieces of snapshots wait in it, but have their own transfer time.
 */
import type { PeerMessage } from "../../../../server/replica/peer/index.ts";
import { payloadBytesOf } from "./work.ts";

/** The headers of a frame and of its packet. */
const MESSAGE_BYTES = 100;
const BYTES_PER_MS_OF_MBIT = 125;

export class Bandwidth {
  /** Undefined for links without a limit. */
  mbitPerSecond: number | undefined;
  readonly #emptyAtMs = new Map<number, number>();

  /** When everything that was sent to the node has passed its link. */
  emptyAtMs(to: number): number {
    return this.#emptyAtMs.get(to) ?? 0;
  }

  enqueue(to: number, message: PeerMessage, nowMs: number): void {
    if (this.mbitPerSecond === undefined) return;
    const bytes = MESSAGE_BYTES + payloadBytesOf(message);
    const tookMs = bytes / (this.mbitPerSecond * BYTES_PER_MS_OF_MBIT);
    this.#emptyAtMs.set(to, Math.max(nowMs, this.emptyAtMs(to)) + tookMs);
  }
}
