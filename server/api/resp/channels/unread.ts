/**
 * The messages that a client has not read yet. As in Redis, a client that falls too far behind is
 * disconnected: messages are never left out in the middle.
 *
 * Messages wait here until the socket has room. All subscribers share the text of a message, so it
 * counts once towards the limit of the port.
 */

import type { ByteString } from "../../../kv/index.ts";
import { VALUE_BYTES_CEILING } from "../../../platform/limits.ts";
import type { Output } from "../connection/output.ts";
import { RESP_LIMITS } from "../limits.ts";
import { PIECE_BYTES } from "../wire/reply.ts";

interface Message {
  readonly text: ByteString;
  /** The number of clients that have not read the message. */
  holders: number;
}

/** The unread messages of all clients of a port. */
export interface AllUnread {
  bytes: number;
  /** A message is given to one subscriber after the other. */
  newest?: Message | undefined;
}

/** The memory of a place in the queue of one client. */
const PLACE_BYTES = 8;

export class Unread {
  readonly #all: AllUnread;
  readonly #output: Pick<Output, "isFull">;
  readonly #send: (text: ByteString) => void;
  readonly #messages: Message[] = [];
  #bytes = 0;
  /** One large message may wait in addition to the limit. This is at most its size. */
  #largestBytes = 0;
  /** The number of messages that must be sent before the next reply. */
  #due = 0;

  constructor(all: AllUnread, output: Pick<Output, "isFull">, send: (text: ByteString) => void) {
    this.#all = all;
    this.#output = output;
    this.#send = send;
  }

  /** Returns false if the client has to be disconnected. */
  add(text: ByteString): boolean {
    const all = this.#all;
    if (all.newest?.text !== text) {
      all.newest = { text, holders: 0 };
      all.bytes += text.length;
    }
    all.newest.holders += 1;
    all.bytes += PLACE_BYTES;
    this.#messages.push(all.newest);
    const ownBytes = text.length > VALUE_BYTES_CEILING ? text.length : 0;
    this.#largestBytes = Math.max(Math.min(this.#largestBytes, this.#bytes), ownBytes);
    this.#bytes += text.length;
    const { toldBytesMax, toldBytesMin, allToldBytesMax } = RESP_LIMITS;
    const isFull = all.bytes > allToldBytesMax;
    return this.#bytes <= (isFull ? toldBytesMin : toldBytesMax + this.#largestBytes);
  }

  /** The replies before all present messages are sent, so the messages may follow. */
  markDue(): void {
    this.#due = this.#messages.length;
    this.sendDue();
  }

  /** Sends as much as the socket has room for. */
  sendDue(): void {
    while (this.#due > 0 && !this.#output.isFull) this.#sendPiece();
  }

  /** Must be called before a reply is sent. */
  sendAllDue(): void {
    while (this.#due > 0) this.#sendPiece();
  }

  clear(): void {
    this.#due = this.#messages.length;
    this.#remove(this.#due);
  }

  #sendPiece(): void {
    let text = "";
    let count = 0;
    for (const message of this.#messages) {
      if (count === this.#due || text.length >= PIECE_BYTES) break;
      text += message.text;
      count += 1;
    }
    this.#remove(count);
    this.#send(text);
  }

  #remove(count: number): void {
    const all = this.#all;
    this.#due -= count;
    for (const message of this.#messages.splice(0, count)) {
      this.#bytes -= message.text.length;
      message.holders -= 1;
      all.bytes -= PLACE_BYTES + (message.holders === 0 ? message.text.length : 0);
      if (message.holders === 0 && all.newest === message) all.newest = undefined;
    }
  }
}
