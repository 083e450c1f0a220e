/** The port for Redis clients: its sockets and their limits. connection.ts handles the protocol. */
import { createServer, type Server, type Socket } from "node:net";
import { createServer as createSecureServer } from "node:tls";
import type { Clock } from "../../../raft/index.ts";
import type { HostPort } from "../../platform/address.ts";
import { threadCpuMs } from "../../platform/cpu-time.ts";
import type { Logger } from "../../platform/logger.ts";
import {
  connectionPlaces,
  type Places,
  type PortLimits,
  watchPlaces,
} from "../../platform/places.ts";
import { endSoon, listenAt, PortSockets } from "../../platform/port-sockets.ts";
import { SlicedWork, type Step } from "../../platform/sliced-work.ts";
import type { PortCertificate } from "../../platform/tls/certificate.ts";
import { sortByFirstByte } from "../../platform/tls/first-byte.ts";
import { onRefusedCertificate } from "../../platform/tls/refused-certificates.ts";
import { Keyring } from "../access/keyring.ts";
import { LongCalls } from "../access/long-calls.ts";
import type { Gateway, NodeGateway } from "../gateway.ts";
import { Activity } from "../insight/index.ts";
import { Accounts } from "./accounts.ts";
import type { Channels } from "./channels/channels.ts";
import { CommandTable } from "./command-table.ts";
import { Connection } from "./connection.ts";
import { ClockOffset } from "./expiry.ts";
import { infoText, runIdOf, type ServerFacts } from "./info.ts";
import { RESP_LIMITS } from "./limits.ts";
import { Notifications } from "./notifications.ts";
import { CommandMeters, Observer } from "./observer.ts";
import { Opening } from "./opening.ts";
import type { Port } from "./output.ts";
import { keepRequestsWithinMemory } from "./request-size.ts";
import type { ClientInfo, NodeView } from "./session.ts";
import { REDIS_VERSION } from "./version.ts";
import { Waiting } from "./waiting.ts";

export interface RespServerOptions extends PortLimits {
  readonly gateway: NodeGateway;
  readonly channels: Channels;
  /** By default, the rights depend on the gateway's state. */
  readonly keyring?: Keyring | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The version of this software. */
  readonly version: string;
  readonly bindAddress: string;
  readonly valueBytesMax: () => number;
  /** Undefined for a port without TLS. */
  readonly certificate?: PortCertificate | undefined;
  /** Where commands are counted. */
  readonly activity?: Activity | undefined;
  readonly handshakeMs?: number | undefined;
  /** Returns where clients find this node, given the address at which one has reached it. */
  readonly advertised?: ((reached: HostPort) => HostPort) | undefined;
}

const KEEP_ALIVE_MS = 60_000;
const HANDSHAKE_MS = 5_000;
const SPEAKS_TLS = "-ERR This port speaks TLS.\r\n";
const TOO_MANY = "-ERR max number of clients reached\r\n";

export class RespServer {
  readonly #options: RespServerOptions;
  readonly #server: Server;
  readonly #table: CommandTable;
  readonly #meters: CommandMeters;
  readonly #accounts: Accounts;
  readonly #notifications: Notifications;
  readonly #opening: Opening;
  readonly #allUnread = { bytes: 0 };
  readonly #connections = new Map<
    Socket,
    { readonly connection: Connection; readonly client: ClientInfo }
  >();
  readonly #node: NodeView;
  readonly #waiting: Waiting;
  readonly #portSockets: PortSockets;
  readonly #places: Places;
  #lastId = 0;

  constructor(options: RespServerOptions) {
    this.#options = options;
    const { gateway, clock } = options;
    this.#table = new CommandTable(() => gateway.reader.featureLevel);
    options.channels.others.onScriptFlush(() => this.#table.scripts.clear());
    this.#meters = new CommandMeters(options.activity ?? new Activity(clock), this.#table);
    const keyring = options.keyring ?? new Keyring(gateway);
    const longCalls = new LongCalls(keyring, clock);
    this.#waiting = new Waiting({ gateway, clock, others: options.channels.others });
    const waiting = this.#waiting;
    const workClock = { now: () => clock.now(), cpuMs: threadCpuMs };
    const watches = options.watchesMax === undefined ? undefined : watchPlaces(options);
    const slices = new SlicedWork(clock);
    const work = (step: Step): void => slices.add(step);
    this.#accounts = new Accounts({
      ...{ gateway, clock, workClock, keyring, longCalls, waiting, watches, work },
      allOutput: { bytes: 0 },
      written: this.#meters.written,
    });
    this.#notifications = new Notifications(gateway, work);
    this.#opening = new Opening(gateway, clock);
    this.#server = this.#createServer();
    this.#portSockets = new PortSockets(this.#server, clock, options);
    this.#places = connectionPlaces(options);
    const clients = (): readonly ClientInfo[] =>
      [...this.#connections.values()].map(({ client }) => client);
    this.#node = {
      clocks: gateway.clocks,
      clockOffset: new ClockOffset(),
      version: REDIS_VERSION,
      get clients() {
        return clients();
      },
      kill: (id) => {
        const found = [...this.#connections].find(([, { client }]) => client.id === id);
        found?.[0].destroy();
        return found !== undefined;
      },
      get replicas() {
        return replicasOf(gateway);
      },
      get featureLevel() {
        return gateway.reader.featureLevel;
      },
      get budget() {
        return gateway.reader.budget;
      },
      get valueBytesMax() {
        return options.valueBytesMax();
      },
      get hasLeader() {
        return gateway.leader() !== undefined;
      },
      get runId() {
        return runIdOf(gateway.status());
      },
      activity: this.#meters.activity,
      get stateBytesMax() {
        return gateway.status().holdings?.stateBytesMax;
      },
      advertised: options.advertised,
      info: (sections, isVisible) => infoText(gateway, this.#facts, sections, isVisible),
    };
  }

  get #facts(): ServerFacts {
    return {
      version: this.#options.version,
      clients: this.#connections.size,
      clientsMax: this.#options.connectionsMax,
      blocked: this.#waiting.size,
      connections: this.#lastId,
      meters: this.#meters.activity.meters.of("redis").filter(({ count }) => count > 0),
      ...this.#accounts.lookups,
    };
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
    const { activity } = this.#meters;
    onRefusedCertificate(server, (socket) => activity.refusedCertificate("redis", socket));
    // node:tls reports a handshake that takes too long, but leaves its socket open.
    server.on("tlsClientError", (_error, socket) => socket.destroy());
    const plain = (socket: Socket): void => {
      socket.on("error", () => socket.destroy());
      socket.write(SPEAKS_TLS);
      endSoon(socket, clock);
    };
    sortByFirstByte(server, { silenceMs: handshakeMs, plain });
    return server;
  }

