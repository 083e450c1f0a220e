/**
 * Simulated hosts in virtual time for the production peer transport. It connects, makes handshakes,
 * sends and listens as over HTTP, on connections that behave like TCP. Links can be cut in one
 * direction, upgrades can be refused as some proxies do, and a process can stall while its kernel
 * continues.
 */
import type { PeerDoor, PeerNetwork } from "../../../server/replica/peer/inbound/peer-door.ts";
import type {
  OutgoingBody,
  RequestEvents,
  WireConnection,
  WireRequest,
} from "../../../server/replica/peer/wire.ts";
import type { Scheduled, Scheduler } from "../simulation/environment/scheduler.ts";
import type { SimulatedClock } from "../simulation/environment/simulated-clock.ts";
import { answerTo } from "./answer.ts";
import { CONNECT_AGAIN_MS, type Route } from "./tcp.ts";
import { socketPair, type VirtualSocket, VirtualStream } from "./virtual-socket.ts";

const DELAY_MS = 0.5;

export class VirtualNetwork {
  readonly scheduler: Scheduler;
  /** Whether a proxy between the hosts accepts requests, but refuses upgrades. */
  refusesUpgrades = false;
  delayMs = DELAY_MS;
  readonly #hosts = new Map<string, VirtualHost>();
  readonly #cuts = new Set<string>();

  constructor(scheduler: Scheduler) {
    this.scheduler = scheduler;
  }

  host(address: string, clock: SimulatedClock): VirtualHost {
    const host = new VirtualHost(this, address, clock);
    this.#hosts.set(address, host);
    return host;
  }

  /** Returns the host that listens on this address. */
  listening(address: string): VirtualHost | undefined {
    const host = this.#hosts.get(address);
    return host?.door === undefined ? undefined : host;
  }

  /** Loses everything that `from` sends to `to` from now on. */
  cut(from: string, to: string): void {
    this.#cuts.add(`${from} ${to}`);
  }

  heal(): void {
    this.#cuts.clear();
  }

  route(from: string, to: string): Route {
    return {
      delayMs: this.delayMs,
      isOpen: () => !this.#cuts.has(`${from} ${to}`),
      isBackOpen: () => !this.#cuts.has(`${to} ${from}`),
    };
  }
}

export class VirtualHost implements PeerNetwork {
  readonly address: string;
  readonly clock: SimulatedClock;
  door: PeerDoor | undefined;
  readonly sockets = new Set<VirtualSocket>();
  readonly #network: VirtualNetwork;

  constructor(network: VirtualNetwork, address: string, clock: SimulatedClock) {
    this.#network = network;
    this.address = address;
    this.clock = clock;
  }

  connect(address: string): WireConnection {
    return new VirtualConnection(this.#network, this, address);
  }

  listen(_address: string, door: PeerDoor, done: (error: Error | undefined) => void): void {
    this.door = door;
    this.clock.soon(() => done(undefined));
  }

  afterCallback(run: () => void): void {
    this.clock.soon(run);
  }

  close(done: () => void): void {
    this.door = undefined;
    for (const socket of this.sockets) socket.close();
    this.clock.soon(done);
  }
}

/** A connection that is opened with its first request, however long that takes. */
class VirtualConnection implements WireConnection {
  readonly #network: VirtualNetwork;
  readonly #host: VirtualHost;
  readonly #address: string;
  #socket: VirtualSocket | undefined;
  #attempt: Scheduled | undefined;
  #isClosed = false;

  constructor(network: VirtualNetwork, host: VirtualHost, address: string) {
    this.#network = network;
    this.#host = host;
    this.#address = address;
  }

  request(request: WireRequest, events: RequestEvents): OutgoingBody {
    const body: Buffer[] = [];
    return {
      write: (bytes, sent) => {
        body.push(Buffer.from(bytes));
        if (sent !== undefined) this.#host.clock.soon(sent);
      },
      end: () => {
        const send = (socket: VirtualSocket): void => {
          socket.send({ kind: "request", request, body: Buffer.concat(body) });
          this.#await(socket, events);
        };
        if (this.#socket === undefined) this.#connect(events, send, CONNECT_AGAIN_MS);
        else send(this.#socket);
      },
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#attempt?.cancel();
    this.#socket?.close();
  }

  /** A lost SYN is sent again after one second, then after two, and so on. */
  #connect(events: RequestEvents, done: (socket: VirtualSocket) => void, againMs: number): void {
    const { scheduler } = this.#network;
    const route = this.#network.route(this.#host.address, this.#address);
    if (!route.isOpen() || !route.isBackOpen()) {
      const again = (): void => this.#connect(events, done, 2 * againMs);
      this.#attempt = scheduler.after(againMs, again);
      return;
    }
    this.#attempt = scheduler.after(2 * route.delayMs, () => {
      const target = this.#network.listening(this.#address);
      this.#host.clock.deliver(() => {
        if (this.#isClosed) return;
        if (target === undefined) events.failed("ECONNREFUSED", false);
        else done(this.#join(target));
      });
    });
  }

  #join(target: VirtualHost): VirtualSocket {
    const [own, other] = socketPair(this.#network, this.#host, target);
    this.#socket = own;
    other.listen((segment) => {
      if (segment.kind !== "request" || target.door === undefined) return;
      const [source = ""] = this.#host.address.split(":");
      answerTo(target.door, segment, other, this.#network.refusesUpgrades, source);
    });
    return own;
  }

  #await(socket: VirtualSocket, events: RequestEvents): void {
    socket.listen((segment) => {
      if (segment.kind === "answer") events.answered(segment.answer);
      else if (segment.kind === "end") events.failed(segment.reason, true);
      else if (segment.kind === "upgrade") {
        this.#socket = undefined;
        events.upgraded(segment.answer, new VirtualStream(socket));
      }
    });
  }
}
