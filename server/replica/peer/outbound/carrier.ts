/**
 * A carrier transports the bytes of a channel to the other member: over an upgraded connection, or
 * in successive POSTs if a proxy does not allow upgrades.
 */
import { RECORD_PREFIX_BYTES } from "../security/seal.ts";

/** The space before the frames that a carrier gets. The carrier writes its own prefix there. */
export const CARRIER_PREFIX_BYTES = RECORD_PREFIX_BYTES;

export interface Carrier {
  /** False while earlier bytes must still arrive. */
  readonly isReady: boolean;
  /** The number of accepted bytes that the kernel does not have yet. */
  readonly queuedBytes: number;
  /**
   * Sends whole frames after the space for a prefix. Returns true if `bytes` may be overwritten at
   * once.
   */
  send(bytes: Buffer): boolean;
  /** Sends parts that together are whole frames. They have no prefix, and must never change. */
  sendParts(parts: readonly Uint8Array[]): void;
  /** Whether a keep-alive is not answered yet. */
  readonly isAwaiting: boolean;
  /** Whether it has had no answer for a whole tick, and for the extra ticks. */
  readonly isSilent: boolean;
  /** Whether everything that was sent has arrived, so that closing the carrier loses nothing. */
  readonly isSettled: boolean;
  /** Sends a keep-alive, unless the peer answers every message anyway. */
  ask(): void;
  /** Called once a second, to notice a peer that does not answer. A slow peer gets extra ticks. */
  tick(extraTicks: number): void;
  /** Does work for the next `send` while nobody waits for it. */
  prepare?(): void;
  /** Closes it. No event is reported afterwards. */
  close(): void;
}