  listen(port: number, done: (error: Error | undefined) => void): void {
    const { bindAddress: host, logger } = this.#options;
    listenAt(this.#server, { host, port }, done, (error) => {
      logger.error({ error: error.message }, "the server for Redis clients reported an error");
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

  /** Ends all connections, because their data is gone. */
  hangUp(): void {
    for (const socket of this.#connections.keys()) endSoon(socket, this.#options.clock);
  }

  /**
   * Accepts no more connections, and closes each one after its commands were answered, or after
   * `graceMs`. `done` is called once none is left.
   */
  close(graceMs: number, done: () => void = () => {}): void {
    this.#portSockets.close(graceMs, done);
    for (const { connection } of this.#connections.values()) connection.stop();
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
    const free = this.#places.take(socket.remoteAddress ?? "");
    if (typeof free === "string") {
      socket.write(TOO_MANY);
      endSoon(socket, this.#options.clock);
      return;
    }
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    const client = this.#clientOf(socket);
    const observed = this.#meters.activity.clientOf("redis", socket);
    observed.name = () => client.name;
    const connection = new Connection({
      observer: new Observer(this.#meters, observed),
      port: portOf(socket, client, this.#options),
      table: this.#table,
      accounts: this.#accounts,
      client,
      node: this.#node,
      channels: this.#options.channels,
      notifications: this.#notifications,
      opening: this.#opening,
      allUnread: this.#allUnread,
      valueBytesMax: this.#options.valueBytesMax,
    });
    this.#connections.set(socket, { connection, client });
    socket.on("data", (chunk) => {
      connection.receive(chunk);
      if (connection.pendingBytes > RESP_LIMITS.runBytesMax) this.#keepWithinMemory();
      if (connection.requests.refusableBytes <= RESP_LIMITS.runBytesMax) return;
      keepRequestsWithinMemory(
        [...this.#connections.values()].map((one) => one.connection.requests),
      );
    });
    socket.on("drain", () => connection.drained());
    socket.on("close", () => {
      this.#connections.delete(socket);
      free();
      connection.closed();
    });
  }

  /** If all waiting input is too large, closes the connection with the most. */
  #keepWithinMemory(): void {
    let all = 0;
    let most: { readonly socket: Socket; readonly bytes: number } | undefined;
    for (const [socket, { connection }] of this.#connections) {
      const bytes = connection.pendingBytes;
      all += bytes;
      if (most === undefined || bytes > most.bytes) most = { socket, bytes };
    }
    if (all > RESP_LIMITS.allBytesMax) most?.socket.destroy();
  }

  #clientOf(socket: Socket): ClientInfo {
    this.#lastId += 1;
    return {
      id: this.#lastId,
      address: `${socket.remoteAddress ?? "?"}:${socket.remotePort ?? 0}`,
      localAddress: `${socket.localAddress ?? "?"}:${socket.localPort ?? 0}`,
      sinceMs: this.#options.gateway.clocks.wallTimeMs,
      name: "",
      library: "",
      libraryVersion: "",
    };
  }
}

function portOf(socket: Socket, client: ClientInfo, { clock, logger }: RespServerOptions): Port {
  return {
    write: (text) => socket.write(text, "latin1"),
    end: () => endSoon(socket, clock),
    cutOff: (unreadBytes) => {
      const advice = "read the replies while sending, or send shorter pipelines";
      const facts = { client: client.address, name: client.name, unreadBytes, advice };
      logger.warn(facts, "closed the connection of a Redis client that does not read its replies");
      socket.destroy();
    },
    pause: () => socket.pause(),
    resume: () => socket.resume(),
  };
}

/**
 * On the leader, the number of followers that have all committed data; on other nodes, the size of
 * a majority without this node.
 */
function replicasOf(gateway: Gateway): number {
  const { role, progress, commitIndex, members } = gateway.status();
  const voters = members.filter((member) => member.role === "voter").length;
  if (role !== "leader") return Math.floor(voters / 2);
  return progress.filter(({ matchIndex }) => matchIndex >= commitIndex).length;
}
