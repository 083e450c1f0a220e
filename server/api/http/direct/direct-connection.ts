/**
 * A connection whose requests are read and answered without node:http, which takes two thirds of
 * the time of a small read.
 *
 * It serves requests of one simple form (direct-request.ts), each of which arrives when the one
 * before is answered. With the first other one, the connection is handed over to node:http, where
 * it stays. At that moment no answer is due, and nothing of the request has been used.
 */
import type { Socket } from "node:net";
import type { Clock } from "../../../../raft/index.ts";
import type { Client } from "../../insight/index.ts";
import type { Connections } from "../admission/connections.ts";
import type { Origins } from "../admission/origins.ts";
import type { RequestGate } from "../admission/request-gate.ts";
import { RequestRecord, type RequestRecords } from "../request/request-record.ts";
import type { PlainResponse } from "../response/answer.ts";
import type { NodeHeaders } from "../response/node-headers.ts";
import { notHttp, type RequestRefusal, requestTimeout } from "../response/refusal.ts";
import type { AddedRoute } from "../routing/resource.ts";
import type { Accelerator } from "./accelerator.ts";
import type { AnswerHeads } from "./answer-head.ts";
import { type DirectRequest, type Fields, readRequest, requestLineOf } from "./direct-request.ts";
import { sendPieces } from "./pieces.ts";

interface WaitingLimits {
  /** Until the first request begins to arrive. */
  readonly headersMs: number;
  /** From an answer to the next request. */
  readonly keepAliveMs: number;
  /** While the client does not read its answer. */
  readonly stalledMs: number;
}

export interface DirectParts {
  readonly accelerator: Pick<Accelerator, "routeOf" | "answer">;
  readonly clock: Clock;
  readonly connections: Connections;
  readonly gate: RequestGate;
  readonly heads: AnswerHeads;
  readonly node: NodeHeaders;
  readonly origins: Origins;
  readonly requests: RequestRecords;
  /** Whether all connections shall be closed after their next answer. */
  readonly isClosing: () => boolean;
  readonly limits: WaitingLimits;
  /** Passes the socket to node:http. It is paused, and unread bytes are in its buffer. */
  readonly handOver: (socket: Socket) => void;
  /** Answers a client that sent no request, or only a part of one, and closes the connection. */
  readonly refuse: (socket: Socket, refusal: RequestRefusal) => void;
  /** Ends the socket soon. Thousands of clients may leave at once. */
  readonly end: (socket: Socket) => void;
  /** Called when the socket was closed or handed over. */
  readonly left: (connection: DirectConnection) => void;
}

export class DirectConnection {
  readonly #socket: Socket;
  readonly #parts: DirectParts;
  readonly #client: Client;
  #fields: Fields | undefined;
  /** The beginning of a request. */
  #begun: Buffer | undefined;
  /** The request that is being answered. */
  #request: DirectRequest | undefined;
  /** Outlasts the connection: a write may be applied after its client has left. */
  #record: RequestRecord | undefined;
  /** The answer says that the connection will be closed. */
  #isLast = false;
  /** The client will send nothing more. */
  #hasEnded = false;
  #hasServed = false;
  /** When the connection began to wait for a request, or to answer one. */
  #sinceMs: number;

