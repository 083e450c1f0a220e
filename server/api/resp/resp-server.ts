/** The Redis or Sentinel port: its sockets and their limits. connection/ handles the protocol. */
import { createServer, type Server, type Socket } from "node:net";
import { createServer as createSecureServer } from "node:tls";
import type { Clock } from "../../../raft/index.ts";
import type { Logger } from "../../platform/logger.ts";
import { connectionPlaces, type Places, type PortLimits } from "../../platform/places.ts";
import { endSoon, listenAt, PortSockets } from "../../platform/port-sockets.ts";
import type { PortCertificate } from "../../platform/tls/certificate.ts";
import { sortByFirstByte } from "../../platform/tls/first-byte.ts";
import { onRefusedCertificate } from "../../platform/tls/refused-certificates.ts";
import { NO_LEADER_TEXT } from "./commands/sentinel.ts";
import type { Connection } from "./connection/connection.ts";
import type { Port } from "./connection/output.ts";
import type { ClientInfo } from "./connection/session.ts";
import { refusalText } from "./execution/refusals.ts";
import type { RespService } from "./resp-service.ts";

export interface RespServerOptions extends PortLimits {
  /** Returns the service of the node's current state. */
  readonly service: () => RespService;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly bindAddress: string;
  /** Undefined for a port without TLS. */
  readonly certificate?: PortCertificate | undefined;
  /** The port of `service.sentinel`, which must be set once the port listens. */
  readonly isSentinel?: boolean;
  readonly handshakeMs?: number | undefined;
}

const KEEP_ALIVE_MS = 60_000;
const HANDSHAKE_MS = 5_000;
/** How long a stopping node goes on with the commands that it has received. */
const DRAIN_MS_MAX = 1_000;
const LOOK_MS = 10;
const SPEAKS_TLS = "-ERR This port speaks TLS.\r\n";
const TOO_MANY = "-ERR max number of clients reached\r\n";

export class RespServer {
  readonly #options: RespServerOptions;
  readonly #server: Server;
  readonly #connections = new Map<Socket, Connection>();
  readonly #portSockets: PortSockets;
  readonly #places: Places;

  constructor(options: RespServerOptions) {
    this.#options = options;
    this.#server = this.#createServer();
    this.#portSockets = new PortSockets(this.#server, options.clock, options);
    this.#places = connectionPlaces(options);
  }

