/**
 * The ports of clients: HTTP, unless they come through a program, and those of Redis, Sentinel
 * and etcd if they are asked for. They stay open when the node replaces its state, and then serve
 * the protocols of the new state.
 */

import type { Protocol } from "../../clients/contract.ts";
import { valueAdvice } from "../api/access/value-limit.ts";
import { EtcdServer } from "../api/etcd/index.ts";
import {
  type App,
  createHttpServer,
  type HttpServer,
  NodeHeaders,
  presentApp,
} from "../api/http/index.ts";
import { RespServer } from "../api/resp/index.ts";
import { formatHostPort, type HostPort, parseHostPort } from "../platform/address.ts";
import { SystemClock } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import type { PortLimits } from "../platform/places.ts";
import { Certificate, type CertificateStatus } from "../platform/tls/certificate.ts";
import { completion } from "./completion.ts";
import type { Modes } from "./modes.ts";
import { openFilesLimit, type Shares, shareFiles } from "./open-files.ts";
import type { PausingClock } from "./pausing-clock.ts";
import { type ProtocolParts, Protocols, type RedisAddresses } from "./protocols.ts";
import type { ServerConfig } from "./settings/config.ts";

/** The expected size of a cluster that this node joins, to reserve open files for its members. */
const MEMBERS_EXPECTED = 5;
const FEWER =
  "accepting fewer client connections than configured, because of the limit on open files (ulimit -n)";

export interface ClientPortParts extends Omit<ProtocolParts, "limitsOf" | "advertised"> {
  readonly modes: Modes;
  /** False: clients come through the program that the node is a part of. */
  readonly hasHttp: boolean;
}

export class ClientPorts {
  /** The HTTP API of whichever state the node has, also for a program that embeds the node. */
  readonly app: App;
  readonly headers: NodeHeaders;
  readonly #parts: ClientPortParts;
  readonly #shares: Shares;
  readonly #certificate: Certificate | undefined;
  readonly #http: HttpServer | undefined;
  #protocols: Protocols;
  /** Known once the ports listen. */
  #redisAddresses: RedisAddresses | undefined;
  #redis: RespServer | undefined;
  #sentinel: RespServer | undefined;
  #etcd: EtcdServer | undefined;

