/**
 * The client port: node:http with strict limits, the request gate in front of Hono, and an orderly
 * shutdown. It manages connections, and knows nothing of routes, keys or replicas.
 *
 * - The requests of a connection are executed one after the other, even if they are pipelined: a
 *   later one must see the effect of an earlier one, and none may be executed after a refusal that
 *   closes the connection.
 * - A connection that is being closed executes no more requests.
 */
import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from "node:http";
import { createServer as createSecureServer, type Server as SecureServer } from "node:https";
import { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { LIMITS } from "../../../clients/contract.ts";
import type { Clock } from "../../../raft/index.ts";
import {
  CONNECTIONS_MAX,
  CONNECTIONS_PER_ADDRESS_MAX,
  WATCHES_MAX,
} from "../../platform/limits.ts";
import { type PortLimits, watchPlaces } from "../../platform/places.ts";
import { closeIfSilent, listenAt, PortSockets } from "../../platform/port-sockets.ts";
import { SlicedWork } from "../../platform/sliced-work.ts";
import type { PortCertificate } from "../../platform/tls/certificate.ts";
import { sortByFirstByte } from "../../platform/tls/first-byte.ts";
import { Activity } from "../insight/index.ts";
import { Connections } from "./admission/connections.ts";
import { Origins } from "./admission/origins.ts";
import { Pipelines } from "./admission/pipelines.ts";
import { type Listener, portListener } from "./admission/port-app.ts";
import { RequestGate } from "./admission/request-gate.ts";
import { SiteCheck, type SiteOptions } from "./admission/site-check.ts";
import { Streams } from "./admission/streams.ts";
import { type App, PATHS } from "./app.ts";
import { AnswerHeads } from "./direct/answer-head.ts";
import { DirectConnections } from "./direct/direct-connections.ts";
import type { HttpLogger } from "./logger.ts";
import { RequestRecords } from "./request/request-record.ts";
import { clientResponse } from "./response/client-response.ts";
import type { NodeHeaders } from "./response/node-headers.ts";
import {
  answerBrokenSocket,
  answerInFlight,
  answerRefusal,
  endGently,
} from "./response/raw-answer.ts";
import {
  badRequest,
  headersTooLarge,
  notHttp,
  RequestRefusal,
  requestTimeout,
  urlTooLong,
} from "./response/refusal.ts";
import { pathOf } from "./routing/path-pattern.ts";

export interface HttpServerOptions extends SiteOptions, Partial<PortLimits> {
  readonly app: App;
  readonly clock: Clock;
  readonly logger: HttpLogger;
  readonly node: NodeHeaders;
  readonly bodyBytesMax?: (() => number) | undefined;
  /** Says how to raise that limit. */
  readonly bodyAdvice?: ((most: number) => string) | undefined;
  readonly timeouts?: HttpTimeouts | undefined;
  /** Undefined for HTTP without TLS. */
  readonly certificate?: PortCertificate | undefined;
  /** Where requests are counted. */
  readonly activity?: Activity | undefined;
}

export interface HttpTimeouts {
  readonly headersMs: number;
  /** From the first byte of a request to the last one of its body. */
  readonly requestMs: number;
  readonly checkMs: number;
  readonly keepAliveMs: number;
  /** The limit for a connection without any transfer while an answer is due or not being read. */
  readonly stalledMs: number;
}

export const HTTP_TIMEOUTS: HttpTimeouts = {
  headersMs: 5_000,
  // The largest value takes 64 s at the rate that the client expects.
  requestMs: 75_000,
  checkMs: 1_000,
  keepAliveMs: 65_000,
  stalledMs: 60_000,
};

/** The interval at which clients are sent away. */
const LOOK_MS = 10;
const DISMISSAL_MS_MAX = 200;

/** Supervisors and monitoring are answered even if there is no room for their connection. */
const NODE_PATHS: ReadonlySet<string> = new Set(["/livez", "/readyz", "/v1/status"]);

export function createHttpServer(options: HttpServerOptions): HttpServer {
  return new HttpServer(options);
}

export class HttpServer {
  readonly #options: HttpServerOptions;
  readonly #server: Server | SecureServer;
  readonly #origins: Origins;
  readonly #gate: RequestGate;
  readonly #listener: Listener;
  readonly #connections: Connections;
  readonly #requests: RequestRecords;
  readonly #portSockets: PortSockets;
  /** Connections with ordinary requests, which need no node:http. */
  readonly #direct: DirectConnections | undefined;
  readonly #streams: Streams;
  /** Reading or ending a thousand connections at once would hold the event loop. */
  readonly #work: SlicedWork;
  readonly #pipelines: Pipelines;
  #isDraining = false;

  constructor(options: HttpServerOptions) {
    this.#options = options;
    this.#origins = new Origins(options.allowedOrigins ?? []);
    const bodyBytesMax = options.bodyBytesMax ?? (() => LIMITS.shortValueBytesMax);
    this.#gate = new RequestGate(new SiteCheck(options), bodyBytesMax, options.bodyAdvice);
    const limits = {
      connectionsMax: options.connectionsMax ?? CONNECTIONS_MAX,
      connectionsPerAddressMax: options.connectionsPerAddressMax ?? CONNECTIONS_PER_ADDRESS_MAX,
      watchesMax: options.watchesMax ?? WATCHES_MAX,
      accepted: options.accepted,
      refused: options.refused,
    };
    this.#connections = new Connections(limits, options.clock);
    this.#streams = new Streams(watchPlaces(limits), this.#connections);
    this.#requests = new RequestRecords(options.activity ?? new Activity(options.clock), PATHS);
    this.#listener = this.#createListener();
    this.#work = new SlicedWork(options.clock);
    this.#pipelines = new Pipelines(this.#work);
    const timeouts = options.timeouts ?? HTTP_TIMEOUTS;
    this.#server = this.#createServer(timeouts);
    this.#direct = this.#readDirectly(timeouts);
    this.#portSockets = new PortSockets(this.#server, options.clock, limits, limits.watchesMax);
  }

  listen(port: number, done: (error: Error | undefined) => void): void {
    const { bindAddress: host, logger } = this.#options;
    listenAt(this.#server, { host, port }, done, (error) => {
      logger.error(
        { event: "http-problem", error: error.message },
        "the HTTP server reported an error",
      );
    });
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  /** The port in use; 0 before `listen` has completed. */
  get port(): number {
    const address = this.#server.address();
    return address !== null && typeof address === "object" ? address.port : 0;
  }

  /**
   * Continues to serve, but announces with each answer that the connection will be closed, because
   * closing it during a request would leave the outcome unknown. `done` is called when hardly any
   * request can still arrive.
   */
  dismiss(done: () => void): void {
    this.#isDraining = true;
    const { clock } = this.#options;
    for (const socket of this.#connections.all()) {
      const inFlight = answerInFlight(socket);
      if (inFlight?.headersSent === false) inFlight.shouldKeepAlive = false;
    }
    const endsMs = clock.now() + DISMISSAL_MS_MAX;
    const look = (): void => {
      if (this.#connections.isExpectingMore && clock.now() < endsMs) clock.after(LOOK_MS, look);
      else done();
    };
    look();
  }

  /**
   * Accepts no more connections, completes requests in progress, and closes idle connections. After
   * `deadlineMs` the rest is cut off. `done` is called once nothing is left.
   */
  drain(deadlineMs: number, done: () => void, clock?: Pick<Clock, "after">): void {
    this.#isDraining = true;
    this.#portSockets.close(deadlineMs, done, clock);
    this.#options.app.tellProgress();
    this.#streams.end();
    for (const stop of this.#options.app.waiting) stop();
    for (const socket of this.#connections.all()) this.#retire(socket);
    this.#direct?.retire();
  }

  #retire(socket: Socket): void {
    const inFlight = answerInFlight(socket);
    if (inFlight === undefined) {
      // A connection without any data counts as busy for node:http, and would delay the end.
      if (socket.bytesRead === 0) socket.destroy();
    } else if (inFlight.headersSent) {
      const { clock } = this.#options;
      inFlight.once("finish", () => clock.soon(() => this.#server.closeIdleConnections()));
    } else {
      inFlight.shouldKeepAlive = false;
    }
  }

  #createListener(): Listener {
    const { app, clock, logger } = this.#options;
    return portListener({
      app,
      clock,
      logger,
      gate: this.#gate,
      origins: this.#origins,
      memory: app.memory,
      streams: this.#streams,
      checkCertificate: ({ socket, url }) => this.#checkCertificate(socket, url),
    });
  }

  #createServer(timeouts: HttpTimeouts): Server | SecureServer {
    const { certificate, node, clock } = this.#options;
    const requests = this.#requests;
    const parts = { node, clock, requests, origins: this.#origins, connections: this.#connections };
    const settings = {
      ServerResponse: clientResponse(parts),
      headersTimeout: timeouts.headersMs,
      requestTimeout: timeouts.requestMs,
      connectionsCheckingInterval: timeouts.checkMs,
      keepAliveTimeout: timeouts.keepAliveMs,
      // The parser limits the target and the headers together, and the gate each of them.
      maxHeaderSize: LIMITS.headerBytesMax + LIMITS.urlBytesMax,
      // The gate checks Host itself, to answer in JSON.
      requireHostHeader: false,
    };
    const server =
      certificate === undefined
        ? createServer(settings)
        : this.#secureServer(settings, certificate, timeouts.headersMs);
    // Otherwise a client that never reads its answer would keep it in memory.
    server.timeout = timeouts.stalledMs;
    server.on("timeout", (socket: Socket) => closeIfSilent(socket, clock));
    // A client that has sent everything may half-close the connection and still gets its answer.
    Object.assign(server, { httpAllowHalfOpen: true });
    const onRequest = (incoming: IncomingMessage, outgoing: ServerResponse): void =>
      this.#onRequest(incoming, outgoing);
    server.on("request", onRequest);
    server.on("checkContinue", onRequest);
    server.on("checkExpectation", onRequest);
    server.on("clientError", (error: NodeJS.ErrnoException, socket) => {
      const refusal = refusalOf(error);
      // The position of the next request is unknown, so the connection must be closed.
      if (!(socket instanceof Socket) || refusal === undefined) socket.destroy();
      else if (mayRefuseLater(error, socket)) this.#refuseLater(socket, refusal);
      else this.#refuse(socket, refusal);
    });
    server.on("connect", (_incoming, socket) => {
      if (!(socket instanceof Socket)) return;
      // After CONNECT, node:http no longer handles errors of the socket.
      socket.on("error", () => socket.destroy());
      this.#refuse(socket, badRequest("This server is not a proxy."));
    });
    return server;
  }

  #secureServer(
    settings: ServerOptions<typeof IncomingMessage, typeof ServerResponse<IncomingMessage>>,
    certificate: PortCertificate,
    handshakeTimeout: number,
  ): SecureServer {
    const server = createSecureServer({
      ...settings,
      ...certificate.context,
      handshakeTimeout,
      requestCert: certificate.needsClientCertificate,
      // A client without a certificate can still check the health of the node, and gets an error
      // with the reason.
      rejectUnauthorized: false,
    });
    certificate.onRenewed((context) => server.setSecureContext(context));
    const plain = (socket: Socket): void => {
      socket.destroySoon = () => endGently(socket, this.#options.clock);
      socket.on("error", () => socket.destroy());
      socket.resume();
      this.#refuse(socket, badRequest("This port speaks TLS: use https:// in the address."));
    };
    sortByFirstByte(server, { silenceMs: handshakeTimeout, clock: this.#options.clock, plain });
    return server;
  }

  /** Takes new connections before node:http, which gets those with other requests. */
  #readDirectly(limits: HttpTimeouts): DirectConnections | undefined {
    const { app, clock, node, certificate } = this.#options;
    const event = certificate === undefined ? "connection" : "secureConnection";
    const server: Server | SecureServer = this.#server;
    const listeners = server.listeners(event);
    const handOver = (socket: Socket): void => {
      for (const listener of listeners) listener.call(server, socket);
    };
    const parts = {
      clock,
      node,
      limits,
      handOver,
      connections: this.#connections,
      gate: this.#gate,
      origins: this.#origins,
      heads: new AnswerHeads(clock, limits.keepAliveMs),
      requests: this.#requests,
      isClosing: () => this.#isDraining,
      refuse: (socket: Socket, refusal: RequestRefusal) => this.#refuse(socket, refusal),
    };
    const { accelerator } = app;
    const direct =
      accelerator && new DirectConnections({ ...parts, accelerator }, limits.checkMs, this.#work);
    server.removeAllListeners(event);
    server.on(event, (socket: Socket) => {
      // node:http closes connections with destroySoon(), which does not wait for the client.
      socket.destroySoon = () => endGently(socket, clock);
      this.#connections.open(socket);
      const isOrdinary =
        !this.#connections.isSpare(socket) && this.#checkCertificate(socket) === undefined;
      if (isOrdinary && direct !== undefined) direct.open(socket);
      else handOver(socket);
    });
    return direct;
  }

  #refuse(socket: Socket, refusal: RequestRefusal): void {
    answerBrokenSocket(socket, refusal, this.#options.node);
  }

  /** The rest of the request is not read meanwhile, so it cannot be executed. */
  #refuseLater(socket: Socket, refusal: RequestRefusal): void {
    socket.pause();
    this.#work.add(() => {
      this.#refuse(socket, refusal);
      socket.resume();
      return true;
    });
  }

  #onRequest(incoming: IncomingMessage, outgoing: ServerResponse): void {
    // A response without a socket waits for an earlier one on its connection.
    if (outgoing.socket !== null) this.#serve(incoming, outgoing);
    else this.#pipelines.waitForTurn(incoming, outgoing, () => this.#serve(incoming, outgoing));
  }

  #serve(incoming: IncomingMessage, outgoing: ServerResponse): void {
    if (!this.#connections.isSpare(incoming.socket)) this.#answer(incoming, outgoing);
    // Requests on other connections that have already arrived are read first, so that those
    // connections do not count as idle.
    else this.#options.clock.soon(() => this.#serveSpare(incoming, outgoing));
  }

  #serveSpare(incoming: IncomingMessage, outgoing: ServerResponse): void {
    if (!incoming.socket.writable) return;
    const refusal = this.#connections.admit(incoming.socket);
    if (refusal !== undefined) outgoing.shouldKeepAlive = false;
    if (refusal === undefined || NODE_PATHS.has(pathOf(incoming.url ?? ""))) {
      this.#answer(incoming, outgoing);
    } else {
      const message = `${refusal} Try again, or open fewer.`;
      answerRefusal(incoming, outgoing, new RequestRefusal("TOO_MANY_CONNECTIONS", message));
    }
  }

  #checkCertificate(socket: Socket, target = ""): RequestRefusal | undefined {
    if (this.#options.certificate?.needsClientCertificate !== true) return undefined;
    if (socket instanceof TLSSocket && socket.authorized) return undefined;
    if (isHealthCheck(target)) return undefined;
    const hasOne = socket instanceof TLSSocket && socket.getPeerX509Certificate() !== undefined;
    const reason = hasOne
      ? `, and this one was rejected (${String(socket.authorizationError)})`
      : "";
    const message = `Clients need a certificate from a CA that this node trusts${reason}.`;
    return new RequestRefusal("UNAUTHENTICATED", message);
  }

  #answer(incoming: IncomingMessage, outgoing: ServerResponse): void {
    if (!incoming.socket.writable) return;
    if (this.#isDraining) outgoing.shouldKeepAlive = false;
    const refusal = this.#gate.checkHead(incoming);
    if (refusal !== undefined) answerRefusal(incoming, outgoing, refusal);
    else void this.#listener(incoming, outgoing);
  }
}

/** Any other answer would reveal the structure of the cluster. */
function isHealthCheck(target: string): boolean {
  return target === "/livez" || target === "/readyz";
}

/**
 * Converts a parser error to a refusal; undefined if the connection was lost and no answer is
 * possible.
 */
function refusalOf(error: NodeJS.ErrnoException): RequestRefusal | undefined {
  switch (error.code) {
    case "HPE_HEADER_OVERFLOW":
      return isInRequestLine(error) ? urlTooLong() : headersTooLarge();
    case "ERR_HTTP_REQUEST_TIMEOUT":
      return requestTimeout();
    case "HPE_INVALID_URL":
      return badRequest("A URL must be ASCII: percent-encode other bytes.");
    default:
      return error.code?.startsWith("HPE_") === true ? notHttp() : undefined;
  }
}

/**
 * A thousand connections may time out at once, or end in the middle of their requests. A TLS socket
 * ends together with its client, so it takes no later answer.
 */
function mayRefuseLater({ code }: NodeJS.ErrnoException, { allowHalfOpen }: Socket): boolean {
  return code === "ERR_HTTP_REQUEST_TIMEOUT" || (code === "HPE_INVALID_EOF_STATE" && allowHalfOpen);
}

/** Whether the header overflow occurred in the first line of a request. */
function isInRequestLine(error: NodeJS.ErrnoException): boolean {
  const packet: unknown = Reflect.get(error, "rawPacket");
  if (!Buffer.isBuffer(packet)) return false;
  const start = packet.toString("latin1", 0, LIMITS.urlBytesMax);
  return /^[A-Z]+ \S+$/.test(start);
}
