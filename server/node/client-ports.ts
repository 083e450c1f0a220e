/**
 * The ports of clients: HTTP, unless they come through a program, and those of Redis and etcd if
 * they are asked for.
 */

import type { MemberView } from "../../clients/contract.ts";
import type { Keyring } from "../api/access/keyring.ts";
import { settingOr } from "../api/access/settings.ts";
import { type EtcdMember, EtcdServer } from "../api/etcd/index.ts";
import { createApp, createHttpServer, type HttpServer, NodeHeaders } from "../api/http/index.ts";
import type { Insight } from "../api/insight/index.ts";
import { type Channels, RespServer } from "../api/resp/index.ts";
import { formatHostPort, type HostPort, parseHostPort } from "../platform/address.ts";
import { SystemClock } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import { Certificate } from "../platform/tls/certificate.ts";
import { completion } from "./completion.ts";
import type { Modes } from "./modes.ts";
import { connectionsWithin, openFilesLimit, streamsWithin } from "./open-files.ts";
import { readPage } from "./read-page.ts";
import type { ServerConfig } from "./settings/config.ts";

/** The expected size of a cluster that this node joins, to reserve open files for its members. */
const MEMBERS_EXPECTED = 5;

export interface ClientPortParts {
  readonly config: ServerConfig;
  readonly modes: Modes;
  readonly keyring: Keyring;
  readonly insight: Insight;
  readonly channels: Channels;
  readonly log: Logger;
  readonly version: string;
  /** False: clients come through the program that the node is a part of. */
  readonly hasHttp: boolean;
}

export class ClientPorts {
  readonly #parts: ClientPortParts;
  readonly #places: Places;
  readonly #certificate: Certificate | undefined;
  readonly #http: HttpServer | undefined;
  #redis: RespServer | undefined;
  #etcd: EtcdServer | undefined;

  constructor(parts: ClientPortParts) {
    const { config, log, hasHttp } = parts;
    this.#parts = parts;
    this.#places = clientPlaces(config, log);
    this.#certificate =
      config.certificate && new Certificate(config.certificate, new SystemClock(), log);
    this.#http = hasHttp ? this.#createHttp() : undefined;
  }

  /** Resolves when clients are being answered. */
  async open(): Promise<void> {
    const { listen, redisListen, etcdListen } = this.#parts.config;
    const http = this.#http;
    if (http !== undefined) await completion((done) => http.listen(listen.port, done));
    if (redisListen !== undefined) {
      const redis = this.#createRedis(redisListen.host);
      await completion((done) => redis.listen(redisListen.port, done));
      this.#redis = redis;
    }
    if (etcdListen !== undefined) {
      const etcd = this.#createEtcd(etcdListen.host);
      await completion((done) => etcd.listen(etcdListen.port, done));
      this.#etcd = etcd;
    }
  }

  get certificateEndsAt(): number | undefined {
    return this.#certificate?.expiresAtMs;
  }

