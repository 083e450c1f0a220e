/**
 * What the clients of a node do. Every protocol calls `finished` once for each request, and the
 * metrics, the slow log, the list of clients and the audit log all follow from that call.
 *
 * An ordinary request only changes a few numbers. Its keys are read if it is slow or audited, and
 * its values never.
 */
import { isUtf8 } from "node:buffer";
import type { Socket } from "node:net";
import type { NodeActivity, Protocol, SlowRequest } from "../../../clients/contract.ts";
import type { Clock } from "../../../raft/index.ts";
import { type ByteString, databaseOf, type Keys, nameOf } from "../../kv/index.ts";
import { formatHostPort } from "../../platform/address.ts";
import { wallTimeMs } from "../../platform/clock.ts";
import { SLOW_MS } from "../../platform/limits.ts";
import { plainAddress } from "../access/network.ts";
import type { AuditLog } from "./audit-log.ts";
import { quantile } from "./histogram.ts";
import { type Failure, type Meter, Meters } from "./meters.ts";

export const SLOW_ENTRIES_MAX = 128;
const SLOW_KEYS_MAX = 3;
const CLIENTS_SHOWN_MAX = 1_000;
/** Of a key or a name, outside of the audit log. */
const SHOWN_BYTES_MAX = 128;

/** One connection. */
export class Client {
  readonly protocol: Protocol;
  readonly address: string;
  readonly sinceMs: number;
  /** Returns the name that it gave itself. */
  name: () => string = () => "";
  requests = 0;
  /** These three are of its last request. */
  token: string | undefined;
  meter: Meter | undefined;
  lastMs: number;

  constructor(protocol: Protocol, address: string, nowMs: number) {
    this.protocol = protocol;
    this.address = address;
    this.sinceMs = nowMs;
    this.lastMs = nowMs;
  }
}

/**
 * A request at the time of its answer. Nothing keeps it, so a protocol may use one object again.
 */
export interface Finished {
  readonly meter: Meter;
  /** Undefined for one that waits as long as its client likes, such as a watch. */
  readonly startedMs: number | undefined;
  readonly isWrite: boolean;
  /** The name of the token. */
  readonly token: string | undefined;
  readonly failure: Failure | undefined;
  /** Only for HTTP: the status, and the client that a trusted proxy has named. */
  readonly status?: number | undefined;
  readonly forwardedFor?: string | undefined;
  /** Undefined if the request names none. */
  readonly database?: number | undefined;
  keys(): readonly Keys<ByteString>[];
}

export interface ActivityOptions {
  readonly slowMs?: number | undefined;
  readonly audit?: Pick<AuditLog, "add"> | undefined;
}

export class Activity {
  readonly meters = new Meters();
  readonly clock: Pick<Clock, "now">;
  /** How many keys of a request can be of use. */
  readonly keysMax: number;
  readonly isAudited: boolean;
  readonly #slowMs: number;
  readonly #audit: ActivityOptions["audit"];
  readonly #clients = new Map<Socket, Client>();
  /** The newest one first. */
  #slow: SlowRequest[] = [];
  #slowCount = 0;
  /** The commands of the last slow entries that one client got in one answer. */
  #together: { client: Client; nowMs: number; meters: Set<Meter> } | undefined;

  constructor(clock: Pick<Clock, "now">, { slowMs = SLOW_MS, audit }: ActivityOptions = {}) {
    this.clock = clock;
    this.#slowMs = slowMs;
    this.#audit = audit;
    this.isAudited = audit !== undefined;
    this.keysMax = audit === undefined ? SLOW_KEYS_MAX : Number.POSITIVE_INFINITY;
  }

