/**
 * Reads one HTTP/1.1 response that arrives in any pieces. It keeps no bytes of the body, and at
 * most `TEXT_BYTES_MAX` of anything else.
 */
import { MalformedResponse, ResponseHead } from "./response-head.ts";
import type { Bytes } from "./runtime.ts";

/** For all heads together, for the line before a chunk, and for the trailers. */
export const TEXT_BYTES_MAX = 64 * 1024;
const CHUNK_LINE = /^([0-9a-f]{1,12})[ \t]*(?:;[^\r\n]*)?$/iu;
const SWITCHING_PROTOCOLS = 101;
/** The end of a head or a line is searched in steps, since a long body may follow. */
const STEP_BYTES = 512;

export interface ResponseSink {
  onHead(head: ResponseHead): void;
  /** The bytes are valid only during the call. */
  onBody(bytes: Bytes, start: number, end: number): void;
}

type State = "head" | "body" | "chunk-line" | "chunk" | "chunk-end" | "trailers" | "done";

export class ResponseParser {
  readonly #sink: ResponseSink;
  #state: State = "head";
  /** The beginning of a head or a line. */
  #text = "";
  #textBytesLeft = TEXT_BYTES_MAX;
  /** Of the body or the chunk; infinite if the body ends with the connection. */
  #bytesLeft = 0;

  constructor(sink: ResponseSink) {
    this.#sink = sink;
  }

  get isDone(): boolean {
    return this.#state === "done";
  }

  get endsWithConnection(): boolean {
    return this.#bytesLeft === Number.POSITIVE_INFINITY;
  }

  /** Returns how many of the bytes belong to the response. Throws a MalformedResponse. */
  push(bytes: Bytes, size: number): number {
    let at = 0;
    while (at < size && this.#state !== "done") {
      const isData = this.#state === "body" || this.#state === "chunk";
      at = isData ? this.#readData(bytes, at, size) : this.#readText(bytes, at, size);
    }
    return at;
  }

  #readData(bytes: Bytes, start: number, size: number): number {
    const end = Math.min(size, start + this.#bytesLeft);
    this.#bytesLeft -= end - start;
    if (this.#bytesLeft === 0) this.#state = this.#state === "body" ? "done" : "chunk-end";
    this.#sink.onBody(bytes, start, end);
    return end;
  }

  #readText(bytes: Bytes, start: number, size: number): number {
    const ending = this.#state === "head" ? "\r\n\r\n" : "\r\n";
    const before = this.#text.length;
    const text = this.#text + bytes.toString("latin1", start, Math.min(size, start + STEP_BYTES));
    const found = text.indexOf(ending, before - ending.length);
    const used = (found < 0 ? text.length : found + ending.length) - before;
    this.#textBytesLeft -= used;
    if (this.#textBytesLeft < 0) throw new MalformedResponse("the response has too long headers");
    this.#text = found < 0 ? text : "";
    if (found < 0) return start + used;
    if (this.#state === "head") this.#takeHead(new ResponseHead(text.slice(0, found + 2)));
    else this.#takeLine(text.slice(0, found));
    return start + used;
  }

  #takeHead(head: ResponseHead): void {
    if (head.status === SWITCHING_PROTOCOLS) throw new MalformedResponse("an unasked upgrade");
    // Such a response, as 103 Early Hints, only precedes the real one.
    if (head.status < 200) return;
    const framing = head.framing();
    if (framing === "chunked") this.#state = "chunk-line";
    else {
      this.#bytesLeft = framing === "until-close" ? Number.POSITIVE_INFINITY : framing;
      this.#state = framing === 0 ? "done" : "body";
    }
    this.#textBytesLeft = TEXT_BYTES_MAX;
    this.#sink.onHead(head);
  }

  #takeLine(line: string): void {
    const isEmpty = line === "";
    if (this.#state === "trailers") {
      if (isEmpty) this.#state = "done";
      return;
    }
    this.#textBytesLeft = TEXT_BYTES_MAX;
    if (this.#state === "chunk-end") {
      if (!isEmpty) throw new MalformedResponse("a chunk is longer than its size");
      this.#state = "chunk-line";
      return;
    }
    const [, digits] = CHUNK_LINE.exec(line) ?? [];
    if (digits === undefined) throw new MalformedResponse("a chunk has no size");
    this.#bytesLeft = Number.parseInt(digits, 16);
    this.#state = this.#bytesLeft === 0 ? "trailers" : "chunk";
  }
}
