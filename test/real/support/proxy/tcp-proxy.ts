/**
 * A TCP proxy that can simulate faults. It is in front of one server. Each caller has its own link,
 * whose state determines what happens to the bytes. It needs no root permissions.
 *
 * - The bytes that a link forwards arrive completely and in order, as with TCP. So no bytes are
 *   removed from a stream: they are only lost together with their connection.
 * - A held link is like an unplugged cable: bytes, connections and even their ends wait, and all of
 *   them arrive late when the link is released.
 * - Buffers are limited. The proxy stops reading from a sender whose bytes it cannot forward.
 */
import { createServer, connect as dial, type Server, type Socket } from "node:net";

export type LinkState =
  | { readonly kind: "open" }
  /** Resets all connections, including new ones. */
  | { readonly kind: "cut" }
  /** Half-open: keeps connections open and accepts new ones, but forwards nothing. */
  | { readonly kind: "held" }
  | { readonly kind: "slow"; readonly delayMs: number }
  | { readonly kind: "trickle"; readonly bytesPerSecond: number }
  /** Repeatedly forwards only a part of the next bytes and then resets the connection. */
  | { readonly kind: "torn" };

const OPEN: LinkState = { kind: "open" };
/** The maximum number of waiting bytes in one direction before the proxy stops reading. */
const QUEUED_BYTES_MAX = 256 * 1024;
const HEAD_BYTES_MAX = 16 * 1024;
const TRICKLE_EVERY_MS = 20;

/** All connections of one caller to the server. */
export class Link {
  /** The bytes from the caller to the server. `bytesBack` counts the other direction. */
  bytesThere = 0;
  bytesBack = 0;
  connections = 0;
  /** How often a state other than open affected a connection or bytes. */
  disturbances = 0;
  readonly #open = new Set<Connection>();
  #state: LinkState = OPEN;

  get state(): LinkState {
    return this.#state;
  }

  set(state: LinkState): void {
    this.#state = state;
    for (const connection of [...this.#open]) connection.stateChanged();
  }

  adopt(connection: Connection): void {
    this.connections += 1;
    this.#open.add(connection);
  }

  forget(connection: Connection): void {
    this.#open.delete(connection);
  }

  reset(): void {
    for (const connection of [...this.#open]) connection.reset();
  }
}

export interface TcpProxyOptions {
  readonly target: { readonly host: string; readonly port: number };
  /** 0 chooses any free port. */
  readonly listenPort?: number;
  /**
   * Returns the link of a connection according to its first bytes and its source address, or
   * undefined if it needs more bytes.
   */
  readonly linkOf: (head: Buffer, source: string, sourcePort: number) => Link | undefined;
}

export class TcpProxy {
  readonly #options: TcpProxyOptions;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  constructor(options: TcpProxyOptions) {
    this.#options = options;
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
      this.#identify(socket);
    });
  }

  /** Resolves with the port. */
  listen(): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen(this.#options.listenPort ?? 0, "127.0.0.1", () => {
        const address = this.#server.address();
        resolve(typeof address === "object" && address !== null ? address.port : 0);
      });
    });
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Reads just enough bytes to identify the caller. */
  #identify(caller: Socket): void {
    this.#track(caller);
    let head = Buffer.alloc(0);
    const listen = (bytes: Buffer): void => {
      head = Buffer.concat([head, bytes]);
      const link = this.#options.linkOf(head, caller.remoteAddress ?? "", caller.remotePort ?? 0);
      if (link === undefined) {
        if (head.length > HEAD_BYTES_MAX) caller.destroy();
        return;
      }
      caller.off("data", listen);
      caller.off("end", giveUp);
      const connection = new Connection(link, caller, head, () => this.#dial());
      link.adopt(connection);
      connection.stateChanged();
    };
    const giveUp = (): void => void caller.destroy();
    caller.on("data", listen);
    caller.on("end", giveUp);
  }

  #dial(): Socket {
    const server = dial({ ...this.#options.target, allowHalfOpen: true, noDelay: true });
    this.#track(server);
    return server;
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    // A "close" event follows every error, and only that matters.
    socket.on("error", () => undefined);
    socket.on("close", () => this.#sockets.delete(socket));
  }
}

/**
 * The connection of a caller, with the proxy's own connection to the server. That one is opened
 * when the link first permits it.
 */
class Connection {
  readonly #link: Link;
  readonly #caller: Socket;
  readonly #dialServer: () => Socket;
  readonly #there: Pipe;
  #server: Socket | undefined;
  #back: Pipe | undefined;
  #isOver = false;

  constructor(link: Link, caller: Socket, head: Buffer, dialServer: () => Socket) {
    this.#link = link;
    this.#caller = caller;
    this.#dialServer = dialServer;
    this.#there = new Pipe(link, caller, (count) => {
      link.bytesThere += count;
    });
    this.#there.take(head);
    caller.on("close", () => this.#closed());
    this.#there.onTear = () => this.reset();
  }

  stateChanged(): void {
    const { kind } = this.#link.state;
    if (kind === "cut") {
      this.#link.disturbances += 1;
      this.reset();
      return;
    }
    if (kind !== "held") {
      if (this.#caller.destroyed || this.#server?.destroyed) {
        this.reset();
        return;
      }
      if (this.#server === undefined) this.#connect();
    } else {
      this.#link.disturbances += 1;
    }
    this.#there.pump();
    this.#back?.pump();
  }

  reset(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#link.forget(this);
    this.#there.stop();
    this.#back?.stop();
    this.#caller.resetAndDestroy();
    this.#server?.resetAndDestroy();
  }

  #connect(): void {
    const server = this.#dialServer();
    this.#server = server;
    this.#back = new Pipe(this.#link, server, (count) => {
      this.#link.bytesBack += count;
    });
    this.#back.onTear = () => this.reset();
    this.#back.flowInto(this.#caller);
    server.once("connect", () => this.#there.flowInto(server));
    server.on("close", () => this.#closed());
  }

  /** If one end closes, the other one is closed, too, unless the link is held. */
  #closed(): void {
    if (this.#link.state.kind !== "held") this.reset();
  }
}