  /** The client is listed from the first call until its socket is closed. */
  clientOf(protocol: Protocol, socket: Socket): Client {
    const known = this.#clients.get(socket);
    if (known !== undefined) return known;
    const host = plainAddress(socket.remoteAddress ?? "?");
    const address = formatHostPort({ host, port: socket.remotePort ?? 0 });
    const client = new Client(protocol, address, this.clock.now());
    if (socket.destroyed) return client;
    this.#clients.set(socket, client);
    socket.once("close", () => this.#clients.delete(socket));
    return client;
  }

  finished(client: Client, request: Finished, nowMs: number): void {
    const { meter, failure, startedMs } = request;
    client.requests += 1;
    client.token = request.token;
    client.meter = meter;
    client.lastMs = nowMs;
    meter.count += 1;
    if (failure !== undefined) meter.failures.set(failure, (meter.failures.get(failure) ?? 0) + 1);
    if (startedMs !== undefined) {
      meter.seconds.observe((nowMs - startedMs) / 1_000);
      if (nowMs - startedMs >= this.#slowMs) this.#noteSlow(client, request, nowMs - startedMs);
    }
    if (this.#audit !== undefined && (request.isWrite || failure !== undefined)) {
      this.#audit.add(auditEntry(client, request));
    }
  }

  /** A login that failed before the client could make a request. */
  refusedCertificate(protocol: Protocol, socket: Socket): void {
    const login: Finished = {
      meter: this.meters.named(protocol, "certificate", "none"),
      startedMs: undefined,
      isWrite: false,
      token: undefined,
      failure: "unauthenticated",
      keys: () => [],
    };
    this.finished(this.clientOf(protocol, socket), login, this.clock.now());
  }

  /** A pipeline gets one entry for each kind of command, or it would replace all others. */
  #noteSlow(client: Client, request: Finished, durationMs: number): void {
    if (this.#together?.client !== client || this.#together.nowMs !== client.lastMs) {
      this.#together = { client, nowMs: client.lastMs, meters: new Set() };
    }
    if (this.#together.meters.has(request.meter)) return;
    this.#together.meters.add(request.meter);
    const keys = request.keys().slice(0, SLOW_KEYS_MAX).map(shortened);
    const id = this.#slowCount++;
    const time = wallTimeMs();
    const { command } = request.meter;
    this.#slow.unshift({
      ...senderOf(client),
      id,
      time,
      durationMs: rounded(durationMs),
      command,
      keys,
    });
    if (this.#slow.length > SLOW_ENTRIES_MAX) this.#slow.pop();
  }

  get slow(): readonly SlowRequest[] {
    return this.#slow;
  }

  forgetSlow(): void {
    this.#slow = [];
  }

  view(): NodeActivity {
    const nowMs = this.clock.now();
    const active = [...this.#clients.values()].sort((one, other) => other.lastMs - one.lastMs);
    const clients = active.slice(0, CLIENTS_SHOWN_MAX).map((client) => ({
      ...senderOf(client),
      ageMs: Math.round(nowMs - client.sinceMs),
      requests: client.requests,
      lastCommand: client.meter?.command ?? null,
      idleMs: Math.round(nowMs - client.lastMs),
    }));
    const used = this.meters.of().filter(({ count }) => count > 0);
    const commands = used.map(({ protocol, command, count, errors, seconds }) => ({
      protocol,
      command,
      count,
      errors,
      meanMs: rounded((1_000 * seconds.sum) / Math.max(1, seconds.count)),
      p99Ms: rounded(1_000 * quantile(seconds, 0.99)),
    }));
    return { connections: active.length, clients, slow: this.#slow, commands };
  }
}

function senderOf({ protocol, address, token, name }: Client) {
  return { protocol, address, token: token ?? null, name: name().slice(0, SHOWN_BYTES_MAX) };
}

function auditEntry({ protocol, address }: Client, request: Finished): object {
  const { token = null, failure = "ok", meter, status, forwardedFor, database } = request;
  const named = request.keys();
  const text = (key: ByteString): string =>
    (databaseOf(key) === (database ?? 0) ? "" : `\\${databaseOf(key)}:`) + shown(key);
  const keys = named.flatMap((each) => ("key" in each ? [text(each.key)] : []));
  const ranges = named.flatMap((each) =>
    "key" in each ? [] : [[text(each.start), each.end === undefined ? null : text(each.end)]],
  );
  return {
    time: new Date(wallTimeMs()).toISOString(),
    token,
    address,
    forwardedFor,
    protocol,
    command: meter.command,
    database,
    keys,
    ranges: ranges.length > 0 ? ranges : undefined,
    outcome: failure,
    status,
  };
}

function shortened(keys: Keys<ByteString>): string {
  const short = (key: ByteString): string =>
    key.length > SHOWN_BYTES_MAX ? `${shown(key.slice(0, SHOWN_BYTES_MAX))}…` : shown(key);
  return "key" in keys
    ? short(keys.key)
    : `${short(keys.start)} to ${short(keys.end ?? "the end")}`;
}

/** No two keys are shown alike: a backslash is doubled, and bytes that are no text become \xHH. */
function shown(key: ByteString): string {
  const plain = nameOf(key).replaceAll("\\", "\\\\");
  const bytes = Buffer.from(plain, "latin1");
  if (isUtf8(bytes)) return bytes.toString();
  return plain.replace(/[\x80-\xff]/gu, (byte) => `\\x${byte.charCodeAt(0).toString(16)}`);
}

function rounded(ms: number): number {
  return Math.round(ms * 100) / 100;
}
