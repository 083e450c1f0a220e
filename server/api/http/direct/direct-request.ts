/**
 * A request of the one simple form that nearly all clients send, read from the bytes of its
 * connection. The accelerator decides by the declared routes whether this form is enough.
 *
 * This parser refuses nothing. What it does not know exactly, it leaves to node:http, so that no
 * request is understood in two ways.
 */
import type { IncomingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import { LIMITS } from "../../../../clients/contract.ts";
import type { GatedRequest } from "../admission/request-gate.ts";
import type { RequestRecord } from "../request/request-record.ts";
import type { RequestView } from "../request/request-view.ts";
import { type RequestRefusal, tooLarge } from "../response/refusal.ts";

/** Longer heads and bodies are rare. */
const HEAD_BYTES_MAX = 4 * 1024;
const BODY_BYTES_MAX = 32 * 1024;
const HEAD_END = Buffer.from("\r\n\r\n");
const BEGINNING = /^(?:GET|PUT|POST|DELETE) \/v1\//u;
const REQUEST_LINE = /^(GET|PUT|POST|DELETE) (\/v1\/[\w.~!$&'()*+,;=:@%/?-]*) HTTP\/1\.1$/u;
/** A token of RFC 9110, and visible ASCII characters. */
const FIELD = /^([\w!#$%&'*+.^`|~-]+):[\t ]*((?:[!-~](?:[\t -~]*[!-~])?)?)[\t ]*$/u;
/** Other requests are answered before their body has arrived, if they have one. */
const WITH_BODY: ReadonlySet<string> = new Set(["PUT", "POST"]);
/** These headers change how a request is read. */
const SPECIAL: ReadonlySet<string> = new Set([
  "expect",
  "proxy-connection",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
]);

/** The headers of a request. Most requests of a connection have the same ones. */
export interface Fields {
  readonly text: string;
  readonly headers: IncomingHttpHeaders;
  readonly bodyBytes: number;
  readonly isLast: boolean;
}

export class DirectRequest implements RequestView, GatedRequest {
  readonly method: string;
  readonly target: string;
  readonly fields: Fields;
  readonly awaitsContinue = false;
  readonly httpVersionMinor = 1;
  record: RequestRecord | undefined;
  readonly #body: Buffer;
  readonly #socket: Socket;
  #count: ((bytes: number) => void) | undefined;
  #writtenBefore = 0;

  constructor(method: string, target: string, fields: Fields, body: Buffer, socket: Socket) {
    this.method = method;
    this.target = target;
    this.fields = fields;
    this.#body = body;
    this.#socket = socket;
  }

  get url(): string {
    return this.target;
  }

  get headers(): IncomingHttpHeaders {
    return this.fields.headers;
  }

  get remoteAddress(): string | undefined {
    return this.#socket.remoteAddress;
  }

  header(name: string): string | undefined {
    const value = this.fields.headers[name];
    return typeof value === "string" ? value : undefined;
  }

  whenCounted(run: (bytes: number) => void): void {
    this.#count = run;
    this.#writtenBefore = this.#socket.bytesWritten;
  }

  /** The answer was sent, or the connection was lost. */
  complete(): void {
    this.#count?.(this.#body.length + this.#socket.bytesWritten - this.#writtenBefore);
    this.#count = undefined;
  }

  hangUp(): void {
    this.#socket.destroy();
  }

  body(bytesMax: number): Buffer | RequestRefusal {
    return this.#body.length > bytesMax ? tooLarge(bytesMax) : this.#body;
  }
}

/**
 * Returns the request if `bytes` are exactly one whole request of the simple form, and "incomplete"
 * if they are the beginning of one. `known` are the fields of the previous request, which are not
 * parsed again if they are the same.
 */
export function readRequest(
  bytes: Buffer,
  socket: Socket,
  known: Fields | undefined,
): DirectRequest | "incomplete" | undefined {
  const headBytes = bytes.indexOf(HEAD_END);
  if (headBytes === -1) return isBeginning(bytes) ? "incomplete" : undefined;
  if (headBytes > HEAD_BYTES_MAX) return undefined;
  const head = bytes.toString("latin1", 0, headBytes);
  const lineEnd = head.indexOf("\r\n");
  if (lineEnd === -1) return undefined;
  const [, method, target] = REQUEST_LINE.exec(head.slice(0, lineEnd)) ?? [];
  if (method === undefined || target === undefined) return undefined;
  const text = head.slice(lineEnd + 2);
  const fields = text === known?.text ? known : parseFields(text);
  if (fields === undefined) return undefined;
  const bodyAt = headBytes + HEAD_END.length;
  const missing = bodyAt + fields.bodyBytes - bytes.length;
  if (missing !== 0) return missing > 0 && WITH_BODY.has(method) ? "incomplete" : undefined;
  return new DirectRequest(method, target, fields, bytes.subarray(bodyAt), socket);
}

/** Returns the method and the target of an incomplete request, once its first line has arrived. */
export function requestLineOf(bytes: Buffer): { method: string; target: string } | undefined {
  const lineEnd = bytes.indexOf("\r\n");
  if (lineEnd === -1) return undefined;
  const [, method = "", target = ""] =
    REQUEST_LINE.exec(bytes.toString("latin1", 0, lineEnd)) ?? [];
  return { method, target };
}

function isBeginning(bytes: Buffer): boolean {
  return bytes.length <= HEAD_BYTES_MAX && BEGINNING.test(bytes.toString("latin1", 0, 16));
}

function parseFields(text: string): Fields | undefined {
  const lines = text.split("\r\n");
  if (lines.length > LIMITS.headersMax) return undefined;
  const headers: IncomingHttpHeaders = Object.create(null);
  for (const line of lines) {
    const [, given, value] = FIELD.exec(line) ?? [];
    const name = given?.toLowerCase();
    if (name === undefined || SPECIAL.has(name) || name in headers) return undefined;
    headers[name] = value;
  }
  const { connection = "keep-alive", "content-length": length = "0" } = headers;
  if (!/^(?:keep-alive|close)$/iu.test(connection) || !/^\d{1,5}$/u.test(length)) return undefined;
  const bodyBytes = Number(length);
  if (bodyBytes > BODY_BYTES_MAX) return undefined;
  return { text, headers, bodyBytes, isLast: connection.toLowerCase() === "close" };
}
