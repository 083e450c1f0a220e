/**
 * The messages that a client has not read yet. As in Redis, a client that falls too far behind is
 * disconnected: messages are never left out in the middle.
 *
 * Messages wait here until the socket has room. All subscribers share the text of a message, so it
 * counts once in the account of memory.
 */

import type { ByteString } from "../../../kv/index.ts";
import { ENTRY_VALUE_BYTES_MAX } from "../../../platform/limits.ts";
import type { Holding, MemoryAccount } from "../../../platform/memory-account.ts";
import type { Output } from "../connection/output.ts";
import { RESP_LIMITS } from "../limits.ts";
import { PIECE_BYTES } from "../wire/reply.ts";

interface Message {
  readonly text: ByteString;
  /** The number of clients that have not read the message. */
  holders: number;
}

/** What the subscribers of a port share. */
export interface AllUnread {
  /** A message is given to one subscriber after the other. */
  newest?: Message | undefined;
}

export interface UnreadParts {
  readonly all: AllUnread;
  readonly memory: MemoryAccount;
  readonly output: Pick<Output, "isFull" | "cutOff">;
  readonly send: (text: ByteString) => void;
}

/** The memory of a place in the queue of one client. */
const PLACE_BYTES = 8;

export class Unread {
  readonly #parts: UnreadParts;
  readonly #holding: Holding;
  readonly #messages: Message[] = [];
  #bytes = 0;
  /** One large message may wait in addition to the limit. This is at most its size. */
  #largestBytes = 0;
  /** The number of messages that must be sent before the next reply. */
  #due = 0;
  /** A large message is sent in pieces, so it is not copied for each subscriber. */
  #sentOfFirst = 0;

  constructor(parts: UnreadParts) {
    this.#parts = parts;
    this.#holding = parts.memory.open("redis-messages").waitsForClient(() => {
      this.clear();
      parts.output.cutOff();
    });
  }

  /** Returns false if the client has to be disconnected. */
  add(text: ByteString): boolean {
    const { all, memory } = this.#parts;
    const message = all.newest?.text === text ? all.newest : { text, holders: 0 };
    all.newest = message;
    message.holders += 1;
    this.#messages.push(message);
    const ownBytes = text.length > ENTRY_VALUE_BYTES_MAX ? text.length : 0;
    this.#largestBytes = Math.max(Math.min(this.#largestBytes, this.#bytes), ownBytes);
    this.#bytes += text.length;
    this.#holding.addShared(PLACE_BYTES + text.length);
    memory.count("redis-messages", PLACE_BYTES + (message.holders === 1 ? text.length : 0));
    const begunBytes = this.#sentOfFirst > 0 ? (this.#messages[0]?.text.length ?? 0) : 0;
    return this.#bytes - begunBytes <= RESP_LIMITS.toldBytesMax + this.#largestBytes;
  }

  /** The replies before all present messages are sent, so the messages may follow. */
  markDue(): void {
    this.#due = this.#messages.length;
    this.sendDue();
  }

  /** Sends as much as the socket has room for. */
  sendDue(): void {
    while (this.#due > 0 && !this.#parts.output.isFull) this.#sendPiece();
  }

  /** Must be called before a reply is sent. */
  sendAllDue(): void {
    while (this.#due > 0) this.#sendPiece();
  }

  clear(): void {
    this.#due = this.#messages.length;
    this.#sentOfFirst = 0;
    this.#remove(this.#due);
  }

  #sendPiece(): void {
    let text = "";
    let count = 0;
    for (const message of this.#messages) {
      if (count === this.#due || text.length >= PIECE_BYTES) break;
      const end = this.#sentOfFirst + PIECE_BYTES;
      const isWhole = end >= message.text.length;
      text += message.text.slice(this.#sentOfFirst, end);
      this.#sentOfFirst = isWhole ? 0 : end;
      if (isWhole) count += 1;
    }
    this.#remove(count);
    if (count === 0) this.#holding.progressed(text.length);
    this.#parts.send(text);
  }

  #remove(count: number): void {
    const { all, memory } = this.#parts;
    this.#due -= count;
    let textBytes = 0;
    let freedBytes = 0;
    for (const message of this.#messages.splice(0, count)) {
      textBytes += message.text.length;
      message.holders -= 1;
      if (message.holders > 0) continue;
      freedBytes += message.text.length;
      if (all.newest === message) all.newest = undefined;
    }
    this.#bytes -= textBytes;
    this.#holding.addShared(-count * PLACE_BYTES - textBytes);
    memory.count("redis-messages", -count * PLACE_BYTES - freedBytes);
  }
}