  constructor(parts: ClientPortParts) {
    const { config, modes, log, hasHttp } = parts;
    this.#parts = parts;
    this.#shares = sharesOf(config, hasHttp, log);
    this.#certificate =
      config.certificate && new Certificate(config.certificate, new SystemClock(), log);
    this.#protocols = this.#createProtocols();
    this.app = presentApp(() => this.#protocols.app);
    this.headers = new NodeHeaders(modes, () => modes.present.gateway.reader.revision);
    this.#http = hasHttp ? this.#createHttp() : undefined;
    modes.onEntered(() => this.#replaceProtocols());
  }

  #createProtocols(): Protocols {
    const { config, modes } = this.#parts;
    const parts: ProtocolParts = {
      ...this.#parts,
      limitsOf: (protocol) => this.#limitsOf(protocol),
      advertised: (reached) => redisAddressOf(config, this.#certificate, reached),
    };
    return new Protocols(parts, modes.present);
  }

  #replaceProtocols(): void {
    this.#protocols.end();
    this.#etcd?.retireConnections();
    this.#protocols = this.#createProtocols();
    if (this.#redisAddresses !== undefined) this.#protocols.announce(this.#redisAddresses);
  }

  /** Resolves when clients are being answered. */
  async open(): Promise<void> {
    const { listen, redisListen, sentinelListen, etcdListen } = this.#parts.config;
    const http = this.#http;
    if (http !== undefined) await completion((done) => http.listen(listen.port, done));
    if (redisListen !== undefined) await this.#openRedis(redisListen, sentinelListen);
    if (etcdListen !== undefined) {
      const etcd = this.#createEtcd(etcdListen.host);
      await completion((done) => etcd.listen(etcdListen.port, done));
      this.#etcd = etcd;
    }
  }

  async #openRedis(listen: HostPort, sentinelListen: HostPort | undefined): Promise<void> {
    const server = this.#createRedis(listen.host);
    await completion((done) => server.listen(listen.port, done));
    this.#redis = server;
    const { port } = server;
    const sentinel = sentinelListen && (await this.#openSentinel(sentinelListen));
    this.#redisAddresses = { port, redis: this.#announced({ host: listen.host, port }), sentinel };
    this.#protocols.announce(this.#redisAddresses);
  }

  /** Resolves with the address at which clients find the port. */
  async #openSentinel(listen: HostPort): Promise<HostPort> {
    const server = this.#createRedis(listen.host, true);
    await completion((done) => server.listen(listen.port, done));
    this.#sentinel = server;
    return { host: this.#announced(listen).host, port: server.port };
  }

  get certificateEndsAt(): number | undefined {
    return this.#certificate?.expiresAtMs;
  }

  get certificateStatus(): CertificateStatus | undefined {
    return this.#certificate?.status;
  }

  get connections(): { readonly http: number; readonly redis: number; readonly etcd: number } {
    return {
      http: this.#http?.connectionCount ?? 0,
      redis: (this.#redis?.connectionCount ?? 0) + (this.#sentinel?.connectionCount ?? 0),
      etcd: this.#etcd?.connectionCount ?? 0,
    };
  }

  /** Where clients of etcd find this node; undefined if there is no such port. */
  get etcdUrl(): string | undefined {
    const { etcdAdvertise, own, certificate } = this.#parts.config;
    if (this.#etcd === undefined) return undefined;
    const host = parseHostPort(own.client)?.host ?? "127.0.0.1";
    const address: HostPort = etcdAdvertise ?? { host, port: this.#etcd.port };
    return `${certificate === undefined ? "http" : "https"}://${formatHostPort(address)}`;
  }

  /** Whether a certificate with the name of an admin's token has its rights. */
  get admitsAdminsByName(): boolean {
    const { config } = this.#parts;
    const { keyring } = this.#protocols;
    const hasNames = config.etcdListen !== undefined && config.tlsClientCa !== undefined;
    return hasNames && config.etcdCertificateTokens === "all" && !keyring.isOpen;
  }

  /** The watches of etcd's clients. */
  get etcdWatches(): number {
    return this.#etcd?.watchCount ?? 0;
  }

  /** Sends clients away from a node that is about to stop. */
  dismiss(done: () => void, clock: PausingClock): void {
    let left = 2;
    const oneDone = (): void => {
      left -= 1;
      if (left === 0) done();
    };
    this.#etcd?.dismiss();
    if (this.#http === undefined) oneDone();
    else this.#http.dismiss(oneDone);
    // Some libraries drop their connections at a switch, and repeat what was not answered yet.
    const drained = (): void => {
      this.#protocols.redis.sentinel?.choice.leave();
      oneDone();
    };
    if (this.#redis === undefined) oneDone();
    else this.#redis.drain(drained, clock);
  }

  /** See EtcdServer. */
  finishStreams(done: () => void): void {
    if (this.#etcd === undefined) done();
    else this.#etcd.finishStreams(done);
  }

  /** Takes no new requests; `done` when those under way are answered, or out of time. */
  close(graceMs: number, done: () => void, clock: PausingClock): void {
    this.#certificate?.close();
    this.#protocols.stop();
    if (this.#http === undefined) done();
    else this.#http.drain(graceMs, done, clock);
    // Nothing waits for these ports, because an idle client may take seconds to notice its end.
    this.#redis?.close(graceMs, undefined, clock);
    this.#sentinel?.close(graceMs, undefined, clock);
    this.#etcd?.close(graceMs, undefined, clock);
  }

  /** A port that listens on all interfaces is announced with the host for clients. */
  #announced(listening: HostPort): HostPort {
    const { config } = this.#parts;
    const isEverywhere = listening.host === "0.0.0.0" || listening.host === "::";
    const ownHost = isEverywhere ? parseHostPort(config.own.client)?.host : undefined;
    const reached = { host: ownHost ?? listening.host, port: listening.port };
    return redisAddressOf(config, this.#certificate, reached);
  }

  #limitsOf(protocol: Protocol): PortLimits {
    const { config, insight, modes } = this.#parts;
    return {
      connectionsMax: this.#shares.connections,
      connectionsPerAddressMax: config.maxConnectionsPerAddress,
      watchesMax: config.maxWatches,
      accepted: () => modes.present.gateway.connectionAccepted(),
      refused: (reason) => insight.refusals.add(protocol, reason),
    };
  }

  #createHttp(): HttpServer {
    const { config, modes, insight, log } = this.#parts;
    return createHttpServer({
      app: this.app,
      clock: new SystemClock(),
      logger: log,
      node: this.headers,
      bindAddress: config.listen.host,
      ownHost: parseHostPort(config.own.client)?.host,
      allowedHosts: config.allowedHosts,
      allowedOrigins: config.allowedOrigins,
      bodyBytesMax: () => this.#protocols.valueBytesMax(),
      bodyAdvice: (most) => valueAdvice(most, modes.present.gateway.reader),
      ...this.#limitsOf("http"),
      watchesMax: this.#shares.watches,
      certificate: this.#certificate,
      activity: insight.activity,
    });
  }

  #createRedis(bindAddress: string, isSentinel = false): RespServer {
    return new RespServer({
      isSentinel,
      service: () => this.#protocols.redis,
      clock: new SystemClock(),
      logger: this.#parts.log,
      bindAddress,
      ...this.#limitsOf("redis"),
      certificate: this.#certificate,
    });
  }

  #createEtcd(bindAddress: string): EtcdServer {
    return new EtcdServer({
      service: () => this.#protocols.etcd,
      clock: new SystemClock(),
      logger: this.#parts.log,
      bindAddress,
      ...this.#limitsOf("etcd"),
      certificate: this.#certificate,
    });
  }
}

/** A client checks the certificate against the host that a Sentinel names. */
export function redisAddressOf(
  { redisAdvertise, own }: Pick<ServerConfig, "redisAdvertise" | "own">,
  certificate: Pick<Certificate, "covers"> | undefined,
  reached: HostPort,
): HostPort {
  if (redisAdvertise !== undefined) return redisAdvertise;
  const hosts = [reached.host, parseHostPort(own.client)?.host ?? reached.host];
  return { ...reached, host: hosts.find((host) => certificate?.covers(host)) ?? reached.host };
}

function sharesOf(config: ServerConfig, hasHttp: boolean, log: Logger): Shares {
  const { redisListen, sentinelListen, etcdListen, maxConnections, maxWatches } = config;
  const ports = [hasHttp, redisListen, sentinelListen, etcdListen].filter(Boolean).length;
  const openFiles = openFilesLimit();
  const shares = shareFiles(openFiles, {
    members: config.members.length || MEMBERS_EXPECTED,
    ports: Math.max(1, ports),
    connections: maxConnections,
    watches: hasHttp ? maxWatches : 0,
  });
  const facts = { connections: shares.connections, watches: shares.watches, openFiles };
  if (ports === 0) return shares;
  if (shares.isShort) {
    log.warn({ event: "few-open-files", ...facts }, FEWER);
  } else {
    log.info(
      { event: "connection-limits", ...facts },
      "limits on the connections of each client port",
    );
  }
  return shares;
}
