/**
 * Sends and answers the pings of a connection.
 *
 * Go's gRPC follows each answer with a ping, unless one is under way, and sizes its windows by the
 * data that arrives until the acknowledgement. For a client with one short call at a time, these
 * pings double the packets and wake-ups of both ends, and tell it nothing. So while little data
 * flows, their acknowledgement waits. All other pings, such as keep-alives, are answered at once.
 */
import type { Clock, Timer } from "../../../../raft/index.ts";
import { ConnectionError, REASONS } from "./errors.ts";
import { FLAGS, type Frame, frame, TYPES } from "./frames.ts";

const PAYLOAD_BYTES = 8;
/** The payload of the pings that measure the bandwidth-delay product. */
export const MEASURING_PING = Buffer.from([2, 4, 16, 16, 9, 14, 7, 7]);
export const PING_WAIT_MS = 50;
/** A quarter of the smallest window. The client widens a window once two thirds are used. */
export const FEW_BYTES = 16 * 1024;

export class Pings {
  readonly #clock: Pick<Clock, "after">;
  readonly #send: (bytes: Buffer) => void;
  readonly #acknowledged: (id: number) => void;
  /** Runs while an acknowledgement waits. */
  #wait: Timer | undefined;
  /** What the client got since the last measuring ping was acknowledged. */
  #sentBytes = 0;

  constructor(
    clock: Pick<Clock, "after">,
    send: (bytes: Buffer) => void,
    acknowledged: (id: number) => void,
  ) {
    this.#clock = clock;
    this.#send = send;
    this.#acknowledged = acknowledged;
  }

  ping(id: number): void {
    const payload = Buffer.alloc(PAYLOAD_BYTES);
    payload.writeDoubleBE(id);
    this.#send(frame(TYPES.ping, FLAGS.none, 0, payload));
  }

  take({ flags, payload }: Frame): void {
    if (payload.length !== PAYLOAD_BYTES)
      throw new ConnectionError(REASONS.frameSize, "a ping has 8 bytes");
    if ((flags & FLAGS.acknowledged) !== 0) this.#acknowledged(payload.readDoubleBE());
    else if (this.#wait !== undefined || !payload.equals(MEASURING_PING))
      this.#acknowledge(payload);
    else if (this.#sentBytes >= FEW_BYTES) this.#endWait();
    else this.#wait = this.#clock.after(PING_WAIT_MS, () => this.#endWait());
  }

  /** Called for everything that is sent on the connection. */
  sent(bytes: number): void {
    this.#sentBytes += bytes;
    if (this.#wait !== undefined && this.#sentBytes >= FEW_BYTES) this.#endWait();
  }

  close(): void {
    this.#wait?.cancel();
    this.#wait = undefined;
  }

  #endWait(): void {
    this.close();
    this.#sentBytes = 0;
    this.#acknowledge(MEASURING_PING);
  }

  #acknowledge(payload: Buffer): void {
    this.#send(frame(TYPES.ping, FLAGS.acknowledged, 0, payload));
  }
}
