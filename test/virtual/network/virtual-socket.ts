/** The two ends of a connection, with the data that each sends and the effect of closing one. */
import type {
  ByteStream,
  StreamEvents,
  WireAnswer,
  WireRequest,
} from "../../../server/replica/peer/wire.ts";
import { Pipe } from "./tcp.ts";
import type { VirtualHost, VirtualNetwork } from "./virtual-network.ts";

export type Segment =
  | { readonly kind: "request"; readonly request: WireRequest; readonly body: Buffer }
  | { readonly kind: "answer" | "upgrade"; readonly answer: WireAnswer }
  | { readonly kind: "bytes"; readonly bytes: Buffer }
  | { readonly kind: "end"; readonly reason: string };

/** Returns the socket of the caller and then that of the callee. */
export function socketPair(
  network: VirtualNetwork,
  caller: VirtualHost,
  callee: VirtualHost,
): [VirtualSocket, VirtualSocket] {
  const ends: [VirtualSocket, VirtualSocket] = [
    new VirtualSocket(caller, (segment) => there.send(segment)),
    new VirtualSocket(callee, (segment) => back.send(segment)),
  ];
  const [own, other] = ends;
  const outward = network.route(caller.address, callee.address);
  const homeward = network.route(callee.address, caller.address);
  const there: Pipe<Segment> = new Pipe(network.scheduler, outward, (segment) => {
    if (!other.arrive(segment) && outward.isBackOpen()) own.reset();
  });
  const back: Pipe<Segment> = new Pipe(network.scheduler, homeward, (segment) => {
    if (!own.arrive(segment) && homeward.isBackOpen()) other.reset();
  });
  return ends;
}

export class VirtualSocket {
  readonly #host: VirtualHost;
  readonly #transmit: (segment: Segment) => void;
  #handle: ((segment: Segment) => void) | undefined;
  #waiting: Segment[] = [];
  #isClosed = false;

  constructor(host: VirtualHost, transmit: (segment: Segment) => void) {
    this.#host = host;
    this.#transmit = transmit;
    host.sockets.add(this);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  send(segment: Segment): void {
    if (!this.#isClosed) this.#transmit(segment);
  }

  /** Also handles segments that arrived before. */
  listen(handle: (segment: Segment) => void): void {
    this.#handle = handle;
    for (const segment of this.#waiting.splice(0)) this.#take(segment);
  }

  /** Returns false if the socket is closed, which the kernel answers with a reset. */
  arrive(segment: Segment): boolean {
    if (this.#isClosed) return segment.kind === "end";
    this.#host.clock.deliver(() => this.#take(segment));
    return true;
  }

  reset(): void {
    this.arrive({ kind: "end", reason: "ECONNRESET" });
  }

  close(): void {
    if (this.#isClosed) return;
    this.#transmit({ kind: "end", reason: "closed by the peer" });
    this.#isClosed = true;
    this.#host.sockets.delete(this);
  }

  #take(segment: Segment): void {
    if (this.#isClosed) return;
    if (this.#handle === undefined) this.#waiting.push(segment);
    else this.#handle(segment);
  }
}

export class VirtualStream implements ByteStream {
  /** Always 0, because the kernel accepts everything. */
  readonly queuedBytes = 0;
  readonly #socket: VirtualSocket;

  constructor(socket: VirtualSocket) {
    this.#socket = socket;
  }

  get isClosed(): boolean {
    return this.#socket.isClosed;
  }

  listen(events: StreamEvents): void {
    this.#socket.listen((segment) => {
      if (segment.kind === "bytes") events.data(segment.bytes);
      if (segment.kind !== "end") return;
      this.#socket.close();
      events.ended(segment.reason);
    });
  }

  write(bytes: Uint8Array): void {
    this.#socket.send({ kind: "bytes", bytes: Buffer.from(bytes) });
  }

  writeAll(parts: readonly Uint8Array[]): void {
    for (const part of parts) this.write(part);
  }

  close(): void {
    this.#socket.close();
  }
}
