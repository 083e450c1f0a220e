/**
 * The server of the peer port, with its sockets and their limits. It refuses requests of web pages
 * before anything else. peer-routes.ts decides which other callers may make which requests, and the
 * transport handles the messages on streams.
 *
 * Node.js does not track the socket of an upgraded request: neither its timeouts nor
 * `server.close()` affect it. So this class keeps all sockets in a set and destroys them at the
 * end.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createSecureServer, type Server as SecureServer } from "node:https";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { getRequestListener } from "@hono/node-server";
import type { Clock } from "../../../../raft/index.ts";
import { type HostPort, parseHostPort } from "../../../platform/address.ts";
import { listenAt } from "../../../platform/port-sockets.ts";
import { sortByFirstByte } from "../../../platform/tls/first-byte.ts";
import type { HttpNetworkOptions } from "../http-network.ts";
import { calleeOptions, ENCRYPTED_ONLY } from "../security/encryption.ts";
import { REFUSAL_HEADER } from "../security/refusal-header.ts";
import { mayBeFromPage } from "./pages.ts";
import type { PeerDoor } from "./peer-door.ts";
import { peerRoutes } from "./peer-routes.ts";
import { Strangers } from "./strangers.ts";
import { UpgradeResponse } from "./upgrade-response.ts";

const LIMITS = {
  maxHeaderSize: 8 * 1024,
  headersTimeout: 5_000,
  // A snapshot may take any time, so only silent sockets have a timeout.
  requestTimeout: 0,
  connectionsCheckingInterval: 1_000,
  keepAliveTimeout: 65_000,
  noDelay: true,
};
const HEADERS_MAX = 64;
/** The timeout for a body that stops arriving, and for an answer that is not read. */
const SILENT_SOCKET_MS = 30_000;

/**
 * The same answer for every page, so that it reveals nothing about this node. The command line
 * recognizes it.
 */
const NOT_FOR_PAGES = {
  [REFUSAL_HEADER]: "NOT_FOR_PAGES",
  "content-length": "0",
  connection: "close",
};

type Listener = (incoming: IncomingMessage, outgoing: ServerResponse) => void;

/**
 * The answer to a member without encryption. That member then logs why no other accepts its calls.
 */
const ONLY_ENCRYPTED = [
  "HTTP/1.1 426 Upgrade Required",
  `${REFUSAL_HEADER}: ${ENCRYPTED_ONLY}`,
  "content-length: 0",
  "connection: close",
  "\r\n",
].join("\r\n");

export class PeerServer {
  /** The server that listens. */
  readonly #server: Server | SecureServer;
  readonly #sockets = new Set<Socket>();
  readonly #strangers: Strangers;

  constructor(door: PeerDoor, clock: Clock, options: HttpNetworkOptions) {
    this.#strangers = new Strangers(clock);
    const routes = peerRoutes(door, (socket) => this.#strangers.remove(socket));
    const route = getRequestListener(routes.fetch, { overrideGlobalObjects: false });
    const answer = (incoming: IncomingMessage, outgoing: ServerResponse): void => {
      if (mayBeFromPage(incoming, door.addresses())) outgoing.writeHead(403, NOT_FOR_PAGES).end();
      else void route(incoming, outgoing);
    };
    const { encryption } = options;
    const server =
      encryption === "off" ? createServer(LIMITS) : this.#createSecureServer(door, clock, options);
    if (encryption === "off") server.on("connection", (socket: Socket) => this.#keep(socket));
    this.#server = this.#equip(server, answer);
  }

  #createSecureServer(
    { gate }: PeerDoor,
    clock: Clock,
    { encryption, secrets }: HttpNetworkOptions,
  ): SecureServer {
    const server = createSecureServer({
      ...LIMITS,
      // The receiver of the claim may close this server, and doing that during the handshake would
      // crash OpenSSL.
      ...calleeOptions(secrets, (claim, from) => clock.soon(() => gate.hear(claim, from))),
      handshakeTimeout: LIMITS.headersTimeout,
    });
    // Sockets without a completed handshake, by the address of the other end.
    const beginning = new Map<string, Socket>();
    sortByFirstByte(server, {
      silenceMs: LIMITS.headersTimeout,
      clock,
      plain: (socket) => {
        // The socket is handled as if it had been decrypted. A separate server for it would not
        // listen, and Node.js enforces the timeout for headers only on the connections of a
        // listening server.
        if (encryption === "accepted") server.emit("secureConnection", socket as TLSSocket);
        else socket.resume().end(ONLY_ENCRYPTED);
      },
      opened: (socket) => {
        this.#keep(socket);
        const caller = callerOf(socket);
        beginning.set(caller, socket);
        socket.once("close", () => beginning.delete(caller));
      },
    });
    server.on("secureConnection", (socket) => {
      const below = beginning.get(callerOf(socket));
      if (below !== undefined) this.#strangers.remove(below);
      this.#keep(socket);
    });
    return server;
  }

  #equip<Kind extends Server | SecureServer>(server: Kind, answer: Listener): Kind {
    server.on("request", answer);
    server.on("upgrade", (incoming: IncomingMessage, _socket: unknown, head: Buffer) => {
      answer(incoming, new UpgradeResponse(incoming, head));
    });
    server.maxHeadersCount = HEADERS_MAX;
    server.setTimeout(SILENT_SOCKET_MS);
    return server;
  }

  /** Undefined until the server listens. */
  get address(): HostPort | undefined {
    const bound = this.#server.address();
    if (bound === null || typeof bound === "string") return undefined;
    return { host: bound.address, port: bound.port };
  }

  listen(address: string, done: (error: Error | undefined) => void): void {
    const parsed = parseHostPort(address);
    if (parsed === undefined) {
      process.nextTick(done, new Error(`not an address: ${address}`));
      return;
    }
    // Without free file descriptors, one accept fails, but the server continues.
    listenAt(this.#server, parsed, done, () => {});
  }

  close(done: () => void): void {
    this.#server.close(() => done());
    for (const socket of this.#sockets) socket.destroy();
  }

  #keep(socket: Socket): void {
    this.#sockets.add(socket);
    this.#strangers.add(socket);
    socket.once("close", () => {
      this.#sockets.delete(socket);
      this.#strangers.remove(socket);
    });
  }
}

function callerOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress}/${remotePort}`;
}
