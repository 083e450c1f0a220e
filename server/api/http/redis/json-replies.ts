/**
 * Converts replies from RESP2 to `{"result":…}` or `{"error":"…"}`, with commas between them. The
 * input may be cut anywhere, and only a few bytes of it are kept, however long a reply is.
 */
import { StringDecoder } from "node:string_decoder";
import { assert } from "../../../../raft/index.ts";
import type { ByteString } from "../../../kv/index.ts";

export type Encoding = "utf8" | "base64";

type ErrorAt = (position: number) => string | undefined;

/** A string whose end has not arrived. */
interface OpenString {
  readonly decoder: StringDecoder;
  readonly isError: boolean;
  /** Undefined if the string ends with its line. */
  bytesLeft: number | undefined;
}

const OK = "+OK\r\n";

export class JsonReplies {
  /** The number of complete replies. */
  count = 0;
  readonly #results: StringDecoder;
  readonly #errorAt: ErrorAt;
  /** How many elements each open array lacks, the innermost last. */
  readonly #arrays: number[] = [];
  #string: OpenString | undefined;
  #input = "";
  #json = "";

  /** `errorAt` returns the error of a command that was not sent, and so has no reply. */
  constructor(encoding: Encoding, errorAt: ErrorAt = () => undefined) {
    this.#results = new StringDecoder(encoding);
    this.#errorAt = errorAt;
  }

  /** Returns the next part of the JSON. */
  convert(text: ByteString): string {
    this.#input += text;
    this.#json = "";
    for (let hasMore = true; hasMore; ) {
      hasMore = this.#string === undefined ? this.#beginValue() : this.#readString(this.#string);
    }
    return this.#json;
  }

  /** Returns false if more input is needed. */
  #beginValue(): boolean {
    const input = this.#input;
    const isReply = this.#arrays.length === 0;
    if (isReply && this.#addUnsent()) return true;
    const type = input.charAt(0);
    const end = input.indexOf("\r\n");
    // Clients do not decode a result that is "OK", but they decode such an element of an array.
    const isOk = isReply && OK.startsWith(input.slice(0, OK.length));
    const isLine = type === "-" || (type === "+" && !isOk);
    if (end === -1 && !isLine) return false;
    if (isReply && this.count > 0) this.#json += ",";
    if (type === "-") this.#json += '{"error":';
    else if (isReply) this.#json += '{"result":';
    this.#input = input.slice(isLine ? 1 : end + 2);
    if (isLine) this.#beginString(type === "-", undefined);
    else if (isOk) this.#endValue('"OK"');
    else this.#readHeader(type, input.slice(1, end));
    return true;
  }

  /** Returns false if the next command was sent. */
  #addUnsent(): boolean {
    const error = this.#errorAt(this.count);
    if (error === undefined) return false;
    this.#json += `${this.count > 0 ? "," : ""}${JSON.stringify({ error })}`;
    this.count += 1;
    return true;
  }

  #readHeader(type: string, digits: string): void {
    assert(":$*".includes(type), "replies are in RESP2");
    if (type === ":") this.#endValue(digits);
    else if (digits === "-1") this.#endValue("null");
    else if (type === "$") this.#beginString(false, Number(digits));
    else if (digits === "0") this.#endValue("[]");
    else {
      this.#json += "[";
      this.#arrays.push(Number(digits));
    }
  }

  #beginString(isError: boolean, bytesLeft: number | undefined): void {
    this.#json += '"';
    this.#string = { decoder: isError ? new StringDecoder() : this.#results, isError, bytesLeft };
  }

  /** Returns false if more input is needed. */
  #readString(string: OpenString): boolean {
    const input = this.#input;
    const { decoder } = string;
    const end = string.bytesLeft ?? input.indexOf("\r\n");
    const isComplete = end !== -1 && end + 2 <= input.length;
    // The last byte may be the first half of the line end.
    const bytes = Buffer.from(input.slice(0, isComplete ? end : -1), "latin1");
    const text = isComplete ? decoder.end(bytes) : decoder.write(bytes);
    this.#json += JSON.stringify(text).slice(1, -1);
    this.#input = input.slice(isComplete ? end + 2 : bytes.length);
    if (string.bytesLeft !== undefined) string.bytesLeft -= bytes.length;
    if (!isComplete) return false;
    this.#string = undefined;
    this.#endValue(string.isError && this.#arrays.length > 0 ? '"}' : '"');
    return true;
  }

  /** Appends a value, and closes the arrays and the reply that it completes. */
  #endValue(json: string): void {
    this.#json += json;
    let lacking = this.#arrays.pop();
    for (; lacking === 1; lacking = this.#arrays.pop()) this.#json += "]";
    this.#json += lacking === undefined ? "}" : ",";
    if (lacking === undefined) this.count += 1;
    else this.#arrays.push(lacking - 1);
  }
}
