/**
 * What a connection sends to its client. The socket gets one piece at a time, and the rest waits
 * here, so that a client that reads slowly can be told from one that does not read. Such a client
 * is disconnected once there is no room for more replies.
 */

import type { Clock, Timer } from "../../../../raft/index.ts";
import type { ByteString } from "../../../kv/index.ts";
import type { Holding } from "../../../platform/memory-account.ts";
import { RESP_LIMITS, type RespLimits } from "../limits.ts";
import { PIECE_BYTES } from "../wire/reply.ts";

/** The socket of a connection. */
export interface Port {
  /** Returns false if the writer must wait for `drained`. */
  write(text: ByteString): boolean;
  /** Like `write`, for a port that needs no string. It must not change the bytes. */
  writeBytes?(bytes: Buffer): boolean;
  /** Sends the written data, then closes the connection. */
  end(): void;
  /** Closes the connection at once, and logs that its client has left so many bytes unread. */
  cutOff(unreadBytes: number): void;
  pause(): void;
  resume(): void;
}

export interface OutputParts {
  readonly port: Port;
  readonly clock: Pick<Clock, "after">;
  readonly holding: Holding;
  readonly limits: RespLimits;
  /** Called when other connections may have made room. */
  readonly retry: () => void;
}

export class Output {
  readonly #parts: OutputParts;
  /** The waiting replies, outside the heap, and the newest ones, which fill no piece yet. */
  #pieces: Buffer[] = [];
  #newest = "";
  #bytes = 0;
  #isFull = false;
  #isEnding = false;
  #isCutOff = false;
  #isWaitingForRoom = false;
  #timer: Timer | undefined;
  /** Whether the client has read something since the timer was set. */
  #hasRead = false;

  constructor(parts: OutputParts) {
    this.#parts = parts;
    parts.holding.waitsForClient(() => this.cutOff());
  }

  /** Whether the socket waits for the client to read. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Returns whether more replies may be created. If not, the client must read, or is cut off. */
  askForRoom(): boolean {
    this.#isWaitingForRoom =
      this.#isFull && (this.#isAtLimit || !this.#parts.holding.hasSpareRoom());
    return !this.#isWaitingForRoom;
  }

  get #isAtLimit(): boolean {
    return this.#isCutOff || this.#bytes >= this.#parts.limits.unreadBytesMax;
  }

  write(text: ByteString): void {
    for (let at = 0; at < text.length && !this.#isCutOff; at += PIECE_BYTES) {
      const piece = text.slice(at, at + PIECE_BYTES);
      if (this.#isFull) this.#keep(piece);
      else this.#send(piece);
    }
  }

  /** Writes a large reply without copying it. */
  writePieces(pieces: readonly Buffer[]): void {
    for (const piece of pieces) {
      if (this.#isCutOff) return;
      if (this.#isFull) {
        this.#closeNewest();
        this.#pieces.push(piece);
        this.#count(piece.length);
      } else this.#send(piece);
    }
  }

  /** The client has read what the socket had. */
  drained(): void {
    if (this.#isCutOff) return;
    this.#isFull = false;
    this.#isWaitingForRoom = false;
    this.#hasRead = true;
    while (!this.#isFull && this.#bytes > 0) {
      const oldest = this.#pieces.shift();
      const piece = oldest ?? this.#newest;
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

  /** Closes the connection at once. Until the port reports that, the output stays full. */
  cutOff(): void {
    if (this.#isCutOff) return;
    const unreadBytes = this.#bytes;
    this.#isCutOff = true;
    this.#isFull = true;
    this.clear();
    this.#parts.port.cutOff(unreadBytes);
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
    this.#parts.holding.add(bytes);
  }

  #send(piece: ByteString | Buffer): void {
    const { port } = this.#parts;
    if (typeof piece === "string") this.#isFull = !port.write(piece);
    else this.#isFull = !(port.writeBytes?.(piece) ?? port.write(piece.toString("latin1")));
    if (this.#isFull && this.#timer === undefined) this.#watch();
  }

  #watch(): void {
    const { clock, retry } = this.#parts;
    this.#hasRead = false;
    this.#timer = clock.after(RESP_LIMITS.stalledMs, () => {
      this.#timer = undefined;
      if (!this.#isFull) return;
      const lacksRoom = this.#isAtLimit || (this.#isWaitingForRoom && !this.askForRoom());
      if (this.#hasRead || !(lacksRoom || this.#isEnding)) {
        this.#watch();
        retry();
      } else this.cutOff();
    });
  }
}
