/**
 * One connection, which carries one request at a time.
 *
 * Invariants:
 * - it never sends a request twice; only the caller knows whether that is safe;
 * - it is used again only after a complete response without further bytes, so no request can get
 *   the response of another one;
 * - an error says "connect" only if no byte of the request has been written.
 */
import type { Cancellation } from "../cancellation.ts";
import type { Body, SendResponse } from "../http-try.ts";
import { MalformedResponse, type ResponseHead } from "./response-head.ts";
import { ResponseParser, type ResponseSink } from "./response-parser.ts";
import type { Bytes, Runtime, Socket } from "./runtime.ts";
import { type BodySource, SocketResponse } from "./socket-response.ts";

export interface Outgoing {
  readonly url: string;
  /** In Latin-1, with its empty last line. */
  readonly head: string;
  readonly body: Body | null;
  /** Whether the body is a short string whose characters are its bytes. */
  readonly isAscii: boolean;
  readonly cancellation: Cancellation;
}

export interface Owner {
  readonly runtime: Runtime;
  readonly origin: URL;
  /** All connections read into this buffer, and are done with the bytes before the next read. */
  readonly buffer: Bytes;
  onIdle(connection: Connection): void;
  onClosed(connection: Connection): void;
  onUnanswered(connection: Connection): void;
}

interface Exchange {
  readonly request: Outgoing;
  readonly parser: ResponseParser;
  readonly resolve: (response: SendResponse) => void;
  readonly reject: (error: unknown) => void;
  response: SocketResponse | undefined;
}

/** As with `fetch`, probes notice a dead peer during a wait without a time limit. */
const PROBE_AFTER_MS = 60_000;
/** Without a `Keep-Alive` header. Many servers close an idle connection after five seconds. */
const IDLE_MS_DEFAULT = 4_000;
/** A firewall may forget an idle connection without telling either side. */
const IDLE_MS_MAX = 30_000;
/** An abort that comes sooner after a connection's last response shows no fault of the network. */
const SUSPECT_AFTER_MS = 1_000;

export class Connection implements ResponseSink, BodySource {
  /** When its last response ended. */
  idleSinceMs = 0;
  /** How long it can be idle without the risk that a request meets its close. */
  #idleMsMax: number | undefined = undefined;
  readonly #owner: Owner;
  readonly #socket: Socket;
  #state: "connecting" | "open" | "closed" = "connecting";
  #exchange: Exchange | undefined = undefined;
  #isPaused = false;

  constructor(owner: Owner) {
    this.#owner = owner;
    const { runtime, origin, buffer } = owner;
    const isSecure = origin.protocol === "https:";
    const host = origin.hostname.replace(/^\[|\]$/gu, "");
    const socket = (isSecure ? runtime.tls() : runtime.net).connect({
      host,
      port: Number(origin.port || (isSecure ? 443 : 80)),
      servername: isSecure && runtime.net.isIP(host) === 0 ? host : undefined,
      onread: { buffer, callback: (size) => this.#read(size) },
    });
    this.#socket = socket;
    socket.on(isSecure ? "secureConnect" : "connect", () => {
      socket.setNoDelay(true);
      socket.setKeepAlive(true, PROBE_AFTER_MS);
      this.#state = "open";
      if (this.#exchange !== undefined) this.#write(this.#exchange.request);
    });
    socket.on("error", (error) => this.#lose(error));
    socket.on("end", () => {
      if (this.#exchange?.parser.endsWithConnection) this.#exchange.response?.end();
      this.#lose(new Error("the other side has closed the connection"));
    });
  }

  isTooOldAt(nowMs: number): boolean {
    return nowMs - this.idleSinceMs > (this.#idleMsMax ?? 0);
  }

  /** Resolves as soon as the head of the response has arrived. */
  send(request: Outgoing): Promise<SendResponse> {
    return new Promise((resolve, reject) => {
      request.cancellation.onCancel = this.#cancel;
      const parser = new ResponseParser(this);
      this.#exchange = { request, parser, resolve, reject, response: undefined };
      if (this.#state !== "open") return;
      this.#socket.ref();
      this.#write(request);
    });
  }

  /** Closes the connection, and fails its request if there is one. */
  fail(error: unknown): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.#socket.destroy();
    this.#owner.onClosed(this);
    const exchange = this.#exchange;
    this.#exchange = undefined;
    if (exchange === undefined) return;
    exchange.request.cancellation.onCancel = undefined;
    const silentMs = this.#owner.runtime.now() - this.idleSinceMs;
    const isEarly = exchange.request.cancellation.isCancelled && silentMs < SUSPECT_AFTER_MS;
    if (exchange.response === undefined && !isEarly) this.#owner.onUnanswered(this);
    exchange.reject(error);
    exchange.response?.end({ error });
  }

  readonly #cancel = (): void => this.fail(this.#exchange?.request.cancellation.signal.reason);

  pause(): void {
    this.#isPaused = true;
    this.#socket.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#socket.resume();
  }

  onHead(head: ResponseHead): void {
    const exchange = this.#exchange;
    if (exchange === undefined) return;
    exchange.response = new SocketResponse(exchange.request.url, head, this, this.#owner.runtime);
    exchange.resolve(exchange.response);
  }

  onBody(bytes: Bytes, start: number, end: number): void {
    this.#exchange?.response?.add(bytes, start, end);
  }

  #write({ head, body, isAscii }: Outgoing): void {
    const socket = this.#socket;
    if (body === null || isAscii) {
      socket.write(head + (body ?? ""), "latin1");
      return;
    }
    socket.cork();
    socket.write(head, "latin1");
    socket.write(body);
    socket.uncork();
  }

  #read(size: number): void {
    const exchange = this.#exchange;
    try {
      // Proxies send a 408 before they close an idle connection.
      if (exchange === undefined) throw new MalformedResponse("a response without a request");
      const used = exchange.parser.push(this.#owner.buffer, size);
      if (exchange.parser.isDone) this.#finish(exchange, used === size);
    } catch (error) {
      if (!(error instanceof MalformedResponse)) throw error;
      this.#lose(error);
    }
  }

  #finish({ request, response }: Exchange, isAligned: boolean): void {
    this.#exchange = undefined;
    request.cancellation.onCancel = undefined;
    response?.end();
    // A refusal may come before the whole request has been sent.
    if (!isAligned || !response?.headers.keepsConnection || this.#socket.writableLength > 0) {
      this.fail(undefined);
      return;
    }
    if (this.#isPaused) this.resume();
    this.#idleMsMax ??= idleMsMaxOf(response.headers);
    this.idleSinceMs = this.#owner.runtime.now();
    this.#socket.unref();
    this.#owner.onIdle(this);
  }

  /** The error has the form of those of `fetch`. */
  #lose(cause: Error): void {
    const error = new TypeError("fetch failed", { cause });
    this.fail(this.#state === "connecting" ? Object.assign(error, { syscall: "connect" }) : error);
  }
}

function idleMsMaxOf(head: ResponseHead): number {
  const [, seconds] = /timeout=(\d+)/iu.exec(head.get("keep-alive") ?? "") ?? [];
  return seconds === undefined ? IDLE_MS_DEFAULT : Math.min(Number(seconds) * 500, IDLE_MS_MAX);
}