  constructor(socket: Socket, parts: DirectParts) {
    this.#socket = socket;
    this.#parts = parts;
    this.#client = parts.requests.clientOf(socket);
    this.#sinceMs = parts.clock.now();
    socket.on("data", this.#read);
    socket.on("end", this.#end);
    socket.on("close", this.#close);
    // After an error the socket closes itself.
    socket.on("error", ignore);
  }

  /** Called once in a while, so that no request needs a timer. */
  check(nowMs: number): void {
    const { limits, refuse } = this.#parts;
    if (this.#request !== undefined || !this.#socket.writable) return;
    // node:http limits the time in which a request must arrive.
    if (this.#begun !== undefined) this.#handOver(this.#begun);
    else if (this.#hasServed) {
      if (nowMs - this.#sinceMs > limits.keepAliveMs) this.#socket.destroy();
    } else if (nowMs - this.#sinceMs > limits.headersMs) refuse(this.#socket, requestTimeout());
  }

  /** Closes the connection, after the present answer if there is one. */
  retire(): void {
    if (this.#request !== undefined) this.#isLast = true;
    else if (this.#begun === undefined) this.#socket.destroy();
  }

  readonly #read = (arrived: Buffer): void => {
    const socket = this.#socket;
    // What arrives while the connection is being closed is dropped.
    if (!socket.writable) return;
    if (this.#request !== undefined) {
      // The next request waits in the buffer of the socket, which limits it. The end of the
      // connection is then not read before it, either.
      socket.pause();
      socket.unshift(arrived);
      return;
    }
    const bytes = this.#begun === undefined ? arrived : Buffer.concat([this.#begun, arrived]);
    this.#begun = undefined;
    const request = readRequest(bytes, socket, this.#fields);
    if (request === "incomplete") {
      this.#awaitRest(bytes);
      return;
    }
    const { accelerator, gate } = this.#parts;
    const route = request && accelerator.routeOf(request.method, request.target);
    if (request === undefined || route === undefined || gate.checkFields(request) !== undefined) {
      this.#handOver(bytes);
      return;
    }
    this.#fields = request.fields;
    this.#serve(route, request);
  };

  /** Only an accelerated route is worth the wait: node:http may answer before the body arrives. */
  #awaitRest(bytes: Buffer): void {
    const { accelerator, connections } = this.#parts;
    const line = requestLineOf(bytes);
    if (line !== undefined && accelerator.routeOf(line.method, line.target) === undefined) {
      this.#handOver(bytes);
      return;
    }
    this.#begun = bytes;
    connections.receive(this.#socket);
  }

  #serve(route: AddedRoute, request: DirectRequest): void {
    const { accelerator, clock, connections, requests } = this.#parts;
    this.#request = request;
    this.#isLast = request.fields.isLast;
    this.#hasServed = true;
    this.#sinceMs = clock.now();
    const { method, target } = request;
    this.#record = new RequestRecord(requests, this.#client, method, target, this.#sinceMs);
    request.record = this.#record;
    connections.begin(this.#socket);
    const answer = accelerator.answer(route, request);
    if (answer instanceof Promise) void answer.then(this.#answer);
    else this.#answer(answer);
  }

  readonly #answer = ({ status, headers, body }: PlainResponse): void => {
    const socket = this.#socket;
    const request = this.#request;
    const { heads, node, origins, isClosing, limits } = this.#parts;
    this.#record?.answered(status);
    if (request === undefined || !socket.writable) {
      if (body instanceof ReadableStream) void body.cancel();
      return;
    }
    node.addTo(headers);
    origins.addTo(headers, request.headers.origin);
    if (isClosing() || headers["Connection"] !== undefined) this.#isLast = true;
    const isLast = this.#isLast;
    if (typeof body === "string") {
      const length = Buffer.byteLength(body);
      const head = heads.write(status, headers, `Content-Length: ${length}\r\n`, isLast);
      // Text of ASCII characters needs no conversion.
      socket.write(head + body, length === body.length ? "latin1" : "utf8", this.#complete);
    } else if (body instanceof ReadableStream) {
      const isChunked = headers["Content-Length"] === undefined;
      const length = isChunked ? "Transfer-Encoding: chunked\r\n" : "";
      socket.write(heads.write(status, headers, length, isLast), "latin1");
      // The client notices that an answer was cut off.
      void sendPieces(socket, body, isChunked).then(this.#complete, this.#hangUp);
    } else if (body === null) {
      socket.write(heads.write(status, headers, "", isLast), "latin1", this.#complete);
    } else {
      const isKnown = headers["Content-Length"] !== undefined;
      const length = isKnown ? "" : `Content-Length: ${body.length}\r\n`;
      socket.cork();
      socket.write(heads.write(status, headers, length, isLast), "latin1");
      socket.write(body, this.#complete);
      socket.uncork();
    }
    const isSent = socket.writableLength === 0 && !(body instanceof ReadableStream);
    if (!isSent) socket.setTimeout(limits.stalledMs, this.#hangUp);
  };

  readonly #hangUp = (): void => void this.#socket.destroy();

  /** The answer was sent, or the connection was lost. */
  readonly #complete = (): void => {
    const request = this.#request;
    if (request === undefined) return;
    const socket = this.#socket;
    const { clock, connections } = this.#parts;
    this.#request = undefined;
    this.#sinceMs = clock.now();
    request.complete();
    connections.end(socket);
    if (socket.timeout) socket.setTimeout(0, this.#hangUp);
    if (this.#isLast || this.#hasEnded) socket.destroySoon();
    if (socket.isPaused()) socket.resume();
  };

  /** A client that has sent everything still gets its answer. */
  readonly #end = (): void => {
    if (this.#request !== undefined) this.#hasEnded = true;
    else if (this.#begun === undefined) this.#parts.end(this.#socket);
    else this.#parts.refuse(this.#socket, notHttp());
  };

  readonly #close = (): void => {
    this.#complete();
    this.#parts.left(this);
  };

  #handOver(bytes: Buffer): void {
    const socket = this.#socket;
    socket.off("data", this.#read);
    socket.off("end", this.#end);
    socket.off("close", this.#close);
    socket.off("error", ignore);
    socket.pause();
    socket.unshift(bytes);
    this.#parts.handOver(socket);
    socket.resume();
    this.#parts.left(this);
  }
}

function ignore(): void {}