  get connections(): { readonly http: number; readonly redis: number; readonly etcd: number } {
    return {
      http: this.#http?.connectionCount ?? 0,
      redis: this.#redis?.connectionCount ?? 0,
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

  /** How often each command of the Redis protocol came. */
  get redisCommands(): RespServer["commandCounts"] {
    return this.#redis?.commandCounts ?? new Map();
  }

  /** The watches of etcd's clients. */
  get etcdWatches(): number {
    return this.#etcd?.watchCount ?? 0;
  }

  /** How often each method of etcd's interface was called. */
  get etcdCalls(): EtcdServer["callCounts"] {
    return this.#etcd?.callCounts ?? new Map();
  }

  /** Ends all connections now. */
  hangUp(): void {
    this.#http?.hangUp();
    this.#redis?.hangUp();
    this.#etcd?.hangUp();
  }

  /** Sends clients away from a node that is about to stop. */
  dismiss(done: () => void): void {
    this.#etcd?.dismiss();
    if (this.#http === undefined) done();
    else this.#http.dismiss(done);
  }

  /** Takes no new requests; `done` when those under way are answered, or out of time. */
  close(graceMs: number, done: () => void): void {
    this.#certificate?.close();
    if (this.#http === undefined) done();
    else this.#http.drain(graceMs, done);
    // Nothing waits for these ports, because an idle client may take seconds to notice its end.
    this.#redis?.close(graceMs);
    this.#etcd?.close(graceMs);
  }

  #createHttp(): HttpServer {
    const { config, modes, keyring, insight, log, version } = this.#parts;
    const { gateway } = modes;
    const { valueBytesMax, trustedProxies, answersKeptMs } = config;
    const clock = new SystemClock();
    return createHttpServer({
      app: createApp({
        gateway,
        keyring,
        clock,
        logger: log,
        version,
        valueBytesMax,
        answersKeptMs,
        trustedProxies,
        readPage,
        insight,
      }),
      clock,
      logger: log,
      node: new NodeHeaders(modes, () => gateway.reader.revision),
      bindAddress: config.listen.host,
      ownHost: parseHostPort(config.own.client)?.host,
      allowedHosts: config.allowedHosts,
      allowedOrigins: config.allowedOrigins,
      bodyBytesMax: settingOr(gateway, "valueBytesMax", valueBytesMax),
      socketsMax: this.#places.connections,
      socketsPerAddressMax: config.maxConnectionsPerAddress,
      streamsMax: this.#places.streams,
      certificate: this.#certificate,
      requests: insight.requests,
    });
  }

  #createRedis(bindAddress: string): RespServer {
    const { config, modes, keyring, channels, log, version } = this.#parts;
    const { gateway } = modes;
    return new RespServer({
      gateway,
      channels,
      keyring,
      clock: new SystemClock(),
      logger: log,
      version,
      bindAddress,
      connectionsMax: this.#places.redis,
      valueBytesMax: settingOr(gateway, "valueBytesMax", config.valueBytesMax),
      certificate: this.#certificate,
    });
  }

  #createEtcd(bindAddress: string): EtcdServer {
    const { config, modes, keyring, insight, log, version } = this.#parts;
    return new EtcdServer({
      version,
      gateway: modes.gateway,
      keyring,
      clock: new SystemClock(),
      logger: log,
      bindAddress,
      ownHost: (config.etcdAdvertise ?? parseHostPort(config.own.client))?.host,
      allowedHosts: config.allowedHosts,
      allowedOrigins: config.allowedOrigins,
      connectionsMax: this.#places.etcd,
      certificate: this.#certificate,
      members: (done) => {
        void insight.cluster().then((view) => done((view?.members ?? []).map(etcdMemberOf)));
      },
      metrics: () => insight.metrics(),
    });
  }
}

function etcdMemberOf({ id, role, peerAddress, report }: MemberView): EtcdMember {
  const clientUrl = report?.etcdUrl;
  const { stateBytes = 0, stateBytesMax = Number.POSITIVE_INFINITY } = report ?? {};
  const isFull = stateBytes >= stateBytesMax;
  return { id, peerUrl: `http://${peerAddress}`, clientUrl, hasVote: role === "voter", isFull };
}

/** How many connections there is room for. */
interface Places {
  readonly connections: number;
  readonly streams: number;
  readonly redis: number;
  readonly etcd: number;
}

function clientPlaces(
  { maxConnections, maxWatches, members: { length } }: ServerConfig,
  log: Logger,
): Places {
  const members = length || MEMBERS_EXPECTED;
  const openFiles = openFilesLimit();
  const connections = connectionsWithin(openFiles, { wanted: maxConnections, members });
  const streams = streamsWithin(openFiles, { wanted: maxWatches, members, connections });
  // What is left for the port of Redis clients, which has as many of its own.
  const taken = { members, connections: connections + streams };
  const redis = streamsWithin(openFiles, { wanted: maxConnections, ...taken });
  if (connections < maxConnections || streams < maxWatches) {
    const message =
      "accepting fewer client connections than configured, because of the limit on open files (ulimit -n)";
    log.warn({ connections, watches: streams, openFiles }, message);
  }
  const withRedis = { members, connections: taken.connections + redis };
  const etcd = streamsWithin(openFiles, { wanted: maxConnections, ...withRedis });
  return { connections, streams, redis, etcd };
}