  #createServer(): Server {
    const connected = (socket: Socket): void => this.#connected(socket);
    const { certificate, clock, handshakeMs = HANDSHAKE_MS } = this.#options;
    if (certificate === undefined) return createServer({ noDelay: true }, connected);
    const server = createSecureServer({
      ...certificate.context,
      noDelay: true,
      handshakeTimeout: handshakeMs,
      requestCert: certificate.needsClientCertificate,
      rejectUnauthorized: certificate.needsClientCertificate,
    });
    certificate.onRenewed((context) => server.setSecureContext(context));
    server.on("secureConnection", connected);
    const { activity } = this.#options.service();
    onRefusedCertificate(server, (socket) => activity.refusedCertificate("redis", socket));
    // node:tls reports a handshake that takes too long, but leaves its socket open.
    server.on("tlsClientError", (_error, socket) => socket.destroy());
    const plain = (socket: Socket): void => {
      socket.on("error", () => socket.destroy());
      socket.write(SPEAKS_TLS);
      endSoon(socket, clock);
    };
    sortByFirstByte(server, { silenceMs: handshakeMs, clock, plain });
    return server;
  }

  listen(port: number, done: (error: Error | undefined) => void): void {
    const { bindAddress: host, logger } = this.#options;
    listenAt(this.#server, { host, port }, done, (error) => {
      logger.error(
        { event: "redis-problem", error: error.message },
        "the server for Redis clients reported an error",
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
   * Accepts no more connections, and closes each one when it has answered what it has received.
   * `done` is called when all are answered, or out of time. `clock` pauses during long work.
   */
  drain(done: () => void, clock: Pick<Clock, "after" | "now">): void {
    this.#server.close();
    for (const connection of this.#connections.values()) connection.drain();
    const endsMs = clock.now() + DRAIN_MS_MAX;
    const look = (): void => {
      const isAnswering = [...this.#connections.keys()].some(({ writable }) => writable);
      if (!isAnswering) this.#options.service().drained();
      if (isAnswering && clock.now() < endsMs) clock.after(LOOK_MS, look);
      else done();
    };
    look();
  }

  /**
   * Accepts no more connections, and closes each one after its commands in progress, or after
   * `graceMs`. `done` is called once none is left.
   */
  close(graceMs: number, done: () => void = () => {}, clock?: Pick<Clock, "after">): void {
    this.#portSockets.close(graceMs, done, clock);
    for (const connection of this.#connections.values()) connection.stop();
  }

  #connected(socket: Socket): void {
    socket.on("error", () => {
      // "close" follows, and needs no further action.
    });
    // A TLS handshake may end after the port was closed.
    if (!this.#server.listening) {
      socket.destroy();
      return;
    }
    const { isSentinel = false } = this.#options;
    const service = this.#options.service();
    // Lettuce asks the next Sentinel only if it cannot connect to this one.
    const refusal = isSentinel ? refusalOfSentinel(service) : undefined;
    if (refusal !== undefined) {
      socket.write(`-${refusal}\r\n`);
      endSoon(socket, this.#options.clock);
      return;
    }
    const free = this.#places.take(socket.remoteAddress ?? "");
    if (typeof free === "string") {
      service.traffic.rejectedConnections += 1;
      socket.write(TOO_MANY);
      endSoon(socket, this.#options.clock);
      return;
    }
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    const client = service.newClient(
      `${socket.remoteAddress ?? "?"}:${socket.remotePort ?? 0}`,
      `${socket.localAddress ?? "?"}:${socket.localPort ?? 0}`,
      isSentinel,
    );
    const connection = service.connect({
      client,
      observed: service.activity.clientOf("redis", socket),
      port: portOf(socket, client, service, this.#options),
      isSocket: true,
      destroy: () => socket.destroy(),
    });
    this.#connections.set(socket, connection);
    readInput(socket, connection, service);
    socket.on("drain", () => connection.drained());
    socket.on("close", () => {
      this.#connections.delete(socket);
      free();
      service.closed(connection);
    });
  }
}

function refusalOfSentinel({ sentinel, gate }: RespService): string | undefined {
  if (sentinel?.choice.isCutOff !== false) return NO_LEADER_TEXT;
  return gate.isOpen ? undefined : refusalText(gate.refusal);
}

function readInput(socket: Socket, connection: Connection, { traffic }: RespService): void {
  socket.on("data", (chunk) => {
    traffic.reads += 1;
    traffic.inputBytes += chunk.length;
    connection.receive(chunk);
  });
  socket.allowHalfOpen = true;
  socket.on("end", () => {
    connection.halfClosed();
    connection.endInput();
  });
}

function portOf(
  socket: Socket,
  client: ClientInfo,
  { traffic }: RespService,
  { clock, logger }: RespServerOptions,
): Port {
  const write = (data: string | Buffer): boolean => {
    traffic.writes += 1;
    traffic.outputBytes += data.length;
    return socket.write(data, "latin1");
  };
  return {
    write,
    writeBytes: write,
    end: () => endSoon(socket, clock),
    cutOff: (unreadBytes) => {
      const advice = "read the replies while sending, or send shorter pipelines";
      const facts = { client: client.address, name: client.name, unreadBytes, advice };
      logger.warn(
        { event: "replies-unread", ...facts },
        "closed the connection of a Redis client that does not read its replies",
      );
      traffic.cutOffConnections += 1;
      socket.destroy();
    },
    pause: () => socket.pause(),
    resume: () => socket.resume(),
  };
}
