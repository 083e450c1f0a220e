/**
 * Reads and checks the header blocks of one connection. Many calls in a row have the same block,
 * and decoding it is half of the work for a call that is refused, so those calls share one result.
 */
import { type ByteRange, isEqual, ownCopyOf, wholeOf } from "../../../kv/index.ts";
import { HeaderDecoder } from "./header-decoder.ts";
import { RequestCheck } from "./request-check.ts";
import type { Receiver } from "./stream.ts";

/** Longer blocks are not remembered, so that an idle connection holds little. */
const REMEMBERED_BYTES_MAX = 256;

export type Request =
  | { readonly kind: "valid"; readonly receiver: Receiver }
  | { readonly kind: "too-long" | "malformed" };

export class RequestReader {
  readonly #receive: () => Receiver;
  readonly #decoder = new HeaderDecoder();
  /** The last block, unless it changed the table, which gives the same bytes another meaning. */
  #last: { readonly block: ByteRange; readonly request: Request } | undefined;

  constructor(receive: () => Receiver) {
    this.#receive = receive;
  }

  read(block: Buffer): Request {
    if (this.#last !== undefined && isEqual(wholeOf(block), this.#last.block))
      return this.#last.request;
    const { tableChanges } = this.#decoder;
    const request = this.#decode(block);
    const mayRepeat =
      block.length <= REMEMBERED_BYTES_MAX && this.#decoder.tableChanges === tableChanges;
    this.#last = mayRepeat ? { block: wholeOf(ownCopyOf(block)), request } : undefined;
    return request;
  }

  #decode(block: Buffer): Request {
    const receiver = this.#receive();
    const check = new RequestCheck();
    const isShort = this.#decoder.decode(block, (name, value) => {
      check.see(name, value);
      receiver.see(name, value);
    });
    if (!isShort) return { kind: "too-long" };
    return check.isRequest ? { kind: "valid", receiver } : { kind: "malformed" };
  }

  /** Returns whether the block may follow a body. Its contents matter only to the table. */
  readTrailers(block: Buffer): boolean {
    this.#last = undefined;
    const check = new RequestCheck();
    this.#decoder.decode(block, (name, value) => check.see(name, value));
    return check.areTrailers;
  }
}
