/**
 * Encodes replies in the Redis protocol (RESP2, and RESP3 after HELLO). The replies of one run are
 * collected and sent with one write.
 *
 * One character is one byte, as in keys and values.
 */
import type { ByteString } from "../../kv/index.ts";
import { textOfDouble } from "./doubles.ts";

export type Protocol = 2 | 3;

const NO_PIECES: readonly Buffer[] = [];

export class Reply {
  protocol: Protocol = 2;
  #text = "";
  /** A large reply, which comes before the text. */
  #pieces: readonly Buffer[] = NO_PIECES;

  get length(): number {
    return this.#text.length;
  }

  /** Removes and returns the collected replies. */
  take(): ByteString {
    const text = this.#text;
    this.#text = "";
    return text;
  }

  /** Must be called while there is no text. */
  addPieces(pieces: readonly Buffer[]): void {
    this.#pieces = pieces;
  }

  takePieces(): readonly Buffer[] {
    const pieces = this.#pieces;
    this.#pieces = NO_PIECES;
    return pieces;
  }

  ok(): void {
    this.#text += "+OK\r\n";
  }

  /** Replies that are complete already. */
  whole(text: ByteString): void {
    this.#text += text;
  }

  simple(text: string): void {
    this.#text += `+${text}\r\n`;
  }

  /** `text` begins with a code in capitals, which clients use. */
  error(text: string): void {
    this.#text += `-${text.replaceAll(/[\r\n]/gu, " ")}\r\n`;
  }

  integer(value: number | bigint): void {
    this.#text += `:${value}\r\n`;
  }

  flag(value: boolean): void {
    this.#text += value ? ":1\r\n" : ":0\r\n";
  }

  bulk(value: ByteString): void {
    this.#text += `$${value.length}\r\n${value}\r\n`;
  }

  /** A missing value. */
  none(): void {
    this.#text += this.protocol === 3 ? "_\r\n" : "$-1\r\n";
  }

  /** Replaces the list of a transaction that was not executed. */
  noList(): void {
    this.#text += this.protocol === 3 ? "_\r\n" : "*-1\r\n";
  }

  bulkOrNone(value: ByteString | undefined): void {
    if (value === undefined) this.none();
    else this.bulk(value);
  }

  /** Begins a list. This many replies must follow. */
  list(length: number): void {
    this.#text += `*${length}\r\n`;
  }

  bulks(values: readonly ByteString[]): void {
    this.list(values.length);
    for (const value of values) this.bulk(value);
  }

  /** Begins a map. This many pairs must follow. In RESP2 it is a list. */
  map(pairs: number): void {
    this.#text += this.protocol === 3 ? `%${pairs}\r\n` : `*${2 * pairs}\r\n`;
  }

  /** Begins a list of pairs. In RESP2, their halves follow one another. */
  pairs(length: number): void {
    this.list(this.protocol === 3 ? length : 2 * length);
  }

  /** Begins one of the pairs. Two replies must follow. */
  pair(): void {
    if (this.protocol === 3) this.list(2);
  }

  double(value: number, text = textOfDouble(value)): void {
    if (this.protocol === 3) this.#text += `,${text}\r\n`;
    else this.bulk(text);
  }

  set(length: number): void {
    this.#text += this.protocol === 3 ? `~${length}\r\n` : `*${length}\r\n`;
  }

  /** Begins a message outside the order of replies. This many replies must follow. */
  push(length: number): void {
    this.#text += this.protocol === 3 ? `>${length}\r\n` : `*${length}\r\n`;
  }

  /** Text for people. */
  verbatim(text: ByteString): void {
    if (this.protocol === 3) this.#text += `=${text.length + 4}\r\ntxt:${text}\r\n`;
    else this.bulk(text);
  }
}
