/**
 * What a connection sends to its client. The socket gets one piece at a time, and the rest waits
 * here, so that a client that reads slowly can be told from one that does not read. Such a client
 * is disconnected once there is no room for more replies.
 */

import type { Clock, Timer } from "../../../../raft/index.ts";
import type { ByteString } from "../../../kv/index.ts";
import { RESP_LIMITS, type RespLimits } from "../limits.ts";
import { PIECE_BYTES } from "../wire/reply.ts";

/** The socket of a connection. */
export interface Port {
  /** Returns false if the writer must wait for `drained`. */
  write(text: ByteString): boolean;
  /** Sends the written data, then closes the connection. */
  end(): void;
  /** Closes the connection at once, and logs that its client has left so many bytes unread. */
  cutOff(unreadBytes: number): void;
  pause(): void;
  resume(): void;
}

/** The waiting replies of all connections of a port. */
export interface AllOutput {
  bytes: number;
}

export interface OutputParts {
  readonly port: Port;
  readonly clock: Pick<Clock, "after">;
  readonly all: AllOutput;
  readonly limits: RespLimits;
  /** Called when other connections may have made room. */
  readonly retry: () => void;
}

/** A run of small commands ends before its replies are this long. */
const LONG_BYTES = 2 * 1024 * 1024;

export class Output {
  readonly #parts: OutputParts;
  /** The waiting replies, outside the heap, and the newest ones, which fill no piece yet. */
  #pieces: Buffer[] = [];
  #newest = "";
  #bytes = 0;
  #isFull = false;
  #isEnding = false;
  #timer: Timer | undefined;
  /** Whether the client has read something since the timer was set. */
  #hasRead = false;

  constructor(parts: OutputParts) {
    this.#parts = parts;
  }

  /** Whether the socket waits for the client to read. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Whether more replies may be created. */
  get hasRoom(): boolean {
    if (!this.#isFull) return true;
    const { replyBytesMax, allReplyBytesMax } = this.#parts.limits;
    return this.#bytes < replyBytesMax && this.#parts.all.bytes < allReplyBytesMax;
  }

  write(text: ByteString): void {
    for (let at = 0; at < text.length; at += PIECE_BYTES) {
      const piece = text.slice(at, at + PIECE_BYTES);
      if (this.#isFull) this.#keep(piece);
      else this.#send(piece);
    }
  }

  /** Writes a large reply without copying it. Returns false if the client was cut off. */
  writePieces(pieces: readonly Buffer[]): boolean {
    const bytes = pieces.reduce((sum, { length }) => sum + length, 0);
    // Reads wait for room, but the size of a write's reply is known only when it is there.
    if (bytes > LONG_BYTES && this.#parts.all.bytes >= 2 * this.#parts.limits.allReplyBytesMax) {
      this.#parts.port.cutOff(this.#bytes + bytes);
      return false;
    }
    for (const piece of pieces) {
      if (this.#isFull) {
        this.#closeNewest();
        this.#pieces.push(piece);
        this.#count(piece.length);
      } else this.#send(piece.toString("latin1"));
    }
    return true;
  }

  /** The client has read what the socket had. */
  drained(): void {
    this.#isFull = false;
    this.#hasRead = true;
    while (!this.#isFull && this.#bytes > 0) {
      const oldest = this.#pieces.shift();
      const piece = oldest?.toString("latin1") ?? this.#newest;
      if (oldest === undefined) this.#newest = "";
      this.#count(-piece.length);
      this.#send(piece);
    }
    if (this.#isEnding) this.end();
  }

  /** Closes the connection once the socket has got all replies. */
  end(): void {
    this.#isEnding = this.#bytes > 0;
    if (!this.#isEnding) this.#parts.port.end();
  }

  /** Drops the replies that the socket has not got. */
  clear(): void {
    this.#timer?.cancel();
    this.#pieces = [];
    this.#newest = "";
    this.#count(-this.#bytes);
  }

  #keep(piece: ByteString): void {
    this.#newest += piece;
    this.#count(piece.length);
    if (this.#newest.length >= PIECE_BYTES) this.#closeNewest();
  }

  #closeNewest(): void {
    if (this.#newest === "") return;
    this.#pieces.push(Buffer.from(this.#newest, "latin1"));
    this.#newest = "";
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#parts.all.bytes += bytes;
  }

  #send(piece: ByteString): void {
    this.#isFull = !this.#parts.port.write(piece);
    if (this.#isFull && this.#timer === undefined) this.#watch();
  }

  #watch(): void {
    const { clock, port, retry } = this.#parts;
    this.#hasRead = false;
    this.#timer = clock.after(RESP_LIMITS.stalledMs, () => {
      this.#timer = undefined;
      if (!this.#isFull) return;
      if (this.#hasRead || (this.hasRoom && !this.#isEnding)) {
        this.#watch();
        retry();
      } else port.cutOff(this.#bytes);
    });
  }
}