interface Queued {
  readonly bytes: Buffer;
  readonly readAtMs: number;
}

/** One direction of one connection. */
class Pipe {
  onTear: () => void = () => undefined;
  readonly #link: Link;
  readonly #from: Socket;
  readonly #count: (bytes: number) => void;
  readonly #queue: Queued[] = [];
  #to: Socket | undefined;
  #queuedBytes = 0;
  #hasEnded = false;
  #isTearing = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(link: Link, from: Socket, count: (bytes: number) => void) {
    this.#link = link;
    this.#from = from;
    this.#count = count;
    from.on("data", (bytes: Buffer) => {
      this.take(bytes);
      this.pump();
    });
    from.on("end", () => {
      this.#hasEnded = true;
      this.pump();
    });
  }

  flowInto(to: Socket): void {
    this.#to = to;
    to.on("drain", () => this.pump());
    this.pump();
  }

  take(bytes: Buffer): void {
    this.#queue.push({ bytes, readAtMs: performance.now() });
    this.#queuedBytes += bytes.length;
    const { kind } = this.#link.state;
    if (kind !== "open" && kind !== "cut") this.#link.disturbances += 1;
  }

  /** Forwards the bytes that the link currently permits. */
  pump(): void {
    if (this.#isTearing) return;
    clearTimeout(this.#timer);
    const to = this.#to;
    const { state } = this.#link;
    const canPass = to !== undefined && !to.destroyed && state.kind !== "held";
    if (canPass) this.#passOn(to, state);
    const isFull = this.#queuedBytes > QUEUED_BYTES_MAX || state.kind === "held";
    if (isFull) this.#from.pause();
    else this.#from.resume();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#queue.length = 0;
  }

  #passOn(to: Socket, state: LinkState): void {
    switch (state.kind) {
      case "trickle": {
        const count = Math.max(1, Math.round((state.bytesPerSecond * TRICKLE_EVERY_MS) / 1000));
        if (this.#queue.length > 0) {
          this.#write(to, count);
          this.#later(TRICKLE_EVERY_MS);
        }
        break;
      }
      case "torn": {
        const [next] = this.#queue;
        if (next === undefined) break;
        this.#write(to, next.bytes.length >> 1);
        // The part is passed to the operating system first, so that it arrives before the reset.
        this.#isTearing = true;
        this.#timer = setTimeout(this.onTear, 1);
        return;
      }
      default: {
        const delayMs = state.kind === "slow" ? state.delayMs : 0;
        for (let [next] = this.#queue; next !== undefined; [next] = this.#queue) {
          const leftMs = next.readAtMs + delayMs - performance.now();
          if (leftMs > 0 && delayMs > 0) {
            this.#later(leftMs);
            break;
          }
          if (to.writableNeedDrain) break;
          this.#write(to, next.bytes.length);
        }
      }
    }
    if (this.#hasEnded && this.#queue.length === 0) to.end();
  }

  /** Forwards this many bytes of the first chunk. */
  #write(to: Socket, count: number): void {
    const [next] = this.#queue;
    if (next === undefined) return;
    const part = next.bytes.subarray(0, count);
    if (part.length === next.bytes.length) this.#queue.shift();
    else this.#queue[0] = { ...next, bytes: next.bytes.subarray(count) };
    this.#queuedBytes -= part.length;
    this.#count(part.length);
    to.write(part);
  }

  #later(delayMs: number): void {
    this.#timer = setTimeout(() => this.pump(), delayMs);
  }
}
